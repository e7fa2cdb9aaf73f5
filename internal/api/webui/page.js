// This file reads the overview of the agent, and draws its headline. The sentences come from the Go package explain.

import { $, facts, h, put, share, shortVersion, toggle } from "./dom.js";
import { call, every } from "./agent.js";
import { focusOn, isFocusInView } from "./focus.js";
import { storedToken, takeToken } from "./token.js";
import { closeOnEscape, reveal } from "./panels.js";
import { drawMembers, readMember } from "./members.js";
import { drawServices, readService } from "./services.js";
import { drawLeases } from "./leases.js";
import { drawMaps, readEntries, readMaps } from "./maps.js";
import { drawTimeline } from "./timeline.js";
import { drawChecks, forgetRefusals, noteMembers } from "./checks.js";

let overview; // the latest one
let isLive = false;
let failure; // This is the error of the latest request for the overview, if it has failed.

const levels = { ok: "Healthy", warning: "Warning", failure: "Failure", outage: "Outage", unknown: "Unknown" };
const icons = { ok: "icon", warning: "icon-warning", failure: "icon-failure", outage: "icon-failure", unknown: "icon-unknown" };

// readOverview returns nothing if it fails.
async function readOverview() {
  try {
    const next = await call("overview");
    failure = undefined;
    return next;
  } catch (error) {
    failure = error;
  }
}

// describeFailure says in a few words why the page is not live.
function describeFailure() {
  if (failure?.isRefusalOfSee) return "The agent refuses the token of selkie see";
  if (failure?.isLocked) return "The agent refuses access";
  if (failure?.status !== 401 && failure?.status !== 403) return "The agent does not answer";
  if (storedToken()) return "The agent refuses the token";
  return failure.status === 401 ? "The agent needs a token" : "The agent refuses access";
}

async function refresh() {
  const began = Date.now(), next = await readOverview(), isFirst = next && !overview;
  if (next && !isLive) forgetRefusals();
  if (next) noteMembers(next.members, began);
  if (next) await Promise.all([readMember(), readService()]); // otherwise they stay, like the rest of the page
  overview = next ?? overview;
  isLive = Boolean(next);
  put("live", isLive ? "live" : describeFailure());
  put("failure", !$("login").open && failure?.reason);
  $("live").classList.toggle("lost", !isLive);
  document.body.classList.toggle("stale", !isLive);
  draw();
  if (isFirst) every(3000, readMaps).then(reveal);
}

const levelOf = (health) => health?.health ?? "unknown";

// drawTab shows a judgement in the title and the icon of the tab.
function drawTab(health) {
  const level = levelOf(health), icon = `page/${icons[level]}.svg`;
  document.title = health ? (level === "ok" ? "" : `${levels[level]}: `) + health.headline : describeFailure();
  if ($("icon").getAttribute("href") !== icon) $("icon").setAttribute("href", icon);
}

function draw() {
  drawTab(isLive && overview);
  drawChecks();
  if (!overview) return put("headline", failure && describeFailure());
  const start = performance.now();
  drawHead();
  drawMembers(overview);
  drawServices(overview);
  drawLeases(overview);
  drawMaps();
  drawTimeline(overview);
  put("versions", overview.rollout.map((x) => share(x, shortVersion(x.name))));
  put("vitals", facts(overview.vitals));
  document.body.getBoundingClientRect(); // the measure includes the layout
  performance.clearMeasures("draw");
  performance.measure("draw", { start });
  if (!performance.getEntriesByName("first").length) performance.mark("first");
}

function drawHead() {
  const level = levelOf(isLive && overview);
  const levelOfFinding = (text) => overview.concerns?.find((c) => c.text === text)?.level ?? "warning";
  $("answer").className = `answer ${level}`;
  put("title", overview.title);
  put("level", levels[level]);
  put("headline", isLive ? overview.headline : describeFailure());
  put("subline", isLive ? overview.summary : `Its last answer was: ${overview.headline}.`);
  put("findings", overview.findings.map((text) => h("li", { class: levelOfFinding(text) }, text)));
}

// follow opens what the URL names.
async function follow() {
  takeToken();
  await Promise.all([readMember(), readService(), readEntries()]);
  draw();
  reveal();
}

// itemsOf selects the items of each list that has a button.
const itemsOf = {
  tags: "#story > dl dt", services: "#services .share", endpoints: "#endpoints tbody tr", holders: "#holders tbody tr", maps: "#maps li", lanes: ".lane",
};

// toggleList shows more or fewer items of a list. If new items push the button out of the window,
// the first of them gets the focus, so that the reader stays in place.
function toggleList(list) {
  const items = () => document.querySelectorAll(itemsOf[list]), before = items().length;
  toggle(list);
  draw();
  if (isFocusInView()) return;
  const first = items()[before];
  if (first) focusOn(first.querySelector("a") ?? first);
  else document.activeElement.scrollIntoView({ block: "nearest" });
}

addEventListener("click", ({ target }) => target.dataset?.list && toggleList(target.dataset.list));
addEventListener("input", draw);
addEventListener("keydown", (e) => failure?.needsToken || closeOnEscape(e)); // Otherwise the key is meant for the dialog.
addEventListener("hashchange", follow);
takeToken();
every(1000, refresh);
every(5000, () => call("versions").catch(() => {})); // the next overview has them
// A hidden tab shows only its icon. A failure may open the dialog, which stops all polling, so then
// the whole page is drawn.
every(10000, () => call("health").then(drawTab, refresh), true);
