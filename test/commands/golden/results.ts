/** Fixed results of the commands that need a cluster, as each command publishes them. */

import { readFileSync } from "node:fs";
import { Histogram } from "../../../src/base/histogram.ts";
import { diskResult } from "../../../src/commands/bench/disk.ts";
import { httpResult } from "../../../src/commands/bench/http.ts";
import { repeatResult } from "../../../src/commands/run/repeat.ts";
import { resultOf } from "../../../src/commands/run/result.ts";
import { capacityDocument } from "../../../src/harness/bench/capacity/report/document.ts";
import type { Build } from "../../../src/harness/bench/compare/comparison.ts";
import { conclude } from "../../../src/harness/bench/compare/conclude.ts";
import { comparisonDocument } from "../../../src/harness/bench/compare/document.ts";
import { DISK_TESTS, evidenceOfTest, resultOfTest } from "../../../src/harness/bench/disk/tests.ts";
import { evidenceOfTarget as httpEvidence } from "../../../src/harness/bench/http/benchmark.ts";
import { readModesDocument } from "../../../src/harness/bench/read-modes/document.ts";
import { type ConformanceResult, evidenceOfTarget } from "../../../src/harness/conformance/conformance.ts";
import { conformanceDocument } from "../../../src/harness/conformance/document.ts";
import { summaryOf } from "../../../src/harness/metrics/percentiles.ts";
import { ABOUT_RUN, decideOutcome, type Evidence, withEvidence } from "../../../src/harness/model/outcome.ts";
import type { ResultDocument } from "../../../src/harness/report/document/result.ts";
import type { RunResult } from "../../../src/harness/run/options.ts";
import { repeatRuns } from "../../../src/harness/run/series/repeat.ts";
import { saveResult } from "../../../src/harness/run/series/save-result.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import { suiteRunResult } from "../../../src/harness/suite/result/outputs.ts";
import { queue, type Store, simulate } from "../../harness/bench/capacity/simulated.ts";
import {
  type ByMetric,
  CAPACITY,
  CPU,
  findingsOf,
  P50,
  PUT_P50,
  pairOf,
} from "../../harness/bench/compare/simulated.ts";
import { measured } from "../../harness/bench/read-modes/fake-runs.ts";
import { vary } from "../../harness/bench/simulated-vary.ts";
import { failedCheck, partitionedRun, STALE_READ } from "../../harness/report/partitioned-run.ts";
import { FakeContext } from "../../harness/run/series/series-context.ts";
import { FakeSuiteRunner, type ScriptedResult, suiteOf } from "../../harness/suite/fake-runner.ts";
import { REPRODUCE_RESULTS } from "./reproduce-results.ts";

const PASSED = failedCheck("linearizable", [], { verdict: "valid", summary: "4,600 operations are linearizable" });

/** What `--json` printed in short runs of these commands. */
const RECORDED = JSON.parse(readFileSync("test/commands/golden/recorded.json", "utf8"));

function run({ samples, verdict }: Pick<RunResult, "samples" | "verdict">): ResultDocument {
  const server = {} as RunResult["server"];
  return resultOf({ samples, verdict, server, leases: null, reportPath: "reports/run-1/report.html" }, null);
}

async function suite(results: Readonly<Record<string, ScriptedResult>>): Promise<ResultDocument> {
  const text = `{ name: own, budget: 10m, mustFail: null, targets: [ts, etcd], plans: [steady, short],
    known: [{ target: etcd, plan: steady, check: linearizable }] }`;
  const runner = new FakeSuiteRunner();
  try {
    const suiteRun = await runner.run(await suiteOf(text), (name) => results[name] ?? {});
    const machine = { cpu: "a CPU", cores: 2, node: "v20.19.0", filesystem: "ext4", probes: [] };
    return suiteRunResult(
      { ...suiteRun, machine, digest: "0123456789abcdef", tookMs: 90_000 },
      "reports",
      "reports",
      readSuiteHistory,
    );
  } finally {
    runner.remove();
  }
}

