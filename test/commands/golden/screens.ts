/** Each outcome of `run` and `check`, as a terminal of 80 columns shows it. */

import { resultOf } from "../../../src/commands/run/result.ts";
import { checkDocument } from "../../../src/commands/run/verdict-document.ts";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import type { VerdictInput } from "../../../src/harness/checks/verdict.ts";
import { evaluateRunThresholds } from "../../../src/harness/metrics/thresholds.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { waive } from "../../../src/harness/policy/waivers.ts";
import type { ResultDocument } from "../../../src/harness/report/document/result.ts";
import { gate } from "../../../src/harness/run/evaluate/gate.ts";
import { failedCheck, partitionedRun, STALE_READ } from "../../harness/report/partitioned-run.ts";
import { OUTAGE, verdictOf } from "../../harness/reproduce/failures.ts";

export const WIDTH = 80;

const PASSED = failedCheck("linearizable", [], { verdict: "valid", summary: "4,600 operations are linearizable" });
const RUN = partitionedRun([PASSED]);
const UNAVAILABLE = { ...OUTAGE, summary: "Liveness failure: 60 % of put requests failed with no fault active" };
const COVERAGE = {
  runs: 1,
  requests: 4600,
  checkedRequests: 3400,
  runsWithLoadBeforeFaults: 1,
  runsWithFailover: 1,
  runsWithLoadAfterFaults: 1,
};

function verdictWith({ liveness = [], ...facts }: Partial<VerdictInput>): Verdict {
  const covered = [...liveness, waive("explained-by-fault", { ...OUTAGE, coverage: COVERAGE })];
  return verdictOf({ checks: [PASSED], staleness: RUN.verdict.staleness, liveness: covered, ...facts });
}

function gated(figure: string, belowMs: number): Verdict {
  const threshold = { text: `${figure} < ${belowMs}ms`, figure, comparison: "<", limit: belowMs * 1e6 } as const;
  return gate(verdictWith({}), evaluateRunThresholds([threshold], RUN.samples, RUN.verdict));
}

const STALE = { checks: [failedCheck("linearizable", [STALE_READ])] };
const UNDECIDED = { ...PASSED, verdict: "unknown", cause: "checker-budget", summary: "1 of 23 keys is undecided." };

export const VERDICTS: Readonly<Record<string, Verdict>> = {
  "a pass": gated("put.steady.p50", 50),
  "a pass with a waiver": verdictWith({
    checks: [{ ...PASSED, tolerated: [{ deviation: "endless-ttl", count: 2, summary: "a defect of Go etcd" }] }],
  }),
  "a violation": verdictWith(STALE),
  "a crash": verdictWith({ crashed: ["n2"], crashReasons: ["index out of range"], checks: [UNDECIDED] }),
  "a liveness failure": verdictWith({ liveness: [UNAVAILABLE] }),
  "a missed threshold": gated("put.steady.p50", 5),
  "too few samples": gated("put.steady.p99", 50),
  "a metric that was not measured": gated("request.run.degradation", 300),
  "an unverified fault": verdictWith({
    doubts: [
      {
        cause: "fault-unverified",
        text: "fault partition could not be verified",
        details: ["Fault partition: n1 never noticed being cut off"],
      },
    ],
  }),
  "a stalled host": verdictWith({
    liveness: [
      waive("stalled-host", {
        ...OUTAGE,
        summary: "The host stalled, so liveness is inconclusive",
      }),
    ],
  }),
  "an interrupt": verdictWith({ interruptedBy: "SIGINT" }),
};

export function runDocument(verdict: Verdict, samples = RUN.samples): ResultDocument {
  const launched = { ...samples, environment: { ...samples.environment, buildName: "etcd-ts" } };
  return resultOf({ samples: launched, verdict, leases: null, reportPath: "reports/run-1/report.html" }, null);
}

function screen(title: string, document: ResultDocument, options = {}): string {
  return `=== ${title}\n--- exit code ${document.outcome.exitCode}\n${terminalText(document, { ...options, width: WIDTH })}\n`;
}

/** The screens of each golden file. */
export const SCREENS: Readonly<Record<string, () => readonly string[]>> = {
  "run-screens": () => [
    ...Object.entries(VERDICTS).map(([title, verdict]) => screen(title, runDocument(verdict))),
    screen("a pass with --quiet", runDocument(verdictWith({})), { quiet: true }),
    screen("a violation with --verbose", runDocument(verdictWith(STALE)), { verbose: true }),
  ],
  check: () => [
    ...Object.entries(VERDICTS).map(([title, verdict]) => screen(title, checkDocument(verdict, "reports/run-1"))),
    screen("an undecided history", checkDocument(verdictOf({ checks: [UNDECIDED] }), null)),
    screen("a history with --verbose", checkDocument(verdictOf(STALE), null), { verbose: true }),
  ],
};
