/** The pair report's tables of metrics: the changes beyond the noise, and then all metrics. */

import { getOrAdd } from "../../../base/get-or-add.ts";
import { type Leadership, leadershipIn, unlikeLeadership } from "../../metrics/difference/leadership.ts";
import { MEASURES, type MeasureName } from "../../metrics/measures.ts";
import { metricsOf, withTimeouts } from "../../metrics/metrics.ts";
import { capitalize, formatChange, formatMetric, NO_VALUE, plural } from "../../model/format.ts";
import { type Metric, type MetricName, percentileOf, splitMetricName, WHOLE_RUN } from "../../model/metric.ts";
import { OPERATIONS } from "../../model/operations.ts";
import { type Html, html } from "../document/html.ts";
import { dataTable, type Row } from "../document/table.ts";
import { metricPhrase, movementText } from "../text/metric-change.ts";
import { differenceOf, type RunDifference } from "./noise.ts";
import type { PairedRun, RunPair } from "./runs.ts";

/** The measures that get a column, in display order. */
const COLUMNS: readonly string[] = [
  "throughput",
  "p50",
  "p99",
  "p99.9",
  "max",
  "errors",
  "outage",
  "staleness",
  "outdated",
  "cpu",
  "memory",
];

/** Number of changes that are listed above the table of all metrics. */
const CHANGES_MAX = 10;

/** One metric in runs A and B; null if a run lacks it. */
interface Cell {
  readonly both: readonly [Metric | null, Metric | null];
  readonly difference: RunDifference | null;
}

/** One request type in one interval, with a cell for each measure. */
interface ComparedRow {
  readonly what: string;
  readonly where: string;
  readonly cells: Map<string, Cell>;
  /** Why the runs did unlike work in the interval, if they did. */
  readonly unlike: string | null;
}

/** Every displayed metric of either run, grouped by interval. */
export function comparedRows(pair: RunPair): readonly ComparedRow[] {
  const [a, b] = pair.map(({ samples, verdict, plan }) => {
    // The requests of `healthy` and `open-loop` are already in the rows of the other intervals.
    const { healthy: _healthy, openLoop: _openLoop, ...named } = samples;
    const metrics = withTimeouts(metricsOf(named, verdict), named, plan);
    return new Map(metrics.map((metric) => [metric.name, metric]));
  });
  const rows = new Map<string, ComparedRow>();
  const unlikeIn = new Map<string, string | null>();
  for (const name of new Set([...(a?.keys() ?? []), ...(b?.keys() ?? [])])) {
    const { what, place, where, measure } = splitMetricName(name) as MetricName;
    if (place !== undefined || !COLUMNS.includes(measure)) continue;
    const unlike = getOrAdd(unlikeIn, where, () => unlikeWork(pair, where));
    const row = rows.get(`${what}.${where}`) ?? { what, where, cells: new Map(), unlike };
    const [inA, inB] = [a?.get(name) ?? null, b?.get(name) ?? null];
    const difference = inA === null || inB === null ? null : differenceOf(pair, inA, inB);
    row.cells.set(measure, { both: [inA, inB], difference });
    rows.set(`${what}.${where}`, row);
  }
  // Group the rows by interval, so that those which only B has do not end up at the bottom.
  const intervals = [...new Set([...rows.values()].map(({ where }) => where))];
  return intervals.flatMap((interval) => [...rows.values()].filter(({ where }) => where === interval));
}

function unlikeWork([a, b]: RunPair, where: string): string | null {
  const leadership = ({ events, intervals, plan }: PairedRun): Leadership => {
    const spans = intervals.filter(({ name }) => where === WHOLE_RUN || name === where);
    return leadershipIn(events, spans, plan.topology);
  };
  return unlikeLeadership(leadership(a), leadership(b));
}

function unlikeNote(unlike: string | null): Html | null {
  return unlike === null ? null : html`<small class="unlike">Unlike work: ${unlike}.</small>`;
}

type Change = RunDifference & Pick<Cell, "both"> & Pick<ComparedRow, "unlike">;

function changesIn(rows: readonly ComparedRow[]): readonly Change[] {
  return rows.flatMap(({ cells, unlike }) =>
    [...cells.values()].flatMap(({ both, difference }) =>
      difference === null ? [] : [{ both, unlike, ...difference }],
    ),
  );
}

function isTested({ noise, kind }: Change): boolean {
  return noise !== null || kind !== "";
}

/** How B's metrics stand to A's, as words between their names: "is worse than". */
export function relationOf(rows: readonly ComparedRow[], isComparable: boolean): string {
  const tested = changesIn(rows).filter(isTested);
  const [worse, better] = ["worse", "better"].map((kind) => tested.some((one) => one.kind === kind));
  if (!isComparable || tested.length === 0) return "cannot be compared with";
  if (worse && better) return "is partly better and partly worse than";
  return worse ? "is worse than" : better ? "is better than" : "is within the noise of";
}

/** The largest change for the worse and the largest for the better, as sentences. */
export function largestChanges(rows: readonly ComparedRow[]): readonly string[] {
  const changes = ranked(changesIn(rows), "kind");
  return (["worse", "better"] as const).flatMap((kind) => {
    const change = changes.find((one) => one.kind === kind);
    const [a, b] = change?.both ?? [];
    if (!a || !b) return [];
    const unlike = change?.unlike ? ", but the runs did unlike work there" : "";
    return `${capitalize(kind)} in B: the ${metricPhrase(a.name)} ${movementText(a.value, b.value, a.unit)}${unlike}.`;
  });
}

/**
 * The changes that exceed the noise, and then the large ones that cannot be told from it. Null if nothing was measured.
 * `isTooBusy` is the result of `isTooBusyToCompare`.
 */
