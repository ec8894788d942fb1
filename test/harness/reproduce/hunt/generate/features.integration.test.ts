/**
 * Random plans often have what the known bugs of workloads/bugs need. An hour's hunt runs a few hundred plans, so one
 * plan in a hundred is several attempts. The generator itself knows none of these combinations.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import { LEASES } from "../../../../../src/harness/load/kinds/leases/kind.ts";
import { LOCKS } from "../../../../../src/harness/load/kinds/locks/kind.ts";
import type { Plan, PlannedFault } from "../../../../../src/harness/model/plan.ts";
import { hasOperation } from "../../../../../src/harness/plan/checks.ts";
import { bytesPerSecond } from "../../../../../src/harness/plan/ranges.ts";
import { settingsOf } from "../../../../../src/harness/plan/workloads.ts";
import { BUILT_IN } from "../../../../../src/harness/registry.ts";
import { nightlyCases } from "../../../../support/nightly.ts";
import { buildOf } from "../../../cluster/programs.ts";
import { hasFault, plansFor, swarmPlansFor } from "./search-spaces.ts";

const PLANS = Number(process.env["FAULTLINE_PLANS"] ?? 500);

const faultsOf = (plan: Plan, kind: string): readonly PlannedFault[] =>
  plan.faults.filter((one) => one.fault.kind === kind);
const flag = ({ flags = {} }: Plan, name: string, otherwise: number): number =>
  Number(flags[name] ?? flags[`experimental-${name}`] ?? otherwise);
const rateOf = ({ phases }: Plan): number =>
  Math.max(...phases.map(({ loop }) => (loop.kind === "open" ? loop.ratePerSecond : 0)));
const compacts = (plan: Plan): boolean =>
  (plan["compactions"] ?? plan["kubernetes"]) !== null || hasFault(plan, "compact");
const deletes = (plan: Plan): boolean => hasOperation(plan, "delete") || hasOperation(plan, "remove");
const snapshotsLiveMember = ({ faults, clients }: Plan): boolean =>
  clients.watchersPerMember > 0 && faults.some(({ until }) => until === "needs-snapshot");
const hasTinyLog = (plan: Plan): boolean =>
  flag(plan, "snapshot-count", 1e4) <= 10 && flag(plan, "snapshot-catchup-entries", 5000) <= 5;

function outlivesLease(plan: Plan): boolean {
  const leases = settingsOf(plan, LEASES);
  return faultsOf(plan, "pause").some(
    ({ fault, durationMs, until }) =>
      plan.members > 1 &&
      fault["member"] === "leader" &&
      until !== "leader-change" &&
      durationMs > 1000 * (leases?.ttlSeconds ?? Infinity),
  );
}

function removesPolledMember(plan: Plan): boolean {
  const polls = ({ fault }: PlannedFault): boolean =>
    (fault["requests"] as readonly string[]).includes("status") && (fault["everyMs"] as number) <= 20;
  return hasFault(plan, "grow") && faultsOf(plan, "admin").some(polls);
}

/**
 * Each bug with the least share of plans, in percent, that must have its features. That is a third of the usual
 * share, as a new kind of fault changes every seed's plan. 20418 is too rare for the sample, and only reported.
 */
const BUGS: Readonly<Record<string, Readonly<Record<string, readonly [number, (plan: Plan) => boolean]>>>> = {
  "etcd@3.4.23": {
    11456: [
      0.8,
      (plan) => {
        const locks = settingsOf(plan, LOCKS);
        return locks !== null && (locks.clients / locks.names) * locks.holdMs > 1000 * locks.ttlSeconds;
      },
    ],
    15220: [3, (plan) => plan.clients.progressEveryMs !== null && rateOf(plan) > 100],
    15247: [0.8, outlivesLease],
    15271: [4, snapshotsLiveMember],
    17529: [
      1,
      (plan) =>
        plan.clients.watchersPerMember > 0 &&
        compacts(plan) &&
        faultsOf(plan, "latency").some(
          ({ fault }) =>
            fault["between"] === "clients" &&
            Number(fault["kilobytesPerSecond"] ?? Infinity) * 1000 < bytesPerSecond(plan),
        ),
    ],
    17780: [
      2,
      (plan) =>
        flag(plan, "compaction-batch-limit", 1000) === 1 &&
        compacts(plan) &&
        deletes(plan) &&
        faultsOf(plan, "kill").some(({ fault }) => fault["member"] === "all"),
    ],
    18089: [
      2,
      (plan) =>
        plan.clients.watchFrom === "oldest" && plan.clients.rewatchEveryMs !== null && compacts(plan) && deletes(plan),
    ],
    18667: [4, (plan) => plan.members > 1 && hasOperation(plan, "look-back") && compacts(plan)],
    20221: [0.8, (plan) => snapshotsLiveMember(plan) && typeof plan.clients.watchFrom === "number"],
    20418: [
      0,
      (plan) =>
        hasOperation(plan, "get-linearizable") &&
        hasFault(plan, "move-leader") &&
        faultsOf(plan, "latency").some(
          ({ fault }) => fault["direction"] === "in" && (fault["delayMs"] as number) > 500,
        ),
    ],
    21966: [0.2, removesPolledMember],
  },
  "etcd@3.7.5": {
    15247: [0.8, outlivesLease],
    18055: [
      0.2,
      (plan) => plan.members > 1 && hasTinyLog(plan) && hasFault(plan, "defragment") && hasFault(plan, "move-leader"),
    ],
    20426: [
      4,
      (plan) =>
        plan.members > 1 &&
        hasTinyLog(plan) &&
        faultsOf(plan, "kill").some(({ fault }) => fault["member"] === "all") &&
        plan.faults.some(({ fault }) => (fault["member"] ?? fault["isolate"]) === "follower"),
    ],
    21966: [0.2, removesPolledMember],
    22376: [2, (plan) => hasOperation(plan, "rewrite") && compacts(plan) && rateOf(plan) < 50],
  },
};

