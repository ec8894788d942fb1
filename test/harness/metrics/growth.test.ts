/** Slopes of constructed series whose true growth is known, from a member's readings to a threshold's result. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { parse } from "yaml";
import { Prng } from "../../../src/base/prng.ts";
import { growthOf } from "../../../src/harness/metrics/growth.ts";
import { evaluateRunThresholds, readThresholds } from "../../../src/harness/metrics/thresholds.ts";
import { measuredText } from "../../../src/harness/report/text/threshold.ts";
import { stabilityWarnings } from "../../../src/harness/run/evaluate/stability.ts";
import { ServerTrack } from "../../../src/harness/run/observe/server-track.ts";
import { driftOf } from "../../../src/harness/stats/drift.ts";

const MB = 1e6;
const HOUR = 3600;
const PHASE = { name: "steady", loop: { kind: "open" }, durationMs: 8 * HOUR * 1000, mix: { put: 1 }, measured: true };

interface Member {
  /** The resident megabytes of a process that is this many seconds old. */
  readonly memory?: (age: number) => number;
  readonly restartsEvery?: number;
  readonly scrape?: (second: number) => object;
}

function growthIn(seconds: number, members: readonly Member[], phase: object = PHASE) {
  const tracks = members.map(({ memory, restartsEvery = Infinity, scrape }, i) => {
    const track = new ServerTrack(`n${i + 1}`);
    for (let second = 0; second <= seconds; second += 2) {
      const process = String(Math.floor(second / restartsEvery));
      if (memory)
        track.addUsage(second * 1e9, { process, cpuSeconds: 0, residentBytes: memory(second % restartsEvery) * MB });
      if (scrape) track.addScrape(second * 1e9, scrape(second));
    }
    return track.samples;
  });
  return growthOf([{ phase, startNs: 0, endNs: seconds * 1e9 }], { members: tracks }, { members: [], buckets: [] });
}

function assertSlope(member: Member, megabytesPerHour: number, tolerance: number): void {
  const [{ perHour, low, high }] = growthIn(2 * HOUR, [member]);
  const found = `${perHour / MB} MB/h, from ${low / MB} to ${high / MB}`;
  assert.ok(Math.abs(perHour / MB - megabytesPerHour) <= tolerance, found);
  assert.ok(low - 1 <= megabytesPerHour * MB && megabytesPerHour * MB <= high + 1, found);
}

function resultOf(text: string, growth: readonly object[]) {
  const { thresholds, errors } = readThresholds({ phases: [PHASE], faults: [], thresholds: [text] });
  return errors[0] ?? evaluateRunThresholds(thresholds, { growth }, { staleness: [] })[0];
}

test("the sawtooth of a garbage collector is no growth, and hides none", () => {
  for (const leak of [0, 20])
    for (const period of [37, 170])
      assertSlope({ memory: (age) => 100 + (80 * (age % period)) / period + (leak * age) / HOUR }, leak, 5);
});

test("restarts neither hide a leak, nor turn warming up into one", () => {
  for (const leak of [0, 60])
    assertSlope({ memory: (age) => Math.min(age, 200) + (leak * age) / HOUR, restartsEvery: 1800 }, leak, 1);
});

test("a member that never gets warm has no slope beside one that runs throughout", () => {
  const memory = (age: number): number => Math.min(age, 900);
  const growth = growthIn(2 * HOUR, [{ memory }, { memory, restartsEvery: 600 }]);
  assert.deepEqual(
    growth.map(({ member, perHour }) => [member, perHour]),
    [["n1", 0]],
  );
});

test("a late plateau, a step and a late leak neither pass nor fail, and a staircase fails", () => {
  const verdictOf = (memory: Member["memory"]): string =>
    resultOf("member.run.memory-growth < 5MB/h", growthIn(2 * HOUR, [{ memory }])).verdict;
  assert.equal(
    verdictOf((age) => Math.min(age, 0.4 * HOUR)),
    "met",
  );
  assert.equal(
    verdictOf((age) => Math.min(age, 1.4 * HOUR)),
    "inconclusive",
  );
  for (const hours of [0.7, 1.2, 1.85])
    assert.equal(
      verdictOf((age) => (age < hours * HOUR ? 100 : 400)),
      "inconclusive",
    );
  assert.equal(
    verdictOf((age) => Math.max(age, 1.7 * HOUR)),
    "inconclusive",
  );
  assert.equal(
    verdictOf((age) => 16 * Math.floor(age / 700)),
    "missed",
  );
});

test("the interval covers the true slope under noise of any correlation, up to a random walk", () => {
  const prng = new Prng(1);
  const trials = 400;
  for (const correlation of [0, 0.9, 0.99, 1]) {
    const fits = Array.from({ length: trials }, () => {
      let noise = 0;
      const points = Array.from({ length: 300 }, (_, x) => {
        noise = correlation * noise + prng.float() - 0.5;
        return { x, y: 0.15 * x + noise };
      });
      return driftOf([points]);
    });
    const covered = fits.filter(({ low, high }) => low <= 0.15 && 0.15 <= high).length;
    assert.ok(covered >= 0.93 * trials, `${covered} covered at a correlation of ${correlation}`);
    assert.ok(
      fits.every(({ low }) => low > 0),
      "the interval is narrow enough to show the growth",
    );
  }
});

