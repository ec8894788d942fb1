import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { gunzipSync } from "node:zlib";
import { readSuiteHistory } from "../../../../src/harness/history/suite-history.ts";
import type { SuiteRun } from "../../../../src/harness/model/suite-run.ts";
import fc from "../../../support/fast-check.ts";
import { type Fate, type FateOf, nights, suiteOf } from "./puppet.ts";

const TWO_BY_TWO = "name: two\nbudget: 10m\nmustFail: null\ntargets: [ts, etcd]\nplans: [steady, short]\n";
const BROKEN: Fate = { exitCode: 2, headline: "A read was stale", broken: ["linearizable"] };

function outcomes({ runs }: SuiteRun): readonly string[] {
  return runs.map(({ plan, target, outcome }) => `${plan} on ${target}: ${outcome}`);
}

test("one failed run ends no other, is packed at once, and decides what the night says", async (t) => {
  const place = nights(t);
  const night = await place.night(await suiteOf(TWO_BY_TWO), (run) => (run === "steady on etcd" ? BROKEN : {}));
  assert.deepEqual(outcomes(night), [
    "steady on ts: passed",
    "steady on etcd: failed",
    "short on ts: passed",
    "short on etcd: passed",
  ]);
  assert.equal(night.exitCode, 2);
  assert.equal(night.headline, "steady on etcd: A read was stale; 3 of 4 passed, 1 failed");
  assert.deepEqual(readSuiteHistory(place.reports).suiteRuns, [night]);
  const folder = join(place.reports, night.night);
  assert.equal(night.runs[1]?.report, join(night.night, "run-2", "report.html"));
  assert.equal(existsSync(join(folder, "run-2", "data", "wal")), false);
  assert.equal(gunzipSync(readFileSync(join(folder, "run-2", "data", "wal.gz"))).length, 50_000);
  assert.match(night.runs[1]?.command ?? "", /^faultline run steady --target etcd --seed \d+$/);
});

test("both targets get the same load, and the same seed the same night", async (t) => {
  const place = nights(t);
  const suite = await suiteOf(TWO_BY_TWO);
  await place.night(suite, () => ({}), { seed: 9 });
  const seeds = place.ran.map((run) => run.split(" ").at(-1));
  assert.equal(seeds[0], seeds[1]);
  assert.notEqual(seeds[1], seeds[2]);
  await place.night(suite, () => ({}), { seed: 9 });
  assert.deepEqual(place.ran.slice(4), place.ran.slice(0, 4));
});

test("a missed threshold counts when it is missed in two of three runs; a broken promise is never tried again", async (t) => {
  const suite = await suiteOf("name: one\nbudget: 10m\nmustFail: null\nplans: [steady]\n");
  const missed: Fate = { exitCode: 1, headline: "Too slow", missed: ["put.steady.p99 < 50ms"] };
  const story = async (...fates: readonly Fate[]): Promise<readonly [number, string | undefined, number]> => {
    const place = nights(t);
    const night = await place.night(suite, (_, count) => fates[count - 1] ?? {});
    return [place.ran.length, night.runs[0]?.outcome, night.exitCode];
  };
  assert.deepEqual(await story({}), [1, "passed", 0]);
  assert.deepEqual(await story(missed), [3, "passed", 0]);
  assert.deepEqual(await story(missed, {}, missed), [3, "failed", 1]);
  assert.deepEqual(await story(missed, missed, missed), [3, "failed", 1]);
  // Another threshold each time is no proof of any.
  assert.deepEqual(await story(missed, { ...missed, missed: ["put.steady.p50 < 1ms"] }), [3, "passed", 0]);
  assert.deepEqual(await story(BROKEN), [1, "failed", 2]);
  assert.deepEqual(await story(missed, BROKEN), [2, "failed", 2]);
  assert.deepEqual(await story({ exitCode: 3, headline: "Undecided" }), [1, "inconclusive", 3]);
  assert.deepEqual(await story(missed, { exitCode: 3, headline: "Undecided" }), [3, "inconclusive", 3]);
  assert.deepEqual(await story({ exitCode: 69, headline: "no etcd", folder: null }), [1, "inconclusive", 69]);
});

