/** Runs a single check on part of a history, with defaults for the rest. */

import { STORE_CHECKS } from "../../../src/harness/checks/catalogue.ts";
import { type RunChecksOptions, runChecks } from "../../../src/harness/checks/run-checks.ts";
import type { RunRecords } from "../../../src/harness/history/run-history.ts";
import type { HistoryHeader } from "../../../src/harness/model/history.ts";
import type { CheckResult, Finding, Verdict } from "../../../src/harness/model/verdict.ts";

export type PartialHistory = Partial<Omit<RunRecords, "header">> & { readonly header?: Partial<HistoryHeader> };

export function checkSome(
  checks: readonly string[],
  history: PartialHistory,
  options: Partial<RunChecksOptions> = {},
): Verdict {
  const header = { type: "history", version: 1, run: "test", members: [], initialRevision: 1 } as const;
  const empty = { operations: [], watchEvents: [], watchers: [], leases: [], events: [] };
  return runChecks(
    { ...empty, ...history, header: { ...header, watchers: 0, watchEventsLost: 0, ...history.header } },
    { checks, windows: [], interruptedBy: null, nowMs: () => 0, hasUnrecordedCompactions: false, ...options },
  );
}

export function checkOne(name: string, history: PartialHistory, options: Partial<RunChecksOptions> = {}): CheckResult {
  return checkSome([name], history, options).checks[0] as CheckResult;
}

/** A finding's class, and the reason that its counterexample gives. */
export type Anomaly = readonly [name: string | undefined, reason: string | undefined];
export type RuleAnomaly = readonly [rule: string | undefined, ...Anomaly];

export function anomalyOf(finding: Finding | undefined): Anomaly {
  return [finding?.class, finding?.counterexample?.conflict.reason];
}

export function ruleAnomalyOf(finding: Finding | undefined): RuleAnomaly {
  return [finding?.rule, ...anomalyOf(finding)];
}

export const CHECK_NAMES = STORE_CHECKS.map(({ name }) => name);

/** A result's verdict, the classes of its findings, and each tolerated deviation with its count. */
export function toleranceOf({ verdict, findings, tolerated = [] }: CheckResult): readonly (string | undefined)[] {
  const deviations = tolerated.map(({ deviation, count }) => `${deviation} ${count}`);
  return [verdict, ...findings.map((finding) => finding.class), ...deviations];
}
