/**
 * Applies seeded corruptions to a small member's files. The member must reject them, or hold exactly what was written.
 * Runs 200 cases by default, and 1,000 with:
 *
 *   FAULTLINE_SEED=1x5 node --test dist/test/etcd/backend/seeded-corruptions.integration.test.js
 */
import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { ClusterId, LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeDisk } from "../../../src/env/node/disk.ts";
import { BackendError, BUCKETS, DamageError } from "../../../src/etcd/backend/backend.ts";
import { openLmdbBackend, verifyLmdbFile } from "../../../src/etcd/backend/lmdb.ts";
import { openStorage, type Storage } from "../../../src/etcd/member/storage.ts";
import type { Entry, LogBase } from "../../../src/etcd/model.ts";
import type { WalBatch } from "../../../src/etcd/wal/record.ts";
import { WalError } from "../../../src/etcd/wal/segment.ts";
import fc from "../../support/fast-check.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { flipBit, PAGE_BYTES } from "./damage.ts";

const [MEMBER, TERM] = [1n as MemberId, 2 as Term];
/** The log is compacted at COMPACTED and ends at LAST; the store is committed up to APPLIED. */
const [COMPACTED, APPLIED, LAST] = [40, 60, 70];

const TARGETS = ["database", "wal", "snapshot"] as const;
const KINDS = ["bit flip", "zeroed page", "truncation"] as const;
type Target = (typeof TARGETS)[number];
type Kind = (typeof KINDS)[number];

test("a bit flip, zeroed page or truncation in the database, WAL or snapshot never yields a wrong value", async (context) => {
  const folder = folderOf(context);
  const states = await writeMember(join(folder, "member"));
  await writeFollower(join(folder, "follower"), readFileSync(join(folder, "member/snap/db")));
  const counts = new Map<string, number>();
  const trial = join(folder, "trial");
  await fc.assert(
    fc.property(fc.noBias(fc.noShrink(fc.nat())), async (seed) => {
      const prng = new Prng(seed);
      const [target, kind] = [pick(prng, [...TARGETS, "database" as const]), pick(prng, KINDS)];
      rmSync(trial, { recursive: true, force: true });
      cpSync(join(folder, target === "snapshot" ? "follower" : "member"), trial, { recursive: true });
      const reachesTail = corrupt(fileOf(trial, target, prng), kind, prng) && isLastSegmentChanged(folder, target);
      const outcome = await outcomeOf(trial, states, target === "snapshot" ? APPLIED : LAST);
      assert.ok(outcome !== "tail lost" || reachesTail, `${kind} in the ${target} lost entries`);
      counts.set(`${target}, ${kind}: ${outcome}`, (counts.get(`${target}, ${kind}: ${outcome}`) ?? 0) + 1);
    }),
    { numRuns: 200 },
  );
  for (const [name, count] of [...counts].sort()) context.diagnostic(`${name}: ${count}`);
  for (const target of TARGETS)
    for (const kind of KINDS) assert.ok(counts.has(`${target}, ${kind}: rejected`), `${target}, ${kind}`);
  assert.ok([...counts.keys()].some((name) => name.endsWith("intact")));
});

test("a received snapshot that is corrupt or has the wrong index is rejected, and the follower keeps its store", async (context) => {
  const folder = folderOf(context);
  await writeMember(join(folder, "member"));
  const whole = readFileSync(join(folder, "member/snap/db"));
  const damaged = Buffer.from(whole.toString("latin1").replaceAll("entry 59 ", "entry 58 "), "latin1");
  const follower = await open(join(folder, "follower"));
  for (const [bytes, index] of [
    [damaged, APPLIED],
    [whole.subarray(0, 3 * PAGE_BYTES), APPLIED],
    [whole, APPLIED + 1],
  ] as const) {
    const receiver = await follower.receiveSnapshot(baseOf(index), bytes.length);
    await receiver.write(bytes);
    await assert.rejects(receiver.finish(), DamageError);
    assert.deepEqual(readdirSync(join(folder, "follower/snap")).sort(), ["db", "db-lock"]);
  }
  await follower.close();
});

/** Opens the member and classifies the outcome. Fails if it holds anything that was not written. */
async function outcomeOf(folder: string, states: ReadonlyMap<number, string>, last: number): Promise<string> {
  let storage: Storage;
  try {
    storage = await open(folder);
  } catch (error) {
    if (error instanceof WalError || error instanceof BackendError) return "rejected";
    throw error;
  }
  const [begins, applied] = [storage.base?.index ?? 0, storage.buffer.appliedIndex];
  const ends = begins + storage.entries.length;
  assert.ok(begins <= applied && applied <= ends, "the log continues the store");
  assert.deepEqual([storage.buffer.durableBase, stateOf(storage)], [baseOf(applied), states.get(applied)]);
  assert.deepEqual(storage.hardState, { term: TERM, vote: MEMBER, commit: ends });
  for (const [at, entry] of storage.entries.entries())
    assert.deepEqual({ ...entry, data: Buffer.from(entry.data) }, entryOf(begins + 1 + at));
  // Keep writing: a corrupt free list shows only when pages are reused.
  for (let index = applied + 1; index <= LAST; index++) await apply(storage, index, index % 4 === 0);
  await storage.buffer.flush();
  assert.equal(stateOf(storage), states.get(LAST));
  await storage.close();
  return ends === last ? "intact" : "tail lost";
}