test("a night that was interrupted goes on where it was, and is remembered once it is whole", async (t) => {
  const place = nights(t);
  const suite = await suiteOf(TWO_BY_TWO);
  const first = await place.night(suite, (_, count, stop) => {
    if (count < 3) return {};
    stop("SIGINT");
    return { exitCode: 130 };
  });
  assert.deepEqual(readSuiteHistory(place.reports).suiteRuns, []);
  assert.equal(first.runs[2]?.headline, "Not run: the suite was interrupted");
  assert.equal(first.exitCode, 130);
  const second = await place.night(suite, () => ({}));
  assert.equal(second.night, first.night);
  assert.equal(place.ran.length, 5);
  assert.equal(place.ran[3], place.ran[2], "the one that was interrupted is done once more, with its seed");
  assert.equal(second.headline, "4 of 4 passed");
  assert.equal(readSuiteHistory(place.reports).suiteRuns.length, 1);
  assert.notEqual((await place.night(suite, () => ({}))).night, first.night, "a whole night is not gone on with");
});

test("who wants a new night, or has another faultline, gets one", async (t) => {
  for (const [with1, with2] of [
    [{}, { anew: true }],
    [{}, { version: "2" }],
    [{ seed: 1 }, { seed: 2 }],
  ]) {
    const place = nights(t);
    const suite = await suiteOf(TWO_BY_TWO);
    const stopNow: FateOf = (_, __, stop) => {
      stop("SIGTERM");
      return {};
    };
    const stopped = await place.night(suite, stopNow, with1);
    const next = await place.night(suite, () => ({}), with2);
    assert.notEqual(next.night, stopped.night);
    assert.equal(place.ran.length, 5);
  }
});

test("what has no time is named, and the night has not proved it", async (t) => {
  const place = nights(t);
  const suite = await suiteOf(TWO_BY_TWO);
  const night = await place.night({ ...suite, budgetMs: 10_000 }, () => ({}));
  assert.equal(place.ran.length, 0);
  assert.equal(night.exitCode, 3);
  assert.match(night.headline, /^steady on ts: Not run: .* \(and 3 more\); 0 of 4 passed, 4 skipped$/);
});

test("a known failure is shown apart and makes no night red; any other one beside it does", async (t) => {
  const suite = await suiteOf(
    `${TWO_BY_TWO}known: [{ target: etcd, plan: short, check: linearizable, issue: 15247 }]\n`,
  );
  const nightWith = (fate: Fate, where: string): Promise<SuiteRun> =>
    nights(t).night(suite, (run) => (run === where ? fate : {}));
  const known = await nightWith(BROKEN, "short on etcd");
  assert.deepEqual([known.exitCode, known.runs[3]?.outcome], [0, "known"]);
  assert.match(known.runs[3]?.headline ?? "", /known, issue 15247/);
  const absent = await nightWith({}, "short on etcd");
  assert.match(absent.runs[3]?.headline ?? "", /known failure not seen: linearizable, issue 15247/);
  assert.doesNotMatch(absent.runs[2]?.headline ?? "", /known/);
  const more = await nightWith({ ...BROKEN, broken: ["linearizable", "watch"] }, "short on etcd");
  assert.deepEqual([more.exitCode, more.runs[3]?.outcome], [2, "failed"]);
  const crashed = await nightWith({ ...BROKEN, crashes: [null] }, "short on etcd");
  assert.equal(crashed.exitCode, 1);
  const elsewhere = await nightWith(BROKEN, "short on ts");
  assert.equal(elsewhere.exitCode, 2);
});

