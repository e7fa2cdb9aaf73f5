// This file keeps the token, and asks the user for it.

import { $, put } from "./dom.js";
import { decode } from "./route.js";

const tokenKey = `selkie-token:${location.pathname}`; // other pages of a program share the storage
const forgetButtons = document.querySelectorAll(".forget");

export const storedToken = () => sessionStorage.getItem(tokenKey);

function storeToken(token) {
  sessionStorage.setItem(tokenKey, token);
  $("token").value = "";
  drawForgetButtons();
}

function drawForgetButtons() {
  for (const button of forgetButtons) button.hidden = !storedToken();
}

// forgetToken also reloads the page, so that nothing remains of what the token has read.
function forgetToken() {
  sessionStorage.removeItem(tokenKey);
  location.reload();
}

// clean drops the invisible characters and the typographic quotes of a pasted text.
const clean = (text) => text.replace(/[\p{Cc}\p{Cf}\p{Pi}\p{Pf}]/gu, "").trim();

let isEmptyInURL = false;

// takeToken moves a token from the URL into the storage. A route may precede it, as in #/services/web&token=….
// The token is the whole rest of the URL, in which + and & stand for themselves.
export function takeToken() {
  const match = /^#(?:(.*?)&)??token=(.*)/.exec(location.hash);
  if (!match) return;
  const [, route, written] = match, token = clean(decode(written));
  history.replaceState(null, "", location.pathname + (route?.startsWith("/") ? `#${route}` : ""));
  isEmptyInURL = !token && !storedToken();
  if (token) storeToken(token);
  $("login").close();
}

// askForToken opens the dialog. The reason says why the agent has refused the stored token, if any.
export function askForToken(reason) {
  if ($("login").open) return;
  put("refusal", isEmptyInURL ? "The token in the URL is empty." : storedToken() && `The agent refuses the token: ${reason}.`);
  isEmptyInURL = false;
  $("login").showModal();
}

function submitToken(event) {
  const token = clean($("token").value);
  if (token) return storeToken(token);
  event.preventDefault();
  put("refusal", "The token is empty. Type or paste it into the field.");
  $("token").focus();
}

$("login").addEventListener("submit", submitToken);
for (const button of forgetButtons) button.addEventListener("click", forgetToken);
drawForgetButtons();
