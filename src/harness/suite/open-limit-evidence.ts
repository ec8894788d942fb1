/** Evidence for the limits that an earlier suite run has failed, and that this one has left undecided. */
import { assert } from "../../base/assert.ts";
import { leftOutLimitsOf, openLimitsOf } from "../metrics/trends/open-limits.ts";
import type { SeriesRun } from "../metrics/trends/standing.ts";
import { plural } from "../model/format.ts";
import type { Evidence } from "../model/outcome.ts";
import type { HistoryGate, SuiteRun } from "../model/suite-run.ts";
import { waive } from "../policy/waivers.ts";
import { openLimitSubject, openLimitText } from "../report/text/open-limit.ts";

/** One warning for the open limits of entries that did not run. An entry may be left out, so it fails nothing. */
export function leftOutLimitWarning(current: SeriesRun, history: readonly SuiteRun[]): readonly Evidence[] {
  const [first, ...others] = leftOutLimitsOf(current, history).map(openLimitText);
  if (first === undefined) return [];
  const warning = { subject: "not compared", kind: "warning" } as const;
  if (others.length === 0) return [{ ...warning, summary: first }];
  return [{ ...warning, summary: `${first} (and ${plural(others.length, "other limit")})`, details: others }];
}

/** A limit that has failed in `current` is left out, because it is among the evidence of its entry. */
export function openLimitEvidence(
  current: SeriesRun,
  gate: HistoryGate,
  history: readonly SuiteRun[],
): readonly Evidence[] {
  return openLimitsOf(current, history)
    .filter((open) => open.current?.status !== "FAIL")
    .map((open) => {
      const subject = openLimitSubject(open);
      assert(open.current?.status !== "PASS", "a limit that passes is closed", { subject });
      const { plan, target, command } = open.run;
      const evidence: Evidence = {
        subject,
        kind: "regression",
        entry: { plan, target },
        summary: openLimitText(open),
        details: [`repeat: ${command}`],
      };
      return gate.failsOnRegression ? evidence : waive("ungated-metric", evidence);
    });
}
