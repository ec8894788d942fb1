/** Sharing and reference counting of the store copies that are sent as snapshots. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogIndex, Term } from "../../../src/base/ids.ts";
import { type CopyReader, SnapshotCopies } from "../../../src/etcd/member/snapshot-copies.ts";
import type { StoreCopy } from "../../../src/etcd/wal/snapshot-files.ts";

class Fixture {
  readonly copies: SnapshotCopies;
  /** The numbers of the copies that have not been closed. */
  readonly open = new Set<number>();
  made = 0;
  /** Copies in progress. Each completes when the test calls `finish`. */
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

test("simultaneous requests share a copy, later ones share the next, and each is deleted with its last reader", async () => {
  const fixture = new Fixture();
  const first = [fixture.copies.fresh(), fixture.copies.fresh()];
  await turn();
  const second = [fixture.copies.fresh(), fixture.copies.fresh(), fixture.copies.fresh()];
  await fixture.finish();
  assert.deepEqual(await indexes(first), [1, 1]);
  await fixture.finish();
  assert.deepEqual(await indexes(second), [2, 2, 2]);
  await (await first[0])?.close();
  assert.deepEqual([...fixture.open], [1, 2]);
  await (await first[1])?.close();
  assert.deepEqual([...fixture.open], [2]);
  for (const reader of second) await (await reader).close();
  assert.deepEqual([...fixture.open], []);
});

test("a suitable older copy is reused while it has readers", async () => {
  const fixture = new Fixture();
  const wants = (index: number): Promise<CopyReader> => fixture.copies.reuseOrFresh((base) => base.index >= index);
  const [first, second] = [wants(1), wants(1)];
  await fixture.finish();
  assert.deepEqual(await indexes([first, second, wants(1)]), [1, 1, 1]);
  const newer = wants(2);
  await fixture.finish();
  assert.deepEqual(await indexes([newer]), [2]);
  await (await newer).close();
  const again = wants(2);
  await fixture.finish();
  assert.deepEqual(await indexes([again]), [3], "copy 2 has no readers left");
});

test("a failed copy rejects all its requests, and the next copy is still made", async () => {
  const fixture = new Fixture();
  const ends = Promise.allSettled([fixture.copies.fresh(), fixture.copies.fresh()]);
  await turn();
  const next = [fixture.copies.fresh(), fixture.copies.reuseOrFresh(() => true)];
  await fixture.finish(new Error("no space"));
  assert.deepEqual(
    (await ends).map(({ status }) => status),
    ["rejected", "rejected"],
  );
  await fixture.finish();
  assert.deepEqual(await indexes(next), [2, 2]);
  await fixture.copies.whenIdle();
});
