/** Store copies and snapshots in transit leave no files behind, however they end. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import type { LogBase } from "../../../src/etcd/model.ts";
import { openSnapshotFiles, type SnapshotFiles } from "../../../src/etcd/wal/snapshot-files.ts";
import { type DiskCall, MemoryDisk } from "../../support/disk.ts";

const BASE: LogBase = {
  index: 7 as LogIndex,
  term: 2 as Term,
  configuration: { voters: [1n as MemberId], learners: [] },
};
const STORE: Uint8Array = Buffer.from("all that is stored");
const MEBIBYTE = 1024 ** 2;

async function begin(): Promise<{
  disk: MemoryDisk;
  files: SnapshotFiles;
  copy: () => ReturnType<SnapshotFiles["copy"]>;
}> {
  const disk = new MemoryDisk();
  const files = await openSnapshotFiles(disk, "snap", null);
  const write = async (name: string): Promise<LogBase> => {
    const file = await disk.open(name, { create: true });
    await file.write(STORE.subarray(0, 5), 0);
    await file.write(STORE.subarray(5), 5);
    return BASE;
  };
  return { disk, files, copy: () => files.copy(STORE.length, write) };
}

test("a copy is unlinked before it is read, and is independent of later copies", async () => {
  const { disk, copy } = await begin();
  const first = await copy();
  assert.deepEqual(disk.names(), []);
  const second = await copy();
  assert.deepEqual(disk.names(), []);
  for (const { base, bytes, read, close } of [first, second]) {
    assert.deepEqual([base, bytes], [BASE, STORE.length]);
    assert.deepEqual(Buffer.from(await read(0, 100)), STORE);
    assert.deepEqual(Buffer.from(await read(4, 4)), STORE.subarray(4, 8));
    await close();
  }
});

test("a failure of any disk call leaves no copy or received snapshot behind, and the next attempt succeeds", async () => {
  const receive = async (files: SnapshotFiles): Promise<void> => {
    const received = await files.receive(BASE, STORE.length);
    try {
      await received.write(STORE);
    } catch (error) {
      await received.discard();
      throw error;
    }
    await received.finish();
    await received.discard();
  };
  for (const failing of ["copy", "receive"] as const) {
    let failures = 0;
    for (let stop = 0, isOver = false; !isOver; stop++) {
      const { disk, files, copy } = await begin();
      const run = async (): Promise<void> => (failing === "copy" ? (await copy()).close() : receive(files));
      let left = stop;
      const calls: DiskCall[] = [];
      disk.before = (call) => {
        calls.push(call);
        if (left-- === 0) throw new Error("the disk fails");
      };
      isOver = await run().then(
        () => true,
        () => false,
      );
      disk.before = () => {};
      if (!isOver) failures++;
      // If the removal itself failed, the next attempt removes the file.
      if (calls[stop] !== "remove") assert.deepEqual(disk.names(), [], `call ${stop} of ${calls}`);
      await run();
      assert.deepEqual(disk.names(), []);
    }
    assert.ok(failures >= 4, `${failures} calls of ${failing} could fail`);
  }
});

test("a copy or snapshot that would fill the disk is rejected before any write", async () => {
  const { disk, files, copy } = await begin();
  const before = disk.calls.length;
  disk.free = 16 * MEBIBYTE;
  const noSpace = { code: "ENOSPC", message: /^no space left on device: .* needs 17 MiB, but only 16 MiB are free$/ };
  await assert.rejects(copy(), noSpace);
  await assert.rejects(files.receive(BASE, 10), noSpace);
  assert.equal(disk.calls.length, before);
  disk.free = 17 * MEBIBYTE;
  await (await copy()).close();
  await (await files.receive(BASE, 10)).discard();
});

test("start-up removes copies from earlier releases and leftovers of a killed process", async () => {
  const disk = new MemoryDisk();
  const name = "0000000000000007-0000000000000002";
  for (const left of [`${name}.snap`, `${name}.received`, "making.tmp", "receiving.tmp", "db", "notes.txt"])
    disk.put(`snap/${left}`, STORE);
  await openSnapshotFiles(disk, "snap", null);
  assert.deepEqual(disk.names(), ["snap/db", "snap/notes.txt"]);
});
