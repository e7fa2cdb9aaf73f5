// This file shows and closes the panel of a member, a service or a map.

import { $ } from "./dom.js";
import { focusOn, isFocusInView, isFocusLost } from "./focus.js";
import { chosen, go, urlOf } from "./route.js";

const openPanel = () => ["who", "service", "map"].map($).find((e) => !e.hidden);
let origin; // This selects the item whose panel was open last.

// reveal scrolls to the open panel. If the previous one has closed with the focus in it, the focus
// goes to the new panel, or else back to the item of the previous one. It also goes to the panel if
// the scrolling has left it behind.
export function reveal() {
  const panel = openPanel();
  if (origin && isFocusLost()) focusOn(panel?.querySelector(".close") ?? document.querySelector(origin) ?? $("headline"));
  const kind = ["services", "maps"].find(chosen);
  origin = kind ? `#${kind} [href="${urlOf(kind, chosen(kind))}"]` : panel && '#grid [tabindex="0"]';
  panel?.scrollIntoView({ block: "nearest" });
  if (panel && !isFocusInView()) focusOn(panel.querySelector(".close"));
}

// closeOnEscape leaves the key to a search field that has something to clear.
export function closeOnEscape({ key, target }) {
  if (key === "Escape" && !(target.type === "search" && target.value)) go();
}

addEventListener("click", ({ target }) => target.matches(".close") && go());
// A link to the open panel does not change the URL, so nothing else would scroll to it.
addEventListener("click", ({ target }) => target.closest("a")?.hash === location.hash && reveal());
