import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogIndex } from "../../../src/base/ids.ts";
import { LinearizableReads } from "../../../src/etcd/member/linearizable-reads.ts";
import { CORRECT_MEMBER } from "../../../src/etcd/member/mutation-points.ts";

const TIMEOUT_MS = 100;

/** Reads by name, with what became of them: "a" was answered, "a: why" refused. */
class Scene {
  readonly reads = new LinearizableReads(TIMEOUT_MS, CORRECT_MEMBER);
  #told: string[] = [];

  add(nowMs: number, ...names: readonly string[]): void {
    for (const name of names)
      this.reads.add(nowMs, (refusal) => this.#told.push(refusal === null ? name : `${name}: ${refusal.message}`));
  }

  told(): readonly string[] {
    return this.#told.splice(0);
  }
}

test("each turn's reads have a round of their own, and are answered when its index is applied", () => {
  const scene = new Scene();
  scene.add(0, "a", "b");
  const first = scene.reads.begin() as number;
  assert.equal(scene.reads.begin(), null, "nobody waits");
  scene.add(1, "c");
  const second = scene.reads.begin() as number;
  scene.reads.confirmed(first, 5 as LogIndex);
  scene.reads.confirmed(second, 7 as LogIndex);
  scene.reads.applied(6 as LogIndex);
  assert.deepEqual(scene.told(), ["a", "b"]);
  scene.reads.applied(7 as LogIndex);
  assert.deepEqual([scene.told(), scene.reads.size], [["c"], 0]);
});

test("with 16 rounds under way reads gather until one is over", () => {
  const scene = new Scene();
  const begin = (name: string): number | null => {
    scene.add(0, name);
    return scene.reads.begin();
  };
  const rounds = Array.from({ length: 16 }, (_, i) => begin(`r${i}`));
  assert.ok(!rounds.includes(null));
  assert.equal(begin("late"), null);
  scene.reads.confirmed(rounds[3] as number, 1 as LogIndex);
  const next = scene.reads.begin() as number;
  scene.reads.confirmed(next, 1 as LogIndex);
  scene.reads.applied(1 as LogIndex);
  assert.deepEqual(scene.told(), ["r3", "late"]);
});

test("rounds that are dropped together are asked for again as one, after a rest, and still time out in their order", () => {
  const scene = new Scene();
  const rounds = ["a", "b", "c"].map((name, i) => {
    scene.add(10 * i, name);
    return scene.reads.begin() as number;
  });
  scene.add(30, "d");
  for (const round of rounds) scene.reads.dropped(round);
  assert.equal(scene.reads.begin(), null, "not in a circle");
  scene.reads.expire(TIMEOUT_MS + 10);
  assert.deepEqual(
    scene.told().map((text) => text.split(":")[0]),
    ["a", "b"],
  );
  scene.reads.retry();
  scene.reads.confirmed(scene.reads.begin() as number, 1 as LogIndex);
  scene.reads.applied(1 as LogIndex);
  assert.deepEqual(scene.told(), ["c", "d"]);
});

test("whatever waits is told when the member stops: in a round, confirmed or not yet asked for", () => {
  const scene = new Scene();
  scene.add(0, "confirmed");
  scene.reads.confirmed(scene.reads.begin() as number, 9 as LogIndex);
  scene.add(0, "asked for");
  scene.reads.begin();
  scene.add(0, "new");
  scene.reads.stop();
  assert.deepEqual([scene.told().length, scene.reads.size], [3, 0]);
});
