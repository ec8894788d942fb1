/**
 * The dashboard's script. It lets the user select one run in the grid to see its details, and a second one to compare
 * them. Arrow keys move, Enter selects, Escape clears. The browser's Back restores the selection and the open folds.
 * The rest of the dashboard works without scripts.
 */
import { BY_NAME, commandText } from "../../../invocation.ts";
import { changeKind, formatChange, formatMetric, NO_VALUE } from "../../../model/format.ts";
import { type Html, hrefOf, html } from "../../document/html.ts";
import { unpack } from "../../plot/browser/main.ts";
import type { DashboardData, MetricData, RowData } from "../model.ts";

type Cell = HTMLTableCellElement;

/** A run is a column of a row. */
interface ChosenRun {
  readonly row: RowData;
  readonly at: number;
  readonly suiteRun: string;
  readonly startedAt: string;
  readonly outcome: string;
}

/** What the page keeps in its entry of the browser's history. */
interface Kept {
  /** The runs are named, because a later suite run shifts their cells. */
  readonly chosen: readonly (readonly [label: string, startedAt: string])[];
  readonly folds: readonly number[];
}

/** The room between a selected cell and the panel, which shows the next row. */
const PANEL_GAP_PX = 32;
const OUTCOMES: Readonly<Record<string, string>> = {
  "✓": "passed",
  "!": "passed with a warning",
  "✗": "failed",
  k: "known failure",
  "?": "inconclusive",
  "–": "skipped",
};
const MOVES: Readonly<Record<string, readonly [down: number, right: number]>> = {
  ArrowLeft: [0, -1],
  ArrowRight: [0, 1],
  ArrowUp: [-1, 0],
  ArrowDown: [1, 0],
};

const panel = document.getElementById("chosen") as HTMLElement;
let unpacked: Promise<DashboardData> | null = null;
let chosen: readonly Cell[] = [];
let kept: Kept = history.state ?? { chosen: [], folds: [] };
const folds = [...document.querySelectorAll("details")];

function rowIndexOf(cell: Cell): number {
  return (cell.parentElement as HTMLTableRowElement).sectionRowIndex;
}

function runOf({ suites }: DashboardData, cell: Cell): ChosenRun {
  const suite = suites[Number(cell.closest("table")?.dataset["suite"])];
  // The data has the newest suite run first, and the grid has it last.
  const at = (suite?.suiteRuns.length ?? 0) - cell.cellIndex;
  const outcome = OUTCOMES[cell.textContent ?? ""] ?? "";
  const row = suite?.rows[rowIndexOf(cell)] as RowData;
  return { row, at, suiteRun: suite?.suiteRuns[at] ?? "", startedAt: suite?.starts[at] ?? "", outcome };
}

function metricsOf({ row, at }: ChosenRun): readonly (MetricData & { readonly value: number })[] {
  return row.metrics.flatMap((metric) => {
    const value = metric.values[at] ?? null;
    return value === null ? [] : { ...metric, value };
  });
}

/** A metric's values, and their change, coloured only if they are comparable, unmarked and beyond the noise. */
function metricRow(name: string, runs: readonly ChosenRun[], isComparable: boolean): Html {
  const values = runs.map((run) => metricsOf(run).find((metric) => metric.name === name));
  const [a, b] = values;
  const caveats = runs.map(({ at }, i) =>
    Object.entries(values[i]?.caveats ?? {}).flatMap(([clause, columns]) => (columns.includes(at) ? clause : [])),
  );
  let change = runs.length > 1 ? html`<td></td>` : null;
  if (a !== undefined && b !== undefined) {
    const ratio = b.value / a.value;
    const isNoise = a.noise === null || b.noise === null || Math.abs(Math.log(ratio)) <= Math.max(a.noise, b.noise);
    change = html`<td class="${isComparable && !isNoise && caveats.flat().length === 0 ? changeKind(ratio, a.better) : ""}">${formatChange(ratio)}</td>`;
  }
  const breakable = name.split(/(?<=\.)/).map((part) => html`${part}<wbr>`);
  const cells = values.map((one, i) => {
    if (one === undefined) return html`<td>${NO_VALUE}</td>`;
    const own = caveats[i] ?? [];
    return own.length > 0
      ? html`<td class="doubtful">~${formatMetric(one)} <small>(${own.join("; ")})</small></td>`
      : html`<td>${formatMetric(one)}</td>`;
  });
  return html`<tr><th scope="row">${breakable}</th>${cells}${change}</tr>`;
}

