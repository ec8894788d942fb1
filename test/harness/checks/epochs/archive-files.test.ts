/** The archive on disk returns what an epoch may know, and refuses to answer if it is damaged. */
import { deepEqual, throws } from "node:assert/strict";
import { appendFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type ArchiveEntry, archiveBefore } from "../../../../src/harness/checks/epochs/archive.ts";
import { ArchiveFiles } from "../../../../src/harness/run/epochs/archive-files.ts";
import { temporaryFolder } from "../../../support/resources.ts";

function entryOf(partition: number, epoch: number): ArchiveEntry {
  const request = { kind: "put", key: "x", value: "a" } as const;
  const outcome = { kind: "unknown", reason: "timeout" } as const;
  const record = { type: "call", client: 0, member: "n1", startNs: 0, endNs: 1, request, outcome } as const;
  return { partition, epoch, write: { id: epoch, record } };
}

test("an epoch reads the entries of earlier epochs, all of them or none", (context) => {
  const folder = temporaryFolder(context);
  const files = new ArchiveFiles(folder);
  files.add([entryOf(7, 0), entryOf(8, 0)]);
  files.add([entryOf(7, 1)]);
  const archive = archiveBefore(1, { 7: 1 }, files);
  const path = join(folder, "7.jsonl");
  appendFileSync(path, '{"partition":');
  deepEqual(archive.read(7), [entryOf(7, 0)]);
  appendFileSync(path, "7}\n");
  throws(() => archive.read(7), /7\.jsonl: line 3: /);
  rmSync(path);
  throws(() => archive.read(7), /has 0 of 1 entries/);
});
