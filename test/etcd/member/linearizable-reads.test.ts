/** Batching of linearizable reads into ReadIndex rounds, with retries and timeouts. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogIndex } from "../../../src/base/ids.ts";
import { LinearizableReads } from "../../../src/etcd/member/linearizable-reads.ts";
import { CORRECT_MEMBER } from "../../../src/etcd/member/mutation-points.ts";

const TIMEOUT_MS = 100;

/** Records the result of each named read: "a" if it ran, "a: message" if it failed. */
class Fixture {
  readonly reads = new LinearizableReads(TIMEOUT_MS, CORRECT_MEMBER);
  #results: string[] = [];

  add(nowMs: number, ...names: readonly string[]): void {
    for (const name of names)
      this.reads.add(nowMs, (error) => this.#results.push(error === null ? name : `${name}: ${error.message}`));
  }

  takeResults(): readonly string[] {
    return this.#results.splice(0);
  }
}

test("each turn's reads get their own round, and run when its index is applied", () => {
  const fixture = new Fixture();
  fixture.add(0, "a", "b");
  const first = fixture.reads.begin() as number;
  assert.equal(fixture.reads.begin(), null, "no read is queued");
  fixture.add(1, "c");
  const second = fixture.reads.begin() as number;
  fixture.reads.confirmed(first, 5 as LogIndex);
  fixture.reads.confirmed(second, 7 as LogIndex);
  fixture.reads.applied(6 as LogIndex);
  assert.deepEqual(fixture.takeResults(), ["a", "b"]);
  fixture.reads.applied(7 as LogIndex);
  assert.deepEqual([fixture.takeResults(), fixture.reads.size], [["c"], 0]);
});

test("with 16 rounds in flight, reads queue until one completes", () => {
  const fixture = new Fixture();
  const begin = (name: string): number | null => {
    fixture.add(0, name);
    return fixture.reads.begin();
  };
  const rounds = Array.from({ length: 16 }, (_, i) => begin(`r${i}`));
  assert.ok(!rounds.includes(null));
  assert.equal(begin("late"), null);
  fixture.reads.confirmed(rounds[3] as number, 1 as LogIndex);
  const next = fixture.reads.begin() as number;
  fixture.reads.confirmed(next, 1 as LogIndex);
  fixture.reads.applied(1 as LogIndex);
  assert.deepEqual(fixture.takeResults(), ["r3", "late"]);
});

test("dropped rounds are retried as one after the next tick, and their reads still time out in order", () => {
  const fixture = new Fixture();
  const rounds = ["a", "b", "c"].map((name, i) => {
    fixture.add(10 * i, name);
    return fixture.reads.begin() as number;
  });
  fixture.add(30, "d");
  for (const round of rounds) fixture.reads.dropped(round);
  assert.equal(fixture.reads.begin(), null, "no retry before the next tick");
  fixture.reads.expire(TIMEOUT_MS + 10);
  assert.deepEqual(
    fixture.takeResults().map((text) => text.split(":")[0]),
    ["a", "b"],
  );
  fixture.reads.retry();
  fixture.reads.confirmed(fixture.reads.begin() as number, 1 as LogIndex);
  fixture.reads.applied(1 as LogIndex);
  assert.deepEqual(fixture.takeResults(), ["c", "d"]);
});

test("stopping fails all reads, whether queued, in flight or confirmed", () => {
  const fixture = new Fixture();
  fixture.add(0, "confirmed");
  fixture.reads.confirmed(fixture.reads.begin() as number, 9 as LogIndex);
  fixture.add(0, "in flight");
  fixture.reads.begin();
  fixture.add(0, "new");
  fixture.reads.stop();
  assert.deepEqual([fixture.takeResults().length, fixture.reads.size], [3, 0]);
});