/** Whether both runs have the metric, and measured it differently. */
function differsInMethod(name: string, runs: readonly ChosenRun[]): boolean {
  const methods = runs.flatMap((run) => {
    const metric = metricsOf(run).find((one) => one.name === name);
    return metric?.methods.findLast(([from]) => from <= run.at)?.[1] ?? [];
  });
  return new Set(methods).size > 1;
}

function advice(folder: string, runs: readonly ChosenRun[]): Html | string {
  if (runs.length === 1) return "Select a second run to compare it with this one.";
  const reports = runs.flatMap(({ row, at }) => row.reports[at] ?? []);
  if (reports.length < runs.length) return "Their charts cannot be compared: a run folder is no longer kept.";
  const folders = reports.map((report) => `${folder}/${report.replace(/\/[^/]*$/, "")}`);
  return html`To compare their charts: <code>${commandText(BY_NAME, ["report", ...folders])}</code>`;
}

function details(folder: string, runs: readonly ChosenRun[]): Html {
  const [a, b] = runs as [ChosenRun, ChosenRun?];
  const isEdited = b?.row.label === a.row.label && a.row.plans[a.at] !== b.row.plans[b.at];
  const line = (name: string, of: (run: ChosenRun) => Html | string): Html =>
    html`<tr><th scope="row">${name}</th>${runs.map((run) => html`<td class="text">${of(run)}</td>`)}${b === undefined ? null : html`<td></td>`}</tr>`;
  const link = (report: string | null = null): Html | string =>
    report === null ? "not kept" : html`<a href="${hrefOf(report)}">open</a>`;
  const names = [...new Set(runs.flatMap(metricsOf).map(({ name }) => name))];
  const unlike = names.filter((name) => differsInMethod(name, runs));
  const rows = [
    line("run", ({ row }) => html`<b>${row.label}</b>`),
    line("suite run", ({ suiteRun }) => suiteRun),
    line("outcome", ({ row, at, outcome }) => `${outcome}: ${row.headlines[at]}`),
    line("build", ({ row, at }) => row.versions[at] ?? "unknown"),
    line("reproduce", ({ row, at }) => html`<code>${row.commands[at] ?? null}</code>`),
    line("report", ({ row, at }) => link(row.reports[at])),
    ...names.map((name) => metricRow(name, runs, !isEdited && !unlike.includes(name))),
  ];
  const warning = html`<p class="warning">The plan changed between these runs, so their metrics are not comparable.</p>`;
  const ofMethod =
    unlike.length === 0
      ? null
      : html`<p class="warning">The method of measurement differs between these runs, so these metrics are not comparable: ${unlike.join(", ")}.</p>`;
  const [older, newer] = a.startedAt === b?.startedAt ? ["first", "second"] : ["older", "newer"];
  const head = html`<thead><tr><td></td><th class="text">${older}</th><th class="text">${newer}</th><th>change</th></tr></thead>`;
  return html`<p class="soft">${advice(folder, runs)}</p>${isEdited ? warning : ofMethod}<div class="scroll"><table>${b === undefined ? null : head}<tbody>${rows}</tbody></table></div>`;
}

function keep(changed: Partial<Kept> = {}): void {
  kept = { ...kept, ...changed };
  history.replaceState(kept, "");
}

function loadData(): Promise<DashboardData> {
  unpacked ??= unpack<DashboardData>(panel.dataset["runs"] ?? "");
  return unpacked;
}

