/**
 * In-process backup and restore: round trips through etcd's buckets, and failed restores that leave no files behind.
 */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import { type Change, DamageError } from "../../../src/etcd/backend/backend.ts";
import { openLmdbBackend } from "../../../src/etcd/backend/lmdb.ts";
import { readBackup, summaryOfFile } from "../../../src/etcd/backup/file.ts";
import { backupOf } from "../../../src/etcd/backup/save.ts";
import { type AddRow, boltFileOf } from "../../../src/etcd/bolt/write.ts";
import { EnvironmentError } from "../../../src/etcd/boot/environment.ts";
import { ConfigError } from "../../../src/etcd/config/flags.ts";
import type { LogBase } from "../../../src/etcd/model.ts";
import { revisionKey } from "../../../src/etcd/mvcc/revision-key.ts";
import { type Restored, restore } from "../../../src/etcd/restore/restore.ts";
import { AlarmMember, AlarmType } from "../../../src/proto/gen/etcdserverpb.ts";
import { Lease } from "../../../src/proto/gen/leasepb.ts";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { temporaryFolder } from "../../support/resources.ts";
import { smallDisk, whyNoSmallDisk } from "../../support/small-disk.ts";
import { damageAt, flipBit } from "../backend/damage.ts";

type Rows = Readonly<Record<string, readonly (readonly [key: string | Uint8Array, value: string | Uint8Array])[]>>;

function folderOf(context: TestContext): string {
  const folder = temporaryFolder(context);
  return folder;
}

function put(revision: number, key: string, value = "v"): readonly [Uint8Array, Uint8Array] {
  const change = { key: Buffer.from(key), createRevision: revision, modRevision: revision, version: 1 };
  return [
    revisionKey(revision, 0, false),
    KeyValue.encode({ ...change, value: Buffer.from(value), lease: 0n } as never),
  ];
}

/** Writes a backup file with these bbolt buckets and a trailing SHA-256, as `snapshot save` does. */
async function write(path: string, rows: Rows): Promise<void> {
  const buckets = Object.entries(rows).map(([name, all]) => ({
    name,
    *rows(add: AddRow) {
      for (const [key, value] of all)
        add(Buffer.concat([Buffer.from(key), Buffer.from(value)]), Buffer.from(key).length);
      yield;
    },
  }));
  const file = await boltFileOf(buckets);
  await writeWithSum(path, file.read());
}

async function writeWithSum(path: string, pieces: AsyncIterable<Uint8Array>): Promise<void> {
  const all: Uint8Array[] = [];
  for await (const piece of pieces) all.push(piece);
  const bytes = Buffer.concat(all);
  writeFileSync(path, Buffer.concat([bytes, createHash("sha256").update(bytes).digest()]));
}

async function read(path: string): Promise<Rows> {
  return readBackup(path, "required", async ({ contents }) => {
    const rows: Record<string, [string, string][]> = {};
    for (const bucket of await contents.buckets()) {
      rows[bucket] = [];
      for await (const slice of contents.rows(bucket))
        for (const { key, value } of slice) rows[bucket]?.push([latin(key), latin(value)]);
    }
    return rows;
  });
}

const latin = (bytes: string | Uint8Array): string => Buffer.from(bytes).toString("latin1");
/** Converts rows to latin-1 strings, as `read` returns them. */
const inLatin = (rows: Rows[string]): Rows[string] => rows.map(([key, value]) => [latin(key), latin(value)]);

async function saveStore(dataDir: string, path: string): Promise<void> {
  const backend = await openLmdbBackend(join(dataDir, "member", "snap", "db"));
  const backup = await backupOf(backend.view(), async () => {});
  await writeWithSum(path, backup.read());
  backup.close();
  await backend.close();
}

interface Options {
  readonly flags?: Readonly<Record<string, string>>;
  readonly skipHashCheck?: boolean;
  readonly bumpRevision?: number;
}

