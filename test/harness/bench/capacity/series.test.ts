/** Tests of whole capacity benchmarks against simulated stores: the result, its evidence and the exit code. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { bottleneckOf } from "../../../../src/harness/bench/capacity/bottleneck.ts";
import { limiterOf } from "../../../../src/harness/bench/capacity/limiter.ts";
import type { Capacity, CapacityResult, RateStep } from "../../../../src/harness/model/capacity.ts";
import { ABOUT_RUN, about, type Evidence } from "../../../../src/harness/model/outcome.ts";
import { RunError } from "../../../../src/harness/run/error.ts";
import { type Behaviour, optionsOf, PLAN, queue, type Store, simulate } from "./simulated.ts";

const VIOLATION: Evidence = { ...about("check", "watch"), kind: "violation", summary: "Consistency violation (watch)" };
const UNDECIDED: Evidence = {
  ...about("check", "watch"),
  kind: "inconclusive",
  cause: "missing-data",
  summary: "watch: no event",
};
const FAST = { p99Ms: 5 };

const first = ({ searches }: CapacityResult): Capacity => searches[0] as Capacity;
const warnings = ({ outcome }: CapacityResult): string[] =>
  outcome.notes.flatMap(({ kind, subject }) => (kind === "warning" ? subject : []));
/** A store that is fast up to 5,000 requests per second, and behaves like `beyond` above. */
const cliff =
  (beyond: Partial<Behaviour>): Store =>
  (rate) =>
    rate <= 5000 ? FAST : { ...FAST, ...beyond };

test("the limit of a queue is found within five minutes, with its bracket and a check beyond it", async () => {
  const result = await simulate(queue(10_000));
  const { steps, beyond, isConfirmed } = first(result);
  assert.equal(result.headline, "ts sustains 8,720/s (missed at 9,110/s)");
  assert.deepEqual([result.outcome.exitCode, isConfirmed, warnings(result)], [0, true, []]);
  assert.ok(result.tookMs <= 300_000);
  assert.deepEqual(
    steps.flatMap(({ rate, run }) => (run === null ? [] : rate)).sort((a, b) => a - b),
    [8720, steps[beyond as number]?.rate],
  );
});

test("the verdict names a workload that the plan's checks leave unchecked, once for all searches", async () => {
  const plan = `${PLAN}\nleases: { count: 2, ttl: 5s, keepAliveEvery: 1s }\nchecks: [linearizable]\n`;
  const result = await simulate(queue(10_000), optionsOf(plan, ["a", "b"]));
  assert.deepEqual(
    warnings(result).filter((subject) => subject.startsWith("checks of")),
    ["checks of the workload leases"],
  );
});

test("a low percentile or a generous limit does not hide timeouts, errors, drops or a growing backlog", async () => {
  const cases: readonly (readonly [Partial<Behaviour>, string, RegExp])[] = [
    [{ timeouts: 0.2 }, "request.steady.p50 < 50ms", /^request\.run\.errors < 1%, measured: 20 %/],
    [{ timeouts: 0.005 }, "request.steady.max < 1s", /6 of 1,200 requests timed out/],
    [{ errors: 0.3 }, "request.steady.p99 < 50ms", /^request\.run\.errors < 1%/],
    [{ dropped: 7 }, "request.steady.p99 < 50ms", /^7 requests were dropped/],
    [{ p99Ms: 900, backlog: 0.1 }, "request.steady.p99 < 10s", /^a backlog grew/],
  ];
  for (const [beyond, threshold, reason] of cases) {
    const { rate, missedAt, steps } = first(await simulate(cliff(beyond), { thresholds: [threshold] }));
    assert.deepEqual([rate, missedAt], [4970, 5190], threshold);
    assert.match(steps.find((step) => step.rate === missedAt)?.reasons[0] ?? "", reason);
  }
});

