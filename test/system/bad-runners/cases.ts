/** What runs on each bad runner, and how it may end. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { EXIT } from "../../../src/harness/model/exit.ts";
import { writeBrokenPackage } from "../liveness/broken-store.ts";
import { QUOTA_RUNNERS, RUNNERS, type Runner } from "./runners.ts";
import { type SlowStore, writeSlowPackage } from "./slow-stores.ts";

type RunnerName = keyof typeof RUNNERS;
type QuotaRunnerName = keyof typeof QUOTA_RUNNERS;

export interface Case {
  /** Such as "run locks ts freeze-5s". */
  readonly name: string;
  readonly runner: Runner;
  /** Writes the files that the command needs into its folder, and returns its arguments. */
  readonly prepare: (folder: string) => readonly string[];
  readonly exitCodes: readonly number[];
  /** What the output must say, so that the right exit code for a wrong reason does not count. */
  readonly says?: RegExp;
}

const PASS = [EXIT.pass];
const FAIL = [EXIT.gate, EXIT.safety];
const NO_FAIL = [...PASS, EXIT.inconclusive];
const NO_PASS = [...FAIL, EXIT.inconclusive];

const HIDDEN_LIMIT = /a hidden CPU limit of about 0\.[12]\d? cores/;

const steady = (duration: string) => ({
  keys: { count: 12 },
  clients: { deadline: "2s" },
  phases: [{ name: "steady", open: { ratePerSecond: 60 }, duration, mix: { put: 1, "get-linearizable": 1 } }],
});

/** A healthy period and then a new leader, which is what the thresholds of `suite release` need. */
const FAILOVER = {
  name: "failover",
  ...steady("12s"),
  faults: [{ kill: { member: "leader" }, phase: "steady", at: "7s", duration: "2s" }],
};

/** Without their faults, which would excuse the errors that a bad runner causes. */
const shipped = (plan: string) => () => [plan, "--duration", "7s", "--rate", "100", "--set", "faults=[]"];

const PLANS: Record<string, Case["prepare"]> = {
  // It outlasts the short halts, so that it sends the proposals that Go etcd loses after one.
  kv: (folder) => [writeYaml(folder, "plan", { name: "kv", ...steady("11s") })],
  failover: (folder) => [writeYaml(folder, "plan", FAILOVER)],
  "lease-churn": shipped("lease-churn"),
  locks: shipped("locks"),
  api: () => [...shipped("api")(), "--set", "api.ratePerSecond=60"],
};

