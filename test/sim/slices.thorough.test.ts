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
const PLAN = {
  knobs: { ...KNOBS, slice: ONE_KEY },
  pauseMs: 5,
  crashProbability: 0,
  everyMs: 300,
  readSliceMs: 0,
  watchRequestProbability: 0,
};

/** A short run whose only faults are the crashes between slices. */
function sliced(crashProbability = 0.02): Scenario {
  const knobs = { ...KNOBS, slice: ONE_KEY, fragmentBytes: 1 };
  return {
    ...quiet([]),
    endMs: 16_000,
    slices: { ...PLAN, knobs, crashProbability },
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

test("large reads and the requests of watchers overlap the installation of a snapshot", async () => {
  const episode = (atMs: number) => [
    { atMs, durationMs: 600, fault: { kind: "isolate", target: "follower", direction: "both", holds: false } as const },
    { atMs, durationMs: 600, fault: { kind: "compact-log", target: "leader", catchUpEntries: 0 } as const },
    { atMs: atMs + 10, durationMs: 1, fault: { kind: "burst", target: "leader", of: "changes" } as const },
  ];
  const knobs = { ...PLAN.knobs, scan: { limit: 1, maxBytes: 1024 } };
  const { failure, coverage } = await simulate({
    ...sliced(0),
    slices: { ...PLAN, knobs, readSliceMs: 50, watchRequestProbability: 0.2 },
    faults: Array.from({ length: 8 }, (_, i) => episode(3_000 + i * 1_500))
      .flat()
      .map((fault, number) => ({ ...fault, number })),
    healMs: 16_000,
  });
  assert.equal(failure, null, failure?.text);
  assert.ok(coverage["reads across a snapshot"] >= 3, JSON.stringify(coverage));
  assert.ok(coverage["watch requests while a snapshot loads"] >= 10, JSON.stringify(coverage));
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
    slices: { ...PLAN, pauseMs: 20 },
  });
  assert.equal(failure, null, failure?.text);
  assert.ok((coverage["reads before a committed revision"] ?? 0) > 0, JSON.stringify(coverage));
});

test("a member that has just become the only one reads after the entries that its removed leader has applied", async () => {
  // The bug: it served reads between the slices of such an entry, as if no client could have seen that.
  const cut = { kind: "isolate", target: "subject", direction: "both", holds: false } as const;
  const aim = {
    kind: "aim",
    at: "committed change",
    strikes: [cut],
    probability: 1,
    times: 1,
    delayMs: 0,
    lastsMs: null,
  } as const;
  const burst = { kind: "burst", target: 1, of: "reads" } as const;
  const faults = [
    { atMs: 1_500, durationMs: 1, fault: { kind: "transfer", target: 0 } as const },
    { atMs: 2_000, durationMs: 3_000, fault: aim },
    { atMs: 2_500, durationMs: 1, fault: { kind: "membership", change: "remove", leader: true, via: 0 } as const },
    { atMs: 2_500, durationMs: 1, fault: { kind: "burst", target: 0, of: "writes" } as const },
    { atMs: 2_950, durationMs: 1, fault: burst },
  ].map((fault, number) => ({ ...fault, number }));
  const base = sliced(0);
  for (let seed = 1; seed <= 6; seed++) {
    const { failure, coverage } = await simulate({
      ...base,
      seed,
      members: 2,
      electionMs: 500,
      network: { ...base.network, delayMs: 20 },
      disk: { ...base.disk, syncMs: 10 },
      slices: { ...PLAN, pauseMs: 0.5, everyMs: 20 },
      faults,
      healMs: 4_000,
      endMs: 4_000,
    });
    assert.equal(failure, null, `seed ${seed}: ${failure?.text}`);
    assert.equal(coverage["members removed"], 1);
  }
});
