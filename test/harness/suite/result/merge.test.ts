/** A merge passes only if it has every shard of the same suite run. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { SuiteRun } from "../../../../src/harness/model/suite-run.ts";
import type { Attempt } from "../../../../src/harness/suite/attempt.ts";
import { mergeShards } from "../../../../src/harness/suite/result/merge.ts";
import { seedOf } from "../../../../src/harness/suite/run/run-arguments.ts";
import { shareOf } from "../../../../src/harness/suite/start/shard.ts";
import { slowTest } from "../../../support/effort.ts";
import { fakeSuiteRunner, type ScriptedResult, suiteOf } from "../fake-runner.ts";

const SUITE = "name: own\nbudget: 10m\nmustFail: null\nplans: [steady]\nsearch: [short]\n";
const TODAY_MS = Date.UTC(2026, 11, 23, 2);
const DAY_MS = 86_400_000;

interface ShardOptions {
  readonly of?: number;
  readonly suite?: string;
  readonly label?: string;
  readonly concessions?: readonly string[];
  readonly startMs?: number;
  readonly result?: ScriptedResult;
}

/** Runs one shard: three runs on build aaaaaaa, each with a p99 of 5 ms. */
async function shard(t: TestContext, index: number, options: ShardOptions = {}): Promise<SuiteRun> {
  const { of = 3, suite = SUITE, label = null, startMs = TODAY_MS, result, concessions } = options;
  const fake = fakeSuiteRunner(t);
  fake.startMs = startMs;
  const resultOf = (_: string, count: number): ScriptedResult => ({
    ...builtAt("aaaaaaa"),
    ...withP99(5e6),
    tookMs: count === 3 ? 10_000_000 : 1,
    ...result,
  });
  return await fake.run({ ...(await suiteOf(suite)), label, concessions }, resultOf, { shard: { index, of } });
}

function builtAt(commit: string): ScriptedResult {
  return { build: { version: "1", commit, dirty: false } };
}

function withP99(value: number): ScriptedResult {
  return { figures: [{ name: "put.steady.p99", value, unit: "ns", better: "lower" }] };
}

function merge(shards: readonly SuiteRun[], history: readonly SuiteRun[] = [], nowMs: number = TODAY_MS): SuiteRun {
  const results = shards.map((suiteRun, i) => ({ folder: `dir${i + 1}`, suiteRun, unfinished: null }));
  return mergeShards(results, { name: "merged", now: new Date(nowMs), maxAgeMs: DAY_MS / 2, history });
}

slowTest("all shards, in any order, pass, and a search that one shard skipped is covered by the others", async (t) => {
  const short = SUITE.replace("10m", "10s");
  const merged = merge([await shard(t, 2), await shard(t, 3, { suite: short }), await shard(t, 1)]);
  assert.equal(merged.exitCode, 0, merged.headline);
  assert.deepEqual(
    merged.runs.map(({ plan, outcome, times }) => [plan, outcome, times]),
    [
      ["steady", "passed", undefined],
      ["short", "passed", 5],
    ],
  );
  const none = merge([await shard(t, 1, { of: 2, suite: short }), await shard(t, 2, { of: 2, suite: short })]);
  assert.equal(none.exitCode, 3);
});

