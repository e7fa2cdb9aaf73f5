// This file draws the maps, and the entries of the one in the URL. Both look at every entry of the agent's copy, so they
// are read less often than the overview.

import { $, count, firstOf, h, put, quiet, table } from "./dom.js";
import { ask, oneAtATime } from "./agent.js";
import { chosen, link } from "./route.js";

let list = { maps: [] };
let name, page, offset = 0; // of the chosen map

export async function readMaps() {
  list = await ask("overview/maps");
  await readEntries();
}

export const readEntries = oneAtATime(async () => {
  if (chosen("maps") !== name) [name, offset, $("key").value] = [chosen("maps"), 0, ""];
  const asked = offset;
  page = name && await ask("overview/maps", { name, offset, find: $("key").value.trim() });
  if (offset === asked) offset = page?.offset ?? offset;
  drawMaps();
});

export function drawMaps() {
  $("data").hidden = !list.error && !list.maps.length && !page;
  const [some, more] = firstOf("maps", list.maps ?? [], 24, list.more);
  const item = (m) => h("li", {}, link("maps", m.name, [h("b", {}, m.shown), ` ${count(m.keys, "key")}`], m.name === name ? { "aria-current": "true" } : {}));
  put("maps", some.map(item));
  const caveat = list.incomplete && quiet(`The cluster may have more maps and keys: ${list.incomplete}`);
  put("moremaps", list.error ? quiet(`The maps are unknown: ${list.error}`) : more, caveat);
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
  if (!matches) return put("entries", quiet($("key").value.trim() ? "No key contains this text." : "This map has no keys."));
  put("entries", table(["key", "value"], entries.map((e) => [h("code", {}, e.key), valueOf(e)])));
}

function valueOf({ value, bytes, binary, cut }) {
  const note = (text) => h("span", { class: "note" }, text);
  if (!bytes) return note("empty");
  return [binary && note(`binary, ${count(bytes, "byte")}`), h("code", {}, value, cut && " …"), cut && !binary && note(count(bytes, "byte"))];
}

function turn(pages) {
  if (!page?.per_page) return;
  offset = Math.max(0, offset + pages * page.per_page);
  readEntries();
}

$("previous").addEventListener("click", () => turn(-1));
$("next").addEventListener("click", () => turn(1));
$("key").addEventListener("input", () => {
  offset = 0;
  readEntries();
});