/** `ratios` has the metrics in which B differs from A. `evidence` is that of single runs. */
function comparison(ratios: ByMetric, length = 10, evidence: readonly Evidence[] = []): ResultDocument {
  const pairs = Array.from({ length }, (_, i) => pairOf((name) => (ratios[name] ?? 1) * (0.991 + i / 500)));
  const findings = findingsOf(pairs);
  const conclusion = conclude({ ...findings, evidence: [...findings.evidence, ...evidence] });
  const build = (target: string): Build => ({
    target,
    label: "etcd-ts",
    build: { version: "0.1.0", commit: "f09421d0123", dirty: false },
    promises: { verdict: "kept", headline: "passed", run: "run-1", flushed: null },
    capacityPerSecond: 5000,
  });
  const about = { run: "compare-1", command: "faultline compare ts=old ts", plan: "steady", seed: 1, label: "rc1" };
  const load = { startedAt: "2026-01-01T00:00:00.000Z", ratePerSecond: 1000, looks: [10], tookMs: 480_000 };
  const measured = { interrupted: false, a: build(findings.names[0]), b: build("ts"), pairs };
  const document = comparisonDocument({ version: 1, ...about, ...load, ...measured, ...conclusion });
  return { ...document, report: "reports/compare-1/report.html" };
}

const BROKEN_BUILD: Evidence = {
  subject: "capacity run of ts",
  kind: "violation",
  summary: "capacity run of ts: Consistency violation (linearizable): 1 stale read",
  details: ["report: reports/run-1/report.html"],
};

/** Three runs with the same warning, of which the second ends with this evidence. */
async function repeated(...evidence: readonly Evidence[]): Promise<ResultDocument> {
  const { samples, verdict } = partitionedRun([PASSED]);
  const run = async (seed: number): Promise<RunResult> => {
    const warning = {
      subject: "hit rate",
      kind: "warning",
      summary: `Only ${seed} % of the reads found their key`,
    } as const;
    const outcome = withEvidence(verdict.outcome, [warning, ...(seed === 8 ? evidence : [])]);
    const ended = { ...verdict, outcome, exitCode: outcome.exitCode };
    return { samples, verdict: ended, leases: null, reportPath: `reports/run-${seed}/report.html` } as RunResult;
  };
  const commandOf = (seed: number): string => `faultline run example --seed ${seed}`;
  const options = { times: 3, firstSeed: 7, run, commandOf, onRun: async () => {} };
  return repeatResult("example", 3, await repeatRuns(options, new FakeContext()));
}

async function varied(...[ends, options]: Parameters<typeof vary>): Promise<ResultDocument> {
  const { document } = await vary(ends, { rounds: 3, ...options });
  return { ...document, command: "faultline run p --vary description=small,large", report: "reports/vary-1/vary.html" };
}

/** A disk on which every operation takes this long. */
function disk(tookNs: number): ResultDocument {
  const tests = DISK_TESTS.map((one) => resultOfTest(one, Array(1000).fill(tookNs)));
  const outcome = decideOutcome(
    tests.map(({ name }) => name),
    tests.map(evidenceOfTest),
  );
  return diskResult({ ...RECORDED.disk, tests, outcome }, "faultline bench disk .");
}

/** `change` applies to both read modes. */
function http(change: object): ResultDocument {
  const measurements = RECORDED.http.measurements.map((one: object) => ({ ...one, hostLimit: null, ...change }));
  const outcome = decideOutcome(["ts"], httpEvidence("ts", { measurements, crashed: [] }));
  return httpResult({ measurements, outcome }, { command: "faultline bench http", connections: 2, valueBytes: 256 });
}

async function readModes(exitCode: number): Promise<ResultDocument> {
  const result = await measured({ isBrief: true }, [exitCode]);
  const document = readModesDocument(result, "faultline bench read-modes", "reports/read-modes-1");
  return { ...document, report: "reports/read-modes-1/read-modes.html" };
}

async function capacity(isDiskFull: boolean, store: Store = queue(5000)): Promise<ResultDocument> {
  const document = capacityDocument(await simulate(store), "reports/capacity-1");
  if (!isDiskFull) return { ...document, report: "reports/capacity-1/capacity.html" };
  const folder = (): never => {
    throw Object.assign(new Error("no space left on device"), { syscall: "write" });
  };
  return await saveResult(document, { folder, page: "capacity.html" });
}