export function changesTable(rows: readonly ComparedRow[], isTooBusy: boolean): Html | null {
  if (rows.length === 0) return null;
  const all = changesIn(rows);
  const tested = all.filter(isTested).length;
  const [changes, unproven] = [ranked(all, "kind"), ranked(all, "unproven")];
  const count = (kind: RunDifference["kind"]): number => changes.filter((one) => one.kind === kind).length;
  const summary = (): string => {
    const busy = "The runs are not comparable: the host was much busier during one of them.";
    const counts = `B is worse in ${count("worse")} and better in ${count("better")} of ${tested} metrics.`;
    if (isTooBusy) return changes.length === 0 ? busy : `${busy} Even so, ${counts}`;
    if (tested === 0) return "The runs share no metric that was measured for long enough to estimate its noise.";
    return changes.length === 0 ? `None of ${tested} metrics differs by more than its noise.` : counts;
  };
  const large = `${plural(unproven.length, "metric differs", "metrics differ")} by a factor of 2 or more, with a noise that is unknown or larger still.`;
  return html`${changeList(summary(), changes)}${unproven.length === 0 ? null : changeList(large, unproven)}
<p class="soft">The noise is estimated from how each difference varies over the course of the runs, and is at least 10 %. A jump of the error rate counts whatever its noise. Two single runs cannot rule out a smaller change: <code>faultline compare</code> can.</p>`;
}

/** The changes that have a direction in `field`: those for the worse first, and then by size. */
function ranked(all: readonly Change[], field: "kind" | "unproven"): readonly Change[] {
  const size = ({ ratio }: RunDifference): number => Math.min(Number.MAX_VALUE, Math.abs(Math.log(ratio)));
  return all.filter((one) => one[field] !== "").sort((x, y) => y[field].localeCompare(x[field]) || size(y) - size(x));
}

function changeList(summary: string, changes: readonly Change[]): Html {
  if (changes.length === 0) return html`<p><b>${summary}</b></p>`;
  const table = dataTable(
    [{ title: "metric", kind: "name" }, "A", "B", "change", "noise", "B is"],
    changes
      .slice(0, CHANGES_MAX)
      .map((one) => [
        html`<code>${one.both[0]?.name ?? ""}</code>${unlikeNote(one.unlike)}`,
        ...one.both.map(valueText),
        changeText(one),
        noiseText(one),
        one.kind === ""
          ? html`<span class="soft">perhaps ${one.unproven}</span>`
          : html`<b class="${one.kind}">${one.kind}</b>`,
      ]),
  );
  return html`<p><b>${summary}</b>${changes.length > CHANGES_MAX ? ` The first ${CHANGES_MAX}:` : ""}</p>
<div class="changes">${table}</div>`;
}

/** A row per interval and request type. Each cell shows both values and the change. */
export function metricsTable(rows: readonly ComparedRow[]): Html {
  const measures = COLUMNS.filter((measure) => rows.some(({ cells }) => cells.has(measure)));
  if (rows.length === 0) return html`<p>Neither run measured anything.</p>`;
  const table = dataTable(
    [{ title: "request", kind: "name" }, ...measures.map(headingOf)],
    rows.flatMap(({ what, where, cells, unlike }, i): Row[] => [
      ...(rows[i - 1]?.where === where ? [] : [{ heading: html`${where}${unlikeNote(unlike)}` }]),
      [labelOf(what), ...measures.map((measure) => cellText(cells.get(measure)))],
    ]),
  );
  return html`<p class="soft">Each cell shows both values, and the change from A to B. In a latency, a timeout counts as a request that took the deadline. A change is called better or worse if it exceeds the noise. A maximum, a p99.9, an outage and staleness rest on a few events, and never are.</p>
<div class="pairs">${table}</div>`;
}

function headingOf(measure: string): string {
  return percentileOf(measure) === null ? MEASURES[measure as MeasureName].label : measure;
}

function labelOf(what: string): string {
  if (what === "watch") return "watch delivery";
  if (what === "watch-lag") return "watch lag";
  if (what === "member") return "largest member";
  if (what === "request") return "all";
  return what in OPERATIONS ? OPERATIONS[what as keyof typeof OPERATIONS].label : what;
}

function cellText(cell: Cell | undefined): Html | null {
  if (cell === undefined) return null;
  const { both, difference } = cell;
  const values = html`<small>${valuesText(both.map(valueText))}</small>`;
  if (difference === null || both[0]?.value === both[1]?.value) return values;
  return html`${values}<div title="noise: ${noiseText(difference)}">${changeText(difference)}${difference.kind === "" ? null : html` <small class="${difference.kind}">${difference.kind}</small>`}</div>`;
}

function valueText(metric: Metric | null): string {
  return metric === null ? NO_VALUE : formatMetric(metric);
}

/** A change from or to zero has no ratio, so it is named instead. */
function changeText({ ratio, kind }: RunDifference): Html {
  const text = ratio === 0 ? "to 0" : Number.isFinite(ratio) ? formatChange(ratio) : "from 0";
  return kind === "" ? html`${text}` : html`<b class="${kind}">${text}</b>`;
}

/** The noise is a factor, so its two sides differ: -67 % is beyond "+83 %". */
export function noiseText({ noise }: Pick<RunDifference, "noise">): string {
  if (noise === null) return "unknown";
  return noise < 2 ? `${formatChange(1 / noise)} to ${formatChange(noise)}` : formatChange(noise);
}

/** Both values, with a shared unit written once: "8.37 → 15.0 ms". */
function valuesText(values: readonly string[]): string {
  const [a, b] = values as [string, string];
  if (a === b) return a;
  const unit = /[^\d.,]*$/;
  return `${unit.exec(a)?.[0] === unit.exec(b)?.[0] ? a.replace(unit, "") : a} → ${b}`;
}
