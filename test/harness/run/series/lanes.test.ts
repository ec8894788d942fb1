/** The cores that a series has to spare for another run, on a node of 64 cores. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { spareCoresOf } from "../../../../src/harness/run/series/lanes.ts";

const cpus = Array.from({ length: 64 }, (_, cpu) => cpu);

test("a quota bounds the spare cores, and only what shares the quota uses it up", () => {
  const limits = { cpus, usableCores: 2 };
  assert.equal(spareCoresOf({ busy: 1.75, own: 1.75, throttled: 0 }, limits), 0.25);
  assert.equal(spareCoresOf({ busy: 30, own: 0.5, throttled: 0 }, limits), 1.5);
  assert.equal(spareCoresOf({ busy: 30, own: 0.5, throttled: 1.5 }, limits), 0);
});

test("a busy cpuset has no cores to spare, however much of the quota is left", () => {
  assert.equal(spareCoresOf({ busy: 64, own: 0.5, throttled: 0 }, { cpus, usableCores: 8 }), 0);
});