function restoreTo(dataDir: string, path: string, options: Options = {}): Promise<Restored> {
  const { flags, skipHashCheck = false, bumpRevision = 0 } = options;
  const all = Object.entries({ "data-dir": dataDir, ...flags }).map(([flag, value]) => [flag, [value]] as const);
  return restore(path, { flags: new Map(all), skipHashCheck, bumpRevision });
}

/** A backup of a cluster that was itself restored with its revision bumped to 1000, and has had no writes since. */
const BUMPED = {
  alarm: [[AlarmMember.encode({ memberId: 7n, alarm: AlarmType.NOSPACE }), ""]],
  auth: [
    ["authEnabled", Uint8Array.of(1)],
    ["authRevision", Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 5)],
  ],
  authRoles: [["root", "r"]],
  authUsers: [
    ["alice", "a"],
    ["root", "b"],
  ],
  cluster: [["clusterVersion", "3.5.0"]],
  key: [put(2, "a"), put(3, "b"), [revisionKey(1000, 0, false), ""]],
  lease: [[Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 9), Lease.encode({ id: 9n, ttl: 60, remainingTtl: 5 })]],
  members: [["8e9e05c52164694d", "{}"]],
  meta: [
    ["finishedCompactRev", revisionKey(2, 0, false)],
    ["scheduledCompactRev", revisionKey(1000, 0, false)],
    ["term", Uint8Array.of(0, 0, 0, 0, 0, 0, 0, 4)],
  ],
  what_comes_later: [["x", "y"]],
} satisfies Rows;

test("restored data survives another backup; membership and metadata are the new cluster's own", async (context) => {
  const folder = folderOf(context);
  const [first, second, dataDir] = ["first", "second", "data"].map((name) => join(folder, name)) as [
    string,
    string,
    string,
  ];
  await write(first, BUMPED);
  assert.deepEqual(await restoreTo(dataDir, first), { dataDir, revision: 1000 });
  await saveStore(dataDir, second);
  const { cluster, meta, members, members_removed, ...rows } = await read(second);
  for (const [bucket, kept] of Object.entries(rows))
    assert.deepEqual(kept, inLatin(BUMPED[bucket as keyof typeof BUMPED]), bucket);
  assert.deepEqual(Object.keys(rows), ["alarm", "auth", "authRoles", "authUsers", "key", "lease"]);
  assert.deepEqual(
    [cluster, members, members_removed, meta?.map(([name]) => name)],
    [
      [["clusterVersion", "3.7.0"]],
      [],
      [],
      ["consistent_index", "finishedCompactRev", "scheduledCompactRev", "storageVersion", "term"],
    ],
  );
  assert.deepEqual(meta?.slice(1, 3), inLatin(BUMPED.meta.slice(0, 2)));
});

test("each revision bump adds to the backup's newest revision", async (context) => {
  const folder = folderOf(context);
  const path = join(folder, "snap");
  await write(path, BUMPED);
  for (const [name, revision] of [
    ["a", 1500],
    ["b", 2000],
  ] as const) {
    assert.equal((await restoreTo(join(folder, name), path, { bumpRevision: 500 })).revision, revision);
    await saveStore(join(folder, name), path);
    const { key = [], meta } = await read(path);
    assert.deepEqual([key.length, key.at(-1)], [3, [latin(revisionKey(revision, 0, false)), ""]]);
    assert.equal(meta?.[2]?.[1], latin(revisionKey(revision, 0, false)));
    assert.deepEqual((await summaryOfFile(path)).revision, revision);
  }
});