/** `other` is a correct store besides etcd-ts. */
export function allCases(other: string): readonly Case[] {
  const runners = Object.keys(RUNNERS) as RunnerName[];
  return [
    ...runners.flatMap((runner, row) =>
      Object.keys(PLANS).map((plan, column) => {
        // Another user cannot read the cache of builds, and `api` finds real bugs in old releases of Go etcd.
        const needsTs = runner === "not-root" || plan === "api";
        return correctRun(plan, needsTs || (row + column) % 3 === 0 ? "ts" : other, runner);
      }),
    ),
    correctSuite(other, "freeze-5s", PASS),
    correctSuite("ts", "freeze-20s", PASS),
    correctSuite(other, "slow-disk", PASS),
    correctSuite("ts", "neighbours", NO_FAIL),
    brokenSuite("mutant:failing-puts", "freeze-5s", FAIL),
    brokenSuite("mutant:hanging-puts", "neighbours", FAIL),
    brokenSuite("mutant:apply-twice", "neighbours", FAIL),
    brokenSuite("stuck-keys", "neighbours", FAIL),
    brokenSuite("slow", "slow-disk", NO_PASS),
    brokenSuite("elects", "neighbours", NO_PASS),
    throttledRun(other, "visible-quota", /Raise the host's CPU limit of 0.25 cores/),
    throttledRun(other, "hidden-quota", HIDDEN_LIMIT),
    throttledRun(other, "uncounted-quota", HIDDEN_LIMIT),
    throttledRun(other, "crowded-visible-quota", /host-stall/),
    throttledRun(other, "crowded-hidden-quota", /host-stall/),
    ...Object.keys(QUOTA_RUNNERS).map((runner) => ({
      ...slowRun("burning", runner),
      // On a crowded host, nothing shows the size of a hidden quota, and so whether the store has used it up.
      ...(runner === "crowded-hidden-quota" && { exitCodes: [EXIT.inconclusive], says: /host-stall/ }),
    })),
    // Beside busy neighbours, even a store that mostly sleeps may wait for a core.
    ...Object.entries(QUOTA_RUNNERS).flatMap(([name, { disturb }]) => (disturb ? [] : slowRun("sleeping", name))),
  ];
}

/** A correct store under a load that is far beyond the quota. etcd-ts would use up such a quota alone. */
function throttledRun(target: string, runner: QuotaRunnerName, says: RegExp): Case {
  const plan = throughputPlan({ open: { ratePerSecond: 1500 } }, 1400);
  const prepare = (folder: string) => ["run", writeYaml(folder, "plan", plan), "--target", target];
  const name = `throughput ${target} ${runner}`;
  return { name, runner: QUOTA_RUNNERS[runner], prepare, exitCodes: [EXIT.inconclusive], says };
}

/** Three members that spend 20 ms on a write, or six clients that wait 1 s for one, cannot reach the minimum. */
function slowRun(store: SlowStore, runner: QuotaRunnerName): Case {
  const prepare = (folder: string): readonly string[] => {
    writeSlowPackage(join(folder, store), store);
    const plan = throughputPlan({ closed: { concurrency: 6 }, mix: { put: 1 } }, 200);
    return ["run", writeYaml(folder, "plan", plan), "--target", `ts=${join(folder, store)}`];
  };
  const name = `throughput ${store} ${runner}`;
  return { name, runner: QUOTA_RUNNERS[runner], prepare, exitCodes: [EXIT.gate], says: /VERDICT FAIL .*throughput/ };
}

function throughputPlan(load: object, minPerSecond: number): object {
  return {
    name: "throughput",
    keys: { count: 100 },
    phases: [{ name: "steady", duration: "6s", mix: { put: 1, "get-linearizable": 1 }, ...load }],
    thresholds: [`request.steady.throughput > ${minPerSecond}/s`],
  };
}

function correctRun(plan: string, target: string, runner: RunnerName): Case {
  const prepare = (folder: string) => ["run", ...PLANS[plan](folder), "--target", target];
  return { name: `run ${plan} ${target} ${runner}`, runner: RUNNERS[runner], prepare, exitCodes: NO_FAIL };
}

function correctSuite(target: string, runner: RunnerName, exitCodes: readonly number[]): Case {
  const prepare = (folder: string) => shortSuite(folder, target);
  return { name: `suite ${target} ${runner}`, runner: RUNNERS[runner], prepare, exitCodes };
}

/** `store` is a mutant, or one of the `AILMENTS`. */
function brokenSuite(store: string, runner: RunnerName, exitCodes: readonly number[]): Case {
  const prepare = (folder: string): readonly string[] => {
    if (store.startsWith("mutant:")) return shortSuite(folder, store);
    writeBrokenPackage(join(folder, store), store);
    return shortSuite(folder, `ts=${join(folder, store)}`);
  };
  return { name: `broken ${store} ${runner}`, runner: RUNNERS[runner], prepare, exitCodes };
}

function shortSuite(folder: string, target: string): readonly string[] {
  const { thresholds } = parse(readFileSync("workloads/release.yaml", "utf8"));
  const plans = [writeYaml(folder, "plan", FAILOVER)];
  const suite = { name: "short", budget: "5m", mustFail: null, targets: [target], plans, thresholds };
  return ["suite", writeYaml(folder, "suite", suite)];
}

function writeYaml(folder: string, name: string, content: object): string {
  const path = join(folder, `${name}.yaml`);
  writeFileSync(path, JSON.stringify(content));
  return path;
}