test("a shard that is missing or does not belong makes the merge inconclusive, and is named", async (t) => {
  const [one, two, three] = [await shard(t, 1), await shard(t, 2), await shard(t, 3)];
  const { shard: _, ...released } = three;
  const cases: readonly (readonly [readonly SuiteRun[], RegExp])[] = [
    [[two], /^No result for shard 1\/3 \(and 1 more\)/],
    [[one, two], /^No result for shard 3\/3;/],
    [[one, two, two], /^shard 2\/3 in dir3 is a duplicate of the one in dir2/],
    [[one, two, three, three], /^shard 3\/3 in dir4 is a duplicate/],
    [[one, two, await shard(t, 3, { of: 4 })], /^shard 3\/4 in dir3 does not match dir1/],
    [[one, two, await shard(t, 3, { suite: `${SUITE}thresholds: [put.steady.p99 < 1s]` })], /another suite file/],
    [
      [one, two, await shard(t, 3, { result: builtAt("bbbbbbb") })],
      /another build of ts: 1 \(bbbbbbb\), but dir1 tested 1 \(a/,
    ],
    [[one, two, await shard(t, 3, { label: "rc2" })], /has the label rc2/],
    [[one, two, await shard(t, 3, { startMs: TODAY_MS - DAY_MS })], /^shard 3\/3 in dir3 is stale/],
    [[one, two, released], /^dir3 does not say which shard it is/],
    [[released], /^dir1 does not say which shard it is/],
    [[merge([two])], /^dir1 does not say which shard it is/],
  ];
  for (const [shards, cause] of cases) {
    const { exitCode, headline } = merge(shards);
    assert.match(headline, cause);
    assert.equal(exitCode, 3, headline);
  }
  const lastWeek = merge([one, two, three], [], TODAY_MS + 7 * DAY_MS);
  assert.match(lastWeek.headline, /^shard 1\/3 in dir1 is stale/);
  assert.deepEqual(
    lastWeek.runs.flatMap(({ figures }) => figures),
    [],
  );
});

slowTest("a violation on one shard counts even where another is missing", async (t) => {
  const broken = await shard(t, 2, { result: { exitCode: 2, broken: ["watch"] } });
  assert.equal(merge([await shard(t, 1), broken]).exitCode, 2);
});

slowTest("the merge is compared with its own history, in which a repeated merge counts once", async (t) => {
  const suite = `${SUITE}metrics: [put.steady.p99]\nregressions: fail\n`;
  const history: SuiteRun[] = [];
  for (const [day, p99] of [5e6, 5e6, 5e6, 5e6, 25e6, 25e6, 25e6].entries()) {
    const options = { of: 2, suite, startMs: TODAY_MS + day * DAY_MS, result: withP99(p99) };
    const shards = [await shard(t, 1, options), await shard(t, 2, options)];
    history.push(merge(shards, history, options.startMs));
    history.push(merge(shards, history, options.startMs));
  }
  assert.deepEqual(history.map(({ exitCode }) => exitCode).slice(-6), [0, 0, 0, 0, 1, 1]);
});

slowTest("shards never run the same search seed, and only the first runs the measured plans", async () => {
  const suite = await suiteOf("name: own\nbudget: 5m\nplans: [steady]\nsearch: [short]\n");
  const seeds = [1, 2, 3].flatMap((index) => {
    const share = shareOf(suite, { index, of: 3 });
    assert.equal(
      share.entries.some(({ part }) => part === "plans"),
      index === 1,
    );
    const entry = share.entries.find(({ part }) => part === "search");
    assert.ok(entry);
    const ended: Attempt[] = [];
    while (ended.length < 20) {
      const seed = seedOf(7, { part: "search", entry, target: "ts", ended, superseded: [] }, { index, of: 3 });
      ended.push({ part: "search", seed, missed: [], evidence: [] } as Partial<Attempt> as Attempt);
    }
    return ended.map(({ seed }) => seed);
  });
  assert.equal(new Set(seeds).size, 60);
});

test("shards with different hashes merge only if they have the same clean commit", async (t) => {
  const shards = [await shard(t, 1, { of: 2 }), await shard(t, 2, { of: 2 })];
  const mergeBuilds = (commit: string | null, dirty: boolean, ...hashes: string[]): SuiteRun =>
    merge(
      shards.map((suiteRun, i) => {
        const build = { version: "1", commit, dirty, hash: hashes[i] };
        return { ...suiteRun, runs: suiteRun.runs.map((run) => ({ ...run, build })) };
      }),
    );
  assert.equal(mergeBuilds("aaaaaaa", false, "files:1", "files:2").exitCode, 0);
  assert.equal(mergeBuilds("aaaaaaa", true, "files:1", "files:1").exitCode, 0);
  assert.equal(mergeBuilds("aaaaaaa", true, "files:1", "files:2").exitCode, 3);
  assert.equal(mergeBuilds(null, false, "files:1").exitCode, 0);
  assert.match(mergeBuilds(null, false, "files:1", "files:2").headline, /another build of ts: 1 \[files:2\], but/);
});

slowTest("a merge keeps the shards' warning about promises given up, once", async (t) => {
  const options = { of: 2, concessions: ["kine promises less than etcd: it gives up the profile etcd"] };
  const { outcome } = merge([await shard(t, 1, options), await shard(t, 2, options)]);
  const warnings = outcome.notes.filter(({ kind }) => kind === "warning").map(({ summary }) => summary);
  assert.deepEqual(warnings, options.concessions);
});
