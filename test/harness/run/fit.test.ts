/** Fitting a plan to a target file: what changes, what makes it pointless, and what stays an error. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { prepareComparison } from "../../../src/harness/bench/compare/prepare.ts";
import { changesText } from "../../../src/harness/model/fit.ts";
import { readTarget } from "../../../src/harness/plan/target.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { loadBasePlan } from "../../../src/harness/reproduce/hunt/base-plan.ts";
import { withSubstitutes } from "../../../src/harness/run/fit/fit.ts";
import { loadFitted } from "../../../src/harness/run/fit/load.ts";
import { refuseImpossible } from "../../../src/harness/run/launch/possible.ts";
import { loadPlanFile } from "../../../src/harness/run/plan-file.ts";
import { slowTest } from "../../support/effort.ts";
import { temporaryFolder } from "../../support/resources.ts";

const FOLDER = temporaryFolder();

function written(name: string, text: string): string {
  writeFileSync(join(FOLDER, name), text);
  return join(FOLDER, name);
}

/** A store whose three members elect a leader. */
function replicated(lacks: string, flag = "--listen-client-urls", more = ""): string {
  const role = `{ name: s, ready: leader, command: [s, "${flag}={client}", "{peer}", "{peers}"] }`;
  const file = `${lacks}${flag}${more.replace(/\W/g, "")}.yaml`;
  return written(file, `{ name: store, lacks: [${lacks}], roles: [${role}], ${more} }`);
}

function targetsOf(...texts: readonly string[]) {
  return texts.map((text) => readTarget(text, BUILT_IN.targets, "test"));
}

function fitted(argument: string, target: string, set: readonly string[] = []) {
  return loadFitted({ argument, options: { set }, targets: targetsOf(target), purpose: "run" }, async (fittedSet) => {
    const loaded = await loadPlanFile(argument, { target, set: fittedSet });
    refuseImpossible(loaded);
    return loaded.plan;
  });
}

test("a store without serializable reads gets linearizable ranges in their place, not gets", async () => {
  const set = ["phases.faults.mix={ range: 1, range-serializable: 2, update: 1 }"];
  const { loaded } = await fitted("faults", "kine", set);
  assert.deepEqual(loaded.phases[1].mix, { range: 3, update: 1 });
});

test("every change is reported: of the mix, the workloads, the faults, the keys and the checks", async () => {
  const { loaded, changes } = await fitted("faults", "kine");
  assert.equal(
    changesText(changes),
    "replaced put with update, get-serializable with get-linearizable, delete with remove, kill-leader with kill-n1, " +
      "pause-follower with pause-n1, the key prefix faults/ with /registry/faults/; left out the workload leases, " +
      "the faults partition-leader and latency-members, the checks serializable and lease",
  );
  assert.deepEqual(loaded.phases[1].mix, { "get-linearizable": 65, update: 30, remove: 5 });
  assert.deepEqual(loaded.checks, ["linearizable", "watch", "converged"]);
  assert.deepEqual(
    loaded.faults.map(({ name }) => name),
    ["kill-n1", "pause-n1", "kill-all"],
  );
});

test("a plan that the target accepts is not changed", async () => {
  const { settings, changes } = await fitted("soak", replicated("election"));
  assert.deepEqual([settings, changes], [[], []]);
});

test("a threshold on what was replaced is reported as left out", async () => {
  const { loaded, changes } = await fitted("failover", "kine");
  assert.deepEqual(loaded.thresholds, []);
  assert.deepEqual(changes.at(-1), { kind: "threshold", name: "put.kill-leader.p50 < 1s" });
});

test("only what a store lacks is taken out of a workload and of the clients", async () => {
  const api = await fitted("api", replicated("txn.nested"));
  assert.deepEqual(api.changes, [{ kind: "setting", name: "api.mix.nested-txn" }]);
  const keyed = ["leases={ count: 2, ttl: 5s, keepAliveEvery: 1s, attachKeys: true }", "phases.0.mix={ update: 1 }"];
  const keyless = await fitted("steady", replicated("put.overwrite"), keyed);
  assert.deepEqual(keyless.loaded.leases, { count: 2, ttlSeconds: 5, keepAliveEveryMs: 1000, via: "any" });
  assert.match(changesText(keyless.changes), /leases\.attachKeys/);
  const failover = await fitted("failover", replicated("watch.progress-request"));
  assert.match(changesText(failover.changes), /the workload kubernetes, the setting clients\.progressEvery/);
});

