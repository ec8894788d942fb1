/** False alarms and detection rates of the regression test, on seeded histories with the noise of a shared host. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  BaselineTracker,
  type ConfirmedRegression,
  DETECTION_RUNS,
} from "../../../../src/harness/metrics/trends/baseline.ts";
import { slowTest } from "../../../support/effort.ts";
import { nightlyTest } from "../../../support/nightly.ts";
import { noisyHistory, series } from "./noise.ts";

/** The open regression, if any, after each value. */
function reported(values: readonly number[], better: "lower" | "higher" = "lower"): (ConfirmedRegression | null)[] {
  const tracker = new BaselineTracker(better);
  return values.map((value) => {
    tracker.add(value);
    return tracker.regression;
  });
}

function levels(...groups: readonly (readonly [length: number, value: number])[]): number[] {
  return groups.flatMap(([length, value]) => new Array<number>(length).fill(value));
}

function alarms(values: readonly number[]): number[] {
  return reported(values).flatMap((one, i) => (one === null ? [] : [i]));
}

/** What is said after each value: "far", "step", "regression" or nothing. */
function findings(values: readonly number[]): (string | null)[] {
  const tracker = new BaselineTracker("lower");
  return values.map((value) => {
    tracker.add(value);
    return tracker.regression === null ? (tracker.suspicion?.kind ?? null) : "regression";
  });
}

function farValues(values: readonly number[]): number[] {
  return findings(values).flatMap((finding, i) => (finding === "far" ? [i] : []));
}

const SPREADS = Array.from({ length: 90 }, (_, i) => [0.01, 0.02, 0.03, 0.05, 0.1, 0.15, 0.25][i % 7] as number);

slowTest("over 90 unchanged series, fewer than 1 % of suite runs report a regression, in the first month too", (t) => {
  for (const [histories, length] of [
    [50, 30],
    [10, 365],
  ] as const) {
    let runs = 0;
    for (let seed = 0; seed < histories; seed++)
      runs += new Set(noisyHistory(1000 + seed, length, SPREADS).flatMap(alarms)).size;
    t.diagnostic(`${runs} of ${histories * length} suite runs, in histories of ${length}`);
    assert.ok(runs < 0.01 * histories * length, `${runs} in ${histories} histories of ${length}`);
  }
});

slowTest("a step after 30 values is found within 3 or 5 more, with or without an old outlier", (t) => {
  for (const [ratio, spread, least3, least5] of [
    [5, 0.25, 0.7, 0.95],
    [2, 0.1, 0.7, 0.95],
    [1.3, 0.05, 0.6, 0.9],
    [1.15, 0.02, 0.6, 0.9],
    [1.1, 0.02, 0.1, 0.35],
  ] as const)
    for (const outlier of [1, 10]) {
      const delays = Array.from({ length: 200 }, (_, seed) => {
        const [noise] = noisyHistory(seed, 35, [spread]) as [number[]];
        const values = noise.map((value, i) => value * (i >= 30 ? ratio : i === seed % 30 ? outlier : 1));
        return (alarms(values).find((i) => i >= 30) ?? Number.POSITIVE_INFINITY) - 29;
      });
      const [by3, by5] = [3, 5].map((max) => delays.filter((delay) => delay <= max).length / delays.length);
      const text = `${ratio} times at a spread of ${spread}, outlier ${outlier}: ${by3} by 3, ${by5} by 5`;
      t.diagnostic(text);
      assert.ok((by3 as number) >= least3 && (by5 as number) >= least5, text);
    }
});

test("a regression stays open however long it lasts, and through a partial fix", () => {
  const values = levels([5, 100], [200, 500], [5, 150], [1, 100]);
  const all = reported(values);
  assert.deepEqual([alarms(values).length, alarms(values)[0]], [203, 7]);
  const { since, before, after } = all[206] as ConfirmedRegression;
  assert.deepEqual([since, Math.round(before), Math.round(after)], [5, 100, 150]);
});

test("one good value suspends a regression, and three close it", () => {
  assert.deepEqual(alarms(levels([30, 100], [3, 200], [2, 100], [1, 200])), [32, 35]);
  assert.deepEqual(alarms(levels([30, 100], [3, 200], [3, 100], [2, 200])), [32]);
});

test("a moderate step takes five values while the baseline is growing, and more if it has shown that level", () => {
  assert.deepEqual(alarms(levels([14, 100], [6, 160])), [18, 19]);
  assert.deepEqual(alarms(levels([1, 130], [5, 100], [10, 130])), [15]);
});

