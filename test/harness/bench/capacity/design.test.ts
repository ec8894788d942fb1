/** Tests of how a plan, its thresholds and `--vary` become the steps of a search. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { addParameter } from "../../../../src/harness/bench/capacity/parameters.ts";
import {
  type CapacityOptions,
  prepareCapacity,
  type SearchSubject,
} from "../../../../src/harness/bench/capacity/prepare.ts";
import { parsePlan, planText } from "../../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../../src/harness/registry.ts";
import { optionsOf, PLAN } from "./simulated.ts";

const MANY_PHASES = `
name: many
seed: 1
phases:
  - { name: fill, closed: { concurrency: 5 }, duration: 1s, mix: { put: 1 }, measured: false }
  - { name: reads, closed: { concurrency: 5 }, duration: 9s, mix: { get-serializable: 1 } }
  - { name: near, open: { ratePerSecond: 100, to: 900 }, duration: 30s, mix: { put: 1 } }
  - { name: far, open: { ratePerSecond: 200 }, duration: 30s, mix: { put: 1, get-linearizable: 3 } }
faults:
  - { partition: { isolate: leader }, phase: near, at: 5s, duration: 3s, name: cut }
  - { latency: { between: members, delay: 5ms }, phase: far, name: wan }
thresholds: [put.near.p99 < 80ms, put.cut.outage < 3s]
`;

const subjects = (plan: string, more: Partial<CapacityOptions> = {}): readonly SearchSubject[] =>
  prepareCapacity(optionsOf(plan, ["ts"], more)).subjects;
const design = (plan: string, more: Partial<CapacityOptions> = {}) => (subjects(plan, more)[0] as SearchSubject).design;

test("a step has the warm-ups, a ramp and one phase at a constant rate, without passing faults", () => {
  const near = design(MANY_PHASES, { stepMs: 4000 });
  const { phases, faults, checks } = near.planAt(2000, 7);
  assert.deepEqual(
    phases.map(({ name, durationMs, measured }) => [name, durationMs, measured]),
    [
      ["fill", 1000, false],
      ["capacity ramp-up", 1000, false],
      ["near", 4000, true],
    ],
  );
  assert.deepEqual(phases[2]?.loop, { kind: "open", arrivals: "poisson", ratePerSecond: 2000 });
  assert.deepEqual([faults, checks.includes("serializable"), checks.includes("linearizable")], [[], false, true]);
  assert.deepEqual(near.thresholds, ["put.near.p99 < 80ms", "request.run.errors < 1%"]);
  assert.deepEqual(near.leftOut, ["fault cut", "threshold put.cut.outage < 3s", "check serializable"]);
});

test("a given threshold selects its phase, whose lasting fault covers the step; the run folder repeats it", () => {
  const far = design(MANY_PHASES, { thresholds: ["put.wan.p99 < 90ms", "request.wan.errors < 5%"], stepMs: 4000 });
  const plan = far.planAt(500, 7);
  // A quarter of the requests are puts, and their p99 needs 1,000 and a margin.
  assert.deepEqual([plan.phases.at(-1)?.durationMs, plan.faults[0]?.durationMs], [9900, 9900]);
  assert.deepEqual(far.thresholds, ["put.wan.p99 < 90ms", "request.wan.errors < 5%"]);
  assert.deepEqual(parsePlan(planText(plan, BUILT_IN), "plan.yaml", () => 1, BUILT_IN).phases, plan.phases);
});

test("the plans that the docs suggest can be searched", () => {
  for (const name of ["steady", "writes", "kubernetes", "latency"])
    assert.ok(design(readFileSync(`workloads/${name}.yaml`, "utf8")).range.min > 0);
});

test("the read share keeps the proportions on each side, and the read mode applies to all gets and ranges", () => {
  const mixes = (plan: string, varied: CapacityOptions["varied"]) =>
    subjects(plan, { varied }).map((one) => one.design.planAt(1000, 1).phases.at(-1)?.mix);
  assert.deepEqual(mixes(PLAN, { "read-share": [0, 50, 100] }), [
    { put: 100 },
    { "get-linearizable": 25, "get-serializable": 25, put: 50 },
    { "get-linearizable": 50, "get-serializable": 50 },
  ]);
  assert.deepEqual(mixes(MANY_PHASES, { "read-mode": ["serializable"], "read-share": [80] }), [
    { "get-serializable": 80, put: 20 },
  ]);
  const lists =
    "phases: [{ name: p, open: { ratePerSecond: 9 }, duration: 9s, mix: { range: 2, range-serializable: 1 } }]";
  assert.deepEqual(mixes(`name: lists\n${lists}`, { "read-mode": ["serializable", "linearizable"] }), [
    { "range-serializable": 3 },
    { range: 3 },
  ]);
});

test("a search starts at the plan's rate or a guess, but lower if the values are large", () => {
  const starts = subjects(PLAN, { varied: { "value-bytes": [64, 1_000_000] } }).map((one) => [
    one.design.startRate(null),
    one.design.startRate(30_000),
  ]);
  assert.deepEqual(starts, [
    [1000, 30_000],
    [20, 20],
  ]);
});

test("a varied path selects its own plan, and combines with the named parameters", () => {
  const targets = [3, 5].flatMap((members) =>
    optionsOf(`${PLAN}\nmembers: ${members}`, ["ts"]).targets.map((target) => ({ ...target, cell: { members } })),
  );
  const varied = addParameter({ clients: [1, 2] }, "members=3,5") as CapacityOptions["varied"];
  const plans = subjects(PLAN, { targets, varied }).map((one) => one.design.planAt(1000, 1));
  assert.deepEqual(
    plans.map(({ clients, members }) => `${clients.connectionsPerMember}/${members}`),
    ["1/3", "1/5", "2/3", "2/5"],
  );
});

test("--vary takes defaults or a list, and names what is wrong", () => {
  assert.deepEqual(addParameter({ clients: [1] }, "value-bytes=1024, 64,64"), {
    clients: [1],
    "value-bytes": [64, 1024],
  });
  assert.deepEqual(addParameter({}, "read-share"), { "read-share": [10, 50, 90] });
  for (const [text, message] of [
    ["size", /^expected PATH=A,B,..., or one of value-bytes/],
    ["clients=2", /^clients is already varied$/],
    ["read-share=101", /integer from 0 to 100$/],
    ["value-bytes=", /integer from 16 to 1048576$/],
    ["read-mode=fast", /must be serializable or linearizable$/],
  ] as const)
    assert.match(String(addParameter({ clients: [1] }, text)), message);
});

test("what cannot be searched is refused before anything runs", () => {
  const many = Array.from({ length: 65 }, (_, i) => i + 1);
  const cases: readonly (readonly [string, Partial<CapacityOptions>, RegExp])[] = [
    [PLAN.replace("open: { ratePerSecond: 1000 }", "closed: { concurrency: 1 }"), {}, /no measured open-loop phase/],
    [MANY_PHASES, { phase: "reads" }, /^--phase: expected a measured open-loop phase: near, far$/],
    [MANY_PHASES, { thresholds: ["put.cut.p99 < 1s"] }, /^a step runs only the phase "near".*"put\.cut\.p99"/],
    [PLAN, { thresholds: ["put.steady.p99 > 1ms"] }, /only a throughput can have a lower bound$/],
    [PLAN, { thresholds: ["put.steady.p99 < 1s"], varied: { "read-share": [100] } }, /^with read-share 100 %: /],
    [PLAN, { thresholds: ["put.steady.p99.9 < 1s"], maxRate: 500 }, /raise --step or --max-rate$/],
    [PLAN, { budgetMs: 10_000 }, /^this benchmark needs at least 28s: raise --budget/],
    [PLAN, { varied: { clients: many } }, /65 searches; at most 64/],
  ];
  for (const [plan, more, message] of cases) assert.throws(() => subjects(plan, more), { name: "PlanError", message });
});