slowTest("a shipped plan's flags are left out for a program that is not etcd, but the user's own stay", async () => {
  const { loaded, changes } = await fitted("soak", replicated("election", "--listen"), ["flags.cache-size=5"]);
  assert.deepEqual(changes, [{ kind: "flag", name: "snapshot-count" }]);
  assert.deepEqual(loaded.flags, { "cache-size": 5 });
});

slowTest(
  "a program that may be a script around etcd gets a shipped plan's flags, unless its file says otherwise",
  async () => {
    const flagsWith = async (more: string) =>
      (await fitted("soak", replicated("", "--listen", more))).loaded.flags ?? {};
    for (const more of ["", "deviations: [own-compaction]"])
      assert.deepEqual(await flagsWith(more), { "snapshot-count": 10000 }, more);
    for (const more of ["profile: kubernetes", "deviations: [no-key-version]", "availability: { mayLose: { s: 1 } }"])
      assert.deepEqual(await flagsWith(more), {}, more);
  },
);

test("a fault that waits for a renamed one still follows it", async () => {
  const faults =
    "[{ kill: { member: leader }, duration: 1s }, { pause: { member: n1 }, after: kill-leader, duration: 1s }]";
  const { loaded } = await fitted("objects", "kine", [`faults=${faults}`]);
  assert.equal(loaded.faults[1].after, "kill-n1");
});

test("faults that overlap move to different members", async () => {
  const { loaded } = await fitted("five-members", "kine-postgres");
  assert.deepEqual(
    loaded.faults.map(({ name }) => name),
    ["kill-n1", "kill-n2"],
  );
});

/** One front that may not be lost, on three processes of which one may. */
function behindFront(name: string, backend: string): string {
  const roles = `[{ name: db, count: 3, ready: tcp, ${backend} }, { name: front, count: 1, command: [f, "{client}", "{link.db}"] }]`;
  return written(`${name}.yaml`, `{ name: store, availability: { mayLose: { db: minority } }, roles: ${roles} }`);
}

test("a fault moves to a role that may lose a process, or else is left out", async () => {
  const namesOf = async (plan: string, target: string) =>
    (await fitted(plan, target)).loaded.faults.map(({ name }) => name);
  const peers = 'command: [db, "{client}", "{peer}", "{peers}"]';
  const leaderless = behindFront("leaderless", peers);
  assert.deepEqual(await namesOf("failover", leaderless), ["kill-n1-db", "partition-n1-db"]);
  assert.deepEqual(await namesOf("soak", leaderless), ["partition-n1-db", "kill-n3-db", "pause-n2-db"]);
  const electing = behindFront("electing", `${peers}, leader: [leads]`);
  assert.deepEqual(await namesOf("failover", electing), ["kill-leader-db", "partition-leader-db"]);
  assert.deepEqual(await namesOf("failover", "grpc-proxy"), ["kill-n1", "partition-n1"]);

  const unlinked = behindFront("unlinked", 'command: [db, "{client}"]');
  assert.deepEqual(await namesOf("failover", unlinked), ["kill-n1-db"]);
  const { whyPointless } = await fitted("quickstart", unlinked);
  assert.match(whyPointless ?? "ran", /none of its faults is possible .*db connects to no other process/);
});

