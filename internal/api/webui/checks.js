// This file has the two buttons that ask the members.

import { $, h, put } from "./dom.js";
import { call } from "./agent.js";

const answered = {}; // This has the time of each answer, by the id of the element that shows its age.
let reached = []; // These rows of the survey have an answer.
const refused = new Set(); // This has "access" and "reach" while they show the refusal of a token.
const introduction = $("reachsay").textContent;

// ask is like call, and notes whether a section is about to show a refusal.
async function ask(section, ...request) {
  refused.delete(section);
  try {
    return await call(...request);
  } catch (error) {
    if (error.isRefusal || error.isRefusalOfSee) refused.add(section);
    throw error;
  }
}

// forgetRefusals removes the refusals of a token that has been replaced.
export function forgetRefusals() {
  if (refused.has("access")) put("access");
  if (refused.has("reach")) put("reachsay", introduction);
  for (const section of refused) noteAnswer(`${section}age`, undefined);
  refused.clear();
}

// compareAccess shows whether all members accept the same keys, trust the same CAs and have the same revocations.
async function compareAccess() {
  noteAnswer("accessage", undefined);
  put("access", h("p", { class: "quiet" }, "Asking…"));
  const { findings } = await ask("access", "access").catch((e) => ({ findings: [{ level: "warn", check: "unknown", text: e.message }] }));
  const tones = { fail: "bad", warn: "warn", skip: "warn" };
  put("access", findings.map((f) => h("p", {}, h("b", { class: tones[f.level] ?? "" }, `${f.check}: `), f.remedy ? `${f.text}. To do: ${f.remedy}.` : `${f.text}.`)));
  noteAnswer("accessage", Date.now());
}

async function survey() {
  reached = [];
  noteAnswer("reachage", undefined);
  put("reachsay", "Asking…");
  const { text, rows } = await ask("reach", "survey", {}, "POST").catch((e) => ({ text: `They could not be asked: ${e.message}` }));
  reached = rows?.filter((r) => r.rtt_seconds) ?? [];
  noteAnswer("reachage", Date.now());
  put("reachsay", text);
  $("matrix").classList.remove("outdated");
  put("matrix", rows && h("table", {},
    h("tr", {}, ["round trips in ms", "active", "clock"].map((t) => h("th", {}, t)), rows.map((r) => h("th", { class: "to" }, h("span", {}, r.name)))),
    rows.map(surveyRow)));
}

// noteMembers withdraws the verdict of the survey once a member that has answered is gone. A list
// that was requested before the answer proves nothing.
export function noteMembers(members, requested) {
  if (!(requested > answered.reachage)) return;
  const gone = reached.find((r) => !members.some((m) => m.addr === r.addr && ["alive", "suspect"].includes(m.state)));
  if (!gone) return;
  reached = [];
  put("reachsay", h("b", { class: "warn" }, "This result is outdated. "), `${gone.name} has gone down or left since, so ask them again.`);
  $("matrix").classList.add("outdated");
}

function noteAnswer(id, time) {
  answered[id] = time;
  drawChecks();
}

export function drawChecks() {
  for (const [id, time] of Object.entries(answered)) put(id, time && `Asked ${ageOf(time)} ago`);
}

function ageOf(time) {
  const seconds = Math.max(0, Date.now() - time) / 1000;
  const [size, unit] = seconds < 60 ? [1, "s"] : seconds < 3600 ? [60, "min"] : [3600, "h"];
  return `${Math.floor(seconds / size)} ${unit}`;
}

function surveyRow(r, i, rows) {
  const name = h("th", { scope: "row" }, h("span", {}, r.name));
  if (!r.rtt_seconds) return h("tr", {}, name, h("td", { colspan: rows.length + 2, class: "cut" }, "no answer"));
  const trip = (ms) => (ms < 0 ? h("td", { class: "cut" }, "×") : h("td", { class: ms < 2 ? "r0" : ms < 20 ? "r1" : "r2" }, ms.toFixed(ms < 10 ? 1 : 0)));
  return h("tr", {}, name, h("td", {}, `${r.active}`), h("td", {}, r.clock), r.rtt_seconds.map((t, j) => (i === j ? h("td") : trip(t * 1000))));
}

$("ask").addEventListener("click", survey);
$("compare").addEventListener("click", compareAccess);
