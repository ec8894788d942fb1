/** The relay under real concurrency: threads that write faster than the merger reads, through rings that fill up. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { isMainThread, Worker, workerData } from "node:worker_threads";
import { Recorder } from "../../../src/harness/history/recorder.ts";
import type { RelayMemory } from "../../../src/harness/history/relay/entries.ts";
import { Merger } from "../../../src/harness/history/relay/merger.ts";
import { RelayedLog } from "../../../src/harness/history/relay/relayed-log.ts";

const OPERATIONS = 9000;
const WORKERS = 3;

/** Records reads whose fields follow from their ids. */
function write(memory: RelayMemory): void {
  const log = new RelayedLog(memory);
  const nowNs = (): number => Math.round(performance.now() * 1e6);
  for (let count = 0; count < OPERATIONS / WORKERS; count++) {
    const startNs = nowNs();
    const id = log.begin(0, 0, 0, 0, startNs, startNs);
    log.completeGet(id, nowNs(), id + 1, id, 1, id + 2, 1, true);
    log.operationIdentity(id, { clusterId: 1n, memberId: 2n, raftTerm: 3 }, nowNs());
  }
}

if (!isMainThread) write(workerData);
else
  test("a full ring makes its writer wait, and no operation is lost, torn or out of order", async () => {
    const names = { members: ["n1"], clients: [0], watchers: [], phases: ["p"], keyText: String };
    const recorder = new Recorder(names);
    const merger = new Merger({ recorder, workers: WORKERS, ringEntries: 256, onChange: () => {} });
    merger.begin(0, 0);
    const url = new URL(import.meta.url);
    const exits = Promise.all(merger.memories.map((memory) => once(new Worker(url, { workerData: memory }), "exit")));
    while ((await Promise.race([exits, nextTurn()])) === undefined) merger.merge();
    merger.end();
    const { length, revision, modRevision, value, startNs } = recorder.operations;
    assert.deepEqual([length, merger.tally.ok], [OPERATIONS, OPERATIONS]);
    for (let id = 0; id < length; id++) {
      assert.deepEqual([value.get(id), revision.get(id), modRevision.get(id)], [id, id + 1, id + 2]);
      assert.ok(id === 0 || startNs.get(id) >= startNs.get(id - 1));
    }
  });
