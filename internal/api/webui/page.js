// This file draws the overview of the agent. The sentences come from the Go package explain.

const $ = (id) => document.getElementById(id);
const byText = new Intl.Collator("en", { numeric: true }).compare;

// h and s describe an element of HTML and of SVG. Strings become text, never markup.
const describe = (space) => (tag, attributes = {}, ...children) => ({ space, tag, attributes, children: children.flat(2).filter(Boolean) });
const h = describe("http://www.w3.org/1999/xhtml"), s = describe("http://www.w3.org/2000/svg");
const facts = (pairs) => h("dl", {}, pairs.map(([k, v]) => [h("dt", {}, k), h("dd", {}, v)]));

// put changes the content of a box. Nodes that stay the same keep their focus and marked text.
function put(id, ...children) {
  const focused = document.activeElement, addr = $(id).contains(focused) && focused.dataset.addr;
  patch($(id), h("div", {}, ...children));
  if (addr && document.activeElement.dataset.addr !== addr) buttonOf(id, addr)?.focus({ preventScroll: true });
}
const buttonOf = (id, addr) => $(id).querySelector(`[data-addr="${CSS.escape(addr)}"]`);

const shown = new WeakMap(); // the description that each element has now

// patch changes an element where its description has changed.
function patch(element, next) {
  const old = shown.get(element) ?? h();
  shown.set(element, next);
  for (const name in old.attributes) if (!(name in next.attributes)) element.removeAttribute(name);
  for (const name in next.attributes) if (old.attributes[name] !== next.attributes[name]) element.setAttribute(name, next.attributes[name]);
  let node = element.firstChild;
  next.children.forEach((child, i) => {
    const after = node?.nextSibling;
    if (!node) element.append(create(child));
    else if (child.tag && child.tag === old.children[i]?.tag) patch(node, child);
    else if (child !== old.children[i]) node.replaceWith(create(child));
    node = after;
  });
  while (node?.parentNode) element.lastChild.remove();
  return element;
}
const create = (child) => (child.tag ? patch(document.createElementNS(child.space, child.tag), child) : child);

// The agent

let overview; // the latest overview
let chosen, why; // an address, and its history
let cursor; // the address of the cell that the Tab key reaches

const tokenKey = `selkie-token:${location.pathname}`; // other pages of a program share the storage

function takeToken() {
  const token = new URLSearchParams(location.hash.slice(1)).get("token");
  if (!token) return;
  sessionStorage.setItem(tokenKey, token);
  history.replaceState(null, "", location.pathname);
  $("login").close();
}

async function call(path, method = "GET") {
  const token = sessionStorage.getItem(tokenKey);
  const headers = token ? { Authorization: `Bearer ${token}` } : {}; // a program may have a login of its own
  const r = await fetch(`api/v1/${path}`, { method, headers, signal: AbortSignal.timeout(8000) });
  if (r.status === 401 && !$("login").open) $("login").showModal();
  if (!r.ok) throw new Error((await r.json().catch(() => ({}))).error ?? r.statusText);
  return r.json();
}

// every repeats a task while the page is visible.
async function every(ms, task) {
  try {
    if (!document.hidden && !$("login").open) await task();
  } finally {
    setTimeout(every, ms, ms, task);
  }
}

async function refresh() {
  const next = await call("overview").catch(() => {});
  if (next) await readWhy(); // otherwise the open history stays, like the rest of the page
  overview = next ?? overview;
  put("live", next ? "live" : "The agent does not answer");
  $("live").classList.toggle("lost", !next);
  document.body.classList.toggle("stale", !next);
  draw();
}

async function readWhy() {
  const addr = chosen;
  const answer = addr && await call(`why?member=${encodeURIComponent(addr)}`).catch(() => {});
  if (addr === chosen) why = answer;
}

function draw() {
  if (!overview) return;
  const start = performance.now();
  drawHead();
  drawChoices();
  drawMembers();
  drawChosen();
  drawServices();
  drawLanes();
  put("versions", overview.rollout.map(share));
  put("vitals", facts(overview.vitals));
  document.body.getBoundingClientRect(); // the measure includes the layout
  performance.clearMeasures("draw");
  performance.measure("draw", { start });
  if (!performance.getEntriesByName("first").length) performance.mark("first");
}

