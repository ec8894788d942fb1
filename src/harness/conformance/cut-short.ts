/** Warns that an accepted difference may hide a new one later in its row. */
import type { Evidence } from "../model/outcome.ts";

const NAMED_ROWS_MAX = 10;

/** One warning for the rows that `waiver` has accepted although they stopped early, if there are any. */
export function cutShortWarning(
  rows: readonly Evidence[],
  waiver: "unchanged-row" | "known-failure",
): readonly Evidence[] {
  const names = rows
    .filter(({ isCutShort, waived }) => isCutShort && waived?.by === waiver)
    .map(({ subject }) => subject);
  if (names.length === 0) return [];
  const more = names.length > NAMED_ROWS_MAX ? ` and ${names.length - NAMED_ROWS_MAX} more` : "";
  const subject = waiver === "known-failure" ? "known rows" : "unchanged rows";
  const summary = `These ${subject} stopped at a difference, so any later steps were not tested: ${names.slice(0, NAMED_ROWS_MAX).join(", ")}${more}`;
  return [{ subject, kind: "warning", summary }];
}
