// This file draws the members, and the history of the one in the URL.

import { $, byText, facts, h, isExpanded, outdated, put, quiet, shortVersion, tones } from "./dom.js";
import { askAgain } from "./agent.js";
import { chosen, go, link } from "./route.js";
import { closest, hasAll, termsOf } from "./search.js";

let overview;
let why; // the history of the chosen member
let whose; // the name or address for which it was read
let cursor; // the address of the cell that the Tab key reaches

const choices = {}; // the tags that the user chose for "group" and "colour"
const stateOf = (m) => (m.moved_to ? "moved" : m.state);
const tagsOf = (m) => Object.entries(m.tags ?? {});
const offersOf = (m) => m.services ?? [];
const isFailing = (o) => o.fails && !o.drained; // The server of a drained offer may be stopped on purpose.
const marksOf = (m) => [m.drained && "drained", offersOf(m).some(isFailing) && "failing", warningOf(m)].filter(Boolean);
const tagOf = (m, key) => (Object.hasOwn(m.tags ?? {}, key) ? m.tags[key] : key && `no ${key}`);

// warningOf returns a word for a member that gets no calls from this agent, or gets them although
// it does not answer.
function warningOf(m) {
  if (m.state === "down") return false;
  if (offersOf(m).some((o) => o.avoided)) return "avoided";
  return offersOf(m).some((o) => o.silent) && "unreachable";
}

function drawChoices() {
  const keys = [...new Set(overview.members.flatMap((m) => Object.keys(m.tags ?? {})))].sort().slice(0, 64);
  for (const [id, none, usual] of [["group", "all together", overview.group_by], ["colour", "by state", ""]]) {
    put(id, h("option", { value: "" }, none), keys.map((value) => h("option", { value }, `by ${value}`)));
    const value = choices[id] ?? usual;
    if ($(id).value !== value) $(id).value = value;
  }
}

const textsOf = (m) => [m.name, m.addr, stateOf(m), ...marksOf(m), ...offersOf(m).map((o) => o.name), ...tagsOf(m).map((t) => t.join("="))];
const wanted = () => termsOf($("find").value);

function matching() {
  const terms = wanted();
  return overview?.members.filter((m) => !terms.length || hasAll(textsOf(m), terms)) ?? [];
}

// widthOf counts the characters of East Asian scripts twice.
const widthOf = (name) => name.replace(/[\u2e80-\ud7ff]/g, "..").length;

function drawGrid() {
  const all = overview.members.sort((a, b) => byText(a.name, b.name)), n = all.length;
  const key = $("group").value, colour = $("colour").value, found = new Set(matching());
  const values = colour ? [...new Set(all.map((m) => tagOf(m, colour)))].sort(byText).slice(0, 7) : [];
  const shade = (value) => `t${values.includes(value) ? values.indexOf(value) : 7}`;
  if (!all.some((m) => m.addr === cursor)) cursor = all.find((m) => m.self)?.addr;
  const draw = (m) => cell(m, n <= 48, colour && shade(tagOf(m, colour)), !found.has(m) && "dim");
  const groups = [...Map.groupBy(all, (m) => tagOf(m, key))].sort(([a], [b]) => byText(a, b));
  $("grid").className = n <= 48 ? "named" : n <= 300 ? "middle" : n <= 3000 ? "many" : "crowd";
  // Names often differ only at their end, so a tile is as wide as the longest, up to a limit. Then it wraps.
  if (n <= 48) $("grid").style.setProperty("--name", `${Math.min(40, Math.max(...all.map((m) => widthOf(m.name))))}ch`);
  put("grid", groups.map(([name, members]) => group(name, members, draw)));
  put("found", wanted().length > 0 && (found.size ? `${found.size} of ${n} found` : "No member matches this search."));
  const swatch = (kind, text) => h("span", {}, h("i", { class: kind }), text);
  put("legend", why?.episodes?.[0]?.accusers && swatch("accuses", "reported it"),
    values.map((v) => swatch(shade(v), v)), ["alive", "suspect", "down", "left"].slice(colour ? 1 : 0).map((x) => swatch(x, x)),
    swatch("self", "this agent"), all.some((m) => m.moved_to) && swatch("moved", "moved"), [...new Set(all.flatMap(marksOf))].sort().map((x) => swatch(x, x)));
}

