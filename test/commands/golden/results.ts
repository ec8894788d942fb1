/** Fixed results of the commands that need a cluster, as each command publishes them. */

import { readFileSync } from "node:fs";
import { diskResult } from "../../../src/commands/bench/disk.ts";
import { httpResult } from "../../../src/commands/bench/http.ts";
import { huntResult } from "../../../src/commands/hunt.ts";
import { resultOf } from "../../../src/commands/run/result.ts";
import { capacityDocument } from "../../../src/harness/bench/capacity/report/document.ts";
import type { Build } from "../../../src/harness/bench/compare/comparison.ts";
import { conclude } from "../../../src/harness/bench/compare/conclude.ts";
import { comparisonDocument } from "../../../src/harness/bench/compare/document.ts";
import { readModesDocument } from "../../../src/harness/bench/read-modes/document.ts";
import { conformanceDocument } from "../../../src/harness/conformance/document.ts";
import { type Failure, failureText } from "../../../src/harness/model/failure.ts";
import type { ResultDocument } from "../../../src/harness/report/document/result.ts";
import { outcomeOfHunt } from "../../../src/harness/reproduce/hunt/outcome.ts";
import type { RunResult } from "../../../src/harness/run/options.ts";
import { saveResult } from "../../../src/harness/run/series/save-result.ts";
import { suiteRunResult } from "../../../src/harness/suite/outputs.ts";
import { queue, simulate } from "../../harness/bench/capacity/simulated.ts";
import { CPU, findingsOf, pairOf } from "../../harness/bench/compare/simulated.ts";
import { measured } from "../../harness/bench/read-modes/fake-runs.ts";
import { failedCheck, partitionedRun, STALE_READ } from "../../harness/report/partitioned-run.ts";
import { UNORDERED } from "../../harness/reproduce/failures.ts";
import { FakeSuiteRunner, type ScriptedResult, suiteOf } from "../../harness/suite/fake-runner.ts";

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
    return suiteRunResult({ ...suiteRun, machine, digest: "0123456789abcdef", tookMs: 90_000 }, "reports");
  } finally {
    runner.remove();
  }
}

/** `cpu` is the ratio of B's CPU per request to A's. */
function comparison(cpu: number): ResultDocument {
  const pairs = Array.from({ length: 10 }, (_, i) => pairOf((name) => (name === CPU ? cpu : 1) * (0.991 + i / 500)));
  const build = (target: string): Build => ({
    target,
    label: "etcd-ts",
    build: { version: "0.1.0", commit: "f09421d0123", dirty: false },
    promises: { verdict: "kept", headline: "passed", run: "run-1", flushed: null },
    capacityPerSecond: 5000,
  });
  const about = { run: "compare-1", command: "faultline compare ts=old ts", plan: "steady", seed: 1, label: "rc1" };
  const load = { startedAt: "2026-01-01T00:00:00.000Z", ratePerSecond: 1000, looks: [10], tookMs: 480_000 };
  const measured = { interrupted: false, a: build("ts=old"), b: build("ts"), pairs };
  const document = comparisonDocument({ version: 1, ...about, ...load, ...measured, ...conclude(findingsOf(pairs)) });
  return { ...document, report: "reports/compare-1/report.html" };
}

function hunt(failures: readonly Failure[]): ResultDocument {
  const { plan } = partitionedRun([]);
  const kinds = failures.map((failure) => {
    const first = {
      plan,
      status: "FAIL",
      failures: [failure],
      doubts: [],
      unproven: [],
      idle: [],
      folder: "reports/run-3",
    } as const;
    return { failure, count: 2, first, isNew: true, foundAfterMs: 41_000, shrunk: null };
  });
  const groups = kinds.map(({ failure, ...kind }) => {
    const symptoms = [{ failure, count: kind.count, first: kind.first, isListed: false, isWaived: false }];
    return {
      cause: failureText(failure),
      text: "",
      counterexample: null,
      match: null,
      isWaived: false,
      symptoms,
      ...kind,
    };
  });
  const result = {
    plans: 12,
    passed: 12 - 2 * kinds.length,
    partial: 0,
    failed: 2 * kinds.length,
    groups,
    kinds,
    idle: [],
    runs: [{ evidence: [], times: 12 }],
    states: ["leader changed"],
  };
  const detailsOf = (): readonly string[] => ["repeat   faultline run reports/run-3"];
  return huntResult(result, outcomeOfHunt(result, { interruptedBy: null, durationMs: 60_000, detailsOf }), "ts", 7);
}

const READ_MODES_RESULT = await measured({ isBrief: true });

function readModes(): ResultDocument {
  const document = readModesDocument(READ_MODES_RESULT, "faultline bench read-modes", "reports/read-modes-1");
  return { ...document, report: "reports/read-modes-1/read-modes.html" };
}

async function capacity(isDiskFull: boolean): Promise<ResultDocument> {
  const document = capacityDocument(await simulate(queue(5000)), "reports/capacity-1");
  if (!isDiskFull) return { ...document, report: "reports/capacity-1/capacity.html" };
  const folder = (): never => {
    throw Object.assign(new Error("no space left on device"), { syscall: "write" });
  };
  return await saveResult(document, { folder, page: "capacity.html" });
}

function conformance(): ResultDocument {
  const document = conformanceDocument(RECORDED.conformance, "faultline conformance");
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
  suite: {
    "a known failure, a new one and an inconclusive run": () =>
      suite({
        "steady on etcd": { exitCode: 2, headline: "a stale read", broken: ["linearizable"] },
        "short on ts": { exitCode: 2, headline: "a lost event", broken: ["watch"] },
        "short on etcd": { exitCode: 3, headline: "undecided" },
      }),
  },
  compare: { "equal builds": () => comparison(1), "a regression": () => comparison(1.1) },
  hunt: {
    "nothing found": () => hunt([]),
    "two failures": () => hunt([UNORDERED, { kind: "violation", check: "linearizable" }]),
  },
  conformance: {
    "a store and its mutant": () => conformance(),
  },
  "bench-capacity": { "one target": () => capacity(false), "a full disk": () => capacity(true) },
  "bench-read-modes": { "one cluster": readModes },
  "bench-http": {
    "one target": () => httpResult(RECORDED.http, { command: "faultline bench http", connections: 2, valueBytes: 256 }),
  },
  "bench-disk": { "too few samples": () => diskResult(RECORDED.disk, "faultline bench disk .") },
};
