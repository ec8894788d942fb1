/** The results of `bench:store`: measurements with their targets, rendered as a table or as JSON. */
import { formatTable } from "../../../src/commands/shared/table.ts";

export interface Measurement {
  readonly section: string;
  readonly name: string;
  readonly unit: string;
  readonly ours: number;
  /** Go etcd's value in the same run, or null if there is nothing to compare with. */
  readonly theirs: number | null;
  /** Null if the measurement is informational only. */
  readonly target: Target | null;
}

/** A ratio target bounds `ours` divided by `theirs`, "within" its distance from 1, and "at-most" `ours` itself. */
export type Target =
  | { readonly kind: "ratio-at-most" | "ratio-at-least" | "within"; readonly value: number }
  | { readonly kind: "at-most"; readonly value: number };

/** Returns null if there is no target, or if a ratio target has no Go etcd value to compare with. */
export function meetsTarget({ ours, theirs, target }: Measurement): boolean | null {
  if (target === null) return null;
  if (target.kind === "at-most") return ours <= target.value;
  if (theirs === null) return null;
  if (target.kind === "within") return Math.abs(ours / theirs - 1) <= target.value;
  return target.kind === "ratio-at-most" ? ours / theirs <= target.value : ours / theirs >= target.value;
}

/** `names` are the headings of the columns for `ours` and `theirs`. */
export function measurementsTable(
  measurements: readonly Measurement[],
  names: readonly [string, string] = ["etcd-ts", "Go etcd"],
): string {
  const rows: string[][] = [["", "unit", ...names, "ratio", "target", ""]];
  let section = "";
  for (const measurement of measurements) {
    if (measurement.section !== section) rows.push([`\n${measurement.section}`]);
    section = measurement.section;
    const { name, unit, ours, theirs, target } = measurement;
    const ratio = theirs === null || theirs === 0 ? "" : (ours / theirs).toFixed(2);
    const met = meetsTarget(measurement);
    const verdict = met === null ? "" : met ? "PASS" : "FAIL";
    rows.push([
      name,
      unit,
      formatNumber(ours),
      theirs === null ? "" : formatNumber(theirs),
      ratio,
      targetText(target),
      verdict,
    ]);
  }
  return formatTable(rows);
}

export function measurementsJson(measurements: readonly Measurement[]): readonly object[] {
  return measurements.map((measurement) => ({
    ...measurement,
    ratio: measurement.theirs === null ? null : measurement.ours / measurement.theirs,
    pass: meetsTarget(measurement),
  }));
}

function targetText(target: Target | null): string {
  if (target === null) return "";
  if (target.kind === "at-most") return `at most ${target.value}`;
  if (target.kind === "within") return `1 ± ${target.value.toFixed(2)}`;
  return `${target.kind === "ratio-at-most" ? "<=" : ">="} ${target.value.toFixed(2)}`;
}

function formatNumber(value: number): string {
  if (value >= 1000) return Math.round(value).toLocaleString("en");
  return value.toFixed(value >= 100 ? 0 : value >= 10 ? 1 : 2);
}