test("a limit that the harness caused is reported as a lower bound, everywhere", async () => {
  const cases: readonly (readonly [Partial<Behaviour>, Capacity["limitedBy"]])[] = [
    [{ p99Ms: 80, busy: 0.99 }, "generator"],
    [{ p99Ms: 80, delayMs: 30 }, "generator"],
    [{ dropped: 500 }, "generator"],
    [{ p99Ms: 80, resources: { proxyCores: 0.97 } }, "proxy"],
    [{ p99Ms: 80, resources: { hostCores: 7.9 } }, "host"],
    [
      { p99Ms: 80, resources: { hostCores: 7.9, memberCores: { n1: 3.5 }, generatorCores: 3.4, proxyCores: 0.8 } },
      "generator",
    ],
    [{ timeouts: 0.02, delayMs: 400 }, "generator"],
    [{ timeouts: 0.02, delayMs: 30 }, "server"],
    [{ p99Ms: 80, delayMs: 5 }, "server"],
    [{ p99Ms: 1500, delayMs: 30, dropped: 500 }, "server"],
  ];
  for (const [beyond, limitedBy] of cases) {
    const result = await simulate(cliff(beyond));
    const isBound = limitedBy !== "server";
    assert.equal(first(result).limitedBy, limitedBy, JSON.stringify(beyond));
    assert.equal(/^ts sustains at least 4,970\/s \(.* was the limit at 5,190\/s\)$/.test(result.headline), isBound);
    assert.deepEqual(warnings(result), isBound ? [limitedBy === "host" ? "busy host" : "lower bound"] : []);
  }
});

test("CPU steal at the limit is a warning, and part of the evidence", async () => {
  const withSteal = (stolenCores: number) => simulate(cliff({ p99Ms: 80, resources: { stolenCores } }));
  assert.deepEqual(warnings(await withSteal(0.01)), []);
  const result = await withSteal(0.1);
  assert.deepEqual([result.outcome.exitCode, warnings(result)], [0, ["CPU steal"]]);
  assert.match(JSON.stringify(first(result).bottleneck), /CPU steal took 0\.10 cores/);
});

test("thresholds that hold at every allowed rate give a lower bound", async () => {
  const { headline, outcome } = await simulate(() => FAST, { maxRate: 3000 });
  assert.deepEqual([headline, outcome.exitCode], ["ts sustains at least 3,000/s (the highest rate allowed)", 0]);
});

test("thresholds that hold at no rate fail, unless the generator was to blame or time ran out", async () => {
  const slow = await simulate(() => ({ p99Ms: 300 }));
  assert.deepEqual([first(slow).rate, slow.outcome.reasons[0]?.kind], [null, "threshold"]);
  assert.equal(Math.round(Math.min(...first(slow).steps.map(({ rate }) => rate))), 21);
  assert.equal(slow.outcome.exitCode, 1);
  assert.ok(first(slow).steps.every(({ verdict }) => verdict === "missed"));
  const starved = await simulate(() => ({ p99Ms: 300, delayMs: 100 }));
  assert.deepEqual([first(starved).rate, first(starved).steps.at(-1)?.limiter], [null, "generator"]);
  const short = await simulate((_, { context }) => {
    context.clockMs += 200_000;
    return { p99Ms: 300 };
  });
  assert.match(short.headline, /missed at 1,000\/s .*, and the search stopped early$/);
  assert.deepEqual([starved.outcome.exitCode, short.outcome.exitCode], [3, 3]);
});

test("a slow store gets steps that are long enough for the percentile", async () => {
  const { rate, steps } = first(await simulate(queue(100), { budgetMs: 600_000 }));
  assert.equal(rate, 88.4);
  assert.ok(steps.every((step) => step.verdict !== "undecided" && step.rate * step.durationMs >= 1200 * 1000));
});

test("a threshold that is never measured is inconclusive after three steps", async () => {
  const result = await simulate(() => FAST, { thresholds: ["member.steady.memory < 1GB"] });
  assert.deepEqual([result.outcome.exitCode, first(result).rate, first(result).steps.length], [3, null, 3]);
  assert.ok(first(result).steps.every(({ verdict }) => verdict === "undecided"));
});

test("a violation just beyond the limit gives exit code 2, ends that search only, and keeps its run", async () => {
  const result = await simulate(
    (rate, { target }) => ({
      ...queue(5000)(rate),
      evidence: target === "broken" && rate > 4600 && rate < 6000 ? [VIOLATION] : [],
    }),
    { names: ["broken", "sound"] },
  );
  const [broken, sound] = result.searches as [Capacity, Capacity];
  assert.deepEqual([result.outcome.exitCode, broken.hasFailed, sound.rate], [2, true, 4360]);
  assert.deepEqual(
    result.outcome.reasons.map(({ subject, kind }) => [subject, kind]),
    [["broken", "violation"]],
  );
  assert.deepEqual([broken.steps.at(-1)?.rate, broken.steps.at(-1)?.checks], [5660, "FAIL"]);
  assert.deepEqual(result.outcome.reasons[0]?.details, [`repeat: faultline run ${broken.steps.at(-1)?.run}`]);
});

