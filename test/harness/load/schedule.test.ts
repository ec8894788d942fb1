/** Tests the generators of operations, arrival times, keys and values. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { Keys, keyPicker } from "../../../src/harness/load/keys.ts";
import { saturatedPhases } from "../../../src/harness/load/saturation.ts";
import { Arrivals, OperationSource } from "../../../src/harness/load/schedule.ts";
import { Values } from "../../../src/harness/load/values.ts";
import { OPERATION_CLASSES } from "../../../src/harness/model/operations.ts";
import type { Phase } from "../../../src/harness/model/plan.ts";
import fc from "../../support/fast-check.ts";

type OpenLoop = Extract<Phase["loop"], { kind: "open" }>;

const MIX = { "get-linearizable": 1, put: 3 };

function generated(seed: number, count: number): { kind: number; key: number }[] {
  const source = new OperationSource(MIX, keyPicker(100, "uniform"), 99, new Prng(seed));
  return Array.from({ length: count }, () => {
    source.next();
    return { kind: source.kind, key: source.key };
  });
}

test("the seed determines the sequence of operations", () => {
  assert.deepEqual(generated(7, 500), generated(7, 500));
  assert.notDeepEqual(generated(7, 500), generated(8, 500));
});

test("classes are chosen by weight, and a class without a weight is never chosen", () => {
  const counts = OPERATION_CLASSES.map((_, kind) => generated(1, 10_000).filter((one) => one.kind === kind).length);
  const [linearizable, serializable, puts, deletes] = counts as [number, number, number, number];
  assert.equal(serializable + deletes, 0);
  assert.ok(Math.abs(puts / linearizable - 3) < 0.3, String(counts));
});

test("even arrivals are evenly spaced; Poisson arrivals have the same rate and exponential gaps", () => {
  const even = new Arrivals({ kind: "open", ratePerSecond: 1000, arrivals: "even" }, 1e9, new Prng(1));
  assert.deepEqual([even.next(), even.next(), even.next()], [1e6, 2e6, 3e6]);
  const poisson = new Arrivals({ kind: "open", ratePerSecond: 1000, arrivals: "poisson" }, 60e9, new Prng(1));
  const times = Array.from({ length: 20_000 }, () => poisson.next());
  const gaps = times.map((time, i) => time - (times[i - 1] ?? 0));
  assert.ok(gaps.every((gap) => gap >= 0));
  assert.ok(Math.abs((times.at(-1) as number) / 20_000 / 1e6 - 1) < 0.03);
  // In an exponential distribution, 1/e of the gaps exceed the mean.
  assert.ok(Math.abs(gaps.filter((gap) => gap > 1e6).length / 20_000 - Math.exp(-1)) < 0.02);
});

test("even and Poisson arrivals follow a linear or stepped ramp", () => {
  /** The number of operations due in each fifth of a 10 s phase. */
  const fifths = (loop: Partial<OpenLoop>): readonly number[] => {
    const open: OpenLoop = { kind: "open", ratePerSecond: 1000, arrivals: "even", ...loop };
    const arrivals = new Arrivals(open, 10e9, new Prng(5));
    const counts = [0, 0, 0, 0, 0];
    for (let due = arrivals.next(); due < 10e9; due = arrivals.next()) counts[Math.floor(due / 2e9)]!++;
    return counts;
  };
  const isNear = (counts: readonly number[], wanted: readonly number[], by: number): void =>
    assert.ok(
      counts.every((count, i) => Math.abs(count - (wanted[i] as number)) <= by),
      String(counts),
    );
  isNear(fifths({ to: 6000 }), [3000, 5000, 7000, 9000, 11000], 1);
  isNear(fifths({ to: 6000, arrivals: "poisson" }), [3000, 5000, 7000, 9000, 11000], 350);
  isNear(fifths({ to: 5000, steps: 5 }), [2000, 4000, 6000, 8000, 10000], 1);
  isNear(fifths({ ratePerSecond: 5000, to: 1000, steps: 5 }), [10000, 8000, 6000, 4000, 2000], 1);
  isNear(fifths({ ratePerSecond: 0, to: 5000 }), [1000, 3000, 5000, 7000, 9000], 1);
  isNear(fifths({ ratePerSecond: 5000, to: 0 }), [9000, 7000, 5000, 3000, 1000], 1);
  isNear(fifths({ ratePerSecond: 0, to: 4000, steps: 5 }), [0, 2000, 4000, 6000, 8000], 1);
  isNear(fifths({ ratePerSecond: 4000, to: 0, steps: 5 }), [8000, 6000, 4000, 2000, 0], 1);
});

test("a ramp from or to 0 gives rising due times that pass the phase's end", () => {
  for (let rate = 1; rate <= 200; rate++)
    for (const ends of [
      { ratePerSecond: 0, to: rate },
      { ratePerSecond: rate, to: 0 },
    ])
      for (const steps of [{}, { steps: 7 }]) {
        const arrivals = new Arrivals({ kind: "open", arrivals: "even", ...ends, ...steps }, 2e9, new Prng(1));
        const dues = Array.from({ length: rate + 2 }, () => arrivals.next());
        const isRising = dues.every((due, i) => due >= (dues[i - 1] ?? 0));
        assert.ok(isRising && (dues.at(-1) as number) > 2e9, JSON.stringify({ ...ends, ...steps }));
      }
});

