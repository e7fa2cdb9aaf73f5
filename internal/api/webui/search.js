// This file compares members with the text of a search.

// fold ignores the differences that a reader cannot see or type, like escape.Fold in Go. It also
// ignores whether an accent is a character of its own.
const fold = (text) => text.toLowerCase().normalize("NFD").replace(/[\u200b-\u200d]/g, "").replace(/\s/g, " ");

// spellingsOf returns a text as it is, and with its accents composed and decomposed. The agent has
// no tables for that.
export const spellingsOf = (text) => [...new Set([text, text.normalize("NFC"), text.normalize("NFD")])];

export const termsOf = (text) => fold(text).split(" ").filter(Boolean);

// hasAll reports whether each term is part of one of the texts.
export const hasAll = (texts, terms) => terms.every((term) => texts.some((text) => fold(text).includes(term)));

// closest returns the member that the terms most likely mean.
export function closest(members, terms) {
  const isExact = (name, m) => terms.includes(name) || terms.includes(m.addr);
  const tests = [
    (name) => name === terms.join(" "),
    isExact,
    (name) => name.startsWith(terms[0]),
    (name) => hasAll([name], terms),
    () => true,
  ];
  // A member that has moved comes after the one that has taken its place.
  const rank = (m) => 2 * tests.findIndex((test) => test(fold(m.name), m)) + (m.moved_to ? 1 : 0);
  return members.toSorted((a, b) => rank(a) - rank(b))[0];
}
