// This file keeps the token, and asks the user for it.

import { $, put } from "./dom.js";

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

// takeToken moves a token from the URL into the storage. A route may precede it, as in #/services/web&token=….
export function takeToken() {
  const token = new URLSearchParams(location.hash.slice(1)).get("token");
  if (!token) return;
  storeToken(token);
  history.replaceState(null, "", location.pathname + (location.hash.startsWith("#/") ? location.hash.split("&")[0] : ""));
  $("login").close();
}

// askForToken opens the dialog. The reason says why the agent has refused the stored token, if any.
export function askForToken(reason) {
  if ($("login").open) return;
  put("refusal", storedToken() && `The agent refuses the token: ${reason}.`);
  $("login").showModal();
}

$("login").addEventListener("submit", () => storeToken($("token").value.replace(/[^ -~]/g, "").trim()));
for (const button of forgetButtons) button.addEventListener("click", forgetToken);
drawForgetButtons();