nightlyTest(
  "a step after a short baseline is found, the larger ones within five values and the others within ten",
  (t) => {
    const noises = {
      "independent values": (seed: number, length: number) => series(seed, length, 0.02),
      "a shared host": (seed: number, length: number) => noisyHistory(seed, length, [0.02])[0] as number[],
    };
    for (const [name, noise] of Object.entries(noises))
      for (const [good, ratio, within, leastOnSharedHost] of [
        [3, 2, 5, 0.9],
        [4, 1.6, 5, 0.9],
        [5, 1.3, 5, 0.9],
        [7, 1.2, 10, 0.9],
        // Finding 9 in 10 of these would take several times the false alarms.
        [10, 1.1, 10, 0.55],
      ] as const) {
        const delays = Array.from({ length: 1000 }, (_, seed) => {
          const values = noise(700_000 + seed, good + 30).map((value, i) => (i >= good ? value * ratio : value));
          return (alarms(values).find((i) => i >= good) ?? Number.POSITIVE_INFINITY) - good + 1;
        });
        const shareBy = (max: number): number => delays.filter((delay) => delay <= max).length / delays.length;
        const text = `${ratio} times after ${good} values, ${name}: ${[5, 10, 30].map(shareBy).join(", ")} by 5, 10, 30`;
        t.diagnostic(text);
        assert.ok(shareBy(within) >= (name === "a shared host" ? leastOnSharedHost : 0.9), text);
      }
  },
);

/** Microseconds of CPU per request of Go etcd 3.4.23, which ran with GOGC=2 from the fifth night. */
const EARLY_STEP = [1654, 1885, 1844, 1896, 3002, 2937, 2840, 3423, 3034, 2932, 2865];

test("a real step after four nights is reported from the eleventh on, with its start and its levels", () => {
  const values = [...EARLY_STEP, ...new Array<number[]>(7).fill(EARLY_STEP.slice(4)).flat()];
  assert.deepEqual(alarms(values), [...values.keys()].slice(10));
  const { since, before, after } = reported(EARLY_STEP).at(-1) as ConfirmedRegression;
  assert.deepEqual([since, Math.round(before), Math.round(after)], [4, 1864, 2932]);
});

test("far values stay out of the baseline until the metric comes back, and each is announced", () => {
  const tracker = new BaselineTracker("lower");
  const seen = levels([4, 100], [3, 160], [2, 100], [1, 112]).map((value) => {
    tracker.add(value);
    return [tracker.baseline.length, Math.round(tracker.suspicion?.after ?? 0)].join(" ");
  });
  assert.deepEqual(seen, ["1 0", "2 0", "3 0", "4 0", "4 160", "4 160", "4 160", "4 160", "9 0", "10 0"]);
  assert.deepEqual(farValues(levels([6, 100], [1, 1700], [1, 2600])), [6, 7]);
});

test("a level that the baseline has shown twice is not far, but a worse one is", () => {
  const bimodal = levels([20, 100], [1, 160], [1, 100], [1, 160], [1, 100], [1, 160], [1, 100], [1, 300]);
  assert.deepEqual(farValues(bimodal), [20, 22, 26]);
  assert.deepEqual(farValues(bimodal.map((value) => (value > 100 ? 1700 : value))), [20, 22, 24, 26]);
});

nightlyTest("over 90 unchanged series, fewer than 30 % of the first month's suite runs have a new far value", (t) => {
  const histories = Array.from({ length: 20 }, (_, seed) => noisyHistory(1000 + seed, 30, SPREADS));
  const newFar = (values: readonly number[]) => farValues(values).filter((night, i, all) => all[i - 1] !== night - 1);
  const share = histories.flatMap((history) => [...new Set(history.flatMap(newFar))]).length / (20 * 30);
  const all = histories.flat().flatMap(findings);
  const [far, step] = ["far", "step"].map((kind) => all.filter((finding) => finding === kind).length / all.length);
  t.diagnostic(`${share} of the suite runs; ${far} of the values are far, and ${step} in a probable step`);
  assert.ok(share < 0.3 && far + step < 0.025, `${share}, ${far}, ${step}`);
});

slowTest("a step that is too noisy to confirm warns for as long as it lasts", (t) => {
  for (const [good, ratio, spread] of [
    [5, 1.2, 0.05],
    [10, 1.4, 0.1],
  ] as const) {
    const steps = [
      [good, ratio],
      [good + 60, 1 / ratio],
    ] as const;
    const all = Array.from({ length: 100 }, (_, seed) => findings(series(9000 + seed, good + 65, spread, steps)));
    const shares = [10, 30, 60, 65].map((night) => all.filter((one) => one[good + night - 1] !== null).length / 100);
    const text = `${ratio} times after ${good} values: ${shares.join(", ")} on nights 10, 30, 60, and 5 after the fix`;
    t.diagnostic(text);
    assert.ok(Math.min(...shares.slice(0, 3)) >= 0.8 && shares[3] < 0.1, text);
  }
});

