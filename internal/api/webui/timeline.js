// This file draws what has happened to members, services, drains and leases.

import { $, firstOf, h, put, quiet, s, tones } from "./dom.js";
import { link } from "./route.js";

export function drawTimeline(overview) {
  if (!overview.lanes.length) return put("lanes", quiet("The history is empty."));
  const [some, more] = firstOf("lanes", overview.lanes, 10, overview.more_lanes);
  const now = Date.parse(overview.time), first = Math.min(...some.flatMap((l) => l.marks.map((m) => Date.parse(m.from))));
  const minutes = Number($("window").value) || ([1, 5, 15, 60, 360].find((m) => m * 60000 > now - first) ?? 1440);
  const x = (time) => Math.max(0, 100 - (now - Date.parse(time ?? overview.time)) / (minutes * 600));
  put("lanes", h("p", { class: "axis" }, h("span", {}, minutes < 60 ? `${minutes} min ago` : `${minutes / 60} h ago`), h("span", {}, "now")),
    some.map((l) => lane(l, x)), more);
}

// bars has the class of the bar for the word of a mark. Any other mark begins with a suspicion.
const bars = { left: "away", restarted: "away", drained: "away", outage: "down", held: "held" };

function lane(l, x) {
  const bar = (from, to, y, kind, text) => x(to) > 0 &&
    s("rect", { x: `${Math.min(99.6, x(from))}%`, width: `${Math.max(0.4, x(to) - x(from))}%`, y, height: 22 - 2 * y, class: kind }, text && s("title", {}, text));
  // A dashed line covers the time in which a mark may have begun: since the one before it, or ever.
  const lead = (m) => {
    const ends = l.marks.filter((other) => other !== m && other.end).map((other) => x(other.end));
    const from = Math.max(0, ...ends.filter((end) => end <= x(m.from)));
    return s("line", { x1: `${from}%`, x2: `${x(m.from)}%`, y1: 11, y2: 11, class: "earlier" });
  };
  const leads = l.marks.filter((m) => m.began_earlier).map(lead);
  const marks = l.marks.map((m) => [
    bar(m.from, m.down ?? m.end, m.word === "outage" ? 2 : 5, bars[m.word] ?? "suspect", m.text),
    m.down && bar(m.down, m.end, 2, m.word === "wrong" ? "wrong" : "down"),
  ]);
  return h("div", { class: "lane" }, h("div", { class: "subject" }, nameOf(l), ["service", "lease"].includes(l.kind) && h("small", {}, l.kind)),
    s("svg", { height: 22, "aria-hidden": true }, s("line", { x2: "100%", y1: 11, y2: 11, class: "life" }), leads, marks),
    h("span", { class: `word ${tones[l.word] ?? ""}` }, l.word), h("p", {}, h("b", {}, l.text), " ", l.evidence));
}

function nameOf(l) {
  const attributes = { class: "name", title: l.name };
  if (l.kind === "service") return link("services", l.name, l.name, attributes);
  return l.addr ? link("members", l.addr, l.name, attributes) : h("span", attributes, l.name);
}
