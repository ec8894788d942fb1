/** Tests of the disk benchmark on real directories. */
import assert from "node:assert/strict";
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { benchmarkDisk } from "../../../../src/harness/bench/disk/benchmark.ts";
import { filesystemOf } from "../../../../src/harness/host/environment.ts";
import { FakeContext } from "../../run/series/series-context.ts";

function folderIn(t: TestContext, parent: string): string {
  const folder = mkdtempSync(join(parent, "faultline-test-"));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  writeFileSync(join(folder, "mine"), "");
  return folder;
}

test("tmpfs is inconclusive, and only the benchmark's own files are removed", async (t) => {
  if (!existsSync("/dev/shm") || filesystemOf("/dev/shm") !== "tmpfs") return t.skip("/dev/shm is not a tmpfs");
  const folder = folderIn(t, "/dev/shm");
  const { outcome, tests, writtenBytes } = await benchmarkDisk(folder, 60_000, new FakeContext());
  assert.deepEqual([outcome.status, ...tests.map(({ latency }) => latency.count)], ["INCONCLUSIVE", 10_000, 1000]);
  assert.match(outcome.reasons[0]?.summary ?? "", / tmpfs\b/);
  assert.ok(writtenBytes > 100e6 && writtenBytes <= 102e6);
  assert.deepEqual(readdirSync(folder), ["mine"]);
});

test("an interrupt removes the files and is not a pass", async (t) => {
  const folder = folderIn(t, tmpdir());
  const context = new FakeContext();
  context.progress.log = () => {
    assert.equal(readdirSync(folder).length, 2);
    context.interruption.by = "SIGTERM";
  };
  const { outcome } = await benchmarkDisk(folder, 60_000, context);
  assert.deepEqual([outcome.status, outcome.exitCode], ["INCONCLUSIVE", 143]);
  assert.deepEqual(readdirSync(folder), ["mine"]);
});

test("a file or a missing path is a usage error", async (t) => {
  const folder = folderIn(t, tmpdir());
  for (const name of ["mine", "absent"]) {
    const path = join(folder, name);
    const expected = { kind: "usage", message: `${path} is not a directory` };
    await assert.rejects(benchmarkDisk(path, 1000, new FakeContext()), expected);
  }
});
