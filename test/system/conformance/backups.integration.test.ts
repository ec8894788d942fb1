/** A backup must leave no files on the member's disk, however it ends. Uses a real process on a small tmpfs. */
import assert from "node:assert/strict";
import { closeSync, fstatSync, ftruncateSync, openSync, readdirSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { statfs } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { EtcdClient } from "../../../src/client/client.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { type SmallDisk, smallDisk, whyNoSmallDisk } from "../../support/small-disk.ts";

const MEBIBYTE = 1024 ** 2;
const PAGE_BYTES = 4096;
const FAST_TIMING = ["--heartbeat-interval=20", "--election-timeout=200"];
const needsSmallDisk = { skip: whyNoSmallDisk };

interface Fixture {
  readonly disk: SmallDisk;
  readonly server: ServerProcess;
  /** Lists the files in the member's `snap` directory. */
  readonly snapshotFiles: () => readonly string[];
  readonly freeBytes: () => Promise<number>;
  /** Fills the disk with a filler file until only `bytes` are free. */
  readonly leaveFree: (bytes: number) => void;
  readonly client: () => EtcdClient;
}

/** Starts a member with a store of about 8 MiB. */
async function setUp(context: TestContext): Promise<Fixture> {
  const [clientPort = 0] = await freePorts(context, 1);
  const disk = smallDisk(64);
  const server = new ServerProcess(context, { clientPort, folder: disk.folder, flags: FAST_TIMING });
  context.after(() => disk.end());
  const client = (): EtcdClient => {
    const options = { network: nodeStreams, clock: nodeClock, prng: new Prng(1), timeoutMs: 60_000 };
    const made = new EtcdClient({ ...options, endpoints: [server.endpoint], pinned: true });
    context.after(() => made.close());
    return made;
  };
  const freeBytes = async (): Promise<number> => {
    const { bavail, bsize } = await statfs(disk.folder);
    return bavail * bsize;
  };
  server.start();
  await server.ready();
  const { kv } = client();
  for (let i = 0; i < 8; i++) await kv.put({ key: Buffer.from(`k${i}`), value: new Uint8Array(MEBIBYTE) });
  return {
    disk,
    server,
    snapshotFiles: () => readdirSync(join(server.dataDirectory, "member", "snap")),
    freeBytes,
    leaveFree: (bytes) => fill(join(disk.folder, "filler"), bytes),
    client,
  };
}

function fill(path: string, freeBytes: number): void {
  rmSync(path, { force: true });
  const file = openSync(path, "w");
  try {
    for (;;) writeSync(file, new Uint8Array(PAGE_BYTES));
  } catch (error) {
    assert.equal((error as NodeJS.ErrnoException).code, "ENOSPC");
  }
  ftruncateSync(file, fstatSync(file).size - freeBytes);
  closeSync(file);
}

test(
  "a backup uses no disk space however it ends, and works on a nearly full disk",
  needsSmallDisk,
  async (context) => {
    const { server, snapshotFiles, freeBytes, leaveFree, client } = await setUp(context);
    // Restart, so that all writes are in the store and the WAL needs little space.
    await server.kill("SIGTERM");
    server.start();
    await server.ready();
    leaveFree(4 * MEBIBYTE);
    const free = await freeBytes();
    /** Starts a backup that stalls after its first chunk. */
    const startStalledBackup = async (): Promise<{
      readonly abort: () => void;
      readonly finished: Promise<unknown>;
    }> => {
      let abort = (): void => {};
      const held = new Promise<void>((_, reject) => {
        abort = () => reject(new Error("enough"));
      });
      let finished: Promise<unknown> = Promise.resolve();
      await new Promise<void>((resolve) => {
        const take = (): Promise<void> => {
          resolve();
          return held;
        };
        finished = client()
          .maintenance.snapshot(take)
          .catch((error: Error) => error);
      });
      assert.deepEqual(snapshotFiles(), ["db", "db-lock"]);
      // Allow for WAL growth in the meantime.
      assert.ok((await freeBytes()) > free - 2 * MEBIBYTE);
      return { abort, finished };
    };
    let bytes = 0;
    await client().maintenance.snapshot(async (chunk) => {
      bytes += chunk.length;
    });
    assert.ok(bytes > 8 * MEBIBYTE);
    const first = await startStalledBackup();
    first.abort();
    await first.finished;
    for (const signal of ["SIGKILL", "SIGTERM"] as const) {
      const { finished } = await startStalledBackup();
      await server.kill(signal);
      await finished;
      server.start();
      await server.ready();
    }
  },
);

test(
  "leftover snapshot files on a full disk are removed at startup; a disk full of other files is a clear error",
  needsSmallDisk,
  async (context) => {
    const { server, snapshotFiles, leaveFree, client } = await setUp(context);
    const copies = ["0000000000000007-0000000000000002.snap", "making.tmp", "receiving.tmp"];
    const folder = join(server.dataDirectory, "member", "snap");
    const leaveCopies = (): void => {
      // Before it exits, the member may use some of the space that it has freed by removing the earlier copies.
      leaveFree((copies.length + 1) * MEBIBYTE);
      for (const name of copies) writeFileSync(join(folder, name), new Uint8Array(MEBIBYTE));
      leaveFree(0);
    };
    leaveCopies();
    // The disk has no space for new WAL entries either.
    await assert.rejects(async () => {
      for (;;) await client().kv.put({ key: Buffer.from("k"), value: new Uint8Array(MEBIBYTE) });
    });
    assert.equal(await server.exited(), 69);
    assert.deepEqual(snapshotFiles(), ["db", "db-lock"], "the member removes leftover files before it exits");
    leaveCopies();
    server.start();
    await server.ready();
    assert.deepEqual(snapshotFiles(), ["db", "db-lock"]);
    await server.kill("SIGTERM");
    for (const left of [0, PAGE_BYTES]) {
      // Remove LMDB's lock file, so that LMDB must recreate it. That needs more than the one page that our own lock
      // file takes.
      rmSync(join(folder, "db-lock"), { force: true });
      leaveFree(left);
      const { length } = server.log;
      server.start();
      assert.equal(await server.exited(), 69);
      const lines = server.log.slice(length).split("\n");
      assert.match(lines.at(-2) ?? "", /^etcd-ts: no space left on the disk of \S*\/data: free some space and restart/);
      assert.equal(lines.filter((line) => !line.startsWith("{")).length, 2, "the error is a single line");
    }
    leaveFree(8 * MEBIBYTE);
    server.start();
    await server.ready();
  },
);
