/** The simulator reaches the pauses between slices, and catches deliberate bugs that only show there. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { WriteBuffer } from "../../src/etcd/backend/write-buffer.ts";
import { KNOBS } from "../../src/etcd/knobs.ts";
import { MvccStore } from "../../src/etcd/mvcc/store.ts";
import { LiveWatchers } from "../../src/etcd/watch/live.ts";
import type { Scenario, SeedFailure } from "../../src/sim/model.ts";
import { scenarioOf } from "../../src/sim/scenario.ts";
import { simulate } from "../../src/sim/simulation.ts";
import { quiet } from "./quiet.ts";

const ONE_KEY = { keys: 1, bytes: 1024, scannedKeys: 2 };

/** A short run whose only faults are the crashes between slices. */
function sliced(crashProbability = 0.02): Scenario {
  const knobs = { ...KNOBS, slice: ONE_KEY, fragmentBytes: 1 };
  return {
    ...quiet([]),
    endMs: 16_000,
    slices: { knobs, pauseMs: 5, crashProbability, everyMs: 300 },
  };
}

test("some seeds have tiny slices", () => {
  const count = Array.from({ length: 100 }, (_, seed) => scenarioOf(seed)).filter(
    ({ slices }) => slices !== null,
  ).length;
  assert.ok(count >= 10 && count <= 40, `${count} of 100`);
});

test("the unmodified server passes with crashes between slices", async () => {
  const { failure, coverage } = await simulate(sliced());
  assert.equal(failure, null, failure?.text);
  assert.ok((coverage["crashes between slices"] ?? 0) >= 3, JSON.stringify(coverage));
  assert.ok((coverage["watch fragments"] ?? 0) > 0, JSON.stringify(coverage));
});

test("a server that shows readers an unfinished entry is caught", async (t) => {
  t.mock.method(MvccStore.prototype, "suspend", () => {});
  // About every second run reads a key that the unfinished entry has yet to change.
  let failure: SeedFailure | null = null;
  for (let seed = 1; seed <= 20 && failure === null; seed++) ({ failure } = await simulate({ ...sliced(0), seed }));
  assert.equal(failure?.kind, "answer differs from the twin", failure?.text);
});

test("a server that commits part of an entry is caught after a crash between slices", async (t) => {
  t.mock.method(WriteBuffer.prototype, "setAside", function (this: WriteBuffer) {
    this.endUnloggedBatch();
    void this.commit();
  });
  const { failure } = await simulate(sliced());
  assert.equal(failure?.kind, "restart", failure?.text);
});

test("a server that does not publish large revisions is caught", async (t) => {
  t.mock.method(LiveWatchers.prototype, "overlapping", () => []);
  const { failure } = await simulate(sliced());
  assert.match(failure?.text ?? "", /^watcher \d+ on n\d was sent/);
});

test("a sole member may call a revision future while it applies that revision in slices", async () => {
  const scenario = sliced();
  const mix = { compact: 1, read: 10, txn: 0, hash: 0 };
  const { failure, coverage } = await simulate({
    ...scenario,
    members: 1,
    spares: 0,
    clockRates: [1],
    history: { everyMs: 20, mix, rewindProbability: 0, watchMs: 1000, retention: null },
    slices: { knobs: { ...KNOBS, slice: ONE_KEY }, pauseMs: 20, crashProbability: 0, everyMs: 300 },
  });
  assert.equal(failure, null, failure?.text);
  assert.ok((coverage["reads before a committed revision"] ?? 0) > 0, JSON.stringify(coverage));
});
