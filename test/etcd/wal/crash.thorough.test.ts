/**
 * Crashes one scripted storage workload at every step. It covers the WAL, store and snapshot files through votes, group
 * commits, overwritten entries, compaction, and local and received snapshots. After any crash, a restart must have
 * everything that was acknowledged and nothing that was not proposed.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Storage } from "../../../src/etcd/member/storage.ts";
import type { Entry } from "../../../src/etcd/model.ts";
import { MemoryDisk, type PendingWrite } from "../../support/disk.ts";
import fc from "../../support/fast-check.ts";
import { baseOf, entryOf, type Guarantees, keyOf, type Log, open, Workload } from "./workload.ts";

test("a crash after any step, or at any byte of a WAL or store write, loses nothing acknowledged", async () => {
  const disk = new MemoryDisk();
  const workload = new Workload(disk);
  let steps = 0;
  let restarts = 0;
  disk.before = async (_, name, write) => {
    steps++;
    const guarantees = workload.guarantees();
    const images = [disk.crash(() => true), disk.crash(() => false)];
    if (write !== null && (name.includes("wal") || name === "snap/db")) images.push(...cutWrites(disk, name, write));
    for (const image of images) await checkRestart(image, guarantees, restarts++ % 10 === 0 ? () => false : null);
  };
  await workload.run();
  disk.before = () => {};
  await checkRestart(
    disk.crash(() => false),
    workload.guarantees(),
    () => false,
  );
  assert.ok(steps > 80 && restarts > 1000, `${steps} steps, ${restarts} restarts`);
  assert.ok(
    disk.calls.some((call) => call.includes(".received snap/db")),
    "a snapshot was installed",
  );
  assert.ok(
    disk.calls.some((call) => /^remove wal/.test(call)),
    "segments were removed",
  );
});

test("losing any subset of unsynced writes, with a second crash during restart, loses nothing acknowledged", async () => {
  const whole = new MemoryDisk();
  await new Workload(whole).run();
  const steps = whole.calls.length;
  const kept = fc.iterator(fc.boolean(), { minLength: Infinity });
  await fc.assert(
    fc.property(fc.nat(steps), fc.nat(25), kept, async (stop, secondStop, keeps) => {
      const disk = new MemoryDisk();
      const workload = new Workload(disk);
      await until(disk, stop, () => workload.run());
      const guarantees = workload.guarantees();
      const crashed = disk.crash(() => keeps.next().value);
      await until(crashed, secondStop, () => open(crashed));
      await checkRestart(
        crashed.crash(() => keeps.next().value),
        guarantees,
        () => keeps.next().value,
      );
    }),
    { numRuns: 300 },
  );
});

test("a restart syncs a killed process's writes before it relies on them, so a later power loss is safe", async () => {
  const whole = new MemoryDisk();
  await new Workload(whole).run();
  for (let stop = 0; stop <= whole.calls.length; stop++) {
    const disk = new MemoryDisk();
    const workload = new Workload(disk);
    await until(disk, stop, () => workload.run());
    disk.before = () => {};
    const guarantees = workload.guarantees();
    await compact(await open(disk));
    const again = await open(disk.crash(() => false));
    assert.ok(again.buffer.appliedIndex >= guarantees.durable, `${stop}: the store went back`);
  }
});

test("after a failed write or sync nothing more is acknowledged, and a restart loses nothing acknowledged", async () => {
  const whole = new MemoryDisk();
  await new Workload(whole).run();
  for (const failing of ["write", "sync"] as const) {
    const count = whole.calls.filter((call) => call.startsWith(failing)).length;
    for (let stop = 0; stop < count; stop++) {
      const disk = new MemoryDisk();
      const workload = new Workload(disk);
      let left = stop;
      let failed = 0;
      disk.before = (call) => {
        if (call !== failing || left-- > 0) return;
        failed++;
        throw new Error(`${failing} fails`);
      };
      const end = await workload.run().then(
        () => null,
        (error: Error) => error.message,
      );
      // The store sometimes merges flushes, so a run may end before the call that is set to fail.
      assert.equal(end, failed === 0 ? null : `${failing} fails`);
      assert.ok(!disk.names().includes("wal/next.tmp"), "an unfinished segment is removed");
      disk.before = () => {};
      await checkRestart(
        disk.crash(() => true),
        workload.guarantees(),
        () => false,
      );
    }
  }
});

/**
 * Restarts from `disk` and checks the guarantees. With `powerCut`, the member then writes, compacts and loses power
 * again; the function decides which unsynced writes survive.
 */
