/** Attributes failures to the previous build where it caused them. The target is then untested, and has not failed. */

import { DOUBTS } from "../../model/doubts.ts";
import { SIGNAL_EXITS } from "../../model/exit.ts";
import { type Evidence, headlineOf, withPrefix } from "../../model/outcome.ts";
import type { EntryComparison } from "../../model/suite-run.ts";
import { waive } from "../../policy/waivers.ts";
import type { Attempt } from "../attempt.ts";
import { comparesPrevious, type EntrySpec } from "../entry.ts";
import { usesPrevious } from "../kinds/catalogue.ts";
import { outcomeOfEntry } from "../result/outcome.ts";

/** Names `against` in its own evidence, and turns its failures into doubts. The target's failures stay as they are. */
export function withPreviousFailures(attempt: Attempt, entry: EntrySpec, against: string | null): Attempt {
  // Only some runs include the previous build. An ordinary plan's upgrade fault starts on the target, and
  // `comparePrevious` runs each build separately.
  const hasBothBuilds = against !== null && usesPrevious(entry) && !comparesPrevious(entry);
  if (!hasBothBuilds || !attempt.evidence.some(isCausedByPrevious)) return attempt;
  const evidence = attempt.evidence.flatMap((one) => {
    if (isCausedByPrevious(one)) return attributed(one, against);
    // Omit the steps that never ran because the previous build failed. They would distract from that failure.
    return one.kind === "inconclusive" && one.cause === "no-result" ? [] : one;
  });
  const outcome = outcomeOfEntry(evidence);
  const { comparison, ...rest } = attempt;
  const regressions = comparison === undefined ? null : onlyRegressions(comparison);
  return {
    ...rest,
    headline: headlineOf(outcome, attempt.headline),
    evidence,
    exitCode: outcome.exitCode,
    ...(regressions !== null && { comparison: regressions }),
  };
}

function attributed(evidence: Evidence, against: string): Evidence {
  const named = withPrefix(`On the previous build ${against}`, evidence);
  const isError = evidence.kind === "environment" || evidence.kind === "usage";
  return isError ? { advice: DOUBTS["previous-failed"].advice, ...named } : waive("previous-build", named);
}

/** A signal or a bug of faultline may end a run of either build. */
function isCausedByPrevious({ isOfPreviousBuild, kind }: Evidence): boolean {
  return isOfPreviousBuild === true && kind !== "bug" && !(kind in SIGNAL_EXITS);
}

/**
 * Keeps only the regressions of a comparison in which the previous build failed; null if there are none. Its passes
 * would resolve earlier regressions, and so would its record of a new previous build, which accepts every change.
 */
function onlyRegressions({ pinned, changes, costs }: EntryComparison): EntryComparison | null {
  if (!changes.some(({ status }) => status === "FAIL")) return null;
  const unmeasured = Object.entries(costs ?? {}).map(([name, record]) => [name, { ...record, ratios: {} }]);
  return {
    pinned,
    changes: changes.map((change) => (change.status === "PASS" ? { ...change, status: "INCONCLUSIVE" } : change)),
    ...(costs !== undefined && { costs: Object.fromEntries(unmeasured) }),
  };
}