test("a search goes on with fresh seeds until the time is over, and keeps only what broke", async (t) => {
  const place = nights(t);
  const suite = await suiteOf("name: search\nbudget: 10m\nmustFail: null\ntargets: [ts, etcd]\nsearch: [short]\n");
  const night = await place.night({ ...suite, budgetMs: 60_000 }, (_, count) => ({
    tookMs: 1_000,
    ...(count === 3 ? BROKEN : {}),
    ...(count === 12 ? { tookMs: 100_000 } : {}),
  }));
  assert.equal(place.ran.length, 12);
  assert.equal(new Set(place.ran).size, 12);
  assert.deepEqual(
    night.runs.map(({ target, outcome, times }) => [target, outcome, times]),
    [
      ["ts", "failed", undefined],
      ["ts", "passed", 5],
      ["etcd", "passed", 6],
    ],
  );
  const kept = place.ran.map((_, i) => existsSync(join(place.reports, night.night, `run-${i + 1}`)));
  assert.deepEqual(
    kept.flatMap((isKept, i) => (isKept ? [i + 1] : [])),
    [3],
  );
});

test("a night in which a server broken on purpose goes unnoticed three times has proved nothing", async (t) => {
  const suite = await suiteOf("name: own\nbudget: 10m\nplans: [steady]\n");
  const story = async (...fates: readonly Fate[]): Promise<readonly [number, string | undefined, number]> => {
    const place = nights(t);
    const night = await place.night(suite, (_, count) => fates[count - 1] ?? {});
    assert.deepEqual(night.runs[0]?.broken, []);
    return [place.ran.length, night.runs[0]?.outcome, night.exitCode];
  };
  assert.deepEqual(await story(BROKEN), [2, "passed", 0]);
  assert.deepEqual(await story({}, { exitCode: 3 }, BROKEN), [4, "passed", 0]);
  assert.deepEqual(await story({}, { exitCode: 70, folder: null }, { exitCode: 1 }), [4, "inconclusive", 3]);
  assert.deepEqual(
    await story({}, {}, {}, BROKEN),
    [4, "inconclusive", 2],
    "what broke elsewhere is proven all the same",
  );
});

const ONE_PLAN = "name: one\nbudget: 10m\nmustFail: null\nplans: [steady]\n";
const ONE_SEARCH = "name: one\nbudget: 10m\nmustFail: null\nsearch: [short]\n";
const MISSED: Fate = { exitCode: 1, headline: "Too slow", missed: ["put.steady.p99 < 50ms"] };
const UNDECIDED: Fate = { exitCode: 3, headline: "The partition had no effect" };
/** Takes longer than any budget here, so that no further run fits. */
const LAST: Fate = { tookMs: 10_000_000 };

test("no later run and no resumption erases a violation, a crash, a hang or a liveness failure", async (t) => {
  const liveness = (kind: "liveness" | "inconclusive"): Fate => ({
    evidence: [{ subject: "liveness", kind, summary: "n1 never served again" }],
  });
  const failures: readonly Fate[] = [
    BROKEN,
    { exitCode: 1, crashes: [null] },
    { exitCode: 1, ...liveness("liveness") },
    { exitCode: 3, ...liveness("inconclusive") },
    { exitCode: 143, evidence: [{ subject: "run", kind: "environment", summary: "The run was stopped" }] },
  ];
  const suites = await Promise.all([ONE_PLAN, ONE_SEARCH].map(suiteOf));
  const stories = fc.record({
    suite: fc.constantFrom(...suites),
    before: fc.array(fc.constantFrom<Fate>({}, MISSED), { maxLength: 2 }),
    failure: fc.constantFrom(...failures),
    alsoMissed: fc.boolean(),
    isInterrupted: fc.boolean(),
  });
  const holds = fc.asyncProperty(stories, async ({ suite, before, failure, alsoMissed, isInterrupted }) => {
    const place = nights(t);
    const fates = [...before, alsoMissed ? { ...MISSED, ...failure } : failure];
    const fateOf: FateOf = (_, count, stop) => {
      if (count !== fates.length) return fates[count - 1] ?? (count < 8 ? {} : LAST);
      if (!isInterrupted || (failure.exitCode as number) > 2) return fates[count - 1] as Fate;
      stop("SIGINT");
      return { ...fates[count - 1], exitCode: 130 };
    };
    let night = await place.night(suite, fateOf);
    if (readSuiteHistory(place.reports).suiteRuns.length === 0) night = await place.night(suite, fateOf);
    fc.pre(place.ran.length >= fates.length);
    const kind = failure.evidence?.[0]?.kind ?? (failure.crashes === undefined ? "violation" : "crash");
    assert.notEqual(night.exitCode, 0);
    assert.ok(
      night.outcome.reasons.some((one) => one.kind === kind),
      night.headline,
    );
  });
  await fc.assert(holds, { numRuns: 40 });
});