function drawHead() {
  document.title = (overview.well ? "" : "● ") + overview.headline;
  $("headline").className = overview.well ? "" : "bad";
  put("title", overview.title);
  put("headline", overview.headline);
  put("subline", overview.summary);
  put("findings", overview.findings.map((text) => h("li", {}, text)));
}

// Members

const choices = {}; // the tags that the user chose for "group" and "colour"
const stateOf = (m) => (m.moved_to ? "moved" : m.state);
const tagsOf = (m) => Object.entries(m.tags ?? {});
const offersOf = (m) => m.services ?? [];
const marksOf = (m) => [m.drained && "drained", offersOf(m).some((o) => o.fails) && "failing"].filter(Boolean);
const tagOf = (m, key) => (Object.hasOwn(m.tags ?? {}, key) ? m.tags[key] : key && `no ${key}`);

function drawChoices() {
  const keys = [...new Set(overview.members.flatMap((m) => Object.keys(m.tags ?? {})))].sort().slice(0, 64);
  for (const [id, none, usual] of [["group", "all together", overview.group_by], ["colour", "by state", ""]]) {
    put(id, h("option", { value: "" }, none), keys.map((value) => h("option", { value }, `by ${value}`)));
    const value = choices[id] ?? usual;
    if ($(id).value !== value) $(id).value = value;
  }
}

function matches(m, text) {
  return !text || [m.name, m.addr, stateOf(m), ...marksOf(m), ...offersOf(m).map((o) => o.name), ...tagsOf(m).map((t) => t.join("="))].some((x) => x.toLowerCase().includes(text));
}
const wanted = () => $("find").value.trim().toLowerCase();

function firstMatch() {
  const found = overview?.members.filter((m) => matches(m, wanted())) ?? [];
  return found.find((m) => !m.moved_to) ?? found[0];
}

function drawMembers() {
  const all = overview.members.sort((a, b) => byText(a.name, b.name)), n = all.length;
  const key = $("group").value, colour = $("colour").value, find = wanted();
  const values = colour ? [...new Set(all.map((m) => tagOf(m, colour)))].sort(byText).slice(0, 7) : [];
  const shade = (value) => `t${values.includes(value) ? values.indexOf(value) : 7}`;
  if (!all.some((m) => m.addr === cursor)) cursor = all.find((m) => m.self)?.addr;
  const draw = (m) => cell(m, n <= 48, colour && shade(tagOf(m, colour)), !matches(m, find) && "dim");
  const groups = [...Map.groupBy(all, (m) => tagOf(m, key))].sort(([a], [b]) => byText(a, b));
  $("grid").className = n <= 48 ? "named" : n <= 300 ? "middle" : n <= 3000 ? "many" : "crowd";
  // Names often differ only at their end, so a tile is as wide as the longest, up to a limit. Then it wraps.
  if (n <= 48) $("grid").style.setProperty("--name", `${Math.min(24, Math.max(...all.map((m) => m.name.length)))}ch`);
  put("grid", groups.map(([name, members]) => group(name, members, draw)));
  const swatch = (kind, text) => h("span", {}, h("i", { class: kind }), text);
  put("legend", why?.episodes[0]?.accusers && swatch("accuses", "reported it"),
    values.map((v) => swatch(shade(v), v)), ["alive", "suspect", "down", "left"].slice(colour ? 1 : 0).map((x) => swatch(x, x)),
    swatch("self", "this agent"), all.some((m) => m.moved_to) && swatch("moved", "moved"), [...new Set(all.flatMap(marksOf))].sort().map((x) => swatch(x, x)));
}

function cell(m, named, ...classes) {
  classes.push(stateOf(m), ...marksOf(m), m.self && "self", m.addr === chosen && "chosen", why?.episodes[0]?.accusers?.includes(m.addr) && "accuses");
  return h("button", {
    class: classes.filter(Boolean).join(" "), title: `${m.name}: ${m.moved_to ? `moved to ${m.moved_to}` : [m.state, ...marksOf(m)].join(", ")}`,
    "data-addr": m.addr, tabindex: m.addr === cursor ? 0 : -1,
  }, named && m.name);
}

