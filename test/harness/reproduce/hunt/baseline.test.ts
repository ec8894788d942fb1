/** What a hunt learns from its baseline, and which plans it then draws for an application. */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AppRecord } from "../../../../src/harness/apps/model/checks.ts";
import type { Plan, PlannedFault } from "../../../../src/harness/model/plan.ts";
import { loadDurationMs } from "../../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import type { SeenTraffic } from "../../../../src/harness/plan/ranges.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { baselinePlan, trafficIn } from "../../../../src/harness/reproduce/hunt/baseline.ts";
import { HuntFeedback } from "../../../../src/harness/reproduce/hunt/feedback/findings.ts";
import { hunt } from "../../../../src/harness/reproduce/hunt/hunt.ts";
import { trialOf } from "../../../../src/harness/reproduce/trials/trial.ts";
import { Series } from "../../../../src/harness/run/series/series.ts";
import { slowTest } from "../../../support/effort.ts";
import { FakeContext } from "../../run/series/series-context.ts";
import { VALID, verdictOf } from "../failures.ts";
import { plansFor } from "./generate/search-spaces.ts";

function planWith(settings: string): Plan {
  const text = `name: p
members: 1
apps: [{ name: app, command: [a], count: 2, ${settings} }]
phases: [{ name: p, duration: 5m }]
faults: [{ kill: { app: app, member: n1 }, phase: p }]`;
  return parsePlan(text, "p", () => 1, BUILT_IN);
}

const ELECTION = planWith("leads: { from: leading }");

/** The faults of these kinds that hunts draw for `ELECTION`. */
function drawnFaults(kinds: readonly string[], seen: SeenTraffic): readonly PlannedFault[] {
  const faults = BUILT_IN.faults.filter(({ name }) => [...kinds, "kill"].includes(name));
  const options = { base: ELECTION, registry: { ...BUILT_IN, faults }, traffic: new Map([["app", seen]]) };
  return plansFor("ts", 25, options).flatMap((plan) => plan.faults.filter(({ fault }) => kinds.includes(fault.kind)));
}

test("traffic says who sent what, and is unknown without contact or if some of it was missed", () => {
  const record = (member: string, fields: object) =>
    ({ app: "app", instance: `app-${member}`, atNs: 0, ...fields }) as AppRecord;
  const records = [
    record("n1", { kind: "tapped" }),
    record("n1", { kind: "acquired" }),
    record("n1", { kind: "lease-granted", ttlMs: 60_000 }),
    ...["lease", "write", "write"].map((traffic) => record("n1", { kind: "contact", traffic })),
    ...["lease", "watch"].map((traffic) => record("n2", { kind: "contact", traffic })),
  ];
  const senders = { lease: "all", watch: "some", write: "holder" };
  assert.deepEqual(trafficIn(ELECTION, records).get("app"), { senders, ttlMs: 60_000 });
  const asSidecar = [record("n1", { kind: "tapped" }), record("n1", { app: "other", kind: "contact" })];
  assert.deepEqual(trafficIn(ELECTION, asSidecar).get("app"), { senders: {}, ttlMs: 0 });
  assert.equal(trafficIn(ELECTION, records.slice(0, 1)).size, 0);
  assert.equal(trafficIn(ELECTION, [...records, record("n2", { kind: "unobserved", reason: "v2" })]).size, 0);
});

slowTest("faults on leases, watches and writes follow the traffic, whatever the application's checks suggest", () => {
  const targetsFor = (senders: SeenTraffic["senders"]): ReadonlySet<string> => {
    const faults = drawnFaults(["revoke-lease", "compact-watch", "lose-response"], { senders, ttlMs: 0 });
    return new Set(faults.map(({ fault }) => `${fault.kind} ${fault["member"]}`));
  };
  assert.deepEqual(targetsFor({ watch: "some" }), new Set(["compact-watch random"]));
  assert.deepEqual(
    targetsFor({ lease: "holder", write: "holder" }),
    new Set(["revoke-lease holder", "lose-response holder"]),
  );
});

slowTest(
  "some faults last until the lease has expired, but only on an instance with a lease of at most two minutes",
  () => {
    const awaitedFor = (seen: SeenTraffic): readonly unknown[] => {
      const faults = drawnFaults(["pause"], seen).filter(({ fault }) => fault["app"] !== undefined);
      assert.ok(faults.some(({ until }) => until === undefined));
      return [...new Set(faults.filter(({ until }) => until === "lease-expired").map(({ fault }) => fault["member"]))];
    };
    assert.deepEqual(awaitedFor({ senders: { lease: "holder" }, ttlMs: 120_000 }), ["holder"]);
    assert.deepEqual(awaitedFor({ senders: { lease: "all" }, ttlMs: 121_000 }), []);
    assert.deepEqual(awaitedFor({ senders: { write: "all" }, ttlMs: 0 }), []);
  },
);

test("with verify, the baseline and each plan give the application its whole time without faults", () => {
  const base = planWith("verify: [b]");
  const baseline = baselinePlan(base, BUILT_IN);
  assert.deepEqual([baseline?.phases, baseline?.faults], [base.phases, []]);
  for (const { apps, phases, faults } of plansFor("ts", 3, { base })) {
    const last = phases.at(-1);
    assert.deepEqual([apps, last?.durationMs], [base.apps, 300_000]);
    assert.ok(faults.every(({ phase }) => phase !== last?.name));
  }
  assert.equal(loadDurationMs(baselinePlan(ELECTION, BUILT_IN) as Plan), 60_000);
});

test("a baseline's failure is reported, and its pass does not count for the hunt", async () => {
  const countsAfter = async (verdict: "valid" | "invalid"): Promise<readonly number[]> => {
    const { plans, passed, failed } = await hunt(new Series(new FakeContext()), {
      baseline: { plan: ELECTION, folder: "run", ...trialOf(verdictOf({ checks: [{ ...VALID, verdict }] }), []) },
      plansMax: 0,
      feedback: new HuntFeedback(BUILT_IN),
      run: () => assert.fail("no plan is wanted"),
      shrink: null,
      discard: () => undefined,
    });
    return [plans, passed, failed];
  };
  assert.deepEqual(await countsAfter("valid"), [0, 0, 0]);
  assert.deepEqual(await countsAfter("invalid"), [1, 0, 1]);
});

test("the first plans cut off the holder until its lease has expired, at first without another fault", () => {
  const plansAt = (planIndex: number, ttlMs = 60_000): readonly Plan[] => {
    const traffic = new Map<string, SeenTraffic>([["app", { senders: { lease: "all" }, ttlMs }]]);
    return plansFor("ts", 4, { base: ELECTION, traffic, planIndex });
  };
  const cutsHolder = ({ faults }: Plan): boolean =>
    faults.some(({ fault, until }) => fault["isolate"] === "holder" && until === "lease-expired");
  assert.ok(plansAt(0).every((plan) => cutsHolder(plan) && plan.faults.length === 1));
  const third = plansAt(2);
  assert.ok(third.every(cutsHolder));
  assert.ok(third.some(({ faults }) => faults.length > 1));
  assert.ok(!plansAt(3).every(cutsHolder));
  assert.ok(!plansAt(0, 121_000).some(cutsHolder));
});