test("an error that follows from the suite's interruption is not recorded", async (t) => {
  const [place, suite] = [nights(t), await suiteOf(ONE_PLAN)];
  await place.night(suite, (_, __, stop) => {
    stop("SIGINT");
    return { exitCode: 69, headline: "go build was killed" };
  });
  assert.equal((await place.night(suite, () => ({}))).exitCode, 0);
});

test("a suite run that is resumed with another build is inconclusive", async (t) => {
  const [place, suite] = [nights(t), await suiteOf(TWO_BY_TWO)];
  const builtAt = (commit: string): Fate => ({ build: { version: "1", commit, dirty: false } });
  await place.night(suite, (_, __, stop) => {
    stop("SIGINT");
    return builtAt("aaaaaaa");
  });
  const { exitCode, headline } = await place.night(suite, () => builtAt("bbbbbbb"));
  assert.equal(exitCode, 3);
  assert.match(
    headline,
    /^steady on ts: Ran on 1 \(aaaaaaa\), but the target was then replaced by 1 \(bbbbbbb\); 3 of 4/,
  );
});

test("a search tolerates one inconclusive run in three, with a warning, and no more", async (t) => {
  const suite = await suiteOf(ONE_SEARCH);
  const search = (inconclusive: number, all: number) =>
    nights(t).night(suite, (_, count) => ({
      folder: null,
      ...(count <= inconclusive ? UNDECIDED : {}),
      ...(count === all ? LAST : {}),
    }));
  const most = await search(99, 100);
  assert.equal(most.exitCode, 3);
  assert.match(most.headline, /^short on ts: 99 of 100 search runs were inconclusive: The partition had no effect/);
  assert.equal((await search(3, 8)).exitCode, 3);
  const few = await search(3, 9);
  assert.equal(few.exitCode, 0);
  assert.match(few.outcome.notes.find(({ kind }) => kind === "warning")?.summary ?? "", /3 of 9 search runs/);
});

test("a threshold that a search misses is measured again with the same seed, and counts in two of three", async (t) => {
  const suite = await suiteOf(`${ONE_SEARCH}thresholds: [put.steady.p99 < 50ms]\n`);
  const story = async (...fates: readonly Fate[]): Promise<readonly [number, number]> => {
    const place = nights(t);
    const night = await place.night(suite, (_, count) => ({
      ...fates[count - 1],
      ...(count === fates.length ? LAST : {}),
    }));
    return [night.exitCode, new Set(place.ran).size];
  };
  assert.deepEqual(await story({}, MISSED, {}, MISSED, {}, {}), [1, 4]);
  assert.deepEqual(await story({}, MISSED, {}, {}, {}, {}), [0, 4]);
  assert.deepEqual(await story({}, {}, {}, MISSED), [3, 4]);
});

test("a comparison's budget that `compare` would refuse is refused when the suite is read", async () => {
  const read = (budget: string) =>
    suiteOf(`name: own\nbudget: 24h\nagainst: ts\ncompare: [{ plan: steady, budget: ${budget} }]\n`);
  for (const budget of ["7m", "25h"])
    await assert.rejects(read(budget), /4:\d+ compare\.0\.budget: .* takes 8m to 24h/);
  for (const budget of ["8m", "24h"]) await read(budget);
});
