/** The fault-injectable disk: held-back unsynced writes and slow syncs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Disk } from "../../src/env/disk.ts";
import { nodeDisk } from "../../src/env/node/disk.ts";
import { type DiskFaults, faultyDisk } from "../../src/mutants/faulty-disk.ts";
import { temporaryDirectory } from "../harness/cluster/support.ts";
import { ManualClock } from "../support/manual-clock.ts";

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (read: Uint8Array): string => new TextDecoder().decode(read);

function setUp(
  disk: Disk,
  faults: DiskFaults,
): { readonly disk: Disk; readonly clock: ManualClock; readonly lost: number[]; readonly delays: number[] } {
  const clock = new ManualClock();
  const lost: number[] = [];
  const delays: number[] = [];
  const listener = { onUnsynced: (bytes: number) => lost.push(bytes), onDelay: (ms: number) => delays.push(ms) };
  return { disk: faultyDisk(disk, () => faults, listener, clock), clock, lost, delays };
}

test("unsynced writes are readable by the process, but reach the real disk only at a sync", async (t) => {
  const real = nodeDisk(temporaryDirectory(t));
  const { disk, lost } = setUp(real, { syncDelayMs: 0, forgetful: true });
  const file = await disk.open("log", { create: true });
  await file.write(bytes("synced"), 0);
  await file.sync();
  await file.write(bytes("SY"), 0);
  await file.write(bytes("more"), 8);
  assert.equal(await file.size(), 12);
  assert.equal(text(await file.read(0, 100)), "SYnced\0\0more");
  assert.equal(text(await file.read(9, 2)), "or");
  assert.equal(text(await file.read(12, 5)), "");
  // The real disk has what would survive a kill.
  assert.equal(text(await real.read("log")), "synced");
  assert.equal(lost.at(-1), 6);
  await file.sync();
  assert.equal(text(await real.read("log")), "SYnced\0\0more");
  assert.equal(lost.at(-1), 0);
  await file.close();
  const synced = await disk.open("other", { create: true, synced: true });
  await synced.write(bytes("at once"), 0);
  assert.equal(text(await real.read("other")), "at once");
  await synced.close();
});

test("a slow disk delays syncs by the configured time, but not plain writes", async (t) => {
  const { disk, clock, delays } = setUp(nodeDisk(temporaryDirectory(t)), { syncDelayMs: 100, forgetful: false });
  const file = await disk.open("log", { create: true });
  await file.write(bytes("x"), 0);
  const synced = file.sync();
  let isSynced = false;
  void synced.then(() => (isSynced = true));
  while (clock.started === 0) await new Promise(setImmediate);
  clock.advance(99);
  await new Promise(setImmediate);
  assert.equal(isSynced, false);
  assert.deepEqual(delays, [100], "the delay is reported before it ends");
  clock.advance(1);
  await synced;
  await file.close();
});