function cell(m, named, ...classes) {
  const label = `${m.name}: ${m.moved_to ? `moved to ${m.moved_to}` : [m.state, ...marksOf(m)].join(", ")}`;
  classes.push(stateOf(m), ...marksOf(m), m.self && "self", m.addr === why?.addr && "chosen", why?.episodes?.[0]?.accusers?.includes(m.addr) && "accuses");
  return h("button", {
    class: classes.filter(Boolean).join(" "), title: label, "aria-label": label,
    "data-addr": m.addr, tabindex: m.addr === cursor ? 0 : -1,
  }, named && [m.name, warningOf(m) && h("small", {}, warningOf(m))]);
}

function group(name, members, draw) {
  const here = members.filter((m) => !m.moved_to && m.state !== "left"), alive = here.filter((m) => m.state === "alive").length;
  return h("section", { class: here.some((m) => m.state === "down") ? "hurt" : "" },
    h("h3", {}, name, here.length > 0 && h("span", {}, `${alive} of ${here.length} alive`)), h("div", { class: "cells" }, members.map(draw)));
}

function drawChosen() {
  $("who").hidden = !why;
  if (!why) return;
  if (why.error) return put("story", h("h3", {}, chosen("members")), quiet(why.error));
  const m = overview.members.find((m) => m.addr === why.addr) ?? {};
  const offers = offersOf(m).map((o) => [["service ", link("services", o.name)], `${o.addr}, ${o.unusable ? `${o.avoided ? "avoided" : o.silent ? "kept" : "not usable"}: ${o.unusable}` : "usable"}`]);
  const leases = (overview.leases?.holders ?? []).filter((x) => x.member_addr === m.addr).map((x) => [`lease ${x.lease}`, x.held ? `held for ${x.held}` : "held"]);
  const version = m.version && h("p", { class: "version" }, shortVersion(`selkie ${m.version}`));
  const isWhole = Boolean(why.whole_tags) && isExpanded("tags"), tags = isWhole ? why.whole_tags : tagsOf(m);
  const button = why.whole_tags && h("p", {}, h("button", { type: "button", "data-list": "tags", "aria-expanded": `${isWhole}` }, isWhole ? "Shorten the tags" : "Show the tags in full"));
  put("story", h("h3", {}, why.text), outdated(why), m.drained && h("p", {}, `It is ${m.drained}`), version, button, facts([...offers, ...leases, ...tags]),
    why.episodes.map((e) => h("div", { class: "why" }, h("b", { class: tones[e.word] ?? "" }, e.text), facts(e.steps.map((x) => [x.clock, x.text])))));
}

export function drawMembers(latest) {
  overview = latest;
  drawChoices();
  drawGrid();
  drawChosen();
}

// readMember fetches the history of the chosen member.
export async function readMember() {
  const member = chosen("members"), before = why?.addr;
  const answer = member && await askAgain(member === whose && why, "why", { member });
  if (member !== chosen("members")) return;
  [why, whose] = [answer, member];
  if (why?.addr && why.addr !== before) cursor = why.addr;
}

function moveCursor(event) {
  const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
  if (!step || event.altKey || event.metaKey) return; // with these keys the browser goes back or forward
  event.preventDefault();
  const cells = [...$("grid").querySelectorAll("button")];
  const next = cells.at((cells.indexOf(event.target) + step) % cells.length);
  cursor = next.dataset.addr;
  next.focus();
  drawGrid();
}

function chooseFirstMatch() {
  const m = closest(matching(), wanted());
  if (m) go("members", m.addr);
}

for (const id of ["group", "colour"]) $(id).addEventListener("input", () => { choices[id] = $(id).value; });
$("grid").addEventListener("click", (e) => e.target.dataset.addr && go("members", e.target.dataset.addr));
$("grid").addEventListener("keydown", moveCursor);
$("find").addEventListener("keydown", (e) => e.key === "Enter" && !e.isComposing && chooseFirstMatch());
