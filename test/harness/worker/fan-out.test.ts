/** Hunts, simulations and suites across a fake Job: merging, evictions, and every way to lose a shard. */

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { type SimInput, simulateInPods } from "../../../src/commands/sim/parallel.ts";
import { SimSummary } from "../../../src/commands/sim/summary.ts";
import { ABOUT_RUN, about, evidenceOf, type Outcome } from "../../../src/harness/model/outcome.ts";
import type { Shard } from "../../../src/harness/model/suite-run.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN as registry } from "../../../src/harness/registry.ts";
import { baselineBlocks, baselineRows, shownStandings } from "../../../src/harness/report/text/baselines.ts";
import { type HuntInput, huntInPods } from "../../../src/harness/reproduce/hunt/fan-out.ts";
import { outcomeOfHunt } from "../../../src/harness/reproduce/hunt/report/outcome.ts";
import { seedAfter } from "../../../src/harness/run/series/seeds.ts";
import { readSuiteHistory } from "../../../src/harness/stored/suite-history.ts";
import type { Attempt } from "../../../src/harness/suite/attempt.ts";
import { mergeFolders } from "../../../src/harness/suite/folder/merge-folders.ts";
import { type RunInput, runSuiteInPods } from "../../../src/harness/suite/run/fan-out.ts";
import { seedOf } from "../../../src/harness/suite/run/run-arguments.ts";
import { jobsOf } from "../../../src/harness/suite/schedule.ts";
import { UNSHARDED } from "../../../src/harness/suite/start/shard.ts";
import { withShards } from "../../../src/harness/worker/fan-out.ts";
import { seedsOf } from "../../../src/harness/worker/split.ts";
import { slowTest } from "../../support/effort.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { UNORDERED } from "../reproduce/failures.ts";
import { suiteOf } from "../suite/fake-runner.ts";
import { FakeJob, type FakePod } from "./fake-job.ts";

const root = temporaryFolder();

const newFolder = (): string => mkdtempSync(join(root, "reports-"));
const sorted = (numbers: readonly number[]): number[] => numbers.toSorted((a, b) => a - b);
const reasonsOf = ({ reasons }: Outcome): string => reasons.map(({ summary }) => summary).join("\n");
const OOM_KILL = { isFatal: true, reason: "out of memory" };

