/** What backups leave on the disk of a member that is a process of its own: nothing, however they end. */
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
const QUICK = ["--heartbeat-interval=20", "--election-timeout=200"];
const needsSmallDisk = { skip: whyNoSmallDisk };

interface Bench {
  readonly disk: SmallDisk;
  readonly server: ServerProcess;
  /** What the server keeps beside the log. */
  readonly snapshotFiles: () => readonly string[];
  readonly freeBytes: () => Promise<number>;
  /** A file beside the server's data takes the rest of the disk. */
  readonly leaveFree: (bytes: number) => void;
  readonly client: () => EtcdClient;
}

/** A member with a store of some 8 MiB. */
async function begin(context: TestContext): Promise<Bench> {
  const [clientPort = 0] = await freePorts(context, 1);
  const disk = smallDisk(64);
  const server = new ServerProcess(context, { clientPort, folder: disk.folder, flags: QUICK });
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

function fill(path: string, butBytes: number): void {
  rmSync(path, { force: true });
  const file = openSync(path, "w");
  try {
    for (;;) writeSync(file, new Uint8Array(PAGE_BYTES));
  } catch (error) {
    assert.equal((error as NodeJS.ErrnoException).code, "ENOSPC");
  }
  ftruncateSync(file, fstatSync(file).size - butBytes);
  closeSync(file);
}

test(
  "a backup takes nothing of the disk, however it ends: one that is full will do",
  needsSmallDisk,
  async (context) => {
    const { server, snapshotFiles, freeBytes, leaveFree, client } = await begin(context);
    // Everything written is in the store after that, and the log needs little.
    await server.kill("SIGTERM");
    server.start();
    await server.ready();
    leaveFree(4 * MEBIBYTE);
    const free = await freeBytes();
    /** One that takes a piece and no other. */
    const hold = async (): Promise<{ readonly leave: () => void; readonly over: Promise<unknown> }> => {
      let leave = (): void => {};
      const held = new Promise<void>((_, reject) => {
        leave = () => reject(new Error("enough"));
      });
      let over: Promise<unknown> = Promise.resolve();
      await new Promise<void>((resolve) => {
        const take = (): Promise<void> => {
          resolve();
          return held;
        };
        over = client()
          .maintenance.snapshot(take)
          .catch((error: Error) => error);
      });
      assert.deepEqual(snapshotFiles(), ["db", "db-lock"]);
      // The log may grow beside it.
      assert.ok((await freeBytes()) > free - 2 * MEBIBYTE);
      return { leave, over };
    };
    let bytes = 0;
    await client().maintenance.snapshot(async (piece) => {
      bytes += piece.length;
    });
    assert.ok(bytes > 8 * MEBIBYTE);
    const first = await hold();
    first.leave();
    await first.over;
    for (const signal of ["SIGKILL", "SIGTERM"] as const) {
      const { over } = await hold();
      await server.kill(signal);
      await over;
      server.start();
      await server.ready();
    }
  },
);

test(
  "copies that fill the disk do not keep their member from starting; what else fills it is to be removed first",
  needsSmallDisk,
  async (context) => {
    const { server, snapshotFiles, leaveFree, client } = await begin(context);
    const copies = ["0000000000000007-0000000000000002.snap", "making.tmp", "receiving.tmp"];
    const folder = join(server.dataDirectory, "member", "snap");
    const leaveCopies = (): void => {
      for (const name of copies) writeFileSync(join(folder, name), new Uint8Array(MEBIBYTE));
      leaveFree(0);
    };
    leaveCopies();
    // Its next entries find no room either.
    await assert.rejects(async () => {
      for (;;) await client().kv.put({ key: Buffer.from("k"), value: new Uint8Array(MEBIBYTE) });
    });
    assert.equal(await server.exited(), 69);
    assert.deepEqual(snapshotFiles(), ["db", "db-lock"], "it makes room before it gives up");
    leaveCopies();
    server.start();
    await server.ready();
    assert.deepEqual(snapshotFiles(), ["db", "db-lock"]);
    await server.kill("SIGTERM");
    for (const left of [0, PAGE_BYTES]) {
      // LMDB makes it anew, and needs more than the page that our lock takes.
      rmSync(join(folder, "db-lock"), { force: true });
      leaveFree(left);
      const { length } = server.log;
      server.start();
      assert.equal(await server.exited(), 69);
      const lines = server.log.slice(length).split("\n");
      assert.match(lines.at(-2) ?? "", /^etcd-ts: no space left on the disk of \S*\/data: free some space and restart/);
      assert.equal(lines.filter((line) => !line.startsWith("{")).length, 2, "one line, and nothing behind it");
    }
    leaveFree(8 * MEBIBYTE);
    server.start();
    await server.ready();
  },
);
