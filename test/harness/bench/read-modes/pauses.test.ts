/** The pause of each access mode, in histories whose silences are known by construction. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { placesOf } from "../../../../src/harness/bench/read-modes/places.ts";
import { STEADY_PHASE } from "../../../../src/harness/bench/read-modes/plan.ts";
import { DEFAULT_WORKLOAD } from "../../../../src/harness/bench/read-modes/workload.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import { WatchEvents } from "../../../../src/harness/history/watch-events.ts";

const MS = 1e6;
const MEMBERS = ["n1", "n2", "n3"];
const SETUP = { cluster: { members: 3, delayMs: 0 }, workload: DEFAULT_WORKLOAD, pace: 1 };
const CUT = { fromMs: 2000, toMs: 8000 };
const DEADLINE_MS = 2000;

/** A put: its start, its member, and when it is acknowledged and delivered. Without that time, it is lost. */
type Put = readonly [startMs: number, member: string, doneMs?: number, outcome?: "unknown"];

/** The sides of a partition that isolates n1. Its watcher gets no event from then on. */
function sidesWith(puts: readonly Put[], reads: readonly Put[] = [], eventLagMs = 0) {
  const operations = new Operations();
  const watchEvents = new WatchEvents(operations.texts);
  const committed = puts.filter(([, , doneMs]) => doneMs !== undefined).sort((a, b) => a[2] - b[2]);
  for (const one of [...puts, ...reads].sort((a, b) => a[0] - b[0])) {
    const [startMs, member, doneMs, outcome] = one;
    const kind = puts.includes(one) ? "put" : "get";
    const isOk = doneMs !== undefined && outcome === undefined;
    operations.add({
      type: "operation",
      id: operations.length,
      client: 0,
      member,
      phase: STEADY_PHASE,
      request: { kind, key: "k", value: "v", serializable: false },
      outcome: isOk
        ? { kind: "ok", response: { kind, revision: committed.indexOf(one) + 2, kv: null } }
        : { kind: "unknown", reason: "timeout" },
      intendedNs: startMs * MS,
      startNs: startMs * MS,
      endNs: (isOk ? doneMs : startMs + DEADLINE_MS) * MS,
    });
  }
  for (const [i, [, , doneMs]] of committed.entries())
    for (const [watcher, member] of MEMBERS.entries()) {
      const event = { type: "event", watcher, member, kind: "put", key: "k", value: "v", version: 1 };
      if (member !== "n1" || doneMs < CUT.fromMs)
        watchEvents.add({ ...event, revision: i + 2, atNs: (doneMs + eventLagMs) * MS });
    }
  const events = [
    { atNs: 0, kind: "phase-started", phase: STEADY_PHASE },
    { atNs: 1000 * MS, kind: "phase-ended", phase: STEADY_PHASE },
    { atNs: CUT.fromMs * MS, kind: "fault-injected", fault: "cut-leader", members: ["n1"], description: "" },
    { atNs: CUT.toMs * MS, kind: "fault-healed", fault: "cut-leader" },
  ];
  const history = { operations, watchEvents, events, header: { members: MEMBERS, initialRevision: 1 } };
  return placesOf(SETUP, history, {}).partitions[0];
}

/** A request through n2 every 50 ms, which takes 10 ms unless `doneMs` says otherwise. */
function everyTick(doneMs: (startMs: number) => number | undefined): Put[] {
  return Array.from({ length: 200 }, (_, i) => [50 * i, "n2", doneMs(50 * i)]);
}

/** Nothing succeeds for 1,550 ms after the cut. What is sent before `lostUntilMs` is lost, and the rest waits. */
function election(lostUntilMs: number): Put[] {
  return everyTick((startMs) => {
    if (startMs < CUT.fromMs || startMs >= 3550) return startMs + 10;
    return startMs < lostUntilMs ? undefined : 3550;
  });
}

test("watches pause for as long as reads, although the puts that went to the old leader are lost", () => {
  const { others, isolated } = sidesWith(election(2900), election(2900));
  assert.deepEqual([others.watch.pauseNs, others.linearizable.pauseNs], [1550 * MS, 1550 * MS]);
  assert.equal(others.watch.answered, 1, "a lost put owes no event");
  assert.deepEqual([isolated.watch.pauseNs, isolated.watch.answered], [null, 0]);
});

test("the event of a put with an unknown outcome ends the pause", () => {
  const puts = [...election(3550), [2010, "n1", 3200, "unknown"]];
  assert.equal(sidesWith(puts).others.watch.pauseNs, 1200 * MS);
});

test("a request that hangs when the partition begins starts the pause", () => {
  const sparse = [[1990, "n2", 3550], ...everyTick((startMs) => startMs + 10).filter(([startMs]) => startMs >= 3550)];
  const { others } = sidesWith(sparse, structuredClone(sparse));
  assert.deepEqual([others.watch.pauseNs, others.linearizable.pauseNs], [1550 * MS, 1550 * MS]);
});

test("puts that fail on the isolated member are no pause of the majority", () => {
  const puts = [2100, 4100, 6100].flatMap((startMs) => [
    [startMs, "n1"],
    [startMs + 1500, "n2", startMs + 1510],
  ]);
  assert.equal(sidesWith(puts).others.watch.pauseNs, 10 * MS);
});

test("a watcher's lag is seen even if its event misses the timeout, and no other write follows meanwhile", () => {
  const { others } = sidesWith([[2010, "n2", 2020]], [], 3000);
  assert.deepEqual([others.watch.staleNs, others.watch.answered], [3000 * MS, 0]);
});