describe("a hunt", () => {
  const text =
    "{ name: p, phases: [{ name: p, closed: { concurrency: 1 }, duration: 1s, mix: { put: 1 } }], checks: [watch] }";
  const plan = parsePlan(text, "p", () => 1, registry);

  function runOf(seed: number, isBroken: boolean) {
    const [failures, folder] = [isBroken ? [UNORDERED] : [], `/pod/run-${seed}`];
    const named = { ...plan, name: `drawn-${seed}`, seed };
    return {
      plan: named,
      failures,
      doubts: [],
      evidence: [],
      unproven: [],
      idle: [],
      coverage: [{ area: "check", name: "watch", planned: 1, verified: seed % 2, missing: [] }],
      status: isBroken ? "FAIL" : "PASS",
      folder,
    };
  }

  /** Pods run a plan every 5 s. `afterRun` is called when a plan's result is in the pod's log. */
  function hunting(pods: number, broken: readonly number[], afterRun?: (pod: FakePod, seed: number) => unknown) {
    const ran: number[] = [];
    const job: FakeJob<HuntInput> = new FakeJob(
      pods,
      async (pod, { seed: first, seedStep = 1, plansMax = 0, budgetMs }) => {
        for (let i = 0; i < plansMax && i * 5000 < budgetMs; i++) {
          await job.sleep(5000);
          if (pod.isStopped || pod.state.phase === "ended") return;
          const seed = seedAfter(first, i * seedStep);
          ran.push(seed);
          pod.report({
            run: runOf(seed, broken.includes(seed)),
            text: broken.includes(seed) ? text : null,
            states: [`s${seed % 2}`],
          });
          await afterRun?.(pod, seed);
        }
      },
    );
    const reportsDir = newFolder();
    const run = async (plansMax: number | undefined, budgetMs = 3_600_000, seed = 10) => {
      const request = { target: { kind: "ts" }, targetText: "ts", seed, budgetMs, plansMax };
      const { result, shards } = await huntInPods(request, { registry, reportsDir }, job, job.context);
      const facts = { interruptedBy: job.context.interruption.by, durationMs: 0, detailsOf: () => [] };
      return { result, outcome: withShards(outcomeOfHunt(result, facts), shards) };
    };
    return { job, ran, reportsDir, run };
  }

  slowTest("merges three shards that together run each plan once, although connections keep breaking", async () => {
    const { job, ran, run } = hunting(3, []);
    job.connectionMs = 2500;
    const { result, outcome } = await run(7);
    assert.deepEqual(sorted(ran), [10, 11, 12, 13, 14, 15, 16]);
    assert.deepEqual([outcome.status, result.plans, result.passed, result.states], ["PASS", 7, 7, ["s0", "s1"]]);
    assert.deepEqual(result.coverage, [{ area: "check", name: "watch", planned: 7, verified: 3, missing: [] }]);
    assert.deepEqual(new Set(job.pods.map(({ state }) => state.phase)), new Set(["ended"]));
  });

  slowTest("starts no more pods than it has plans, and without a limit runs until the budget is spent", async () => {
    const few = hunting(5, []);
    assert.deepEqual([(await few.run(2)).outcome.status, few.job.needs?.shards], ["PASS", 2]);
    assert.equal((await hunting(2, []).run(undefined, 20_000)).result.plans, 8);
  });

  slowTest(
    "keeps three folders of a failure over all shards, and one shrunk plan with the run that it came from",
    async () => {
      const seeds = Array.from({ length: 15 }, (_, i) => 10 + i);
      const { job, reportsDir, run } = hunting(3, seeds, async (pod, seed) => {
        await job.sleep(pod.shard === 2 ? 0 : 10_000);
        if (seed >= 22)
          pod.report({ run: runOf(seed - 12, true), failure: UNORDERED, shrunk: { runs: seed }, text: "small" });
      });
      const [group, ...others] = (await run(15)).result.kinds;
      assert.deepEqual(
        [group?.count, group?.first.folder, group?.shrunk, others],
        [15, join(reportsDir, "run-11"), { runs: 23 }, []],
      );
      assert.equal(readFileSync(join(reportsDir, "run-11", "shrunk.yaml"), "utf8"), "small");
      assert.equal(readdirSync(reportsDir).length, 3);
    },
  );

  slowTest(
    "continues after an eviction with the next plan, and still fails for what the evicted pod found",
    async () => {
      const { ran, run } = hunting(3, [11], (pod, seed) => seed === 11 && pod.evict());
      const { result, outcome } = await run(9);
      assert.deepEqual(sorted(ran), [10, 11, 12, 13, 14, 15, 16, 17, 18]);
      assert.deepEqual([outcome.exitCode, reasonsOf(outcome)], [2, "watch (Ordered): in 1 of 9 runs"]);
      assert.equal(
        readFileSync(join(result.kinds[0]?.first.folder ?? "", "report.html"), "utf8"),
        "pod-2-1:/pod/run-11",
      );
    },
  );

  test("goes on with 0 after the highest seed, also in a pod that replaces another", async () => {
    const highest = Number.MAX_SAFE_INTEGER;
    const { ran, run } = hunting(3, [], (pod, seed) => seed === 0 && pod.evict());
    const { result, outcome } = await run(7, undefined, highest - 1);
    assert.deepEqual(sorted(ran), [0, 1, 2, 3, 4, highest - 1, highest]);
    assert.deepEqual([outcome.status, result.plans], ["PASS", 7]);
  });

  test("keeps the finding and the plan of a pod that is evicted without a grace period", async () => {
    const { reportsDir, run } = hunting(2, [11], (pod, seed) => seed === 11 && pod.kill({ isEvicted: true }));
    const { result, outcome } = await run(4);
    assert.deepEqual([outcome.exitCode, result.plans, readdirSync(reportsDir)], [2, 4, ["drawn-11.yaml"]]);
    assert.ok(outcome.notes.some(({ summary }) => summary.includes("run-11 could not be fetched")));
  });

  const losses: Readonly<
    Record<string, readonly [(pod: FakePod, job: FakeJob<HuntInput>) => unknown, RegExp, number?]>
  > = {
    "an OOM kill": [(pod) => pod.kill(OOM_KILL), /out of memory$/],
    "a deleted pod": [(pod) => pod.kill(), /was not evicted/],
    "a lost node": [(pod) => Object.assign(pod, { isUnreachable: true }), /sent nothing for 3 min/],
    "too many evictions": [(pod) => pod.evict(), /evicted more often than the Job retries/],
    "a truncated record": [(pod) => pod.lines.push(pod.lines.pop()?.slice(0, -9) ?? ""), /its log lacks 1 of/],
    "an eviction with an unreadable log": [
      (pod, job) => {
        pod.isUnreachable = true;
        job.clock.after(60_000, () => pod.kill({ isEvicted: true }));
      },
      /the end of its log could not be read/,
    ],
    "a bug in the pod": [() => assert.fail("broken"), /broken/, 70],
  };
  for (const [name, [lose, reason, exitCode = 3]] of Object.entries(losses))
    test(`is inconclusive after ${name}, and the other shards finish`, async () => {
      const { job, ran, run }: ReturnType<typeof hunting> = hunting(2, [], (pod) => pod.shard === 2 && lose(pod, job));
      const { outcome } = await run(10);
      assert.deepEqual([outcome.status, outcome.exitCode], ["INCONCLUSIVE", exitCode]);
      assert.match(reasonsOf(outcome), /^shard 2\/2 was lost: [^\n]*$/);
      assert.match(reasonsOf(outcome), reason);
      assert.ok(ran.includes(18));
    });

  slowTest("fails for a violation of a shard that is lost afterwards", async () => {
    const { outcome } = await hunting(2, [11], (pod) => pod.shard === 2 && pod.kill(OOM_KILL)).run(4);
    assert.deepEqual([outcome.exitCode, outcome.reasons.map(({ kind }) => kind)], [2, ["violation", "inconclusive"]]);
  });

  slowTest(
    "is inconclusive after an interrupt, and a second signal keeps a finding whose folder is on its way",
    async () => {
      const first = hunting(2, [], (_, seed) => seed === 12 && first.job.interrupt());
      const { outcome } = await first.run(100);
      assert.deepEqual([outcome.status, outcome.exitCode], ["INCONCLUSIVE", 130]);
      const second = hunting(1, [10]);
      second.job.download = () => {
        second.job.interrupt();
        second.job.force();
        return new Promise(() => undefined);
      };
      assert.equal((await second.run(100)).outcome.exitCode, 2);
    },
  );

  test("waits for a pending pod while others run, but not for ever, nor past the budget", async () => {
    const pending = (pod: FakePod): void => {
      if (pod.shard === 2) pod.state = { ...pod.state, phase: "pending", reason: "no node has room" };
    };
    const never = hunting(2, []);
    never.job.onCreate = pending;
    assert.equal(
      reasonsOf((await never.run(2)).outcome),
      "shard 2/2 was lost: no pod started within 600 s (--kube-start-timeout): no node has room",
    );
    for (const [budgetMs, reasons] of [
      [3_600_000, ""],
      [600_000, "shard 2/2 was lost: the budget was spent before its pod could run a plan"],
    ] as const) {
      const { job, run } = hunting(2, []);
      job.onCreate = pending;
      job.clock.after(700_000, () => {
        const pod = job.pods[1] as FakePod;
        pod.state = { ...pod.state, phase: "running" };
        pod.start();
      });
      assert.equal(reasonsOf((await run(280, budgetMs)).outcome), reasons);
    }
  });

  test("refuses an image of another build, and loses a shard whose image has another build of the target", async () => {
    const old = hunting(2, []);
    old.job.checkImage = () => Promise.reject(new Error("the image has faultline 0.9.0"));
    await assert.rejects(old.run(2), {
      kind: "environment",
      message: /^no shard could start: the image has faultline 0\.9\.0/,
    });
    assert.deepEqual(old.job.logged, []);
    const released = hunting(2, []);
    released.job.onCreate = (pod) => {
      pod.lines.push("faultline: unknown command 'worker'");
      pod.kill({ isFatal: true });
    };
    await assert.rejects(released.run(2), { kind: "environment", message: /cannot fan out: build the image[^\n]*$/ });
    const mixed = hunting(2, []);
    mixed.job.onCreate = (pod) => {
      pod.builds = `etcd 3.7.${pod.shard}`;
    };
    assert.match(reasonsOf((await mixed.run(2)).outcome), /^shard 2\/2 was lost: its image has etcd 3\.7\.2, but/);
  });
});

