/**
 * The fields of JSON that the manual teaches beside `qualifiers`. They are derived here as a result is completed, and
 * are only for users' scripts: faultline itself decides by the qualifiers.
 */
import type { Metric } from "./metric.ts";
import type { Evidence } from "./outcome.ts";
import { qualifierTexts } from "./qualifier-kinds.ts";
import { type NoteKind, type Qualifier, qualifierOf } from "./qualifiers.ts";
import type { ThresholdResult } from "./threshold.ts";

export function metricFields(qualifiers: readonly Qualifier[] = []): Pick<Metric, "caveat" | "qualifiers"> {
  return qualifiers.length === 0 ? {} : { caveat: qualifierTexts(qualifiers).join("; "), qualifiers };
}

export function withThresholdFields(result: ThresholdResult): ThresholdResult {
  const limit = qualifierOf(result, "cpu-limit");
  return {
    ...result,
    ...(qualifierOf(result, "only-in-stalls") && { onlyInStalls: true }),
    ...(limit && { cpuLimit: limit.cores }),
    ...(limit?.isHidden && { isCpuLimitHidden: true }),
  };
}

/** A warning that is only about the measurement, and so is displayed as a caveat. */
export function caveatNote(kind: NoteKind, subject: string, summary: string): Evidence {
  const asCaveat = kind === "limited-by-cpu" ? "cpu-limit" : kind;
  return { subject, kind: "warning", summary, qualifiers: [{ kind }], asCaveat };
}