/** Returns whether the file is all zeros or cut off from the corruption on, which a crash can also cause. */
function corrupt(path: string, kind: Kind, prng: Prng): boolean {
  const file = readFileSync(path);
  const page = prng.below(Math.ceil(file.length / PAGE_BYTES)) * PAGE_BYTES;
  const end = Math.min(page + PAGE_BYTES, file.length);
  // Half of the flips hit the start of a page, where LMDB keeps its metadata.
  const at = page + prng.below(Math.min(end - page, pick(prng, [168, PAGE_BYTES])));
  if (kind === "bit flip") flipBit(file, at, prng.below(8));
  if (kind === "zeroed page") file.fill(0, page, end);
  writeFileSync(path, kind === "truncation" ? file.subarray(0, pick(prng, [at, page])) : file);
  return kind === "truncation" || (kind === "zeroed page" && end === file.length);
}

function isLastSegmentChanged(folder: string, target: Target): boolean {
  if (target !== "wal") return false;
  const name = join("wal", readdirSync(join(folder, "member/wal")).sort().at(-1) ?? "");
  return !readFileSync(join(folder, "member", name)).equals(readFileSync(join(folder, "trial", name)));
}

function fileOf(folder: string, target: Target, prng: Prng): string {
  if (target === "database") return join(folder, "snap/db");
  const [directory, ending] = target === "wal" ? ["wal", ".wal"] : ["snap", ".received"];
  const names = readdirSync(join(folder, directory)).filter((name) => name.endsWith(ending));
  return join(folder, directory, pick(prng, names.sort()));
}

/** Returns the store's contents after each entry. */
async function writeMember(folder: string): Promise<ReadonlyMap<number, string>> {
  const storage = await open(folder);
  const states = new Map<number, string>();
  for (let index = 2; index <= LAST; index++) {
    await append(storage, {
      hardState: { term: TERM, vote: MEMBER, commit: index as LogIndex },
      entries: [entryOf(index)],
    });
    await apply(storage, index, index % 4 === 0 && index <= APPLIED);
    states.set(index, stateOf(storage));
    if (index === COMPACTED) await new Promise((resolve) => storage.compact(null, resolve));
  }
  // Keep the database as it is now, because closing would commit the last entries.
  const store = readFileSync(join(folder, "snap/db"));
  await storage.close();
  writeFileSync(join(folder, "snap/db"), store);
  assert.ok(readdirSync(join(folder, "wal")).length > 1);
  return states;
}

/** Creates a follower that stopped after recording the leader's snapshot in the WAL, but before installing it. */
async function writeFollower(folder: string, snapshot: Uint8Array): Promise<void> {
  const storage = await open(folder);
  const receiver = await storage.receiveSnapshot(baseOf(APPLIED), snapshot.length);
  await receiver.write(snapshot);
  const hardState = { term: TERM, vote: MEMBER, commit: APPLIED as LogIndex };
  await append(storage, { snapshot: await receiver.finish(), hardState, entries: [] });
  await storage.close();
}

/** Puts, overwrites and deletes across the buckets, sometimes with a value that needs overflow pages. */
async function apply({ buffer }: Storage, index: number, commits: boolean): Promise<void> {
  for (let n = 0; n < 4; n++)
    buffer.put("key", Uint8Array.of(index, n), Buffer.alloc(index % 15 === n ? 5000 : 150, `entry ${index} `));
  if (index % 2 === 0) buffer.delete("key", Uint8Array.of(index / 2, 1));
  for (const bucket of BUCKETS.slice(1))
    buffer.put(bucket, Uint8Array.of(index % 7), Buffer.from(`${bucket} ${index}`));
  buffer.applied(baseOf(index));
  if (commits) await buffer.flush();
}

async function open(folder: string): Promise<Storage> {
  const disk = nodeDisk(folder);
  await disk.makeDirectory(".");
  return openStorage({
    disk,
    identity: { cluster: 1n as ClusterId, member: MEMBER },
    bootstrap: { base: baseOf(1), members: [] },
    clock: nodeClock,
    openBackend: (name) => openLmdbBackend(join(folder, name)),
    verifySnapshot: (name) => verifyLmdbFile(join(folder, name)),
    failed: (error) => assert.fail(error),
    segmentMaxBytes: 5 * PAGE_BYTES,
    preallocateBytes: 0,
    commitMs: 3_600_000,
  });
}

function append(storage: Storage, batch: WalBatch): Promise<void> {
  return new Promise((resolve, reject) =>
    storage.append(batch, (error) => (error === null ? resolve() : reject(error))),
  );
}

function stateOf({ buffer }: Storage): string {
  const parts = BUCKETS.flatMap((bucket) =>
    buffer.range(bucket, {}).flatMap(({ key, value }) => [Buffer.from(bucket), key, value]),
  );
  return Buffer.concat(parts).toString("latin1");
}

function entryOf(index: number): Entry {
  return { index: index as LogIndex, term: TERM, kind: "normal", data: Buffer.alloc(400, `command ${index} `) };
}

function baseOf(index: number): LogBase {
  return { index: index as LogIndex, term: TERM, configuration: { voters: [MEMBER], learners: [] } };
}

function pick<Item>(prng: Prng, items: readonly Item[]): Item {
  return items[prng.below(items.length)] as Item;
}

function folderOf(context: TestContext): string {
  const folder = temporaryFolder(context);
  return folder;
}