test("a failed restore reports its cause and leaves no files", async (context) => {
  const folder = folderOf(context);
  const path = join(folder, "snap");
  const dataDir = join(folder, "data");
  await write(path, BUMPED);
  const whole = readFileSync(path);
  const rejects = async (reason: RegExp, bytes: Uint8Array = whole, options: Options = {}): Promise<void> => {
    writeFileSync(path, bytes);
    await assert.rejects(restoreTo(dataDir, path, options), (error: Error) => {
      assert.match(error.message, reason);
      return error instanceof EnvironmentError || error instanceof ConfigError;
    });
    assert.deepEqual(readdirSync(folder), ["snap"]);
  };
  const skipHash = { skipHashCheck: true };
  const [damaged, sum] = [Buffer.from(whole), whole.subarray(-32)];
  damaged.writeUInt8(1, 5000);
  await rejects(/snap: damaged: sha256 mismatch$/, damaged);
  await rejects(/snap: no trailing SHA-256: .* --skip-hash-check to restore it anyway$/, whole.subarray(0, -32));
  await rejects(/snap: truncated: \d+ of \d+ bytes$/, whole.subarray(0, -4128), skipHash);
  await rejects(/snap: empty$/, Buffer.alloc(0), skipHash);
  await rejects(/snap: damaged: not an LMDB database \(meta page 0\)$/, sum, skipHash);
  await rejects(/^--wal-dir: not supported; the WAL is always in --data-dir$/, whole, { flags: { "wal-dir": "x" } });
  await rejects(/^--initial-cluster has no entry for --name n2/, whole, {
    flags: { name: "n2", "initial-cluster": "n1=http://127.0.0.1:1" },
  });
  const rejectsRows = async (reason: RegExp, rows: Rows): Promise<void> => {
    await write(path, { ...BUMPED, ...rows });
    await rejects(reason, readFileSync(path));
  };
  await rejectsRows(/snap: a key in bucket auth is longer than 1000 bytes$/, {
    authUsers: [["a".repeat(1001), ""]],
  });
  for (const row of [[put(2, "a")[0], "no message"], put(2, ""), ["short", put(2, "a")[1]]] as const)
    await rejectsRows(/snap: damaged: record [0-9a-f]+ of bucket key is not a valid key-value$/, { key: [row] });
  await assert.rejects(restoreTo(dataDir, join(folder, "absent")), /ENOENT/);
  await assert.rejects(
    restoreTo(dataDir, folder),
    /: is a directory; the database of a data directory is member\/snap\/db$/,
  );
  assert.deepEqual(readdirSync(folder), ["snap"]);
});

test("restore rejects a non-empty directory, accepts an empty one, and keeps it after a failure", async (context) => {
  const folder = folderOf(context);
  const [path, dataDir] = [join(folder, "snap"), join(folder, "data")];
  await write(path, BUMPED);
  mkdirSync(dataDir);
  await assert.rejects(restoreTo(dataDir, path, { skipHashCheck: false, flags: { name: "=" } }));
  await assert.rejects(restoreTo(dataDir, join(folder, "absent")));
  assert.deepEqual(readdirSync(dataDir), []);
  await restoreTo(dataDir, path);
  assert.deepEqual(readdirSync(dataDir), ["member"]);
  writeFileSync(join(folder, "file"), "");
  for (const taken of ["data", "file"])
    await assert.rejects(restoreTo(join(folder, taken), path), /is not empty: choose another --data-dir|ENOTDIR/);
  assert.deepEqual([readdirSync(dataDir), readFileSync(join(folder, "file"), "utf8")], [["member"], ""]);
});

test("restore accepts a new volume, and leaves its lost+found alone, also after a failure", async (context) => {
  const folder = folderOf(context);
  const [path, volume, other] = ["snap", "volume", "other"].map((name) => join(folder, name));
  await write(path, { ...BUMPED, key: [put(2, "")] });
  mkdirSync(join(volume, "lost+found"), { recursive: true });
  writeFileSync(join(volume, "lost+found", "#12"), "kept");
  await assert.rejects(restoreTo(volume, path), /is not a valid key-value/);
  assert.deepEqual(readdirSync(volume), ["lost+found"]);
  await write(path, BUMPED);
  await restoreTo(volume, path);
  assert.deepEqual(readdirSync(volume), ["lost+found", "member"]);
  assert.equal(readFileSync(join(volume, "lost+found", "#12"), "utf8"), "kept");
  await assert.rejects(restoreTo(volume, path), /is not empty/);
  mkdirSync(other);
  writeFileSync(join(other, "lost+found"), "a file");
  await assert.rejects(restoreTo(other, path), /is not empty/);
});

