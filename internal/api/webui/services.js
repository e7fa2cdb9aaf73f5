// This file draws the services, the drains, and the endpoints of the service in the URL.

import { $, firstOf, h, outdated, put, quiet, share, table } from "./dom.js";
import { askAgain } from "./agent.js";
import { chosen, link } from "./route.js";

let service; // the chosen one

export async function readService() {
  const name = chosen("services");
  const answer = name && { name, ...await askAgain(name === service?.name && service, "overview/service", { name }) };
  if (name === chosen("services")) service = answer;
}

export function drawServices(overview) {
  const { services = [], drains = [], more_services: omitted } = overview;
  $("work").hidden = !services.length && !drains.length && !service;
  const [some, more] = firstOf("services", services, 12, omitted);
  const offers = Map.groupBy(overview.members.filter((m) => !m.moved_to).flatMap((m) => m.services ?? []), (o) => o.name);
  put("services", some.map((x) => share(x, link("services", x.name), countResting(x, offers.get(x.name) ?? []))));
  put("moreservices", more);
  put("drains", drains.map((text) => h("li", {}, text)));
  $("service").hidden = !service;
  if (service) put("endpoints", h("h3", {}, `Endpoints of ${service.name}`), outdated(service), endpointsOf(service));
}

const tones = { "not usable": "bad", avoided: "warn", kept: "warn" };

// intended matches the reasons of a drain and of a standby, which package servicetag defines.
const intended = /^(drained|standby)(?:$|: (.*))/s;

// countResting counts the offers of a service that are unusable on purpose. Standbys count only
// beside a usable endpoint, because a service with nothing else has an outage.
function countResting({ have }, offers) {
  return offers.filter((o) => o.drained || (have > 0 && intended.test(o.unusable ?? ""))).length;
}

// withIntent makes a drain or a standby the state of an endpoint, because neither is a failure.
function withIntent(e) {
  const match = e.state !== "kept" && intended.exec(e.reason ?? "");
  return match ? { ...e, state: match[1], reason: match[2] } : e;
}

// outputHints says where the output of a failing check is, by what the reader lacks to see it here.
const outputHints = {
  admin: "To see what this agent's failing check has printed, read its log or use the admin token.",
  agent: "What a failing check of another member has printed stays on its machine. Read that agent's log, or open its web UI with the admin token.",
};

function endpointsOf({ endpoints, more: omitted, error }) {
  if (error) return quiet(`They are unknown: ${error}`);
  if (!endpoints.length) return quiet("No member offers this service.");
  const [some, more] = firstOf("endpoints", endpoints.map(withIntent), 20, omitted);
  const address = (e) => e.labels ? `${e.addr} (${e.labels.replaceAll(",", ", ")})` : e.addr;
  const status = (e) => [h("b", { class: tones[e.state] ?? "" }, e.state), e.reason && `: ${e.reason}`, e.output && h("pre", {}, e.output)];
  return [
    table(["member", "address", "status"], some.map((e) => [link("members", e.member_addr, e.member), address(e), status(e)])), more,
    Object.entries(outputHints).filter(([need]) => some.some((e) => e.output_needs === need)).map(([, hint]) => quiet(hint)),
  ];
}
