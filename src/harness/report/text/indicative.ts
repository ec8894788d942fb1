/** Marks and explains the latencies that the load generator's own delay may have changed, or that leave errors out. */
import { indicativeHeadlines, isIndicativeOnly } from "../../metrics/indicative.ts";
import { formatDuration, formatShare } from "../../model/format.ts";
import { OPERATIONS } from "../../model/operations.ts";
import type { LatencySummary, RequestSummary, Samples } from "../../model/samples.ts";

const FIELDS = { p50: "p50Ns", p99: "p99Ns", "p99.9": "p999Ns", max: "maxNs" } as const;
const TAILS = ["p99", "p95", "p90"] as const;
export type LatencyMeasure = keyof typeof FIELDS | (typeof TAILS)[number];
export const MARK = "~";
export const MARK_LEGEND: string = `${MARK} marks a latency of which the load generator's scheduling delay may be 10 % or more`;
/** For a first screen, whose reader has not met the scheduling delay yet. */
export const MARK_SENTENCE: string = `A latency with ${MARK} may be too high, because the load generator was late.`;
const ERRORS_MARK = "*";
const ERRORS_LEGEND = `${ERRORS_MARK} means that the latencies of these requests cover only their successes`;
export const ERRORS_SENTENCE: string = `In a row with ${ERRORS_MARK}, the latencies cover only the successes.`;
/** Both on one line of a terminal. */
export const BOTH_MARKS_TEXT: string = `${ERRORS_MARK} Latencies cover only successes. ${MARK} May be too high: load generator was late.`;
export const DASH_SENTENCE = "A dash means too few samples.";

/** A cell of a table of measurements. One with a mark says so, because its table then needs the legend. */
export type Cell = string | MarkedCell | ErrorsCell | StateCell;

interface MarkedCell {
  readonly text: string;
  readonly isMarked: true;
}

interface ErrorsCell {
  readonly text: string;
  readonly hasErrors: true;
}

/** Says why a row has no values, and takes their place. */
interface StateCell {
  readonly text: string;
  readonly spansRow: true;
}

export function isState(cell: Cell | undefined): cell is StateCell {
  return typeof cell === "object" && "spansRow" in cell;
}

export function isMarked(cell: Cell): boolean {
  return typeof cell !== "string" && "isMarked" in cell;
}

/** The share of errors. It has a mark unless it is 0, because a `max` of 31 ms would otherwise hide the timeouts. */
export function errorsCell({ ok, failed, unknown }: Pick<RequestSummary, "ok" | "failed" | "unknown">): Cell {
  const text = formatShare(failed + unknown, ok + failed + unknown);
  return failed + unknown === 0 || ok === 0 ? text : { text: ERRORS_MARK + text, hasErrors: true };
}

export function hasErrors(cell: Cell): boolean {
  return typeof cell !== "string" && "hasErrors" in cell;
}

export function cellText(cell: Cell): string {
  return typeof cell === "string" ? cell : cell.text;
}

function valueNs(latency: Partial<LatencySummary>, measure: LatencyMeasure): number | null {
  return (measure === "p95" || measure === "p90" ? latency.percentilesNs?.[measure] : latency[FIELDS[measure]]) ?? null;
}

/**
 * The highest percentile up to p99 for which all the latencies have enough samples, so that they can be compared. Those
 * with too few even for a p90 have no say. Empty if that is most of them.
 */
export function sharedTail(latencies: readonly Partial<LatencySummary>[]): readonly LatencyMeasure[] {
  const highest = latencies.map((latency) => TAILS.find((measure) => valueNs(latency, measure) !== null));
  if (highest.filter((measure) => measure === undefined).length > latencies.length / 2) return [];
  return TAILS.filter((measure) => highest.includes(measure)).slice(-1);
}

/** One measure of a latency, such as "p99", with a mark if it is indicative only. */
export function latencyCell(latency: Partial<LatencySummary>, measure: LatencyMeasure): Cell {
  const text = formatDuration(valueNs(latency, measure));
  return latency.indicative?.includes(measure) ? { text: MARK + text, isMarked: true } : text;
}

export function latencyText(latency: Partial<LatencySummary>, measure: LatencyMeasure): string {
  return cellText(latencyCell(latency, measure));
}

/** A value's text, followed by its caveat if it has one. */
export function withCaveat(text: string, caveat: string | undefined): string {
  return caveat === undefined ? text : `${text} (${caveat})`;
}

/** A line for each kind of mark that a table's cells have. */
export function legendFor(rows: readonly (readonly Cell[])[]): readonly string[] {
  const cells = rows.flat();
  return [...(cells.some(isMarked) ? [MARK_LEGEND] : []), ...(cells.some(hasErrors) ? [ERRORS_LEGEND] : [])];
}

/** Completes "Some latencies are". Null if the scheduling delay was too low to change the headline latencies. */
export function indicativeText(samples: Samples): string | null {
  if (!isIndicativeOnly(samples)) return null;
  const names = indicativeHeadlines(samples)?.map(
    ({ of, measures }) => `${of === null ? "overall" : OPERATIONS[of].label} ${measures.join(" and ")}`,
  );
  const which = names?.join(", ") ?? "all latencies";
  const { p99Ns } = samples.startLag;
  const amount = p99Ns === null ? "" : ` p99 ${formatDuration(p99Ns)}`;
  return `possibly too high, because the load generator was late (scheduling delay${amount}): ${which}`;
}
