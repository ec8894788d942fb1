/** Evidence for the limits that an earlier suite run has failed, and that this one has left undecided. */

import { assert } from "../../../base/assert.ts";
import { leftOutLimitsOf, type OpenLimit, openLimitsOf } from "../../metrics/trends/open-limits.ts";
import type { SeriesRun } from "../../metrics/trends/standing.ts";
import { splitCostMetric } from "../../model/costs.ts";
import { plural } from "../../model/format.ts";
import { type Evidence, withSuffix } from "../../model/outcome.ts";
import type { HistoryGate, SuiteRun } from "../../model/suite-run.ts";
import { waive } from "../../policy/waivers.ts";
import { repeatingCase } from "../../report/text/cost-changes.ts";
import { LEFT_OUT_SUBJECT, openLimitSubject, openLimitText } from "../../report/text/open-limit.ts";
import { firstCosts } from "../kinds/cost-attempt.ts";

const OTHERS_MAX = 20;

/**
 * One warning for the unresolved regressions of entries that did not run. An entry may be left out, so it fails
 * nothing.
 */
export function leftOutLimitWarning(current: SeriesRun, history: readonly SuiteRun[]): readonly Evidence[] {
  const [first, ...others] = leftOutLimitsOf(current, history);
  if (first === undefined) return [];
  const warning = { subject: LEFT_OUT_SUBJECT, kind: "warning", summary: openLimitText(first) } as const;
  if (others.length === 0) return [warning];
  const details = others.slice(0, OTHERS_MAX).map(openLimitText);
  return [{ ...withSuffix(warning, ` (and ${plural(others.length, "other limit")})`), details }];
}

/** A limit that has failed in `current` is left out, because it is among the evidence of its entry. */
export function openLimitEvidence(
  current: SeriesRun,
  gate: HistoryGate,
  history: readonly SuiteRun[],
): readonly Evidence[] {
  const undecided = openLimitsOf(current, history).filter((open) => open.current?.status !== "FAIL");
  const costs = undecided.filter(({ lastBad }) => lastBad.comparison.costs !== undefined);
  const evidence = [
    ...undecided.filter((open) => !costs.includes(open)).map(evidenceOfLimit),
    ...[...Map.groupBy(costs, ({ run }) => run).values()].flatMap((ofEntry) =>
      firstCosts(ofEntry.map(evidenceOfLimit)),
    ),
  ];
  return gate.failsOnRegression ? evidence : evidence.map((one) => waive("ungated-metric", one));
}

function evidenceOfLimit(open: OpenLimit): Evidence {
  const subject = openLimitSubject(open);
  assert(open.current?.status !== "PASS", "a limit that passes is closed", { subject });
  const { plan, target, command } = open.run;
  const repeat = repeatingCase(command, splitCostMetric(open.lastBad.change.metric)?.costCase);
  return {
    subject,
    kind: "regression",
    entry: { plan, target },
    summary: openLimitText(open),
    details: [`repeat: ${repeat}`],
  };
}
