// This file draws the voters and the holders of leases.

import { $, firstOf, h, put, quiet, table } from "./dom.js";
import { link } from "./route.js";

export function drawLeases(overview) {
  const group = overview.leases;
  $("leases").hidden = !group;
  if (!group) return;
  const role = (v) => (v.leader ? "Raft leader" : v.reachable ? "voter" : "unreachable voter");
  put("voters", group.voters.map((v) => h("li", { class: v.reachable ? "" : "cut" }, h("b", {}, v.name), ` ${role(v)}`)));
  put("holders", holdersOf(group));
}

function holdersOf({ holders, unavailable, more_holders: omitted, grants_in_seconds: wait }) {
  if (!holders) return h("p", {}, h("b", { class: "bad" }, "The holders are unknown: "), unavailable);
  if (!holders.length) return quiet(wait ? `The group begins to grant leases in ${Math.ceil(wait)} s.` : "No lease is held.");
  const [some, more] = firstOf("holders", holders, 12, omitted);
  const row = (x) => [
    h("b", { title: `holder ${x.holder}, token ${x.token}` }, x.lease), x.member_addr ? link("members", x.member_addr, x.member) : x.member, x.held ?? "not known",
  ];
  return [table(["lease", "member", "held for"], some.map(row)), more];
}
