/** Rotation, pruning and compression of log files. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { RotatingFile, type RotationRules } from "../../../src/env/node/rotating-file.ts";
import { eventually } from "../../support/etcd-server.ts";
import { temporaryFolder } from "../../support/resources.ts";

const RULES: RotationRules = {
  maxBytes: 10,
  maxAgeMs: null,
  maxBackups: null,
  isLocalTime: false,
  isCompressed: false,
};
const DAY_MS = 86_400_000;

function openIn(
  context: TestContext,
  rules: Partial<RotationRules>,
): { folder: string; write: (text: string, atMs: number) => void } {
  const folder = temporaryFolder();
  writeFileSync(join(folder, "etcd-notes.log"), "an unrelated file");
  writeFileSync(join(folder, "etcd.log"), "before\n");
  let nowMs = 0;
  const file = new RotatingFile(join(folder, "etcd.log"), { ...RULES, ...rules }, () => nowMs);
  context.after(() => {
    file.close();
    rmSync(folder, { recursive: true });
  });
  const write = (text: string, atMs: number): void => {
    nowMs = atMs;
    file.write(text);
  };
  return { folder, write };
}

test("a full file is renamed with a timestamp, and no write is split across files", (context) => {
  const { folder, write } = openIn(context, {});
  write("a\n", 0);
  write("longer than the limit\n", DAY_MS);
  write("b\n", 2 * DAY_MS);
  assert.deepEqual(readdirSync(folder).sort(), [
    "etcd-1970-01-02T00-00-00.000.log",
    "etcd-1970-01-03T00-00-00.000.log",
    "etcd-notes.log",
    "etcd.log",
  ]);
  assert.equal(readFileSync(join(folder, "etcd-1970-01-02T00-00-00.000.log"), "utf8"), "before\na\n");
  assert.equal(readFileSync(join(folder, "etcd.log"), "utf8"), "b\n");
});

test("only backups beyond the age or count limit are deleted", (context) => {
  const few = openIn(context, { maxBackups: 1 });
  const young = openIn(context, { maxAgeMs: 1.5 * DAY_MS });
  for (const { folder, write } of [few, young]) {
    for (const day of [1, 2, 3, 4]) write("ten bytes\n", day * DAY_MS);
    const kept = readdirSync(folder).filter((name) => name.startsWith("etcd-1970"));
    const expected = ["etcd-1970-01-04T00-00-00.000.log", "etcd-1970-01-05T00-00-00.000.log"];
    assert.deepEqual(kept, folder === few.folder ? expected.slice(1) : expected);
    assert.ok(readdirSync(folder).includes("etcd-notes.log"));
  }
});

test("backups are compressed if configured", async (context) => {
  const { folder, write } = openIn(context, { isCompressed: true });
  write("ten bytes\n", DAY_MS);
  await eventually(
    () => readdirSync(folder).join() === "etcd-1970-01-02T00-00-00.000.log.gz,etcd-notes.log,etcd.log",
    "compressed",
  );
  const old = gunzipSync(readFileSync(join(folder, "etcd-1970-01-02T00-00-00.000.log.gz"))).toString();
  assert.equal(old, "before\n");
});