for (const target of ["etcd@3.4.23", ...nightlyCases("etcd@3.7.5")])
  test(`plans for ${target} have the features of its known bugs`, (t) => {
    const plans = plansFor(target, PLANS);
    const rare = Object.entries(BUGS[target]).flatMap(([issue, [least, has]]) => {
      const percent = (100 * plans.filter(has).length) / PLANS;
      t.diagnostic(`${issue}: ${percent.toFixed(1)} %`);
      return percent < least ? [issue] : [];
    });
    assert.deepEqual(rare, []);
  });

test("instrumented plans draw faults and features evenly, and arm each failpoint once, with a timeout", () => {
  const plans = plansFor("etcd@3.7.5+instrumented+failpoints", PLANS);
  const percentWith = (has: (plan: Plan) => boolean): number => (100 * plans.filter(has).length) / PLANS;
  const least = { "delay-locks": 40, partition: 7, quota: 1.2, "rolling-restart": 1.2, shrink: 1.2, stop: 1.2 };
  for (const [kind, percent] of Object.entries(least))
    assert.ok(percentWith((plan) => hasFault(plan, kind)) >= percent, kind);
  assert.ok(percentWith((plan) => hasFault(plan, "delay-locks")) < 65);
  assert.ok(percentWith(({ flags }) => flags?.["corrupt-check-time"] !== undefined) > 10);
  assert.ok(percentWith(({ flags }) => /CorruptCheck=true,CompactHash/.test(`${flags?.["feature-gates"]}`)) > 0);
  for (const plan of plans) {
    assert.ok(!hasFault(plan, "quota") || !hasFault(plan, "fall-behind"), plan.name);
    const armed = faultsOf(plan, "failpoint").map(({ fault }) => fault);
    assert.equal(new Set(armed.map(({ point }) => point)).size, armed.length, plan.name);
    assert.ok(armed.every(({ timeout }) => timeout === 10_000));
  }
});

for (const target of [...nightlyCases("etcd@3.5.4"), "etcd@3.7.5"])
  test(`plans for ${target} leave the store time to serve after an outage of all members`, () => {
    const plans = plansFor(target, 200).filter(({ members }) => members > 1);
    const checking = plans.filter(({ flags }) => /initial-?corrupt/i.test(JSON.stringify(flags)));
    assert.ok(checking.length > 0);
    for (const plan of checking)
      assert.ok(
        plan.faults.every(({ fault }) => fault["member"] !== "all"),
        plan.name,
      );
    const registry = { ...BUILT_IN, faults: BUILT_IN.faults.filter(({ name }) => name === "kill") };
    const recoveries = swarmPlansFor(target, 40, { registry }).flatMap((plan) => {
      const [first, second] = faultsOf(plan, "kill").filter(({ phase, after }) => phase === "steady" && !after);
      if (first?.fault["member"] !== "all" || second === undefined) return [];
      return (second.atMs - first.atMs - first.durationMs) / flag(plan, "election-timeout", 1000);
    });
    assert.ok(recoveries.length > 0 && recoveries.every((elections) => elections >= 2), recoveries.join());
  });

test("requests that trigger a known bug are drawn for a release, but never for its checkout", () => {
  const registry = { ...BUILT_IN, faults: BUILT_IN.faults.filter(({ name }) => ["admin", "kill"].includes(name)) };
  for (const [target, settings] of [
    ["etcd@3.7.5", /"invalid"/],
    ["etcd@3.6.4", /"permissions"|"edgeValues"/],
  ] as const) {
    const { release: _, ...checkout } = buildOf(target);
    const drawn = (options: object) =>
      JSON.stringify(plansFor(target, 50, { registry, includeKnownBugs: false, ...options }));
    assert.ok(settings.test(drawn({})), target);
    assert.ok(!settings.test(drawn({ builds: { initial: checkout, others: new Map() } })), target);
  }
});