function group(name, members, draw) {
  const here = members.filter((m) => !m.moved_to), alive = here.filter((m) => m.state === "alive").length;
  return h("section", { class: here.some((m) => m.state === "down") ? "hurt" : "" },
    h("h3", {}, name, h("span", {}, `${alive} of ${here.length} alive`)), h("div", { class: "cells" }, members.map(draw)));
}

const tones = { down: "bad", wrong: "wrong", flaps: "wrong", suspect: "warn" };

function drawChosen() {
  $("who").hidden = !why;
  if (!why) return;
  const m = overview.members.find((m) => m.addr === why.addr) ?? {};
  const offers = offersOf(m).map((o) => [`service ${o.name}`, `${o.addr}, ${o.unusable ? `not usable: ${o.unusable}` : "usable"}`]);
  put("story", h("h3", {}, why.text), m.drained && h("p", {}, `It is ${m.drained}`), facts([...(m.version ? [["selkie", m.version]] : []), ...offers, ...tagsOf(m)]),
    why.episodes.map((e) => h("div", { class: "why" }, h("b", { class: tones[e.word] ?? "" }, e.text), facts(e.steps.map((x) => [x.clock, x.text])))));
}

async function choose(addr) {
  const closed = !addr && chosen;
  chosen = addr;
  cursor = addr ?? cursor;
  await readWhy();
  draw();
  if (closed) buttonOf("grid", closed)?.focus();
  else $("who").scrollIntoView({ block: "nearest" });
}

function moveCursor(event) {
  const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
  if (!step || event.altKey || event.metaKey) return; // with these keys the browser goes back or forward
  event.preventDefault();
  const cells = [...$("grid").querySelectorAll("button")];
  const next = cells.at((cells.indexOf(event.target) + step) % cells.length);
  cursor = next.dataset.addr;
  next.focus();
  drawMembers();
}

// Services

function drawServices() {
  const { services = [], drains = [], more_services: more } = overview; // 'selkie see' may show an older agent
  $("work").hidden = !services.length && !drains.length;
  put("services", services.map(share), more && h("p", { class: "quiet" }, `and ${more} more`));
  put("drains", drains.map((text) => h("li", {}, text)));
}

// Leases

const mostHolders = 100;

// refreshLeases has a timer of its own, because the agent needs seconds to notice a missing majority.
async function refreshLeases() {
  const group = overview?.has_leases && await call("leader").catch((e) => ({ voters: [], unavailable: e.message }));
  $("leases").hidden = !group;
  if (!group) return;
  const role = (v) => (v.leader ? "Raft leader" : v.reachable ? "voter" : "unreachable voter");
  put("voters", group.voters.map((v) => h("li", { class: v.reachable ? "" : "cut" }, h("b", {}, v.name), ` ${role(v)}`)));
  put("holders", holdersOf(group));
}

function holdersOf({ holders, unavailable, grants_in_seconds: wait }) {
  if (!holders) return h("p", {}, h("b", { class: "bad" }, "The holders are unknown: "), unavailable);
  if (!holders.length) return h("p", { class: "quiet" }, wait ? `The group begins to grant leases in ${Math.ceil(wait)} s.` : "No lease is held.");
  const row = (tag, texts) => h("tr", {}, texts.map((text) => h(tag, {}, text)));
  return [
    h("table", {}, row("th", ["lease", "holder", "member", "token"]), holders.slice(0, mostHolders).map((x) => row("td", [x.lease, x.holder, x.member, `${x.token}`]))),
    holders.length > mostHolders && h("p", { class: "quiet" }, `and ${holders.length - mostHolders} more`),
  ];
}

// Lanes

function drawLanes() {
  if (!overview.lanes.length) return put("lanes", h("p", { class: "quiet" }, "The history is empty."));
  const now = Date.parse(overview.time), first = Math.min(...overview.lanes.map((l) => Date.parse(l.marks[0].from)));
  const minutes = Number($("window").value) || ([1, 5, 15, 60, 360].find((m) => m * 60000 > now - first) ?? 1440);
  const x = (time) => Math.max(0, 100 - (now - Date.parse(time ?? overview.time)) / (minutes * 600));
  put("lanes", h("p", { class: "axis" }, h("span", {}, minutes < 60 ? `${minutes} min ago` : `${minutes / 60} h ago`), h("span", {}, "now")),
    overview.lanes.map((l) => lane(l, x)), overview.more_lanes && h("p", { class: "quiet more" }, `and ${overview.more_lanes} more`));
}