/** Shows the older run first, whichever was selected first, so that a slowdown reads as an increase. */
function select(data: DashboardData, cells: readonly Cell[]): void {
  for (const cell of chosen) cell.classList.remove("chosen");
  chosen = cells;
  for (const cell of chosen) cell.classList.add("chosen");
  panel.hidden = chosen.length === 0;
  const clicked = chosen.map((cell) => runOf(data, cell));
  keep({ chosen: clicked.map(({ row, startedAt }) => [row.label, startedAt]) });
  const runs = clicked.toSorted((a, b) => Date.parse(a.startedAt) - Date.parse(b.startedAt));
  if (runs[0] !== undefined) {
    (panel.querySelector("h2") as HTMLElement).textContent =
      runs.length > 1 ? "Two runs side by side" : runs[0].row.label;
    (panel.querySelector("div") as HTMLElement).innerHTML = details(data.folder, runs).markup;
  }
  // The browser then keeps whatever it scrolls into view, such as the focused cell, above the panel.
  document.documentElement.style.scrollPaddingBottom = panel.hidden ? "" : `${panel.offsetHeight + PANEL_GAP_PX}px`;
}

async function choose(cell: Cell): Promise<void> {
  if (cell.textContent === "") return;
  const data = await loadData();
  select(data, chosen.includes(cell) ? chosen.filter((one) => one !== cell) : [...chosen.slice(-1), cell]);
  // The next run is usually chosen from the same row, which the panel may have covered.
  cell.scrollIntoView({ block: "nearest", inline: "nearest" });
}

async function clear(): Promise<void> {
  chosen.at(-1)?.focus();
  if (chosen.length > 0) select(await loadData(), []);
}

async function restore({ chosen: named, folds: open }: Kept): Promise<void> {
  for (const index of open) folds[index]?.setAttribute("open", "");
  if (named.length === 0) return;
  const data = await loadData();
  const cells = [...document.querySelectorAll<Cell>(".grid tbody td:not(:empty)")];
  const isNamed = (cell: Cell, [label, start]: Kept["chosen"][number]): boolean => {
    const { row, startedAt } = runOf(data, cell);
    return row.label === label && startedAt === start;
  };
  select(
    data,
    named.flatMap((name) => cells.find((cell) => isNamed(cell, name)) ?? []),
  );
}

function connect(table: HTMLTableElement): void {
  const body = table.tBodies[0] as HTMLTableSectionElement;
  table.setAttribute("role", "grid");
  body.rows[0]?.lastElementChild?.setAttribute("tabindex", "0");
  body.addEventListener("click", ({ target }) => {
    const cell = (target as Element).closest("td");
    if (cell !== null) choose(cell).catch(console.error);
  });
  body.addEventListener("keydown", (event) => {
    const cell = (event.target as Element).closest("td");
    if (cell === null) return;
    if (event.key === "Enter" || event.key === " ") {
      event.preventDefault();
      cell.click();
    }
    const move = MOVES[event.key];
    const next = move && body.rows[rowIndexOf(cell) + move[0]]?.cells[cell.cellIndex + move[1]];
    if (next?.tagName !== "TD") return;
    event.preventDefault();
    cell.tabIndex = -1;
    next.tabIndex = 0;
    next.focus();
    // The browser does not know that the row's sticky heading may cover the cell.
    const heading = next.parentElement?.firstElementChild as Element;
    const covered = heading.getBoundingClientRect().right - next.getBoundingClientRect().left;
    if (covered > 0) table.parentElement?.scrollBy(-covered, 0);
  });
}

for (const table of document.querySelectorAll<HTMLTableElement>(".grid")) connect(table);
panel.querySelector("button")?.addEventListener("click", () => clear().catch(console.error));
document.addEventListener("keydown", ({ key }) => key === "Escape" && clear().catch(console.error));
document.addEventListener("toggle", () => keep({ folds: folds.flatMap(({ open }, i) => (open ? [i] : [])) }), true);
// A link within the page adds an entry to the history.
addEventListener("hashchange", () => keep());
restore(kept).catch(console.error);