/** The recorded result of the correct store alone, with a `change` to its first row. */
function oneStore(change: object): ConformanceResult {
  const [recorded] = RECORDED.conformance.targets;
  const target = { ...recorded, rows: recorded.rows.with(0, { ...recorded.rows[0], ...change }) };
  return { targets: [target], outcome: decideOutcome([target.target], evidenceOfTarget(target, false)) };
}

function conformance(result: ConformanceResult): ResultDocument {
  const document = conformanceDocument(result, "faultline conformance");
  const report = "reports/conformance-1/report.html";
  return { ...document, report, json: { ...document.json, report } };
}

/** The cases of each golden file, by their titles. */
export const RESULTS: Readonly<
  Record<string, Readonly<Record<string, () => ResultDocument | Promise<ResultDocument>>>>
> = {
  run: {
    "a run that passed": () => run(partitionedRun([PASSED])),
    "a stale read": () => run(partitionedRun([failedCheck("linearizable", [STALE_READ])])),
  },
  "run-repeat": {
    "three passes": () => repeated(),
    "one violation": () =>
      repeated({ ...ABOUT_RUN, kind: "violation", summary: "Consistency violation (linearizable): 1 stale read" }),
    "one stall": () =>
      repeated({ ...ABOUT_RUN, kind: "inconclusive", cause: "host-stall", summary: "The host stalled for 4.2 s" }),
  },
  "run-vary": {
    "a difference": () => varied({ small: [1, 1.1, 1], large: [130, 140, 135] }, {}),
    "missed thresholds": () => varied({ small: [3, 3.1, 3], large: [9, 8, 9] }, { limit: "2ms" }),
    "an undecided run": () => varied({ small: [1, 1.1, 1], large: [2, "undecided", 2] }, {}),
  },
  suite: {
    "only a known failure": () =>
      suite({ "steady on etcd": { exitCode: 2, headline: "a stale read", broken: ["linearizable"] } }),
    "an inconclusive run": () => suite({ "short on etcd": { exitCode: 3, headline: "undecided" } }),
    "a known failure, a new one and an inconclusive run": () =>
      suite({
        "steady on etcd": { exitCode: 2, headline: "a stale read", broken: ["linearizable"] },
        "short on ts": { exitCode: 2, headline: "a lost event", broken: ["watch"] },
        "short on etcd": { exitCode: 3, headline: "undecided" },
      }),
  },
  compare: {
    "equal builds": () => comparison({}),
    "a regression": () => comparison({ [CPU]: 1.1 }),
    "a large regression": () => comparison({ [P50]: 131, [PUT_P50]: 78, [CAPACITY]: 0.012 }, 3),
    "a broken build": () => comparison({}, 0, [BROKEN_BUILD]),
    "too few pairs": () => comparison({ [CPU]: 1.048 }),
  },
  ...REPRODUCE_RESULTS,
  conformance: {
    "a correct store": () => conformance(oneStore({})),
    "a store and its mutant": () => conformance(RECORDED.conformance),
    "a row without a response": () => conformance(oneStore({ status: "not-tested", detail: "no response within 5 s" })),
  },
  "bench-capacity": {
    "one target": () => capacity(false),
    "a store that is always too slow": () => capacity(false, () => ({ p99Ms: 400 })),
    "a full disk": () => capacity(true),
  },
  "bench-read-modes": {
    "one cluster": () => readModes(0),
    "a violation": () => readModes(2),
    "an inconclusive run": () => readModes(3),
  },
  "bench-http": {
    "one target": () => http({}),
    "failed reads": () => http({ failed: 12, errors: { "HTTP 503": 12 } }),
    "no read": () =>
      http({ ok: 0, perSecond: 0, latency: summaryOf(new Histogram()), serverCpuMicrosPerOperation: null }),
  },
  "bench-disk": {
    "a fast disk": () => disk(1e6),
    "a slow disk": () => disk(18e6),
    "too few samples": () => diskResult(RECORDED.disk, "faultline bench disk ."),
  },
};