function lane(l, x) {
  const bar = (from, to, y, kind) => x(to) > 0 && s("rect", { x: `${x(from)}%`, width: `${Math.max(0.4, x(to) - x(from))}%`, y, height: 22 - 2 * y, class: kind });
  const marks = l.marks.map((m) => [
    bar(m.from, m.down ?? m.end, 5, ["left", "restarted"].includes(m.word) ? "away" : "suspect"),
    m.down && bar(m.down, m.end, 2, m.word === "wrong" ? "wrong" : "down"),
  ]);
  return h("div", { class: "lane" },
    l.addr ? h("button", { class: "name", "data-addr": l.addr }, l.name) : h("span", { class: "name" }, l.name),
    s("svg", { height: 22, "aria-hidden": true }, s("line", { x2: "100%", y1: 11, y2: 11, class: "life" }), marks),
    h("span", { class: `word ${tones[l.word] ?? ""}` }, l.word), h("p", {}, h("b", {}, l.text), " ", l.evidence));
}

function share({ name, have, of, text }) {
  const bar = (percent, kind) => s("rect", { width: `${percent}%`, height: 12, class: kind });
  return h("div", { class: "share" }, h("b", {}, name),
    s("svg", { height: 12, "aria-hidden": true }, bar(100, have || !of ? "rest" : "none"), bar(100 * have / Math.max(1, of), have < of ? "part" : "whole")),
    h("span", {}, `${have} of ${of}`), h("p", {}, text));
}

// compareAccess shows whether all members accept the same keys, trust the same CAs and have the same revocations.
async function compareAccess() {
  put("access", h("p", { class: "quiet" }, "Asking…"));
  const { findings } = await call("access").catch((e) => ({ findings: [{ level: "warn", check: "unknown", text: e.message }] }));
  const tones = { fail: "bad", warn: "warn", skip: "warn" };
  put("access", findings.map((f) => h("p", {}, h("b", { class: tones[f.level] ?? "" }, `${f.check}: `), f.remedy ? `${f.text}. To do: ${f.remedy}.` : `${f.text}.`)));
}

// The survey

async function survey() {
  put("reachsay", "Asking…");
  const { text, rows } = await call("survey", "POST").catch((e) => ({ text: e.message }));
  put("reachsay", text);
  put("matrix", rows && h("table", {},
    h("tr", {}, ["round trips in ms", "active", "clock"].map((t) => h("th", {}, t)), rows.map((r) => h("th", { class: "to" }, h("span", {}, r.name)))),
    rows.map(surveyRow)));
}

function surveyRow(r, i, rows) {
  const name = h("th", { scope: "row" }, r.name);
  if (!r.rtt_seconds) return h("tr", {}, name, h("td", { colspan: rows.length + 2, class: "cut" }, "no answer"));
  const trip = (ms) => (ms < 0 ? h("td", { class: "cut" }, "×") : h("td", { class: ms < 2 ? "r0" : ms < 20 ? "r1" : "r2" }, ms.toFixed(ms < 10 ? 1 : 0)));
  return h("tr", {}, name, h("td", {}, `${r.active}`), h("td", {}, r.clock), r.rtt_seconds.map((t, j) => (i === j ? h("td") : trip(t * 1000))));
}

for (const id of ["grid", "lanes"]) $(id).addEventListener("click", (e) => e.target.dataset.addr && choose(e.target.dataset.addr));
for (const id of ["group", "colour"]) $(id).addEventListener("input", () => { choices[id] = $(id).value; });
$("grid").addEventListener("keydown", moveCursor);
$("find").addEventListener("keydown", (e) => e.key === "Enter" && choose(firstMatch()?.addr));
$("close").addEventListener("click", () => choose());
$("ask").addEventListener("click", survey);
$("compare").addEventListener("click", compareAccess);
$("login").addEventListener("submit", () => sessionStorage.setItem(tokenKey, $("token").value.replace(/[^ -~]/g, "").trim()));
addEventListener("input", draw);
addEventListener("keydown", (e) => e.key === "Escape" && choose());
addEventListener("hashchange", takeToken);
takeToken();
every(1000, refresh).then(() => every(1000, refreshLeases));
every(5000, () => call("versions").catch(() => {})); // the next overview has them
