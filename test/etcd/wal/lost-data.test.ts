/** The errors with which the storage refuses data that is damaged or lost. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryDisk } from "../../support/disk.ts";
import { baseOf, entryOf, hardStateOf, open, Workload } from "./workload.ts";

test("a corrupt received snapshot that the WAL records is rejected with its path", async () => {
  const disk = new MemoryDisk();
  const workload = new Workload(disk);
  let received = "";
  disk.before = (call, name) => {
    if (call !== "rename" || !name.includes(".received snap/db")) return;
    received = name.split(" ")[0] as string;
    return new Promise(() => {});
  };
  void workload.run();
  while (received === "") await turn();
  const image = disk.crash(() => false);
  const bytes = image.contents(received);
  image.put(
    received,
    bytes.map((byte, at) => (at === 9 ? byte ^ 1 : byte)),
  );
  await assert.rejects(open(image), /^WalError: snap\/[0-9a-f-]+\.received: damaged: its checksum/);
  image.put(received, bytes.subarray(1));
  await assert.rejects(open(image), /^WalError: snap\/[0-9a-f-]+\.received: damaged: \d+ bytes of \d+/);
});

test("a store that is older than the log's compaction point is rejected", async () => {
  const disk = new MemoryDisk();
  await new Workload(disk).run();
  await disk.remove("snap/db");
  await assert.rejects(
    open(disk),
    /^WalError: snap\/db: the store has entries up to 0 only, but the log is compacted up to \d+/,
  );
});

test("a log that looks torn but lost an entry that the store has applied is rejected", async () => {
  const disk = new MemoryDisk();
  const storage = await open(disk);
  for (const entry of [entryOf(1, 1), entryOf(1, 2)]) {
    const batch = { hardState: hardStateOf(1, entry.index), entries: [entry] };
    await new Promise((synced) => storage.append(batch, synced));
    storage.buffer.applied(baseOf(entry));
  }
  await storage.close();
  const segment = `wal/${[...(await disk.list("wal"))].sort().at(-1)}`;
  const lastBatch = disk.calls.findLast((call) => call.startsWith(`write ${segment}`)) as string;
  const at = Number(/ at (\d+) /.exec(lastBatch)?.[1]);
  disk.put(segment, disk.contents(segment).subarray(0, at + 20));
  await assert.rejects(
    open(disk),
    /^WalError: wal: the end of the log is lost: its last entry is 1, and snap\/db has entries up to 2/,
  );
});

test("a log whose lost tail had replaced an entry that the store has applied is rejected", async () => {
  const disk = new MemoryDisk();
  const storage = await open(disk);
  const stale = { hardState: hardStateOf(1, 0), entries: [entryOf(1, 1), entryOf(1, 2)] };
  await new Promise((synced) => storage.append(stale, synced));
  const entry = entryOf(2, 1);
  await new Promise((synced) => storage.append({ hardState: hardStateOf(2, 1), entries: [entry] }, synced));
  storage.buffer.applied(baseOf(entry));
  await storage.close();
  const segment = `wal/${[...(await disk.list("wal"))].sort().at(-1)}`;
  const lastBatch = disk.calls.findLast((call) => call.startsWith(`write ${segment}`)) as string;
  disk.put(segment, disk.contents(segment).subarray(0, Number(/ at (\d+) /.exec(lastBatch)?.[1])));
  await assert.rejects(
    open(disk),
    /^WalError: wal: the end of the log is lost: its entry 1 has term 1, but the same entry in snap\/db has term 2/,
  );
});

function turn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
