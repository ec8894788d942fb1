/** Kept data takes little space, is unchanged, and still starts. */
import assert from "node:assert/strict";
import { linkSync, mkdirSync, readdirSync, readFileSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { makeSparse } from "../../../src/harness/host/sparse.ts";
import { freePorts, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { clientOf, LONG_TIMEOUT, temporaryDirectory } from "../cluster/support.ts";

const MIB = 1024 * 1024;

function allocatedBytes(folder: string): number {
  const names = readdirSync(folder, { recursive: true, encoding: "utf8" });
  return names.reduce((sum, name) => sum + statSync(join(folder, name)).blocks * 512, 0);
}

test("a file keeps every byte, wherever its last nonzero one is", async (t) => {
  const file = join(temporaryDirectory(t), "wal");
  for (const position of [0, 2, 3, MIB / 2 + 2, MIB / 2 + 3, MIB + 2]) {
    const content = Buffer.alloc(MIB + 3);
    content[position] = 1;
    writeFileSync(file, content);
    await makeSparse(file);
    assert.ok(readFileSync(file).equals(content), `at ${position}`);
  }
});

test("no link leads to a change outside the folder", async (t) => {
  const outside = temporaryDirectory(t);
  const data = join(temporaryDirectory(t), "data");
  mkdirSync(data);
  for (const name of ["soft", "hard"]) writeFileSync(join(outside, name), Buffer.alloc(MIB));
  symlinkSync(outside, join(data, "folder"));
  symlinkSync(join(outside, "soft"), join(data, "soft"));
  linkSync(join(outside, "hard"), join(data, "hard"));
  const before = allocatedBytes(outside);
  await makeSparse(data);
  assert.equal(allocatedBytes(outside), before);
});

for (const kind of ["etcd-ts", "etcd"] as const)
  test(`${kind} starts on its sparse data, with its keys`, { skip: whyUnavailable(kind) ?? false }, async (t) => {
    const [clientPort = 0, peerPort = 0] = await freePorts(t, 2);
    const server = new ServerProcess(t, { kind, clientPort, peerPort });
    const key = Buffer.from("key");
    server.start();
    await server.ready();
    await clientOf(t, server.clientUrl).kv.put({ key, value: key }, LONG_TIMEOUT);
    await server.kill("SIGKILL");
    await makeSparse(server.dataDirectory);
    const bytes = allocatedBytes(server.dataDirectory);
    assert.ok(bytes < 2 * MIB, `${bytes} bytes`);
    server.start();
    await server.ready();
    assert.equal((await clientOf(t, server.clientUrl).kv.range({ key }, LONG_TIMEOUT)).count, 1);
  });
