// This file keeps the keyboard's focus on the same thing while the page changes.

// These attributes tell what a link or a button stands for.
const identities = ["data-addr", "data-list", "data-key", "href"];

// keepFocus runs a change of a box, which may reuse an element for another item. If the item with
// the focus is gone, the box gets it, so that Enter cannot open something else.
export function keepFocus(box, change) {
  const focused = document.activeElement;
  const name = box.contains(focused) && identities.find((x) => focused.hasAttribute(x));
  if (!name) return change();
  const selector = `[${name}="${CSS.escape(focused.getAttribute(name))}"]`;
  const place = [...box.querySelectorAll(selector)].indexOf(focused);
  change();
  const same = [...box.querySelectorAll(selector)];
  focusOn(same[place] ?? same.at(-1) ?? box, { preventScroll: true });
}

// focusOn also works for an element that the Tab key does not reach.
export function focusOn(element, options) {
  if (element.tabIndex < 0) element.tabIndex = -1;
  element.focus(options);
}

export const isFocusLost = () => document.activeElement === document.body || !document.activeElement.checkVisibility();

// isFocusInView reports whether the middle of the focused element is within the window.
export function isFocusInView() {
  const { top, bottom } = document.activeElement.getBoundingClientRect(), middle = (top + bottom) / 2;
  return document.activeElement === document.body || (middle >= 0 && middle <= innerHeight);
}