test("sequential keys cycle in order, and the hot 20 % of keys get 80 % of the operations", () => {
  const prng = new Prng(3);
  const inTurn = keyPicker(3, "sequential");
  assert.deepEqual(
    [0, 1, 2, 3, 4].map((sequence) => inTurn(prng, sequence)),
    [0, 1, 2, 0, 1],
  );
  const hot = keyPicker(50, "hot");
  const generated = Array.from({ length: 10_000 }, (_, sequence) => hot(prng, sequence));
  assert.ok(Math.abs(generated.filter((key) => key < 10).length / 10_000 - 0.8) < 0.02);
  assert.equal(new Set(generated).size, 50);
  assert.equal(keyPicker(1, "hot")(prng, 0), 0);
});

test("value sizes follow their weights, and a value of the wrong size matches no put", () => {
  const values = new Values({ 16: 3, 1000: 1, 70: 0 });
  const sizes = Array.from({ length: 10_000 }, (_, id) => {
    const value = values.write(id).slice();
    assert.equal(values.read(value), id);
    const other = new Uint8Array(value.length === 16 ? 1000 : 16).fill(46);
    other.set(value.subarray(0, 10));
    assert.equal(values.read(other), -1, "the other size");
    return value.length;
  });
  assert.ok(Math.abs(sizes.filter((size) => size === 16).length / 10_000 - 0.75) < 0.02);
  assert.deepEqual([...new Set(sizes)].sort(), [1000, 16]);
});

test("a saturated load generator is reported for measured phases only", () => {
  const phase = (name: string, measured: boolean): Phase => {
    return { name, measured, durationMs: 1, mix: { put: 1 }, loop: { kind: "closed", concurrency: 1 } };
  };
  const runs = ["warm-up", "steady", "calm", "final"].map((name) => ({
    phase: name,
    busy: name === "calm" ? 0.7 : 0.987,
  }));
  const limits = saturatedPhases([phase("warm-up", false), phase("steady", true), phase("calm", true)], runs);
  assert.deepEqual(limits, [{ kind: "generator-saturated", phase: "steady", busyPercent: 98 }]);
});

test("a Zipfian picker chooses key i in proportion to 1 / (i + 1)^0.99", () => {
  const pick = keyPicker(50, "zipfian");
  const prng = new Prng(3);
  const counts = new Array<number>(50).fill(0);
  for (let i = 0; i < 100_000; i++) counts[pick(prng, i)]!++;
  const weights = counts.map((_, i) => (i + 1) ** -0.99);
  const total = weights.reduce((a, b) => a + b);
  for (const [i, count] of counts.entries())
    assert.ok(Math.abs(count / 100_000 - (weights[i] as number) / total) < 0.006, `key ${i}: ${count}`);
});

test("a key's bytes, text and index round-trip, and other bytes have no index", async () => {
  const keys = new Keys({ prefix: "ключ/", count: 1234 });
  await fc.assert(
    fc.property(fc.nat(1233), (index) => {
      assert.equal(new TextDecoder().decode(keys.bytes(index)), keys.text(index));
      assert.equal(keys.indexOf(keys.bytes(index)), index);
    }),
  );
  const indexOf = (text: string) => keys.indexOf(new TextEncoder().encode(text));
  assert.deepEqual(
    ["ключ/0001", "ключ/1234", "ключ/1", "ключ/001x", "клюй/0001", ""].map(indexOf),
    [1, -1, -1, -1, -1, -1],
  );
});

test("the range end is the first key after the prefix", () => {
  assert.deepEqual([...new Keys({ prefix: "ab", count: 1 }).rangeEnd()], [97, 99]);
  const high = new Keys({ prefix: "a", count: 1 });
  high.prefixBytes.set([0xff]);
  assert.deepEqual([...high.rangeEnd()], [0]);
});

test("a value names the put that wrote it, whatever was written before it into the same buffer", async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 16, max: 300 }),
      fc.array(fc.nat(0x7fffffff), { minLength: 1, maxLength: 50 }),
      (bytes, ids) => {
        const values = new Values(bytes);
        for (const id of ids) {
          const value = values.write(id);
          assert.equal(value.length, bytes);
          assert.equal(values.read(value), id);
        }
      },
    ),
  );
});

test("a damaged value names no put", async () => {
  await fc.assert(
    fc.property(fc.nat(99_999), fc.nat(31), fc.integer({ min: 1, max: 255 }), (id, at, flip) => {
      const values = new Values(32);
      const value = values.write(id).slice();
      value[at] = (value[at] as number) ^ flip;
      assert.notEqual(values.read(value), id);
      assert.equal(values.read(value.subarray(1)), -1);
    }),
  );
});

test("the shares of several threads add up to the schedule of one", () => {
  const loop: OpenLoop = { kind: "open", ratePerSecond: 100, to: 900, steps: 3, arrivals: "poisson" };
  const schedule = (index: number, count: number): string[] => {
    const source = new OperationSource(MIX, keyPicker(7, "sequential"), 6, new Prng(1), { index, count });
    const arrivals = new Arrivals(loop, 1e9, new Prng(2), { index, count });
    return Array.from({ length: 600 / count }, () => {
      source.next();
      return `${arrivals.next()} ${source.kind} ${source.key}`;
    });
  };
  const shares = [0, 1, 2].map((index) => schedule(index, 3));
  const whole = schedule(0, 1);
  assert.deepEqual(
    whole.map((_, i) => shares[i % 3]?.[Math.floor(i / 3)]),
    whole,
  );
});