async function checkRestart(disk: MemoryDisk, guarantees: Guarantees, powerCut: (() => boolean) | null): Promise<void> {
  const storage = await open(disk);
  const left = disk.names().filter((name) => name !== "snap/db" && !/^wal\/[0-9a-f]{16}-[0-9a-f]{16}\.wal$/.test(name));
  assert.deepEqual(left, [], "temporary files are removed");
  const { logs, acknowledged, durable, applied } = guarantees;
  const log = logs.slice(acknowledged).find((each) => isSame(storage, each));
  if (log === undefined) assert.deepEqual(found(storage), logs.slice(acknowledged).map(expected));
  const index = storage.buffer.appliedIndex;
  const highest = Math.max(applied, log?.base?.index ?? 0);
  assert.ok(index >= durable && index <= highest, `the store is at ${index}, not from ${durable} to ${highest}`);
  assert.deepEqual(contents(storage), contentsOf((log as Log).all.slice(0, index)));
  if (powerCut === null) return;
  const entry = entryOf(99, (log as Log).all.length + 1);
  await new Promise<void>((resolve, reject) => {
    const batch = { hardState: null, entries: [entry] };
    storage.wal.append(batch, (error) => (error === null ? resolve() : reject(error)));
  });
  for (const each of [...storage.entries, entry]) {
    if (each.index <= storage.buffer.appliedIndex) continue;
    storage.buffer.put("key", keyOf(each), each.data);
    storage.buffer.applied(baseOf(each));
  }
  await storage.buffer.flush();
  await compact(storage);
  const again = await open(disk.crash(powerCut));
  assert.deepEqual(contents(again), contentsOf([...(log as Log).all, entry]));
  assert.deepEqual([again.base, again.entries], [baseOf(entry), []]);
  await storage.close();
}

/** Compacts the log up to the store's durable index, if that is above the log's current start. */
function compact(storage: Storage): Promise<unknown> {
  return new Promise<void>((resolve, reject) => {
    const begun = storage.compact(storage.base, (error) => (error === null ? resolve() : reject(error)));
    if (begun === null) resolve();
  });
}

function isSame(storage: Storage, log: Log): boolean {
  try {
    assert.deepEqual(found(storage), expected(log));
    return true;
  } catch {
    return false;
  }
}

function found({ base, hardState, entries }: Storage): unknown {
  return [base, hardState, entries.map((entry) => ({ ...entry, data: Uint8Array.from(entry.data) }))];
}

function expected({ base, hardState, all }: Log): unknown {
  const commit = Math.max(hardState.commit, base?.index ?? 0);
  return [base, { ...hardState, commit }, all.slice(base?.index ?? 0)];
}

function contents(storage: Storage): readonly string[] {
  return [...storage.buffer.range("key", {})].map(({ key, value }) => `${key[0]} ${Buffer.from(value)}`);
}

function contentsOf(entries: readonly Entry[]): readonly string[] {
  const values = new Map(entries.map((entry) => [keyOf(entry)[0] as number, entry.data]));
  return [...values].sort(([a], [b]) => a - b).map(([key, value]) => `${key} ${Buffer.from(value)}`);
}

/**
 * Returns one disk image per byte at which the write could be cut off, alternately followed by the file's end and by
 * zeros.
 */
function cutWrites(disk: MemoryDisk, name: string, { offset, bytes }: PendingWrite): MemoryDisk[] {
  if (bytes.every((byte) => byte === 0)) return [];
  // A segment's handle reports the temporary name under which it was opened.
  const path = disk.names().includes(name) ? name : (disk.names().findLast((each) => each.endsWith(".wal")) as string);
  const before = disk.contents(path);
  return Array.from(bytes, (_, cut) => {
    const image = disk.crash(() => true);
    const written = Buffer.alloc(Math.max(before.length, offset + cut + (cut % 2 === 0 ? 0 : bytes.length)));
    written.set(before);
    written.set(bytes.subarray(0, cut), offset);
    image.put(path, written);
    return image;
  });
}

/** Runs until `run` settles, or until it reaches disk call number `stop`, which then hangs forever. */
async function until(disk: MemoryDisk, stop: number, run: () => Promise<unknown>): Promise<void> {
  let left = stop;
  await new Promise<void>((resolve, reject) => {
    disk.before = () => {
      if (left-- > 0) return;
      resolve();
      return new Promise(() => {});
    };
    run().then(() => resolve(), reject);
  });
}
