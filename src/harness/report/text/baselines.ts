/** A suite run's metrics beside their baselines, as a table for the terminal, Markdown and the trend dashboard. */

import { baselineOf, DETECTION_RUNS, type MarkedValue } from "../../metrics/trends/baseline.ts";
import { type Regression, type SeriesStanding, seriesSubject, standingsOf } from "../../metrics/trends/standing.ts";
import { floorOf } from "../../metrics/trends/trends.ts";
import { caveatOf } from "../../model/caveats.ts";
import { capitalize, formatChange, formatCount, formatMetric } from "../../model/format.ts";
import type { SuiteMetric, SuiteRun } from "../../model/suite-run.ts";
import type { Text, TextBlock } from "../document/result.ts";
import { MARK } from "./indicative.ts";
import { MARKED_BASELINE_TEXT, markedText } from "./regression.ts";

/** The rows that leave room for the verdict on a terminal's last screen. */
export const BRIEF_ROWS = 10;

/** A series that cannot detect a change of this size is too coarse to rely on. */
const COARSE_PERCENT = 20;

/** The caveat of a value whose run a stall left undecided. */
export const STALLED_CLAUSE = "the host stalled";

const HIDDEN_TITLE = "noise can hide";

/** One metric of one plan on one target. */
export interface BaselineRow {
  readonly name: string;
  /** Undefined if the run did not measure it. */
  readonly measured: SuiteMetric | undefined;
  /** In the metric's unit. Null if the series has no earlier value. */
  readonly baseline: MarkedValue | null;
  readonly detectable: SeriesStanding["detectable"];
  /** Why the value may mislead, each as a clause such as "the host stalled". */
  readonly caveats: readonly string[];
  readonly hasRegressed: boolean;
}

/** The standings of the metrics that a suite run shows. A value from a shared node is among them, but is not tested. */
export function shownStandings(suiteRun: SuiteRun, history: readonly SuiteRun[]): readonly SeriesStanding[] {
  const runs = suiteRun.runs.map((run) => {
    const noisy = (run.noisyFigures ?? []).map(({ name }) => name);
    return { ...run, unmeasured: [...new Set([...noisy, ...(run.unmeasured ?? [])])] };
  });
  return standingsOf({ ...suiteRun, runs }, history, suiteRun.gate?.accepted ?? []);
}

/** A row for each metric, with the targets of a plan's metric next to each other. */
export function baselineRows(
  standings: readonly SeriesStanding[],
  nameOf: typeof seriesSubject = seriesSubject,
): readonly BaselineRow[] {
  return [...Map.groupBy(standings, ({ series }) => `${series.plan} ${series.metric}`).values()]
    .flat()
    .map((standing) => rowOf(standing, nameOf(standing.series)));
}

/** The level with which a series' latest value is compared, in the metric's unit. Null without an earlier value. */
export function baselineLevel({ baseline, regression, suspicion }: SeriesStanding): MarkedValue | null {
  return regressedFrom(regression) ?? (suspicion && levelBefore(suspicion)) ?? baselineOf(baseline);
}

function levelBefore({ before, isBeforeMarked }: Pick<Regression, "before" | "isBeforeMarked">): MarkedValue {
  return { value: before, isMarked: isBeforeMarked };
}

/** An inherited regression's `before` is the baseline of another series. */
function regressedFrom(regression: SeriesStanding["regression"]): MarkedValue | null {
  if (regression === null) return null;
  return regression.inheritedAcross === null ? levelBefore(regression) : regression.ownBaseline;
}

/** Says how many series are too coarse to rely on, and what to do. Null if none is. */
export function coarseSeriesText(
  series: readonly Pick<SeriesStanding, "detectable">[],
  { runs }: SuiteRun,
): string | null {
  const coarse = series.filter(({ detectable }) => 100 * Math.abs((detectable ?? 1) - 1) > COARSE_PERCENT).length;
  if (coarse === 0) return null;
  const which =
    series.length === 1
      ? "the metric that is compared with its history"
      : `${formatCount(coarse)} of the ${formatCount(series.length)} metrics that are compared with their history`;
  const finding = `So far, the suite cannot detect a change of ${COARSE_PERCENT} % in ${which}.`;
  if (runs.some(({ part }) => part === "compare")) return finding;
  return `${finding} To detect smaller changes, name the previous build with --against, and add an entry under "compare".`;
}

function rowOf(standing: SeriesStanding, name: string): BaselineRow {
  const { run, series, regression, detectable } = standing;
  const isOwn = ({ name }: SuiteMetric): boolean => name === series.metric;
  const stalled = run.stalledFigures?.find(isOwn);
  const measured = (run.noisyFigures ?? run.figures).find(isOwn) ?? stalled;
  const leftOut = stalled === undefined ? run.noisyFigures && "other work shared the node" : STALLED_CLAUSE;
  const whyLeftOut = leftOut === undefined ? null : `${leftOut}, so the value enters no baseline`;
  return {
    name,
    measured,
    baseline: baselineLevel(standing),
    detectable,
    caveats: measured === undefined ? [] : whyLeftOut === null ? caveatClauses(measured) : [whyLeftOut],
    hasRegressed: regressedFrom(regression) !== null,
  };
}

