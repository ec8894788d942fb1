/** Tells the warnings that a user can act on from the facts that only qualify a result. JSON has both as warnings. */
import { wasGeneratorStarved } from "../../metrics/limits.ts";
import { warmingWarnings } from "../../metrics/warm-up.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { Environment, Samples } from "../../model/samples.ts";

/** Whether the evidence is displayed as a warning. Other notes belong to a result's detail. */
export function isActionable({ kind, waived, isRemark }: Evidence): boolean {
  if (kind !== "warning" || isRemark) return false;
  if (waived === undefined) return true;
  // Every result counts its waivers. These also leave something to do: investigate, or run what was skipped.
  const isOtherViolation = waived.by === "unrelated-result" && waived.kind === "violation";
  const isSkipped = waived.by === "optional-entry" || waived.by === "unfit-entry";
  return waived.kind === "regression" || isOtherViolation || isSkipped;
}

/** Divides a run's `environment.warnings`. The notes are the detail of `limitText`, and of a rate that is marked ≥. */
export function environmentRemarks(
  samples: Pick<Samples, "environment" | "stretches">,
): Readonly<Record<"warnings" | "notes", readonly string[]>> {
  const { warnings, saturated = [] } = samples.environment;
  const notes = [...saturated.map(saturationWarning), ...warmingWarnings(samples)];
  const starved = saturated.filter(({ phase }) => wasGeneratorStarved(phase, samples)).map(saturationWarning);
  return {
    warnings: warnings.filter((text) => !notes.includes(text)),
    notes: notes.filter((text) => !starved.includes(text)),
  };
}

export function saturationWarning({ phase, busyPercent }: NonNullable<Environment["saturated"]>[number]): string {
  return `${phase}: the load generator was the bottleneck (${busyPercent} % busy); the cluster may be faster than measured`;
}