slowTest("a step of the size that a series calls detectable is usually confirmed, and one of half that is not", (t) => {
  for (const good of [3, 5, 10, 30])
    for (const spread of [0.02, 0.05, 0.1]) {
      const [whole, half] = [1, 0.5].map((part) => {
        const isConfirmed = (_: unknown, seed: number): boolean => {
          const [noise] = noisyHistory(80_000 + seed, good + DETECTION_RUNS, [spread]) as [number[]];
          const better = seed % 2 === 0 ? "lower" : "higher";
          const values = noise.map((value) => (better === "lower" ? value : 1 / value));
          const tracker = new BaselineTracker(better);
          for (const value of values.slice(0, good)) tracker.add(value);
          const ratio = (tracker.detectable as number) ** part;
          return values.slice(good).some((value) => {
            tracker.add(value * ratio);
            return tracker.regression !== null;
          });
        };
        return Array.from({ length: 200 }, isConfirmed).filter(Boolean).length / 200;
      });
      const text = `after ${good} values at a spread of ${spread}: ${whole}, and ${half} at half the size`;
      t.diagnostic(text);
      // Three values say little about their noise.
      assert.ok(whole >= (good === 3 ? 0.5 : 0.7) && half < 0.4, text);
    }
});

test("a slow drift is found, since the baseline does not follow it", () => {
  const drifting = Array.from({ length: 150 }, (_, i) => 100 * 1.002 ** i);
  assert.notEqual(reported(drifting).at(-1), null);
});

nightlyTest(
  "a drift of 1 % or 2 % per run is reported before it reaches 1.5 times, also while the baseline is young",
  (t) => {
    for (const [rate, start] of [
      [1.02, 0],
      [1.02, 10],
      [1.01, 0],
    ] as const) {
      const length = start + Math.ceil(Math.log(1.5) / Math.log(rate));
      const shares = [0.01, 0.03, 0.05, 0.1].map((spread) => {
        const isFound = (_: unknown, seed: number): boolean => {
          const [noise] = noisyHistory(50_000 + seed, length, [spread]) as [number[]];
          return alarms(noise.map((value, i) => value * rate ** Math.max(0, i - start))).some((i) => i > start);
        };
        return Array.from({ length: 200 }, isFound).filter(Boolean).length / 200;
      });
      const text = `${rate} times per run from run ${start}, at spreads of 1, 3, 5 and 10 %: ${shares.join(", ")}`;
      t.diagnostic(text);
      assert.ok(Math.min(...shares.slice(0, 3)) >= 0.9, text);
    }
  },
);

test("a drift is measured from its start, stays open where it levels off, and closes when it is undone", () => {
  const drifting = Array.from({ length: 20 }, (_, i) => 100 * 1.02 ** i);
  const { since, driftRuns, before, after } = reported(drifting).at(-1) as ConfirmedRegression;
  assert.deepEqual([since, driftRuns, Math.round(before), Math.round(after)], [1, 20, 100, 143]);
  assert.equal(alarms([...drifting, ...levels([50, 146], [5, 100])]).length, 51);
  const falling = drifting.map((value) => 1 / value);
  assert.deepEqual([reported(falling, "higher").at(-1)?.driftRuns, alarms(falling)], [20, []]);
});

test("a gradual return to the baseline is no drift", () => {
  assert.deepEqual(alarms([...levels([4, 100]), ...Array.from({ length: 20 }, (_, i) => 70 * 1.02 ** i)]), []);
});

test("a lasting improvement becomes the baseline, and a short one does not", () => {
  assert.deepEqual(alarms(levels([30, 100], [20, 50], [3, 100])), [52]);
  assert.deepEqual(alarms(levels([30, 100], [5, 50], [20, 100])), []);
});

test("where higher is better, a drop is the regression; a change under 5% or of only two values is ignored", () => {
  assert.equal(reported(levels([30, 100], [3, 50]), "higher").at(-1)?.since, 30);
  assert.equal(reported(levels([30, 100], [9, 200]), "higher").at(-1), null);
  assert.deepEqual(alarms(levels([30, 100], [30, 104], [2, 900], [1, 100])), []);
});

test("marked values hide no regression, even if they have filled the baseline, and confirm one like any others", () => {
  const regressionAfter = (...groups: readonly (readonly [length: number, value: number, isMarked?: boolean])[]) => {
    const tracker = new BaselineTracker("lower");
    for (const [length, value, isMarked] of groups) for (let i = 0; i < length; i++) tracker.add(value, isMarked);
    return tracker.regression && [Math.round(tracker.regression.before), tracker.regression.isBeforeMarked];
  };
  assert.deepEqual(regressionAfter([7, 400, true], [6, 100], [6, 400]), [100, false]);
  assert.deepEqual(regressionAfter([30, 400, true], [6, 100], [6, 400]), [100, false]);
  assert.deepEqual(regressionAfter([6, 100], [3, 400, true]), [100, false]);
  assert.deepEqual(regressionAfter([6, 100, true], [3, 400]), [100, true]);
});