/** What may have distorted a value, each as a clause such as "the load generator was late". */
export function caveatClauses({ qualifiers = [] }: Pick<SuiteMetric, "qualifiers">): readonly string[] {
  const clauses = qualifiers.map((qualifier) => {
    const { cause, effect } = caveatOf(qualifier, "");
    return cause ?? effect.replace(/^./, (letter) => letter.toLowerCase());
  });
  return [...new Set(clauses)];
}

/**
 * The table and its legend. Of more than `rowsMax` rows, it keeps the regressions and then the largest changes. A row
 * refers to its caveats by number, unless the table `isWide` enough for their words.
 */
export function baselineBlocks(rows: readonly BaselineRow[], rowsMax: number, isWide = false): readonly TextBlock[] {
  if (rows.length === 0) return [];
  const isCut = rows.length > rowsMax;
  const shown = isCut ? rows.toSorted(byImportance).slice(0, rowsMax) : rows;
  const which = rows.some((row) => ratioOf(row) !== null) ? "that moved most" : "that are listed first";
  const canDetect = shown.some(({ detectable }) => detectable !== null);
  const caveats = [...new Set(shown.flatMap((row) => row.caveats))];
  const isNumbered = !isWide && caveats.length > 1;
  const hasColumn = isNumbered || (isWide && caveats.length > 0);
  const legend = caveats.map((clause, i) => (isNumbered ? `(${i + 1}) ${clause}` : clause)).join("; ");
  const caveatCell = (row: BaselineRow): Text => ({
    text: row.caveats.map((clause) => (isWide ? clause : `(${caveats.indexOf(clause) + 1})`)).join(isWide ? "; " : " "),
    style: "soft",
  });
  const notes = [
    isCut ? `These are the ${rowsMax} of ${formatCount(rows.length)} metrics ${which}.` : "",
    caveats.length === 0 || isWide ? "" : `${MARK} marks a value that may be distorted: ${legend}.`,
    shown.some((row) => row.measured && row.baseline?.isMarked) ? `${capitalize(MARKED_BASELINE_TEXT)}.` : "",
    canDetect
      ? `"${HIDDEN_TITLE}" is the size below which ${DETECTION_RUNS} suite runs may fail to confirm a lasting change.`
      : "",
  ];
  const columns = [
    { title: "metric", kind: "name" } as const,
    "value",
    "baseline",
    "change",
    ...(canDetect ? [HIDDEN_TITLE] : []),
    ...(hasColumn ? [isWide ? ({ title: "caveat", kind: "text" } as const) : "caveat"] : []),
  ];
  const cells = shown.map((row) => [
    ...cellsOf(row),
    ...(canDetect ? [detectableText(row)] : []),
    ...(hasColumn ? [caveatCell(row)] : []),
  ]);
  return [{ columns, rows: cells }, ...notes.filter((note) => note !== "")];
}

/** For example "12 % rise", "65-fold rise" or "20 % drop". */
function detectableText({ detectable }: BaselineRow): string {
  if (detectable === null) return "any change";
  if (detectable >= 2) return `${Number(detectable.toPrecision(2))}-fold rise`;
  return `${formatChange(detectable, 0).replace(/^[+-]/, "")} ${detectable > 1 ? "rise" : "drop"}`;
}

function byImportance(a: BaselineRow, b: BaselineRow): number {
  const distance = (row: BaselineRow): number => Math.abs(Math.log(ratioOf(row) ?? 1));
  return Number(b.hasRegressed) - Number(a.hasRegressed) || distance(b) - distance(a);
}

/** A baseline's values were raised to their floor, so this value is too. */
function ratioOf({ measured, baseline }: BaselineRow): number | null {
  return measured === undefined || baseline === null
    ? null
    : Math.max(measured.value, floorOf(measured)) / baseline.value;
}

function cellsOf(row: BaselineRow): readonly Text[] {
  const { name, measured, baseline, caveats, hasRegressed } = row;
  if (measured === undefined) return [name, "no value", "", ""];
  const value = `${caveats.length > 0 ? MARK : ""}${formatMetric(measured)}`;
  const ratio = ratioOf(row);
  if (baseline === null || ratio === null) return [name, value, "none yet", ""];
  // The margin covers the rounding of the logarithm in which a baseline is kept.
  const bound = baseline.value < floorOf(measured) * 1.001 ? "≤" : "";
  const change = formatChange(ratio);
  return [name, value, bound + markedText(baseline, measured), hasRegressed ? { text: change, style: "bad" } : change];
}