describe("a simulation", () => {
  async function simulate(count: number, shard: Shard, each: (pod: FakePod, seed: number) => boolean) {
    const seen: number[] = [];
    const job = new FakeJob<SimInput>(3, (pod, { seeds }) => {
      // Threads finish their seeds out of order.
      for (const seed of [...seedsOf(seeds)].reverse())
        if (!pod.isStopped && each(pod, seed))
          pod.report({ seeds: [seed], failures: [], totals: new SimSummary().totals() });
    });
    const onBatch = ({ seeds }: { readonly seeds: readonly number[] }): void => void seen.push(...seeds);
    const { evidence } = await simulateInPods(
      { base: 1, count, shard, mutant: null, threads: 1, onBatch },
      job,
      job.context,
    );
    return { seeds: sorted(seen), summaries: evidence.map(({ summary }) => summary) };
  }

  test("covers each seed of its --shard once, across an eviction", async () => {
    const { seeds, summaries } = await simulate(16, { index: 2, of: 2 }, (pod, seed) => {
      if (seed === 8) pod.evict();
      return true;
    });
    assert.deepEqual(seeds, [2, 4, 6, 8, 10, 12, 14, 16]);
    assert.deepEqual(summaries, [
      "shard 1/3 finished, in 2 pods because of evictions",
      "shard 2/3 finished",
      "shard 3/3 finished",
    ]);
  });

  test("loses a shard that ends without a result for one of its seeds", async () => {
    const { summaries } = await simulate(2, UNSHARDED, (_, seed) => seed !== 2);
    assert.deepEqual(summaries, ["shard 1/2 finished", "shard 2/2 was lost: 1 of its seeds have no result"]);
  });
});

