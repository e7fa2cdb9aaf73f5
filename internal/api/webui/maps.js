// This file draws the maps, and the entries of the one in the URL. Both look at every entry of the agent's copy, so they
// are read less often than the overview.

import { $, count, firstOf, h, outdated, put, quiet, table } from "./dom.js";
import { askAgain, oneAtATime } from "./agent.js";
import { chosen, link } from "./route.js";
import { spellingsOf } from "./search.js";

let list;
let name, page, offset = 0; // of the chosen map
let found; // the search that the page answers
let whole = ""; // the key whose value is shown to its end

export async function readMaps() {
  list = await askAgain(list, "overview/maps");
  await readEntries();
}

export const readEntries = oneAtATime(async () => {
  if (chosen("maps") !== name) [name, page, offset, whole, $("key").value] = [chosen("maps"), undefined, 0, "", ""];
  const asked = offset, find = $("key").value.trim();
  page = name && await askAgain(page, "overview/maps", { name, offset, find: spellingsOf(find), ...whole && { whole } });
  if (!page?.isOutdated) found = find;
  if (offset === asked && find === found) offset = page?.offset ?? offset;
  drawMaps();
});

export function drawMaps() {
  if (!list) return;
  $("data").hidden = !list.error && !list.maps.length && !page;
  const [some, more] = firstOf("maps", list.maps ?? [], 24, list.more);
  const item = (m) => h("li", {}, link("maps", m.name, [h("b", {}, m.shown), ` ${count(m.keys, "key")}`], m.name === name ? { "aria-current": "true" } : {}));
  put("maps", some.map(item));
  const caveat = list.incomplete && quiet(`The cluster may have more maps and keys: ${list.incomplete}`);
  put("moremaps", list.error ? quiet(`The maps are unknown: ${list.error}`) : more, caveat, outdated(list));
  $("map").hidden = !page;
  if (page) drawEntries(page);
}

function drawEntries({ shown, entries = [], matches = 0, offset = 0, per_page: perPage, error }) {
  const last = offset + entries.length, number = (n) => n.toLocaleString("en");
  put("mapname", shown ? `Entries of ${shown}` : "Entries");
  put("range", matches > 0 && `${number(offset + 1)}–${number(last)} of ${number(matches)}`);
  $("previous").hidden = $("next").hidden = !(matches > perPage);
  $("previous").setAttribute("aria-disabled", offset === 0); // A disabled button would lose the focus.
  $("next").setAttribute("aria-disabled", last >= matches);
  if (error) return put("entries", quiet(`They are unknown: ${error}`));
  const waits = page.isOutdated && found !== $("key").value.trim() && quiet("Your search will apply when the agent answers again.");
  if (!matches) return put("entries", outdated(page), waits, quiet(found ? `No key contains "${found}".` : "This map has no keys."));
  put("entries", outdated(page), waits, table(["key", "value"], entries.map((e) => [keyOf(e), valueOf(e)])));
}

const note = (text) => h("span", { class: "note" }, text);
const keyOf = (e) => [h("code", {}, e.key), e.key_escaped && note("invisible characters are escaped")];

function valueOf({ key, value, bytes, binary, cut }) {
  if (!bytes) return note("empty");
  const size = count(bytes, "byte"), isWhole = !cut && key === whole;
  const button = (cut || isWhole) && h("button", { type: "button", "data-key": key, "aria-expanded": `${isWhole}` }, cut ? `Show all ${size}` : "Show less");
  // The button comes first, because a long value would push it out of the window with the focus.
  return [button, binary && note(`binary, ${size}`), h("code", isWhole ? { class: "all" } : {}, value, cut && " …")];
}

function turn(pages) {
  if (!page?.per_page) return;
  offset = Math.max(0, offset + pages * page.per_page);
  readEntries();
}

$("previous").addEventListener("click", () => turn(-1));
$("next").addEventListener("click", () => turn(1));
$("entries").addEventListener("click", ({ target: { dataset: { key } } }) => {
  if (!key) return;
  whole = key === whole ? "" : key;
  readEntries();
});
$("key").addEventListener("input", () => {
  offset = 0;
  readEntries();
});
