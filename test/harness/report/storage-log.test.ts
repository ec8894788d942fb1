/** The lines that explain how a member came to diverge. */
import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readStorageLogs } from "../../../src/harness/report/run/storage-log.ts";
import { temporaryDirectory } from "../cluster/support.ts";

test("the odd member's snapshot outlasts a flood of compactions, and later lines are left out", async (t) => {
  const folder = temporaryDirectory(t);
  const line = (at: number, msg: string, fields = {}) => JSON.stringify({ ts: new Date(at * 1000), msg, ...fields });
  const log = [
    line(1, "applied snapshot"),
    line(2, "starting", { "snapshot-count": 10 }),
    ...Array.from({ length: 400 }, (_, i) => line(3 + i / 10, `compacted ${i}`)),
    line(51, "defragmenting"),
  ];
  mkdirSync(join(folder, "logs"));
  const members = ["n1", "n2", "n3"].map((member) => ({ member, isOdd: member === "n3" }));
  for (const { member } of members) writeFileSync(join(folder, "logs", `${member}.log`), log.join("\n"));
  assert.deepEqual(await readStorageLogs(folder, { members, comparedNs: 50e9 }, 0), {
    n3: ["1.000 s  applied snapshot", "42.800 s  compacted 398", "42.900 s  compacted 399"],
  });
});
