/** Change-point detection on seeded series, repeated after every suite run as the dashboard does. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { changePoints } from "../../../../src/harness/stats/change-points.ts";
import { studentPValue } from "../../../../src/harness/stats/student-t.ts";
import { series } from "./noise.ts";

const SERIES = 200;

/** The number of values after which a change point is first detected (near `place`, if given); null if never. */
function firstSeen(values: readonly number[], place?: number): number | null {
  for (let runs = place ?? 6; runs <= values.length; runs++) {
    const found = changePoints(values.slice(0, runs));
    if (found.some(({ index }) => place === undefined || Math.abs(index - place) <= 3)) return runs;
  }
  return null;
}

test("Student's t matches the published tables", () => {
  const table = [
    [12.706, 1, 0.05],
    [2.228, 10, 0.05],
    [4.587, 10, 0.001],
    [2.75, 30, 0.01],
    [1.96, 1e6, 0.05],
  ] as const;
  for (const [t, degrees, tails] of table)
    assert.ok(Math.abs(studentPValue(t, degrees) / tails - 1) < 0.002, `${t} with ${degrees}`);
  assert.equal(studentPValue(0, 5), 1);
  assert.equal(studentPValue(Number.POSITIVE_INFINITY, 5), 0);
});

test("false positives: at most 3% of unchanged series at any time in 48 runs, and 1% after a year", () => {
  const seeds = Array.from({ length: SERIES }, (_, seed) => seed);
  const alarms = seeds.filter((seed) => firstSeen(series(seed, 48, 0.05)) !== null);
  assert.ok(alarms.length <= 0.03 * SERIES, `seeds ${alarms}`);
  const afterYear = seeds.filter((seed) => changePoints(series(seed, 365, 0.05)).length > 0);
  assert.ok(afterYear.length <= 0.01 * SERIES, `seeds ${afterYear}`);
});

test("a 10% step in 5% noise is found within 7 runs, and a 5% step in 2% noise within 4", () => {
  const medianDelay = (ratio: number, spread: number): number => {
    const runs = Array.from({ length: SERIES }, (_, seed) => {
      const seen = firstSeen(series(seed, 60, spread, [[40, ratio]]), 40);
      return seen === null ? Number.POSITIVE_INFINITY : seen - 40;
    });
    return runs.sort((a, b) => a - b)[SERIES / 2] as number;
  };
  assert.ok(medianDelay(1.1, 0.05) <= 7);
  assert.ok(medianDelay(1 / 1.1, 0.05) <= 7);
  assert.ok(medianDelay(1.05, 0.02) <= 4);
});

test("a change that was reverted after 10 runs is found among 300, with its levels", () => {
  const values = series(1, 300, 0.02, [
    [140, 1.2],
    [150, 1 / 1.2],
  ]);
  const found = changePoints(values);
  assert.deepEqual(
    found.map(({ index }) => index),
    [140, 150],
  );
  for (const { before, after, pValue } of found) {
    assert.ok(Math.abs(Math.abs(Math.log(after / before)) - Math.log(1.2)) < 0.03);
    assert.ok(pValue < 1e-4);
  }
});

test("one old outlier does not hide a step of 30 %", () => {
  const found = Array.from({ length: SERIES }, (_, seed) => {
    const values = series(seed, 40, 0.05, [[30, 1.3]]).map((value, i) => (i === seed % 28 ? 10 * value : value));
    return changePoints(values).some(({ index }) => Math.abs(index - 30) <= 1);
  });
  assert.ok(found.filter(Boolean).length >= 0.98 * SERIES, `${found.filter(Boolean).length}`);
});

test("steps under 3%, fewer than 3 runs on a side, and single spikes are not change points", () => {
  const exact = (...groups: readonly (readonly [number, number])[]): number[] =>
    groups.flatMap(([length, value]) => new Array<number>(length).fill(value));
  const places = (values: readonly number[]): number[] => changePoints(values).map(({ index }) => index);
  assert.deepEqual(places(exact([10, 100], [10, 102])), []);
  assert.deepEqual(places(exact([10, 100], [10, 104])), [10]);
  assert.deepEqual(places(exact([10, 100], [2, 200])), []);
  assert.deepEqual(places(exact([2, 100], [10, 200])), []);
  assert.deepEqual(places(exact([3, 100], [3, 200])), [3]);
  assert.deepEqual(places(exact([20, 100], [1, 300], [20, 100])), []);
  for (const short of [[], [1], [1, 2, 3, 4, 5]]) assert.deepEqual(places(short), []);
});