test("a restore on a full disk reports it and frees the space that it used", {
  skip: whyNoSmallDisk,
}, async (context) => {
  const path = join(folderOf(context), "snap");
  await write(path, { key: Array.from({ length: 40 }, (_, i) => put(i + 2, `k${i}`, "v".repeat(1024 ** 2))) });
  const disk = smallDisk(24);
  context.after(() => disk.end());
  const dataDir = join(disk.folder, "data");
  for (const full of [false, true]) {
    if (full) disk.resize(1);
    await assert.rejects(
      restoreTo(dataDir, path),
      new EnvironmentError(`no space is left on the disk of ${dataDir}: nothing was restored`),
    );
    assert.deepEqual(readdirSync(disk.folder), []);
  }
});

test("a backup is a point-in-time copy, despite concurrent commits and defragmentation", async (context) => {
  const folder = folderOf(context);
  const backend = await openLmdbBackend(join(folder, "db"));
  let revision = 1;
  const commit = async (count: number): Promise<void> => {
    const changes: Change[] = [];
    for (let i = 0; i < count; i++) {
      const [key, value] = put(++revision, `k${revision}`, "v".repeat(revision % 900));
      changes.push({ bucket: "key", key, value });
      if (i % 3 === 0 && revision > count)
        changes.push({ bucket: "key", key: revisionKey(revision - count, 0, false), value: null });
    }
    await backend.commit(changes, baseOf(revision)).visible;
  };
  await commit(1000);
  await commit(1000);
  const rows = backend.range("key", {}).map(({ key, value }) => [latin(key), latin(value)]);
  let turns = 0;
  const backup = await backupOf(backend.view(), async () => {
    turns++;
    if (turns % 5 === 0) await backend.defragment();
    await commit(100);
  });
  const path = join(folder, "snap");
  await writeWithSum(path, backup.read());
  assert.ok(turns > 10, `${turns} turns`);
  assert.deepEqual((await read(path))["key"], rows);
  assert.equal(statSync(path).size, backup.bytes + 32);
  backup.close();
  const unread = await backupOf(backend.view(), async () => {});
  await backend.close();
  await assert.rejects(writeWithSum(path, unread.read()), /^BackendError: the store was closed/);
  unread.close();
});

for (const [size, padding] of [
  ["small", 100],
  ["large", 10_000],
] as const)
  test(`a backup counts its pages without reading a ${size} value, and never sends a damaged one`, async (context) => {
    const path = join(folderOf(context), "db");
    const backend = await openLmdbBackend(path);
    const changes = Array.from({ length: 600 }, (_, n): Change => {
      const [key, value] = put(2 + n, `k${n}`, `value-${n}.`.padEnd(padding));
      return { bucket: "key", key, value };
    });
    await backend.commit(changes, baseOf(1)).durable;
    damageAt(path, "value-500.", (file, at) => flipBit(file, at));
    const backup = await backupOf(backend.view(), async () => {});
    const sent: Uint8Array[] = [];
    await assert.rejects(async () => {
      for await (const piece of backup.read()) sent.push(piece);
    }, DamageError);
    const bytes = Buffer.concat(sent);
    assert.deepEqual([bytes.includes("value-100."), bytes.includes("alue-500.")], [true, false]);
    backup.close();
    await backend.close();
  });

function baseOf(index: number): LogBase {
  return { index: index as LogIndex, term: 1 as Term, configuration: { voters: [1n as MemberId], learners: [] } };
}
