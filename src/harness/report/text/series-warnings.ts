/** Says a warning once, however many runs of a series had it. */
import { type Evidence, isFailure, withSuffix } from "../../model/outcome.ts";
import { hasRule } from "../../model/qualifier-kinds.ts";
import { isActionable } from "./warnings.ts";

/** A measured value with its unit of time. The digits in a name, such as "n2" or "p99.9", are not one. */
const VALUE = /(?<![\w.@-])\d+(?:[.,]\d+)*(?: [mµ]?s\b)?/g;

/**
 * The warnings that the user can act on. Those that differ only in their run and their measured values become the first
 * of them, with the number of the others.
 */
export function distinctWarnings(evidence: readonly Evidence[]): readonly Evidence[] {
  const warnings = evidence.filter((one) => isActionable(one) && !hasRule(one, "shownAs", "caveat"));
  return [...Map.groupBy(warnings, topicOf).values()].flatMap((alike) => {
    const others = new Set(alike.map(({ subject }) => subject)).size - 1;
    const distinct = [...new Map(alike.map((warning) => [warning.summary, warning])).values()];
    const [first] = distinct;
    if (first === undefined || others === 0 || distinct.length === 1) return distinct;
    return withSuffix(first, ` (and likewise in ${others} more)`);
  });
}

/** A run's summary follows its subject; see `evidenceOfPart`. A waived failure is a finding of its own in each run. */
function topicOf({ subject, summary, waived }: Evidence): string {
  const isOfRun = summary.startsWith(`${subject}: `) && (waived === undefined || !isFailure(waived.kind));
  return isOfRun ? summary.slice(subject.length).replaceAll(VALUE, "0") : summary;
}
