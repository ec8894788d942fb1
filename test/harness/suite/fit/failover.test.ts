/** How a suite stretches the shipped `failover` to a target file's promise, and what it then requires. */

import { deepEqual, doesNotMatch, equal, match, notEqual } from "node:assert/strict";
import { copyFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { shippedFile } from "../../../../src/harness/plan/shipped.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { loadPlanFile } from "../../../../src/harness/run/plan-file.ts";
import type { Entry } from "../../../../src/harness/suite/entry.ts";
import { withFailoverRequired } from "../../../../src/harness/suite/fit/failover.ts";
import { loadSuite } from "../../../../src/harness/suite/load.ts";
import { expectedMs } from "../../../../src/harness/suite/schedule.ts";
import { suiteWarnings } from "../../../../src/harness/suite/start/warnings.ts";
import { slowTest } from "../../../support/effort.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { fakeSuiteRunner } from "../fake-runner.ts";

const FOLDER = temporaryFolder();

function storeOf(name: string, availability: object, earlierRoles: readonly object[] = []): string {
  const file = join(FOLDER, `${name}.yaml`);
  const roles = [...earlierRoles, { name: "server", ready: "leader", command: ["s", "{client}", "{peer}", "{peers}"] }];
  writeFileSync(file, JSON.stringify({ name, availability, roles }));
  return file;
}

const SLOW = storeOf("slow", { mayLose: { server: "minority" }, recoveryTime: "30s" });
const QUICK = storeOf("quick", { mayLose: { server: "minority" } });
const AS_SHIPPED = "6+25 39+25 of 91, TTL 30";
const STRETCHED = "6+65 79+65 of 191, TTL 70";

function suiteOf(target: string, entry: object = {}, options: object = {}) {
  const text = JSON.stringify({ name: "own", budget: "1h", mustFail: null, plans: [{ plan: "failover", ...entry }] });
  return loadSuite("-", { registry: BUILT_IN, target: [target], ...options }, text);
}

async function entryOf(...args: Parameters<typeof suiteOf>): Promise<Entry> {
  return (await suiteOf(...args)).entries.find(({ part }) => part === "plans");
}

function timingOf({ plan }: Pick<Entry, "plan">): string {
  const faults = plan.faults.map(({ atMs, durationMs }) => `${atMs / 1000}+${durationMs / 1000}`);
  return `${faults.join(" ")} of ${plan.phases[0].durationMs / 1000}, TTL ${plan.leases?.ttlSeconds}`;
}

slowTest("the plan, its command and its estimate follow the recovery time", async () => {
  const [slow, quick] = [await entryOf(SLOW), await entryOf(QUICK)];
  equal(timingOf(slow), STRETCHED);
  equal(timingOf(await loadPlanFile("failover", { registry: BUILT_IN, target: SLOW, set: slow.set })), STRETCHED);
  equal(expectedMs(slow, []) - expectedMs(quick, []), 100_000);
  notEqual(slow.fingerprint.id, quick.fingerprint.id);
  deepEqual([quick.set, quick.failoverDemand.recoveryMs], [[], 10_000]);
  equal(timingOf(await entryOf(storeOf("raft", { electionTimeout: "3s" }))), STRETCHED);
  equal(timingOf(await entryOf(storeOf("slowest", { electionTimeout: "50s" }))), "6+1005 1019+1005 of 2541, TTL 1010");
});

test("the time that stretching adds does not count against the budget", async (t) => {
  const runOf = async (keys: object, result: object = {}) => {
    const text = JSON.stringify({ name: "own", mustFail: null, ...keys });
    const suite = await loadSuite("-", { registry: BUILT_IN, target: [SLOW] }, text);
    const fake = fakeSuiteRunner(t);
    fake.spendsBudget = true;
    const { outcome } = await fake.run(suite, (run, count) => ({
      tookMs: run.startsWith("failover") ? 200_000 : 10_000,
      ...(count === 1 && result),
    }));
    return { status: outcome.status, runs: fake.ran.length, warnings: suiteWarnings(suite).join("\n") };
  };
  const fitting = await runOf({ budget: "150s", plans: ["failover", "short"] });
  deepEqual([fitting.status, fitting.runs], ["PASS", 2]);
  match(fitting.warnings, /takes 100s longer, which does not count against the budget/);
  doesNotMatch(fitting.warnings, /budget has no time/);
  const remeasured = await runOf({ budget: "310s", plans: ["failover"] }, { exitCode: 1, missed: ["p50 < 1s"] });
  deepEqual([remeasured.status, remeasured.runs], ["PASS", 3]);

  const tooShort = await runOf({ budget: "100s", plans: ["failover"] });
  deepEqual([tooShort.status, tooShort.runs], ["INCONCLUSIVE", 0]);
  match(tooShort.warnings, /budget has no time for failover/);
  equal((await runOf({ budget: "550s", search: ["failover"] })).runs, 3);
});

slowTest("a run that was stretched for one target takes no time from the next", async (t) => {
  const text = JSON.stringify({ name: "own", mustFail: null, budget: "250s", plans: ["failover"] });
  const suite = await loadSuite("-", { registry: BUILT_IN, target: [SLOW, QUICK] }, text);
  const fake = fakeSuiteRunner(t);
  fake.spendsBudget = true;
  const { outcome } = await fake.run(suite, (run) => ({ tookMs: run.includes(SLOW) ? 200_000 : 100_000 }));
  deepEqual([outcome.status, fake.ran.length], ["PASS", 2]);
});

slowTest("an entry's own timing only warns if no fault outlasts the recovery time", async () => {
  const unchecked = { exitCode: 0, evidence: [] };
  const resultOf = async (target: string, entry: object) => {
    const { exitCode, evidence } = withFailoverRequired(unchecked, (await entryOf(target, entry)).failoverDemand);
    return [exitCode, ...evidence.map(({ kind }) => kind)];
  };
  deepEqual(await resultOf(QUICK, { duration: "20s" }), [0, "warning"]);
  deepEqual(await resultOf(SLOW, { duration: "91s" }), [0, "warning"]);
  deepEqual(await resultOf(QUICK, { duration: "60s" }), [3, "inconclusive"]);
  deepEqual(await resultOf(SLOW, { set: { "faults.1.duration": "40s" } }), [3, "inconclusive"]);
  deepEqual(await resultOf(SLOW, {}), [3, "inconclusive"]);
});

slowTest("other stores and a user's own plan run as they are written", async () => {
  const plan = join(FOLDER, "failover.yaml");
  copyFileSync(shippedFile("failover"), plan);
  const fragile = storeOf("fragile", { mayLose: { server: 0 }, recoveryTime: "30s" });
  for (const entry of [await entryOf("ts"), await entryOf(fragile), await entryOf(SLOW, { plan })])
    deepEqual([timingOf(entry), entry.failoverDemand], [AS_SHIPPED, undefined]);
});

slowTest("a kill is added if only the role behind the leader may lose a process", async () => {
  const backend = { name: "backend", count: 2, ready: "tcp", command: ["b", "{client}"] };
  const layered = (recoveryTime: string) => storeOf("layered", { mayLose: { backend: 1 }, recoveryTime }, [backend]);
  const entry = await entryOf(layered("10s"));
  equal(timingOf(entry), "6+25 39+25 91+25 of 143, TTL 30");
  equal(entry.plan.faults[2].role, "backend");
  equal(timingOf(await entryOf(layered("30s"))), "6+65 79+65 191+65 of 303, TTL 70");
  equal(timingOf(await entryOf(layered("10s"), { duration: "91s" })), AS_SHIPPED);
  equal(timingOf(await entryOf(layered("10s"), { comparePrevious: true }, { against: "ts" })), AS_SHIPPED);
});

test("an entry's own settings stay", async () => {
  for (const [set, expected] of [
    [{ "faults.0": null, leases: null }, "39+65 of 151, TTL undefined"],
    [{ "leases.ttl": "99s" }, "6+65 79+65 of 191, TTL 99"],
    [{ "flags.election-timeout": 2000 }, "6+45 59+45 of 141, TTL 50"],
    [{ "faults.1.duration": "40s" }, "6+25 39+40 of 91, TTL 30"],
  ])
    equal(timingOf(await entryOf(SLOW, { set: { thresholds: [], ...set } })), expected);
  match(suiteWarnings(await suiteOf(SLOW, { duration: "91s" })).join(), /no fault outlasts the recovery time of 30s/);
});

slowTest("both builds of a comparison get the plan of the slower one", async () => {
  for (const [target, against] of [
    [QUICK, SLOW],
    [SLOW, "ts"],
    ["ts", SLOW],
  ])
    equal(timingOf(await entryOf(target, { comparePrevious: true }, { against })), STRETCHED);
});

test("a run without a failover gets a doubt, unless it has a better explanation", () => {
  const resultOf = (exitCode: number, evidence: object, acceptsFloor = false) => {
    const attempt = withFailoverRequired({ exitCode, evidence: [evidence] }, { recoveryMs: 1000, acceptsFloor });
    return [attempt.exitCode, attempt.evidence.at(-1).cause];
  };
  const floor = { kind: "pass", coverage: { runsWithFailover: 0, excusedBy: { isFloorChecked: true } } };
  deepEqual(resultOf(0, { kind: "pass", coverage: { runsWithFailover: 1 } }), [0, undefined]);
  deepEqual(resultOf(0, floor), [3, "no-failover"]);
  deepEqual(resultOf(0, floor, true), [0, undefined]);
  deepEqual(resultOf(2, { kind: "violation" }), [2, "no-failover"]);
  deepEqual(resultOf(3, { kind: "inconclusive", cause: "host-stall" }), [3, "host-stall"]);
});

test("a run without a failover names the promise", () => {
  const { evidence } = withFailoverRequired({ exitCode: 0, evidence: [] }, { recoveryMs: 30_000, onlyWarns: true });
  equal(evidence[0].summary, "No failover was checked, although the target file promises one within 30s");
});
