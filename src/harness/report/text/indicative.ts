/** Marks and explains the latencies that the load generator's own delay may have changed. */
import { indicativeHeadlines, isIndicativeOnly } from "../../metrics/indicative.ts";
import { formatDuration } from "../../model/format.ts";
import { OPERATIONS } from "../../model/operations.ts";
import type { LatencySummary, Samples } from "../../model/samples.ts";

const FIELDS = { p50: "p50Ns", p99: "p99Ns", "p99.9": "p999Ns", max: "maxNs" } as const;
export const MARK = "~";
export const MARK_LEGEND: string = `${MARK} marks a latency of which the load generator's scheduling delay may be 10 % or more`;

/** A cell of a table of measurements. One with a mark says so, because its table then needs the legend. */
export type Cell = string | { readonly text: string; readonly isMarked: true };

export function isMarked(cell: Cell): boolean {
  return typeof cell !== "string" && cell.isMarked;
}

export function cellText(cell: Cell): string {
  return typeof cell === "string" ? cell : cell.text;
}

/** One measure of a latency, such as "p99", with a mark if it is indicative only. */
export function latencyCell(latency: Partial<LatencySummary>, measure: keyof typeof FIELDS): Cell {
  const text = formatDuration(latency[FIELDS[measure]] ?? null);
  return latency.indicative?.includes(measure) ? { text: MARK + text, isMarked: true } : text;
}

export function latencyText(latency: Partial<LatencySummary>, measure: keyof typeof FIELDS): string {
  return cellText(latencyCell(latency, measure));
}

/** A value's text, followed by its caveat if it has one. */
export function withCaveat(text: string, caveat: string | undefined): string {
  return caveat === undefined ? text : `${text} (${caveat})`;
}

/** The legend, if any of a table's cells has a mark. */
export function legendFor(rows: readonly (readonly Cell[])[]): readonly string[] {
  return rows.flat().some(isMarked) ? [MARK_LEGEND] : [];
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