describe("a suite", () => {
  const TIMED = "plans: [{ plan: trial, metrics: [put.steady.p99], thresholds: [put.steady.p99 < baseline + 10%] }]";
  const VIOLATION = {
    exitCode: 2,
    broken: ["watch"],
    evidence: [{ ...about("check", "watch"), kind: "violation", summary: "lost" }],
  } as const;
  const p99 = (value: number) =>
    ({ figures: [{ name: "put.steady.p99", value, unit: "ns", better: "lower" }] }) as const;
  let day = 0;

  interface Settings {
    readonly reportsDir?: string;
    readonly shard?: Shard;
    readonly sharesNodes?: boolean;
    readonly onCreate?: (pod: FakePod) => void;
  }

  /** Every run takes 20 s, so that a budget of 70 s holds three. */
  async function runSuite(
    lists: string,
    script: (pod: FakePod, input: RunInput, job: FakeJob<RunInput>) => Partial<Attempt>,
    { reportsDir = newFolder(), shard = UNSHARDED, sharesNodes = false, onCreate }: Settings = {},
  ) {
    const suite = await suiteOf(`name: s\nbudget: 70s\nmustFail: null\n${lists}`);
    const ran: (RunInput & { readonly shard: number })[] = [];
    const job: FakeJob<RunInput> = new FakeJob(3, async (pod, input, task) => {
      if (task === "probe") return pod.report({ cpu: 1000 });
      const {
        job: { part, entry, target },
        seed,
        command,
      } = input;
      ran.push({ ...input, shard: pod.shard });
      await job.sleep(20_000);
      const passed = { part, plan: entry.name, target, seed, command, tookMs: 20_000, exitCode: 0, headline: "ok" };
      const empty = {
        version: "1",
        build: null,
        folder: "run",
        evidence: [],
        broken: [],
        rules: {},
        crashes: [],
        missed: [],
        figures: [],
      };
      pod.report({ attempt: { ...passed, ...empty, ...script(pod, input, job) }, folder: `/pod/run-${seed}` });
    });
    if (onCreate !== undefined) job.onCreate = onCreate;
    const now = new Date(Date.UTC(2026, 0, ++day));
    const fixed = {
      seed: 7,
      randomSeed: () => 0,
      now: () => now,
      startOver: false,
      version: "1",
      program: "faultline",
    };
    const suiteRun = await runSuiteInPods(
      { ...job.context, ...fixed, readHistory: readSuiteHistory, suite, reportsDir, shard, sharesNodes },
      job,
    );
    return { suite, suiteRun, ran, job, reportsDir };
  }

  slowTest(
    "is one suite run in the history: the first pod measures, all search, and a failure's folder arrives",
    async () => {
      const lists = "plans: [{ plan: trial, metrics: [put.steady.p99] }]\nsearch: [{ plan: trial, name: again }]";
      const { suiteRun, ran, job, reportsDir } = await runSuite(lists, (pod, { job: { part, ended } }) =>
        part === "plans" ? p99(5e6) : pod.shard === 3 && ended.length === 0 ? VIOLATION : {},
      );
      assert.equal(job.needs?.isExclusive, true);
      assert.deepEqual(
        ran.filter((one) => one.job.part === "plans").map(({ shard }) => shard),
        [1],
      );
      assert.equal(new Set(ran.map(({ seed }) => seed)).size, ran.length);
      assert.deepEqual(readSuiteHistory(reportsDir).suiteRuns, [JSON.parse(JSON.stringify(suiteRun))]);
      const { exitCode, machine, shard, runs } = suiteRun;
      assert.deepEqual([exitCode, machine.cpu, machine.probes.length, shard], [2, "pod", 1, UNSHARDED]);
      assert.deepEqual(
        runs.map(({ outcome, times = 1, figures }) => [outcome, times, figures.length]),
        [
          ["passed", 1, 1],
          ["passed", 7, 0],
          ["failed", 1, 0],
        ],
      );
      assert.match(readFileSync(join(reportsDir, runs[2]?.report ?? ""), "utf8"), /^pod-3-1:/);
      assert.ok(existsSync(join(reportsDir, "index.html")));
    },
  );

  slowTest("with --shard, its pods split that shard's seeds, and `merge` accepts the results", async () => {
    const folders: string[] = [];
    for (const index of [1, 2]) {
      const shard = { index, of: 2 };
      const { suite, ran, job, reportsDir } = await runSuite("search: [trial]", () => ({}), { shard });
      const [search] = jobsOf(suite, []);
      const local = ran.map((_, runs) => {
        const ended = Array.from(
          { length: runs },
          (_, seed) => ({ part: "search", seed, missed: [], evidence: [] }) as unknown as Attempt,
        );
        return seedOf(7, { ...(search as NonNullable<typeof search>), ended }, shard);
      });
      assert.deepEqual([sorted(ran.map(({ seed }) => seed)), job.needs?.isExclusive], [sorted(local), false]);
      folders.push(reportsDir);
    }
    assert.equal(mergeFolders(folders, newFolder(), Infinity, readSuiteHistory).exitCode, 0);
  });

  slowTest("retries a stalled run in its pod, and `merge` copies the report of each attempt", async () => {
    const stalled = {
      exitCode: 3,
      evidence: [{ ...ABOUT_RUN, kind: "inconclusive", cause: "host-stall", summary: "" }],
    } as const;
    const { ran, reportsDir } = await runSuite("search: [trial]", (_, { job }) =>
      job.ended.length === 0 ? stalled : {},
    );
    assert.deepEqual([ran.length, new Set(ran.map(({ seed }) => seed)).size], [9, 6]);
    const out = newFolder();
    const { exitCode, runs } = mergeFolders([reportsDir], out, Infinity, readSuiteHistory);
    const reports = runs.flatMap(({ superseded = [] }) =>
      superseded.map(({ report }) => readFileSync(join(out, report ?? ""), "utf8")),
    );
    assert.deepEqual([exitCode, new Set(reports).size], [0, 3]);
  });

  slowTest("repeats a run that an eviction cut short, unless it had found a violation", async () => {
    const cutShort = { exitCode: 143, evidence: [{ ...ABOUT_RUN, kind: "SIGTERM", summary: "" }] } as const;
    const found = { ...VIOLATION, evidence: [...VIOLATION.evidence, ...cutShort.evidence] };
    for (const [first, exitCode, runs] of [
      [cutShort, 0, 2],
      [found, 2, 1],
    ] as const) {
      const { suiteRun, ran, job } = await runSuite("plans: [trial]", (pod) => {
        if (pod.attempt === 1) pod.evict();
        return pod.attempt === 1 ? first : {};
      });
      assert.deepEqual([suiteRun.exitCode, ran.length, job.needs?.shards], [exitCode, runs, 1]);
    }
  });

  test("names the plans that a lost shard did not run", async () => {
    const { suiteRun } = await runSuite("plans: [trial]\nsearch: [{ plan: trial, name: again }]", (pod) => {
      if (pod.shard === 1) pod.kill(OOM_KILL);
      return {};
    });
    assert.deepEqual(
      [suiteRun.exitCode, reasonsOf(suiteRun.outcome)],
      [3, "shard 1/3 was lost: out of memory\ntrial on ts: Not run: its shard was lost"],
    );
  });

  slowTest("resumes after an interrupt, with the failures found so far", async () => {
    const lists = "plans: [trial, { plan: trial, name: second }]";
    const { suiteRun, reportsDir } = await runSuite(lists, (_, __, job) => {
      job.interrupt();
      return VIOLATION;
    });
    assert.deepEqual(readSuiteHistory(reportsDir).suiteRuns, []);
    const resumed = await runSuite(lists, () => ({}), { reportsDir });
    assert.deepEqual(
      resumed.ran.map(({ job }) => job.entry.name),
      ["second"],
    );
    assert.deepEqual([resumed.suiteRun.night, resumed.suiteRun.exitCode], [suiteRun.night, 2]);
  });

  test("on shared nodes, measurements are shown but neither gate nor enter the baseline", async () => {
    const reportsDir = newFolder();
    const text = "put.steady.p50 < 1ms";
    const missed = {
      exitCode: 1,
      missed: [text],
      evidence: [{ ...about("threshold", text), kind: "threshold", summary: "missed" }],
    } as const;
    const { suiteRun, ran, job } = await runSuite(TIMED, () => ({ ...p99(9e8), ...missed }), {
      reportsDir,
      sharesNodes: true,
    });
    assert.deepEqual(
      [suiteRun.exitCode, ran.length, job.needs?.isExclusive, suiteRun.machine.probes],
      [0, 1, false, []],
    );
    const warnings = evidenceOf(suiteRun.outcome).filter(({ kind }) => kind === "warning");
    assert.deepEqual(
      warnings.map(({ subject }) => subject),
      ["trial on ts", "shared node"],
    );
    assert.equal(baselineBlocks(baselineRows(shownStandings(suiteRun, [])), 10)[0].rows[0][1], "~900 ms");
    assert.match(readFileSync(join(reportsDir, "index.html"), "utf8"), /shared node: its metrics are left out/);
    assert.match((await runSuite(TIMED, () => p99(5e6), { reportsDir })).suiteRun.headline, /no baseline yet/);
    assert.equal((await runSuite(TIMED, () => p99(9e8), { reportsDir, sharesNodes: true })).suiteRun.exitCode, 0);
    assert.equal((await runSuite(TIMED, () => p99(6e6), { reportsDir })).suiteRun.exitCode, 1);
    assert.equal((await runSuite(TIMED, () => VIOLATION, { reportsDir, sharesNodes: true })).suiteRun.exitCode, 2);
  });

  slowTest("a replacement pod on another kind of host does not add to the first host's baseline", async () => {
    const lists = "plans: [trial, { plan: trial, name: second }]\nmetrics: [put.steady.p99]";
    const onCreate = (pod: FakePod): void => {
      pod.hello = { ...pod.hello, machine: { ...pod.hello.machine, cores: pod.attempt } };
    };
    const evictFirst = (pod: FakePod): Partial<Attempt> => {
      if (pod.attempt === 1) pod.evict();
      return p99(5e6);
    };
    const { machine, runs } = (await runSuite(lists, evictFirst, { onCreate })).suiteRun;
    assert.deepEqual(
      [machine.cores, runs.map(({ figures, noisyFigures }) => [figures.length, noisyFigures?.length])],
      [
        1,
        [
          [1, undefined],
          [0, 1],
        ],
      ],
    );
  });
});
