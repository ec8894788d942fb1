/** `snapshot save` and `snapshot status`: golden output, atomic saving, and invalid files. */
import assert from "node:assert/strict";
import { execFile, execFileSync, spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { closeSync, lstatSync, openSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, beforeEach, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import { SnapshotResponse } from "../../src/proto/gen/etcdserverpb.ts";
import { Maintenance } from "../../src/proto/gen/rpc.ts";
import { type FakeMember, startMember } from "../client/member.ts";
import { RELEASES, runTool } from "../support/etcd-tools.ts";
import { temporaryFolder } from "../support/resources.ts";

import { startWithFixedIds } from "./fixed-ids.ts";
import { goEtcdctl, NO_GO_ETCDCTL } from "./go-etcdctl.ts";
import { etcdctl, type Result } from "./world.ts";

const MAIN = fileURLToPath(new URL("../../src/etcdctl/main.js", import.meta.url));
const NEWEST = RELEASES.at(-1)!;
const STORE = Uint8Array.from({ length: 6 * 4096 }, (_, i) => i * 7);
const SUM = new Uint8Array(createHash("sha256").update(STORE).digest());

let folder = "";
let path = "";
let member: FakeMember;
/** The chunks that the fake member sends. */
let blobs: readonly Uint8Array[] = [];
let streamError: GrpcError | null = null;
/** Gets the function that ends a stream whose chunks have been sent. */
let onSent: (end: () => void) => void;

before(async () => {
  member = await startMember((server) => {
    server.streaming(Maintenance.Snapshot, (stream) => {
      stream.receive({
        message() {
          for (const blob of blobs) stream.send(SnapshotResponse.create({ blob }));
          onSent(() => stream.end(streamError ?? undefined));
        },
        ended() {},
        cancelled() {},
      });
    });
  });
});
after(() => member.close());
beforeEach(() => {
  folder = temporaryFolder();
  path = join(folder, "snap.db");
  blobs = [STORE.subarray(0, 5000), STORE.subarray(5000), SUM];
  streamError = null;
  onSent = (end) => end();
});

/** Removes the test's folder afterwards. */
function clean(context: { after(end: () => void): void }): void {
  const made = folder;
  context.after(() => rmSync(made, { recursive: true, force: true }));
}

const save = (endpoint = member.endpoint): Promise<Result> => etcdctl(endpoint, ["snapshot", "save", path]);
const failure = (message: string, exit: number): Result => ({ exit, stdout: "", stderr: `Error: ${message}\n` });

test("save leaves the store and its SHA-256 in the file, and nothing else", {
  skip: NO_GO_ETCDCTL,
}, async (context) => {
  clean(context);
  const expected = await goEtcdctl(member.endpoint, ["snapshot", "save", path]);
  rmSync(path);
  assert.deepEqual(await save(), expected);
  assert.deepEqual(readdirSync(folder), ["snap.db"]);
  assert.ok(readFileSync(path).equals(Buffer.concat([STORE, SUM])));
});

for (const [kind, release] of [...RELEASES.map((each) => ["etcd", each] as const), ["etcd-ts", NEWEST] as const]) {
  const title = kind === "etcd" ? release.title : kind;
  test(`status prints what etcdutl prints for a snapshot of ${title}`, {
    skip: release.skip || NEWEST.skip,
  }, async (context) => {
    clean(context);
    const { endpoint } = await startWithFixedIds(context, kind, [], release.server);
    await etcdctl(endpoint, ["put", "k", "v"]);
    await save(endpoint);
    for (const format of ["simple", "json", "table"]) {
      const args = ["snapshot", "status", path, "-w", format];
      assert.deepEqual(await etcdctl(endpoint, args), { exit: 0, stdout: runTool(NEWEST.tool, ...args), stderr: "" });
    }
  });
}

test("an incomplete or corrupt snapshot is discarded, and an existing file is kept", async (context) => {
  clean(context);
  writeFileSync(path, "the one before");
  const damaged = STORE.slice();
  damaged[777] = 1;
  const cases: readonly (readonly [readonly Uint8Array[], GrpcError | null, string])[] = [
    [[damaged, SUM], null, "the snapshot was corrupted in transit: sha256 mismatch"],
    [[STORE], null, `sha256 checksum not found [bytes: ${STORE.length}]`],
    [[STORE.subarray(0, 9)], new GrpcError(StatusCode.UNKNOWN, "EIO: i/o error, read"), "EIO: i/o error, read"],
  ];
  for (const [sent, error, message] of cases) {
    blobs = sent;
    streamError = error;
    assert.deepEqual(await save(), failure(message, 5));
    assert.deepEqual(readdirSync(folder), ["snap.db"]);
  }
  assert.equal(readFileSync(path, "utf8"), "the one before");
});

/** Keeps the next stream open, and resolves with the function that ends it. */
function holdNextStream(): Promise<() => void> {
  return new Promise((resolve) => {
    onSent = resolve;
  });
}

test("a save leaves a whole snapshot while another one to the same name is under way", async (context) => {
  clean(context);
  const first = save();
  const endFirst = await holdNextStream();
  blobs = [Buffer.from("the start of another")];
  const second = save();
  const endSecond = await holdNextStream();
  assert.equal(readdirSync(folder).length, 2);
  endFirst();
  assert.equal((await first).exit, 0);
  endSecond();
  assert.equal((await second).exit, 5);
  assert.deepEqual(readdirSync(folder), ["snap.db"]);
  assert.ok(readFileSync(path).equals(Buffer.concat([STORE, SUM])));
});

test("a terminated save leaves no file", async (context) => {
  clean(context);
  const child = spawn(process.execPath, [MAIN, "--endpoints", member.endpoint, "snapshot", "save", path]);
  await holdNextStream();
  child.kill("SIGTERM");
  assert.deepEqual(await once(child, "exit"), [5, null]);
  assert.deepEqual(readdirSync(folder), []);
});

test("save replaces neither a pipe, nor a link to one or to its own output", async (context) => {
  clean(context);
  execFileSync("mkfifo", [join(folder, "pipe")]);
  symlinkSync("pipe", join(folder, "link"));
  for (const name of ["pipe", "link"]) {
    path = join(folder, name);
    assert.deepEqual(await save(), failure(`${path} is not a regular file`, 5));
    assert.equal(lstatSync(path).isFile(), false);
  }
  path = join(folder, "stdout");
  symlinkSync("output", path);
  const output = openSync(join(folder, "output"), "w");
  const args = [MAIN, "--endpoints", member.endpoint, "snapshot", "save", path];
  const child = spawn(process.execPath, args, { stdio: ["ignore", output, "ignore"] });
  closeSync(output);
  assert.deepEqual(await once(child, "exit"), [5, null]);
  assert.ok(lstatSync(path).isSymbolicLink());
  assert.equal((await save()).exit, 0, "a link to any other file is replaced");
});

test("save refuses its standard output under every name, and prints nothing there", async (context) => {
  clean(context);
  for (const name of ["-", "/dev/fd/1"]) {
    const args = [MAIN, "--endpoints", member.endpoint, "snapshot", "save", name];
    const saving = promisify(execFile)(process.execPath, args, { cwd: folder });
    await assert.rejects(saving, {
      code: 5,
      stdout: "",
      stderr: /^Error: .*(standard output|not a regular file).*\n$/,
    });
  }
  assert.deepEqual(readdirSync(folder), []);
});

test("save reports invalid arguments and file errors", async (context) => {
  clean(context);
  const two = "127.0.0.1:1,127.0.0.1:2";
  const many = "snapshot must be requested to one selected node, not multiple [127.0.0.1:1 127.0.0.1:2]";
  assert.deepEqual(await save(two), failure(many, 5));
  assert.deepEqual(
    await etcdctl(member.endpoint, ["snapshot", "save"]),
    failure("snapshot save expects one argument", 128),
  );
  path = join(folder, "absent", "snap.db");
  const { exit, stderr } = await save();
  assert.deepEqual([exit, /ENOENT.*snap\.db\.[\da-f]{8}\.part/.test(stderr)], [5, true], stderr);
});

test("status reports a missing, empty or corrupt file", async (context) => {
  clean(context);
  const status = (): Promise<Result> => etcdctl(member.endpoint, ["snapshot", "status", path]);
  const absent = await status();
  assert.deepEqual([absent.exit, /ENOENT/.test(absent.stderr)], [1, true]);
  writeFileSync(path, Buffer.concat([STORE, STORE.subarray(0, 32)]));
  assert.deepEqual(await status(), failure(`${path}: damaged: sha256 mismatch`, 1));
  writeFileSync(path, "");
  assert.deepEqual(await status(), failure(`${path}: empty`, 1));
  writeFileSync(path, Buffer.concat([STORE, SUM]));
  assert.deepEqual(await status(), failure(`${path}: damaged: not an LMDB database (meta page 0)`, 1));
  const bare = await etcdctl(member.endpoint, ["snapshot", "status"]);
  assert.deepEqual(bare, failure("snapshot status requires exactly one argument", 128));
});
