/** A commit of many records reaches LMDB over many turns, yet as one transaction. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import type { LogIndex, Term } from "../../../src/base/ids.ts";
import { openLmdbBackend, verifyLmdbFile } from "../../../src/etcd/backend/lmdb.ts";
import { WriteBuffer } from "../../../src/etcd/backend/write-buffer.ts";
import type { LogBase } from "../../../src/etcd/model.ts";
import { revisionKey } from "../../../src/etcd/mvcc/revision-key.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { temporaryFolder } from "../../support/resources.ts";

const RECORDS = 10_000;

const baseAt = (index: number): LogBase => {
  return { index: index as LogIndex, term: 1 as Term, configuration: { voters: [], learners: [] } };
};
const valueAt = (sub: number): Buffer => Buffer.alloc(sub % 100 === 0 ? 3000 : 20, String(sub));

test("reads, copies and a crash see all of a large entry or none of it", async (t) => {
  const folder = temporaryFolder(t);
  const [path, crashed] = [join(folder, "db"), join(folder, "crashed")];
  const backend = await openLmdbBackend(path);
  const buffer = new WriteBuffer({ backend, clock: new ManualClock(), failed: assert.fail });
  const [old, last] = [revisionKey(2, 0, false), revisionKey(3, RECORDS - 1, false)];
  buffer.put("key", old, valueAt(1));
  buffer.applied(baseAt(1));
  for (let sub = 0; sub < RECORDS; sub++) {
    buffer.put("key", revisionKey(3, sub, false), valueAt(sub));
    if (sub % 1000 === 10) buffer.setAside();
  }
  await buffer.flush();
  assert.deepEqual([backend.base?.index, backend.range("key", {}).length], [1, 1]);
  // A compaction step between the slices.
  buffer.delete("key", old);
  buffer.endUnloggedBatch();
  buffer.applied(baseAt(2));
  let turns = 0;
  let copy: Promise<LogBase> | null = null;
  // Ten slices compute the checksums, and at least ten more fill the transaction.
  for (; turns < 18; turns++, await turn()) {
    assert.deepEqual([backend.get("key", old)?.length, backend.get("key", last)], [20, null]);
    assert.deepEqual([buffer.get("key", old), buffer.get("key", last)?.length], [null, 20]);
    if (turns !== 16) continue;
    copyFileSync(path, crashed);
    copy = backend.copyTo("copy");
  }
  const expected = Array.from({ length: RECORDS }, (_, sub) => valueAt(sub).toString());
  const valuesIn = (reader: Pick<WriteBuffer, "range">): string[] =>
    reader.range("key", {}).map(({ value }) => Buffer.from(value).toString());
  assert.deepEqual(valuesIn(buffer), expected);
  await buffer.close();
  assert.equal((await verifyLmdbFile(crashed))?.index, 1);
  assert.ok([1, 2].includes((await copy)?.index ?? 0));
  const reopened = await openLmdbBackend(path);
  assert.deepEqual([reopened.base?.index, valuesIn(reopened)], [2, expected]);
  await reopened.close();
});

test("a process that exits during a large commit ends, and leaves the commit before it", async (t) => {
  const folder = temporaryFolder(t);
  const path = join(folder, "db");
  const program = `
    const { openLmdbBackend } = await import(process.argv[1]);
    const backend = await openLmdbBackend(process.argv[2]);
    await backend.commit([], ${JSON.stringify(baseAt(1))}).durable;
    let taken = 0;
    function* changes() {
      for (let i = 0; i < ${RECORDS}; i++) {
        // The changes are iterated twice, and written the second time.
        if (++taken === ${1.5 * RECORDS}) process.exit(1);
        yield { bucket: "key", key: Buffer.from(String(100_000 + i)), value: Buffer.alloc(1) };
      }
    }
    backend.commit({ length: ${RECORDS}, [Symbol.iterator]: changes }, ${JSON.stringify(baseAt(2))});`;
  const module = new URL("../../../src/etcd/backend/lmdb.js", import.meta.url).href;
  const { signal, stderr } = spawnSync(process.execPath, ["--input-type=module", "-e", program, module, path], {
    timeout: 60_000,
    killSignal: "SIGTERM",
  });
  assert.equal(signal, "SIGKILL", stderr.toString());
  assert.equal((await verifyLmdbFile(path))?.index, 1);
});