test("waiver rate-probe stops at a crash, and at checks without a result at or just beyond the limit", async () => {
  const crash = await simulate(cliff({ evidence: [{ ...ABOUT_RUN, kind: "crash", summary: "n1 crashed" }] }));
  assert.deepEqual([crash.outcome.exitCode, crash.headline], [1, "ts at 8,000/s: n1 crashed"]);
  const beyond = await simulate(cliff({ p99Ms: 99, evidence: [UNDECIDED] }));
  assert.match(beyond.headline, /consistency was not checked just beyond the limit: watch: no event$/);
  const within = await simulate((rate) => (rate <= 5000 ? { ...FAST, evidence: [UNDECIDED] } : { p99Ms: 99 }));
  const farBeyond = await simulate((rate) => ({ ...queue(5000)(rate), evidence: rate >= 8000 ? [UNDECIDED] : [] }));
  assert.deepEqual(
    [beyond, within, farBeyond].map(({ outcome }) => outcome.exitCode),
    [3, 3, 0],
  );
  for (const { outcome, headline } of [beyond, within]) {
    assert.equal(outcome.reasons[0]?.cause, "missing-data");
    assert.ok(headline.includes(UNDECIDED.summary), headline);
  }
});

test("a required throughput gates the result: it fails only if the whole bracket is below it", async () => {
  const exitCode = async (required: number, beyond: Partial<Behaviour>): Promise<number> =>
    (await simulate(cliff(beyond), { thresholds: [`request.steady.throughput > ${required}/s`] })).outcome.exitCode;
  const slow = { p99Ms: 99 };
  assert.deepEqual([await exitCode(4000, slow), await exitCode(5100, slow), await exitCode(6000, slow)], [0, 3, 1]);
  assert.equal(await exitCode(6000, { ...slow, busy: 1 }), 3);
});

test("an interrupt keeps the completed steps, and a violation in the interrupted one", async () => {
  for (const evidence of [[], [VIOLATION]]) {
    const result = await simulate((rate, { context }) => {
      if (rate === 4000) context.interruption.by = "SIGINT";
      return { ...FAST, evidence: rate === 4000 ? evidence : [] };
    });
    const expected = evidence.length === 0 ? [130, 2] : [2, 3];
    assert.deepEqual([result.outcome.exitCode, first(result).steps.length, first(result).rate], [...expected, 2000]);
  }
});

test("a run without a result ends its search with the run's exit code", async () => {
  const result = await simulate(
    (rate, { target }) => {
      if (target === "absent") throw new RunError("n1 did not start", "environment");
      return queue(5000)(rate);
    },
    { names: ["absent", "ts"] },
  );
  assert.deepEqual([result.outcome.exitCode, result.headline], [69, "absent: n1 did not start"]);
  assert.equal(result.searches[1]?.rate, 4360);
});

test("a grid shares the budget: every cell gets a bracket around its own limit", async () => {
  const limitOf = (bytes: unknown, clients: unknown): number => 3e6 / (Number(bytes) + 200) + 100 * Number(clients);
  const varied = { "value-bytes": [64, 1024, 4096], clients: [1, 10] };
  const result = await simulate(
    (rate, { plan }) => ({ p99Ms: rate <= limitOf(plan.keys.valueBytes, plan.clients.connectionsPerMember) ? 5 : 99 }),
    { varied, budgetMs: 240_000 },
  );
  assert.deepEqual([result.outcome.exitCode, result.searches.length, warnings(result)], [0, 6, ["not confirmed"]]);
  assert.ok(result.tookMs <= 240_000);
  for (const { cell, rate, missedAt, steps } of result.searches) {
    const limit = limitOf(cell["value-bytes"], cell["clients"]);
    assert.ok(Number(rate) <= limit && limit < Number(missedAt) && Number(missedAt) < 1.2 * Number(rate));
    assert.ok(steps.every(({ run }) => run === null));
  }
});

