/** The dashboard's browser script, as source text. */
import { readFileSync } from "node:fs";
import { UNPACKING } from "../run/scripts.ts";

/**
 * Lets the user select one run in the grid to see its details, and a second one to compare them. Arrow keys move, Enter
 * selects, Escape clears. The rest of the dashboard works without scripts.
 */
const SELECTION_SCRIPT = `
  const element = (name, content, attributes = {}) => {
    const made = Object.assign(document.createElement(name), attributes);
    made.append(...[content].flat().filter((part) => part !== null && part !== undefined));
    return made;
  };
  const panel = document.getElementById("chosen");
  const href = (path) => path.split("/").map(encodeURIComponent).join("/");
  const outcomes = { "✓": "passed", "✗": "failed", k: "known failure", "?": "inconclusive", "–": "skipped" };
  let data = null;
  let chosen = [];
  const runOf = (cell) => {
    const suite = data.suites[Number(cell.closest("table").dataset.suite)];
    const row = suite.rows[cell.parentElement.sectionRowIndex];
    const at = cell.cellIndex - 1;
    const metrics = new Map(row.metrics.flatMap((one) => (one.values[at] === null ? [] : [[one.name, { ...one, value: one.values[at] }]])));
    return { label: row.label, suiteRun: suite.suiteRuns[at], outcome: outcomes[cell.textContent], version: row.versions[at] ?? "unknown",
      plan: row.plans[at], headline: row.headlines[at], command: row.commands[at], report: row.reports[at], metrics };
  };
  const change = (a, b, isEdited) => {
    const ratio = b.value / a.value;
    const isNoise = a.noise === null || b.noise === null || Math.abs(Math.log(ratio)) <= Math.max(a.noise, b.noise);
    return element("td", formatChange(ratio), { className: isNoise || isEdited ? "" : changeKind(ratio, a.better) });
  };
  const show = () => {
    for (const cell of document.querySelectorAll(".chosen")) cell.classList.remove("chosen");
    for (const cell of chosen) cell.classList.add("chosen");
    panel.hidden = chosen.length === 0;
    if (panel.hidden) return;
    const runs = chosen.map(runOf);
    const [a, b] = runs;
    const isEdited = b?.label === a.label && a.plan !== b.plan;
    const line = (name, of) => element("tr", [element("th", name, { scope: "row" }), ...runs.map((run) => element("td", of(run), { className: "text" })), b ? element("td") : null]);
    const names = [...new Set(runs.flatMap((run) => [...run.metrics.keys()]))];
    const metric = (name) => {
      const values = runs.map((run) => run.metrics.get(name));
      const cells = values.map((one) => element("td", one ? formatMetric(one) : NO_VALUE));
      const breakable = name.split(/(?<=\\.)/).flatMap((part) => [part, document.createElement("wbr")]);
      return element("tr", [element("th", breakable, { scope: "row" }), ...cells, b ? (values[0] && values[1] ? change(...values, isEdited) : element("td")) : null]);
    };
    const both = b && a.report && b.report;
    const folders = both ? runs.map((run) => shellWord(data.folder + "/" + run.report.replace(/\\/[^/]*$/, ""))) : [];
    panel.querySelector("h2").textContent = b ? "Two runs side by side" : a.label;
    panel.querySelector("div").replaceChildren(
      element("p", b ? (both ? ["To compare their charts: ", element("code", "faultline report " + folders.join(" "))] : "Their charts cannot be compared: a run folder is no longer kept.") : "Select a second run to compare it with this one.", { className: "soft" }),
      ...(isEdited ? [element("p", "The plan changed between these runs, so their metrics are not comparable.", { className: "warning" })] : []),
      element("div", element("table", element("tbody", [
        line("run", (run) => element("b", run.label)),
        line("suite run", (run) => run.suiteRun),
        line("outcome", (run) => run.outcome + ": " + run.headline),
        line("build", (run) => run.version),
        line("reproduce", (run) => element("code", run.command)),
        line("report", (run) => (run.report ? element("a", "open", { href: href(run.report) }) : "not kept")),
        ...names.map(metric),
      ])), { className: "scroll" }),
    );
  };
  const clear = () => { const last = chosen.at(-1); chosen = []; show(); last?.focus(); };
  const choose = async (cell) => {
    if (cell.textContent === "") return;
    data ??= JSON.parse(await unpack(json("packed-runs")));
    chosen = chosen.includes(cell) ? chosen.filter((one) => one !== cell) : [...chosen.slice(-1), cell];
    show();
  };
  panel.querySelector("button").addEventListener("click", clear);
  const MOVES = { ArrowLeft: [0, -1], ArrowRight: [0, 1], ArrowUp: [-1, 0], ArrowDown: [1, 0] };
  for (const table of document.querySelectorAll(".grid")) {
    const body = table.tBodies[0];
    const first = body.rows[0]?.cells[1];
    table.setAttribute("role", "grid");
    if (first) first.tabIndex = 0;
    body.addEventListener("click", ({ target }) => { const cell = target.closest("td"); if (cell) choose(cell); });
    body.addEventListener("keydown", (event) => {
      const cell = event.target.closest("td");
      if (!cell) return;
      if (event.key === "Enter" || event.key === " ") { event.preventDefault(); choose(cell); }
      const [down, right] = MOVES[event.key] ?? [0, 0];
      const next = down || right ? body.rows[cell.parentElement.sectionRowIndex + down]?.cells[cell.cellIndex + right] : null;
      if (next?.tagName !== "TD") return;
      event.preventDefault();
      cell.tabIndex = -1;
      next.tabIndex = 0;
      next.focus();
    });
  }
  document.addEventListener("keydown", (event) => { if (event.key === "Escape" && chosen.length > 0) clear(); });
  document.documentElement.classList.add("scripted");
`;

/**
 * The dashboard's script. It embeds the compiled modules that format metrics and quote shell words, so that they are
 * written once.
 */
export function dashboardScript(): string {
  return `"use strict";
(() => {
${codeOf("../../model/format.js")}${codeOf("../../../base/shell-word.js")}${UNPACKING}${SELECTION_SCRIPT}})();
`;
}

/** The compiled source of a module, as a classic script. The module may import only types. */
function codeOf(file: string): string {
  return readFileSync(new URL(file, import.meta.url), "utf8")
    .replaceAll(/^export /gm, "")
    .replace(/^\/\/# sourceMappingURL=.*$/m, "");
}
