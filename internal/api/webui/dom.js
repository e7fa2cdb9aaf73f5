// This file builds and updates elements.

import { keepFocus } from "./focus.js";

export const $ = (id) => document.getElementById(id);
export const byText = new Intl.Collator("en", { numeric: true }).compare;

// h and s describe an element of HTML and of SVG. Strings become text, never markup.
const describe = (space) => (tag, attributes = {}, ...children) => ({ space, tag, attributes, children: children.flat(2).filter(Boolean) });
export const h = describe("http://www.w3.org/1999/xhtml"), s = describe("http://www.w3.org/2000/svg");

// facts lists names with their values. A long name gets a line of its own.
export function facts(pairs) {
  const isLong = (name) => [name].flat().map((part) => part.children ?? part).join("").length > 20;
  return h("dl", {}, pairs.map(([k, v]) => [h("dt", isLong(k) ? { class: "long" } : {}, k), h("dd", {}, v)]));
}

// put changes the content of a box. Nodes that stay the same keep their marked text.
export function put(id, ...children) {
  keepFocus($(id), () => patch($(id), h("div", {}, ...children)));
}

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

export const quiet = (text) => h("p", { class: "quiet" }, text);
export const outdated = (answer) => answer.isOutdated && quiet("This is the agent's last answer, which may be outdated.");
export const count = (n, noun) => `${n.toLocaleString("en")} ${noun}${n === 1 ? "" : "s"}`;

// shortVersion abbreviates the commit at the end of "selkie VERSION COMMIT", or drops it if the
// version names it already, as that of a package or a pseudo-version does.
export function shortVersion(text) {
  const match = /^(selkie \S+) ([0-9a-f]{7})[0-9a-f]*(\+changes)?$/.exec(text);
  if (!match) return text;
  const [, version, commit, changes = ""] = match;
  if (!version.includes(commit)) return `${version} ${commit}${changes}`;
  return version.endsWith("+dirty") ? version : version + changes;
}

// tones has the class for each word of the agent that deserves a colour.
export const tones = { down: "bad", outage: "bad", expired: "warn", failing: "warn", suspect: "warn", wrong: "wrong", flaps: "wrong" };

export const table = (titles, rows) => h("table", { class: "list" },
  h("thead", {}, h("tr", {}, titles.map((text) => h("th", { scope: "col" }, text)))),
  h("tbody", {}, rows.map((cells) => h("tr", {}, cells.map((cell) => h("td", {}, cell))))));

const expanded = new Set(); // the lists whose button the user has pressed
export const toggle = (list) => expanded.delete(list) || expanded.add(list);
export const isExpanded = (list) => expanded.has(list);

// firstOf returns the beginning of a long list, and a button that shows the rest. omitted is what the agent has left out.
export function firstOf(list, all, most, omitted) {
  const isOpen = expanded.has(list) || all.length <= most;
  const button = all.length > most && h("button", { type: "button", "data-list": list, "aria-expanded": `${isOpen}` }, isOpen ? "Show fewer" : `Show all ${all.length}`);
  const note = isOpen && omitted > 0 && h("span", { class: "quiet" }, `and ${omitted} more`);
  return [isOpen ? all : all.slice(0, most), (button || note) && h("p", { class: "more" }, note, button)];
}

// share draws how many of all have something. title may be a link. Those that rest on purpose are
// not missed.
export function share({ name, have, of, text, kept }, title = name, resting = 0) {
  const isShort = have + resting < of, isOut = isShort && !have && !kept;
  const bar = (percent, kind) => s("rect", { width: `${percent}%`, height: 12, class: kind });
  return h("div", { class: isOut ? "share none" : "share" }, h("b", {}, title),
    h("div", { class: "gauge" },
      s("svg", { height: 12, "aria-hidden": true }, bar(100, "rest"), bar(100 * have / Math.max(1, of), isShort ? "part" : "whole")),
      h("span", {}, `${have} of ${of}`)),
    h("p", {}, text));
}
