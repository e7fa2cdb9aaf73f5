// This file gives members, services and maps their URLs: #/members/ADDRESS or NAME, #/services/NAME and #/maps/NAME.

import { h } from "./dom.js";

export const urlOf = (kind, name) => `#/${kind}/${encodeURIComponent(name).replaceAll("%3A", ":")}`;
export const link = (kind, name, text = name, attributes = {}) => h("a", { href: urlOf(kind, name), ...attributes }, text);

// chosen returns the name in the URL, if that is of a kind.
export function chosen(kind) {
  const prefix = `#/${kind}/`;
  if (!location.hash.startsWith(prefix)) return undefined;
  return decode(location.hash.slice(prefix.length)) || undefined;
}

export function decode(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // It has a percent sign of its own.
  }
}

// go changes the URL. Without a kind, it closes what is open.
export function go(kind, name) {
  const hash = kind ? urlOf(kind, name) : "";
  if (hash === location.hash) return;
  history.pushState(null, "", location.pathname + hash);
  dispatchEvent(new HashChangeEvent("hashchange"));
}
