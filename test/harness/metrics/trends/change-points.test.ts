/** Change points on generated series, each from its seed, looked at anew each night as an index is. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { changePoints } from "../../../../src/harness/stats/change-points.ts";
import { studentTails } from "../../../../src/harness/stats/student-t.ts";
import { series } from "./noise.ts";

const SERIES = 200;

/** In which night a series first shows a change, near `place` where one is given; null: in none. */
function firstSeen(values: readonly number[], place?: number): number | null {
  for (let nights = place ?? 6; nights <= values.length; nights++) {
    const found = changePoints(values.slice(0, nights));
    if (found.some(({ index }) => place === undefined || Math.abs(index - place) <= 3)) return nights;
  }
  return null;
}

test("Student's t has the probabilities of the printed tables", () => {
  const table = [
    [12.706, 1, 0.05],
    [2.228, 10, 0.05],
    [4.587, 10, 0.001],
    [2.75, 30, 0.01],
    [1.96, 1e6, 0.05],
  ] as const;
  for (const [t, degrees, tails] of table)
    assert.ok(Math.abs(studentTails(t, degrees) / tails - 1) < 0.002, `${t} with ${degrees}`);
  assert.equal(studentTails(0, 5), 1);
  assert.equal(studentTails(Number.POSITIVE_INFINITY, 5), 0);
});

test("of series without a change at most 3 in 100 ever show one in 48 nights, and 1 in 100 after a year", () => {
  const seeds = Array.from({ length: SERIES }, (_, seed) => seed);
  const alarms = seeds.filter((seed) => firstSeen(series(seed, 48, 0.05)) !== null);
  assert.ok(alarms.length <= 0.03 * SERIES, `seeds ${alarms}`);
  const afterYear = seeds.filter((seed) => changePoints(series(seed, 365, 0.05)).length > 0);
  assert.ok(afterYear.length <= 0.01 * SERIES, `seeds ${afterYear}`);
});

test("a tenth more at a spread of 5 % is found after some nights, 5 % more at a spread of 2 % sooner", () => {
  const medianNights = (ratio: number, spread: number): number => {
    const nights = Array.from({ length: SERIES }, (_, seed) => {
      const seen = firstSeen(series(seed, 60, spread, [[40, ratio]]), 40);
      return seen === null ? Number.POSITIVE_INFINITY : seen - 40;
    });
    return nights.sort((a, b) => a - b)[SERIES / 2] as number;
  };
  assert.ok(medianNights(1.1, 0.05) <= 7);
  assert.ok(medianNights(1 / 1.1, 0.05) <= 7);
  assert.ok(medianNights(1.05, 0.02) <= 4);
});

test("a change that was taken back after ten nights is seen among three hundred, with its levels", () => {
  const values = series(1, 300, 0.02, [
    [140, 1.2],
    [150, 1 / 1.2],
  ]);
  const found = changePoints(values);
  assert.deepEqual(
    found.map(({ index }) => index),
    [140, 150],
  );
  for (const { before, after, chance } of found) {
    assert.ok(Math.abs(Math.abs(Math.log(after / before)) - Math.log(1.2)) < 0.03);
    assert.ok(chance < 1e-4);
  }
});

test("one old outlier does not hide a step of 30 %", () => {
  const found = Array.from({ length: SERIES }, (_, seed) => {
    const values = series(seed, 40, 0.05, [[30, 1.3]]).map((value, i) => (i === seed % 28 ? 10 * value : value));
    return changePoints(values).some(({ index }) => Math.abs(index - 30) <= 1);
  });
  assert.ok(found.filter(Boolean).length >= 0.98 * SERIES, `${found.filter(Boolean).length}`);
});

test("less than 3 %, fewer than 3 nights on a side, and single spikes are no changes", () => {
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
