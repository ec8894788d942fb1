/** Tells the warnings that a user can act on from the facts that only qualify a result. JSON has both as warnings. */
import type { Evidence } from "../../model/outcome.ts";
import { hasRule } from "../../model/qualifier-kinds.ts";

/** Whether the evidence is displayed as a warning. Other notes belong to a result's detail. */
export function isActionable(evidence: Evidence): boolean {
  const { kind, waived } = evidence;
  if (kind !== "warning" || hasRule(evidence, "shownAs", "remark")) return false;
  if (waived === undefined) return true;
  // Most waivers are only counted. The following need action: investigate the finding, or run the skipped entry.
  const isOtherViolation = ["unrelated-result", "drawn-seed"].includes(waived.by) && waived.kind === "violation";
  const isSkipped = waived.by === "optional-entry" || waived.by === "unfit-entry";
  return waived.kind === "regression" || isOtherViolation || isSkipped;
}