test("the database is compared after compactions, even if they become rarer", () => {
  const scrapeOf = (leak: number) => (second: number) => {
    const cycle = Math.floor(Math.sqrt(second / 2));
    return { compactRevision: cycle, dbInUseBytes: (10 + second - 2 * cycle ** 2 + (leak * second) / HOUR) * MB };
  };
  assertSlope({ scrape: scrapeOf(0) }, 0, 0);
  const [leaking] = growthIn(2 * HOUR, [{ scrape: scrapeOf(10) }]);
  assert.equal(Math.round(leaking.perHour / MB), 10);
  assertSlope({ scrape: (second) => ({ compactRevision: 0, dbInUseBytes: second * MB }) }, HOUR, 1);
});

test("too little data gives no value, and a threshold that does not pass", () => {
  const memory = (age: number): number => age;
  assert.equal(growthIn(420, [{ memory }]).length, 1);
  assert.deepEqual(growthIn(418, [{ memory }]), []);
  assert.deepEqual(growthIn(HOUR, [{ memory, restartsEvery: 400 }]), []);
  assert.deepEqual(growthIn(HOUR, [{ memory }], { ...PHASE, loop: { kind: "open", to: 9 } }), []);
  const fewCycles = (second: number) => ({ compactRevision: Math.floor(second / 600), dbInUseBytes: second % 600 });
  assert.deepEqual(growthIn(HOUR, [{ scrape: fewCycles }]), []);
  assert.deepEqual(growthIn(HOUR, [{ scrape: (second) => (second < HOUR / 2 ? { watchers: 1 } : {}) }]), []);
  const result = resultOf("member.run.memory-growth < 1MB/h", []);
  assert.equal(result.verdict, "inconclusive");
  assert.match(measuredText(result), /needs 7 minutes/);
});

test("a threshold takes the steepest member, and its limit is per hour", () => {
  const growth = growthIn(900, [{ memory: () => 900 }, { memory: (age) => age / 60 }]);
  const result = resultOf("member.run.memory-growth < 50 MiB / h", growth);
  assert.equal(result.verdict, "missed");
  assert.equal(measuredText(result), "+60.0 MB/h (95 % interval +60.0 MB/h to +60.0 MB/h)");
  assert.equal(resultOf("member.run.open-files-growth < 0.5/h", []).limit, 0.5);
  assert.equal(resultOf("member.run.latency-growth < +2ms/hour", []).limit, 2e6);
  for (const limit of ["50MB", "50MB/s", "/h"])
    assert.match(resultOf(`member.run.memory-growth < ${limit}`, []).message, /not a growth per hour; .* 20MB\/h/);
});

test("soak fails a member that ends at over twice, and 500 MB above, its warm level, whenever it grew", () => {
  const night = 8 * HOUR;
  const { thresholds } = parse(readFileSync("workloads/soak.yaml", "utf8"));
  const ramp = (from, to, start, end) => (age) =>
    from + (to - from) * Math.min(1, Math.max(0, (age - start) / (end - start)));
  const cases = [
    ["all night", ramp(200, 2000, 0, night), true],
    ["in the last half hour", ramp(200, 2000, 7.5 * HOUR, night), true],
    ["before the slope is fitted", ramp(200, 2000, HOUR, 2 * HOUR), true],
    ["just over both limits", ramp(500, 1001, HOUR, 7 * HOUR), true],
    ["six times, but only by 500 MB", ramp(100, 600, HOUR, 7 * HOUR), false],
    ["by 1 GB, but only to twice", ramp(1000, 2000, HOUR, 7 * HOUR), false],
    ["while warming up", ramp(100, 2000, 0, 600), false],
    ["in a final spike", ramp(200, 2000, night - 20, night), false],
  ];
  for (const [name, memory, fails] of cases) {
    const growth = growthIn(night, [{ memory }]);
    const verdicts = thresholds.map((text) => resultOf(text, growth).verdict);
    assert.equal(verdicts.includes("missed"), fails, name);
  }
});

test("a restart does not hide the rise before it", () => {
  const growth = growthIn(1.7 * HOUR, [{ memory: (age) => (age < 0.9 * HOUR ? 100 : 1100), restartsEvery: HOUR }]);
  const { verdict, value, beyondTiming } = resultOf("member.run.memory-rise <= 100%", growth);
  assert.deepEqual([verdict, value, beyondTiming], ["missed", 2, true]);
});

test("without a threshold, only large growth gets a warning, and a step must be larger than steady growth", () => {
  const warningsOf = (memory: Member["memory"]): string =>
    stabilityWarnings({ events: [], samples: { growth: growthIn(HOUR, [{ memory }]) } })
      .map(({ summary }) => summary)
      .join();
  assert.match(
    warningsOf((age) => 100 + (500 * age) / HOUR),
    /^Steady memory growth on n1: \+500 MB\/h, from 24\d MB to 58\d MB$/,
  );
  assert.equal(
    warningsOf((age) => 100 + (20 * age) / HOUR),
    "",
  );
  assert.equal(
    warningsOf((age) => (age < HOUR / 2 ? 100 : 600)),
    "",
  );
  assert.equal(
    warningsOf((age) => (age < HOUR / 2 ? 100 : 601)),
    "Memory on n1 rose from 100 MB when warm to 601 MB",
  );
});
