/** Evidence for the limits that an earlier suite run has failed, and that this one has left undecided. */
import { assert } from "../../base/assert.ts";
import { openLimitsOf } from "../metrics/trends/open-limits.ts";
import type { SeriesRun } from "../metrics/trends/standing.ts";
import type { Evidence } from "../model/outcome.ts";
import type { HistoryGate, SuiteRun } from "../model/suite-run.ts";
import { waive } from "../policy/waivers.ts";
import { openLimitSubject, openLimitText } from "../report/text/open-limit.ts";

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
