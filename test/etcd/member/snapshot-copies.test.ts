/** Who shares a copy of the store, and when it is gone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogIndex, Term } from "../../../src/base/ids.ts";
import { type CopyReader, SnapshotCopies } from "../../../src/etcd/member/snapshot-copies.ts";
import type { StoreCopy } from "../../../src/etcd/wal/snapshot-files.ts";

class Bench {
  readonly copies: SnapshotCopies;
  /** How many readers' copies are there, by the number of the copy. */
  readonly open = new Set<number>();
  made = 0;
  /** Copies end when the test says so. */
  readonly #waiting: ((error: Error | null) => void)[] = [];

  constructor() {
    this.copies = new SnapshotCopies(
      () =>
        new Promise<StoreCopy>((resolve, reject) => {
          const number = ++this.made;
          this.#waiting.push((error) => (error === null ? resolve(this.#copy(number)) : reject(error)));
        }),
    );
  }

  #copy(number: number): StoreCopy {
    this.open.add(number);
    return {
      base: { index: number as LogIndex, term: 1 as Term, configuration: { voters: [], learners: [] } },
      bytes: 1,
      read: async () => Uint8Array.of(number),
      close: async () => {
        assert.ok(this.open.delete(number), "a copy is closed once");
      },
    };
  }

  async finish(error: Error | null = null): Promise<void> {
    await turn();
    const end = this.#waiting.shift();
    assert.ok(end !== undefined, "a copy is being made");
    end(error);
    await turn();
  }
}

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
const indexes = async (readers: readonly Promise<CopyReader>[]): Promise<number[]> =>
  (await Promise.all(readers)).map(({ base }) => base.index);

test("who asks at the same time shares a copy, who asks while one is made shares the next; each is gone with its last reader", async () => {
  const bench = new Bench();
  const first = [bench.copies.fresh(), bench.copies.fresh()];
  await turn();
  const second = [bench.copies.fresh(), bench.copies.fresh(), bench.copies.fresh()];
  await bench.finish();
  assert.deepEqual(await indexes(first), [1, 1]);
  await bench.finish();
  assert.deepEqual(await indexes(second), [2, 2, 2]);
  await (await first[0])?.close();
  assert.deepEqual([...bench.open], [1, 2]);
  await (await first[1])?.close();
  assert.deepEqual([...bench.open], [2]);
  for (const reader of second) await (await reader).close();
  assert.deepEqual([...bench.open], []);
});

test("an older copy is shared with whom it suits as long as somebody reads it", async () => {
  const bench = new Bench();
  const wants = (index: number): Promise<CopyReader> => bench.copies.reuseOrFresh((base) => base.index >= index);
  const [first, second] = [wants(1), wants(1)];
  await bench.finish();
  assert.deepEqual(await indexes([first, second, wants(1)]), [1, 1, 1]);
  const newer = wants(2);
  await bench.finish();
  assert.deepEqual(await indexes([newer]), [2]);
  await (await newer).close();
  const again = wants(2);
  await bench.finish();
  assert.deepEqual(await indexes([again]), [3], "nobody reads the second any more");
});

test("a copy that cannot be made is told to all who asked for it, and the next is made", async () => {
  const bench = new Bench();
  const ends = Promise.allSettled([bench.copies.fresh(), bench.copies.fresh()]);
  await turn();
  const next = [bench.copies.fresh(), bench.copies.reuseOrFresh(() => true)];
  await bench.finish(new Error("no space"));
  assert.deepEqual(
    (await ends).map(({ status }) => status),
    ["rejected", "rejected"],
  );
  await bench.finish();
  assert.deepEqual(await indexes(next), [2, 2]);
  await bench.copies.whenIdle();
});
