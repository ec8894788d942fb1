/** From when the workloads time a list and the handover of a lock, and what they count as an error. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ListTimer } from "../../../../src/harness/load/kinds/kubernetes/list-timer.ts";
import { Handovers } from "../../../../src/harness/load/kinds/locks/handovers.ts";
import { MissedTurns } from "../../../../src/harness/load/missed-turns.ts";
import { DEADLINE_REASON, LOAD_ENDED_REASON } from "../../../../src/harness/model/history.ts";

const OK = { kind: "ok" };
const FAILED = { kind: "failed", reason: "no leader" };

test("a list takes the sum of its pages, has the outcome of the last, and keeps no keys", () => {
  const timings = [];
  const recorder = { timing: (timing) => timings.push(timing) };
  const timer = new ListTimer();
  for (const outcome of [{ ...OK, kvs: ["key"] }, FAILED]) {
    timer.add({ member: "n1", startNs: 10, endNs: 13, outcome: OK });
    timer.add({ member: "n1", startNs: 50, endNs: 54, outcome });
    timer.end("list", recorder);
  }
  const list = { subject: "list", member: "n1", startNs: 10, endNs: 54, latencyNs: 7 };
  assert.deepEqual(timings, [
    { ...list, outcome: OK },
    { ...list, outcome: FAILED },
  ]);
});

/** A lock with a deadline of 100 ns, which the lease 1 holds. The lease N waits at the member nN. */
function heldLock() {
  const timings: string[] = [];
  const lock = new Handovers(100, ({ member, startNs, endNs, outcome }) =>
    timings.push(`${member} ${startNs}-${endNs} ${outcome.reason ?? "ok"}`),
  );
  const begin = (lease: bigint, startNs: number) => {
    const wait = { lease, member: `n${lease}`, startNs };
    lock.begin(wait);
    return wait;
  };
  lock.end(begin(1n, 0), 1, OK);
  return { lock, begin, timings };
}

test("a handover counts from the release, however long its client has queued or it takes", () => {
  const { lock, begin, timings } = heldLock();
  const second = begin(2n, 2);
  const third = begin(3n, 3);
  lock.release(1n, 50);
  lock.end(second, 57, OK);
  lock.release(2n, 90);
  lock.end(third, 900, OK);
  assert.deepEqual(timings, ["n2 50-57 ok", "n3 90-900 ok"]);
});

test("a free lock has no handover, nor has one whose holder's lease expired", () => {
  const { lock, begin, timings } = heldLock();
  lock.release(1n, 5);
  lock.end(begin(2n, 6), 9, OK);
  lock.end(begin(3n, 10), 20, OK);
  const fourth = begin(4n, 21);
  lock.release(2n, 22);
  lock.end(fourth, 40, OK);
  assert.deepEqual(timings, []);
});

test("a waiter's error counts, and the handover goes on to a client that came later", () => {
  const { lock, begin, timings } = heldLock();
  lock.end(begin(2n, 2), 4, FAILED);
  const third = begin(3n, 5);
  lock.release(1n, 10);
  const fourth = begin(4n, 15);
  lock.end(third, 20, FAILED);
  lock.end(fourth, 30, OK);
  assert.deepEqual(timings, ["n2 4-4 no leader", "n3 10-20 no leader", "n4 15-30 ok"]);
});

test("a cancelled wait is a timeout only if its handover is overdue, and the next phase starts afresh", () => {
  const { lock, begin, timings } = heldLock();
  lock.abandon(begin(2n, 2), 500);
  const third = begin(3n, 500);
  const fourth = begin(4n, 500);
  lock.release(1n, 600);
  lock.abandon(third, 699);
  lock.abandon(fourth, 700);
  lock.end(begin(5n, 800), 810, OK);
  assert.deepEqual(timings, [`n3 600-699 ${LOAD_ENDED_REASON}`, `n4 600-700 ${DEADLINE_REASON}`]);
});

test("a lost connection counts once per interval, and the wait for the first one never", () => {
  const turns = new MissedTurns(3);
  const missedMs = [..."--+-----+-"].flatMap((state, ms) => (turns.isMissed(state === "+", ms * 1e6) ? ms : []));
  assert.deepEqual(missedMs, [3, 6, 9]);
});