test("the bottleneck follows the evidence", async () => {
  const disk = { member: "n2", meanNs: 9e6, p99BoundNs: 64e6 };
  const cases: readonly (readonly [Partial<Behaviour>, string | null])[] = [
    [{ resources: { memberCores: { n1: 1.1, n2: 0.4 } } }, "server CPU"],
    [{ resources: { memberCores: { n1: 3, n2: 2, n3: 2 }, hostCores: 7.8, walFsync: disk } }, "server CPU"],
    [{ delayMs: 30, resources: { memberCores: { n1: 7 }, hostCores: 7.8 } }, "server CPU"],
    [{ resources: { walFsync: disk } }, "fsync"],
    [{ resources: { backendCommit: { ...disk, p99BoundNs: null } } }, "fsync"],
    [{ resources: { proxyCores: 0.95 } }, "network"],
    [{ busy: 1, resources: { generatorCores: 1.05, memberCores: { n1: 7 }, hostCores: 8 } }, "generator"],
    [{ resources: { hostCores: 7.9 } }, "other programs"],
    [{}, null],
    [{ resources: { memberCores: {}, hostCores: null, walFsync: null, backendCommit: null } }, null],
  ];
  for (const [beyond, likely] of cases) {
    const { bottleneck } = first(await simulate(cliff({ p99Ms: 99, ...beyond }), { budgetMs: 40_000 }));
    assert.equal(bottleneck?.likely, likely, JSON.stringify(beyond));
  }
});

test("slow links, a distant cluster and a container's CPU limit are bottlenecks too", async () => {
  const [step] = first(await simulate(() => ({ p99Ms: 200 }), { budgetMs: 40_000 })).steps as [RateStep];
  const local = { cores: 8, sharesHost: true, memberCpus: null, hasSlowLinks: false };
  const settings = [{}, { hasSlowLinks: true }, { sharesHost: false }, { memberCpus: 0.2 }];
  assert.deepEqual(
    settings.map((setting) => bottleneckOf(step, step, { ...local, ...setting }).likely),
    [null, "network", "network", "server CPU"],
  );
});

test("only the limit of a latency says how slow a disk may be", async () => {
  const resources = { walFsync: { member: "n2", meanNs: 9e6, p99BoundNs: 16e6 } };
  const [step] = first(await simulate(() => ({ p99Ms: 200, resources }), { budgetMs: 40_000 })).steps as [RateStep];
  const local = { cores: 8, sharesHost: true, memberCpus: null, hasSlowLinks: false };
  const likelyWith = (figure: string) => {
    const missed = {
      ...step,
      thresholds: [{ ...step.thresholds[0], figure, unit: "ns", limit: 10e6, verdict: "missed" }],
    };
    return bottleneckOf(missed, step, local).likely;
  };
  const figures = ["put.steady.p99", "request.steady.cpu", "get-serializable.steady.staleness"];
  assert.deepEqual(figures.map(likelyWith), ["fsync", null, null]);
});

test("only an error rate is blamed on a load generator that stalled for most of the timeout", () => {
  const resources = { memberCores: {}, generatorCores: 0.2, proxyCores: null, hostCores: null };
  const samples = { environment: {}, startLag: { count: 1000, maxNs: 900e6 } };
  const limiterWith = (figure: string) => {
    const missed = [{ figure, unit: "share", limit: 0.01, value: 0.5 }];
    const miss = { phase: "steady", timeoutNs: 1e9, samples, resources, missed, onlyDropped: false };
    return limiterOf(miss, { cores: 8, sharesHost: true });
  };
  assert.deepEqual(["put.steady.errors", "get-serializable.steady.outdated"].map(limiterWith), ["generator", "server"]);
});

test("a step that the quota guard cuts short ends the search, and counts neither as held nor as missed", async () => {
  const evidence = [{ subject: "run", kind: "inconclusive", cause: "near-quota", summary: "nearly full" }] as const;
  const result = await simulate(cliff({ evidence }));
  assert.deepEqual([result.outcome.exitCode, result.outcome.reasons[0]?.cause], [3, "near-quota"]);
  assert.ok(first(result).steps.every(({ rate }) => rate <= 5000));
});

test("a search warns of round trips that were far off, and still passes", async () => {
  const roundTrips = [{ requestedMs: 1.2, measuredMs: 3 }];
  const { outcome } = await simulate((rate) => ({ ...queue(5000)(rate), roundTrips }));
  assert.equal(outcome.status, "PASS");
  assert.ok(outcome.notes.some(({ summary }) => summary.includes("took 3 ms instead of 1.2 ms")));
});
