/** The runs that tell whether the stock build has a failure of the instrumented one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Failure } from "../../../../src/harness/model/failure.ts";
import type { Plan } from "../../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { stockPlan, tryOnStock } from "../../../../src/harness/reproduce/shrink/stock.ts";
import type { Trial } from "../../../../src/harness/reproduce/trials/trial.ts";

const FAULTS = [
  "delay-locks: {}",
  "kill-at-lock: { member: leader }",
  "clock: { member: all, rate: 2 }",
  "failpoint: { point: afterCommit }",
  "pause: { member: n1 }",
];

function planOn(target: string, written: readonly string[] = FAULTS): Plan {
  const faults = written.map((fault) => `{ ${fault}, phase: p }`);
  const phases = "[{ name: p, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]";
  return parsePlan(`name: a\ntarget: ${target}\nphases: ${phases}\nfaults: [${faults}]`, "a", () => 1, BUILT_IN);
}

const STOCK = stockPlan(planOn("etcd@3.7.5+failpoints+instrumented"), BUILT_IN) as Plan;

test("the stock plan keeps what an unmodified build can take, and a kill at a lock becomes a kill", () => {
  assert.deepEqual(
    STOCK.faults.map(({ fault }) => fault),
    [
      { kind: "kill", member: "leader" },
      { kind: "pause", member: "n1" },
    ],
  );
  assert.equal(stockPlan(planOn("ts"), BUILT_IN), null);
});

test("a power loss at a site becomes a power loss, a restart a kill, and a stop of a spare is left out", () => {
  const plan = planOn("etcd@3.7.5+instrumented", [
    "kill-at-lock: { member: n1, powerLoss: true }",
    "pause-at-lock: { member: n2, restart: true }",
    "kill-at-lock: { member: spare }",
    "delay-locks: { member: n3, sleep: 0s, restart: true }",
  ]);
  assert.deepEqual(
    stockPlan(plan, BUILT_IN)?.faults.map(({ fault }) => fault),
    [
      { kind: "power-loss", member: "n1" },
      { kind: "kill", member: "n2" },
      { kind: "kill", member: "n3" },
    ],
  );
});

test("a fault that followed one that the stock build cannot take keeps its time", () => {
  const plan = planOn("etcd@3.7.5+instrumented", [
    "clock: { member: all, rate: 2 }, name: fast, duration: 300ms",
    "pause: { member: n1 }, after: fast, at: 100ms, duration: 200ms",
  ]);
  assert.deepEqual(
    stockPlan(plan, BUILT_IN)?.faults.map(({ after, atMs }) => [after, atMs]),
    [[undefined, 400]],
  );
});

test("only the same failure counts, and an inconclusive run does not", async () => {
  const wanted: Failure = { kind: "violation", check: "watch" };
  const resultOf = (...trials: Trial[]) => {
    const series = {
      *steps() {
        yield* [...trials.keys()];
      },
    };
    return tryOnStock(STOCK, wanted, { series, registry: BUILT_IN, run: async () => trials.shift() as Trial });
  };
  const others: Trial[] = [
    { status: "INCONCLUSIVE", failures: [] },
    { status: "FAIL", failures: [{ kind: "crash", site: null }] },
  ];
  assert.deepEqual(await resultOf(...others), { target: "etcd@3.7.5", rate: { failed: 0, runs: 1 } });
  const same: Trial = { status: "FAIL", failures: [wanted] };
  assert.deepEqual((await resultOf(...others, same, same)).rate, { failed: 1, runs: 2 });
});

test("lock delays from a restart on become a kill only if that leaves a quorum", () => {
  const kindsOf = (member: string, cluster: string) => {
    const plan = planOn(`etcd@3.7.5+instrumented\n${cluster}`, [`delay-locks: { member: ${member}, restart: true }`]);
    return stockPlan(plan, BUILT_IN)?.faults.map(({ fault }) => fault.kind);
  };
  const twoSites = "topology: { sites: [east, west], rtt: 10ms }";
  assert.deepEqual(kindsOf("{ site: west }", twoSites), ["kill"]);
  assert.deepEqual(kindsOf("{ site: east }", twoSites), []);
  assert.deepEqual(kindsOf("all", "members: 3"), []);
  assert.deepEqual(kindsOf("leader", "members: 2"), []);
});
