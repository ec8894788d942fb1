/** The table with a line for each row and a column for each target, which every output shares. */

import { formatCount } from "../model/format.ts";
import { plain, table } from "../report/document/markdown.ts";
import type { TargetConformance } from "./conformance.ts";
import { ROW_STATUSES, statusText } from "./result.ts";
import type { RowResult } from "./verdict.ts";

const EXEMPTION_TEXTS = { "known-bug": "known bug", "newer-call": "later release", deviation: "declared" } as const;

/** One row's results, in the order of the targets. Never empty. */
export type Line = readonly [RowResult, ...RowResult[]];

/** Every target has the same rows in the same order. */
export function linesOf(targets: readonly TargetConformance[]): readonly Line[] {
  const [first, ...others] = targets;
  return (first?.rows ?? []).map((row, i) => [row, ...others.map(({ rows }) => rows[i] as RowResult)]);
}

/** "supported", or "wrong (known bug)". */
export function cellText({ status, exemption }: RowResult): string {
  return exemption === undefined ? statusText(status) : `${statusText(status)} (${EXEMPTION_TEXTS[exemption.kind]})`;
}

export function isForKubernetes(line: readonly RowResult[]): boolean {
  return line.some(({ profiles }) => profiles.includes("kubernetes"));
}

/** "120 supported, 2 wrong". */
export function countsText({ rows }: TargetConformance): string {
  return ROW_STATUSES.flatMap((status) => {
    const { length } = rows.filter((row) => row.status === status);
    return length === 0 ? [] : `${formatCount(length)} ${statusText(status)}`;
  }).join(", ");
}

/** The verdicts and the table as Markdown. */
export function matrixMarkdown(targets: readonly TargetConformance[]): string {
  if (targets.length === 0) return "";
  const verdicts = targets.flatMap((one) => [
    `- ${plain(`${one.target} (${one.description}): ${countsText(one)}`)}`,
    ...one.verdicts.map(({ summary }) => `  - ${plain(summary)}`),
  ]);
  const cell = (result: RowResult): string => (result.status === "supported" ? "✓" : cellText(result));
  const lines = linesOf(targets).map((line) => [line[0].id, isForKubernetes(line) ? "yes" : "", ...line.map(cell)]);
  return `${verdicts.join("\n")}\n\n${table(["row", "Kubernetes", ...targets.map(({ target }) => target)], lines)}`;
}