test("a plan is pointless without all its faults, or without the workload that it tests", async () => {
  const cases = [
    ["quickstart", "kine", /none of its faults is possible .*kine connects to no other process/],
    ["locks", "kine", /the workload that it tests is impossible \(locks: outside the profile kubernetes/],
    ["five-members", "kine", /it asks for 5 members, and the target file has 1/],
    ["operations", "kine", /\(api: /],
    ["lease-churn", replicated("lease"), /\(leases: the store lacks lease\.grant/],
    ["bugs/etcd-15247", replicated("lease"), /\(leases: /],
    ["kubernetes", replicated("range.pages"), /\(kubernetes: /],
  ] as const;
  for (const [plan, target, reason] of cases) assert.match((await fitted(plan, target)).whyPointless ?? "ran", reason);
  assert.equal((await fitted("quickstart", "kine-postgres")).loaded.faults[0].name, "partition-n1");
});

slowTest("a mistake in the plan stays an error, and is not buried among what would be fitted", async () => {
  const cases = [
    ["faults.0.kill.member=n7", /^[^\n]*n7[^\n]*$/],
    ["thresholds=[putt.run.p99 < 1s]", /^[^\n]*putt\.run\.p99[^\n]*$/],
    ["checks=[linearisable]", /linearisable/],
    ["faults.0.role=databse", /./],
  ] as const;
  for (const [setting, message] of cases) await assert.rejects(fitted("faults", "kine", [setting]), { message });
});

test("both sides of a comparison get the plan that the lesser store accepts", async () => {
  const sources = { plan: "steady", safetyPlan: "safety" };
  for (const targets of [targetsOf("ts", "kine"), targetsOf("kine", "ts")]) {
    const { phase, safety, dropped } = await prepareComparison(sources, {}, targets);
    assert.deepEqual(phase.mix, { "get-linearizable": 90, update: 9, remove: 1 });
    assert.deepEqual(safety.faults, []);
    assert.match(dropped[0].summary, /^Fitted the plan steady: replaced .*put with update/);
    assert.match(dropped.at(-1).summary, /^Fitted the safety plan safety: .*left out the fault partition-leader/);
  }
});

test("a comparison refuses a limit on what was replaced, and a chosen plan that has become pointless", async () => {
  const compare = (sources: object) =>
    prepareComparison({ plan: "steady", safetyPlan: "safety", ...sources }, {}, targetsOf("kine", "kine"));
  await assert.rejects(compare({ limit: ["put.steady.p50 +10%"] }), /--limit: .*put\.steady\.p50/);
  await assert.rejects(compare({ plan: "lease-churn" }), /lease-churn cannot be fitted to the target: the workload/);
  await assert.rejects(compare({ safetyPlan: "quickstart" }), /none of its faults is possible/);
  await assert.rejects(compare({ plan: "latency", keepFaults: true }), /none of its faults is possible/);
});

test("a hunt fits the parts of its plan that it keeps", async () => {
  const { plan, warnings } = await loadBasePlan("failover", { target: "kine" });
  assert.deepEqual([plan["leases"], plan["kubernetes"].apiServers], [null, 3]);
  assert.match(warnings[0].summary, /failover\/; left out the workloads leases, locks and api$/);
  assert.deepEqual((await loadBasePlan("quickstart", { target: "kine-postgres" })).warnings, []);
  await assert.rejects(loadBasePlan("locks", { target: "kine" }), /cannot be fitted/);
});

const OWN_PHASES = "[{ name: p, open: { ratePerSecond: 30 }, duration: 4s, mix: { put: 2, get-serializable: 1 } }]";

test("a threshold moves with its operation, unless the substitute lacks its measure", async () => {
  const thresholds = "[put.p.max < 5us, put.run.errors < 1%, get-serializable.p.outdated < 1%, request.p.p50 < 1s]";
  const { loaded, changes } = await fitted(
    written("moved.yaml", `{ name: a, phases: ${OWN_PHASES}, thresholds: ${thresholds} }`),
    "kine",
  );
  assert.deepEqual(loaded.thresholds, ["update.p.max < 5us", "update.run.errors < 1%", "request.p.p50 < 1s"]);
  assert.deepEqual(
    changes.flatMap(({ kind, becomes = "nothing" }) => (kind === "threshold" ? becomes : [])),
    ["update.p.max < 5us", "update.run.errors < 1%", "nothing"],
  );
  assert.equal(withSubstitutes("put@n1.put.errors < 1%", changes), "update@n1.put.errors < 1%");
});

test("a comparison and a hunt refuse to fit away what the user asked to have judged", async () => {
  const own = (more: string) => written("asked.yaml", `{ name: a, phases: ${OWN_PHASES}, ${more} }`);
  const compare = (sources: object) =>
    prepareComparison({ plan: "steady", safetyPlan: "safety", ...sources }, {}, targetsOf("ts", "kine"));
  const workloads =
    "kubernetes: { apiServers: 1, pageKeys: 5, listEvery: 1s, compactEvery: 1h, keysPerLease: 9 }, " +
    "leases: { count: 2, ttl: 9s, keepAliveEvery: 1s }";
  await assert.rejects(compare({ plan: own(workloads) }), /would have left out the workload leases;/);
  await assert.rejects(loadBasePlan(own(workloads), { target: "kine" }), /would have left out the workload leases;/);
  await assert.rejects(compare({ plan: own("checks: [linearizable, hashes]") }), /left out the check hashes;/);
  await assert.rejects(compare({ set: ["checks.+=hashes"] }), /left out the check hashes;/);
  const safetyPlan = own("thresholds: [get-serializable.p.outdated < 1%]");
  await assert.rejects(compare({ safetyPlan }), /left out the threshold get-serializable\.p\.outdated < 1%;/);
  // The user has not asked for the default checks, of which the store lacks two.
  await compare({ plan: own("") });
});
