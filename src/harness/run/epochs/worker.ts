/** The entry point of the thread that checks epochs. It answers each job in turn, and ends at the first error. */
import { on } from "node:events";
import { getHeapStatistics } from "node:v8";
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { assert } from "../../../base/assert.ts";
import { EpochChecker } from "./checker.ts";

/** An epoch that leaves this much more memory in use is worth a full collection. */
const GARBAGE_MAX_BYTES = 32 * 2 ** 20;

function bytesInUse(): number {
  const { used_heap_size: heapBytes, external_memory: externalBytes } = getHeapStatistics();
  return heapBytes + externalBytes;
}

/**
 * V8 lets a heap grow to four times what its last collection found alive, which is usually a whole window. Between two
 * epochs almost nothing is, so a collection is cheap then. It does not pause the other threads.
 */
function collectGarbage(): void {
  assert(globalThis.gc !== undefined, "the thread's creator exposes gc");
  globalThis.gc();
}

const port = parentPort as MessagePort;
const checker = new EpochChecker(workerData);
let liveBytes = bytesInUse();
for await (const [job] of on(port, "message")) {
  if (job === "trim-logs") {
    port.postMessage(checker.trimLogs());
    continue;
  }
  port.postMessage(await checker.check(job));
  if (job.facts.isLast || bytesInUse() < liveBytes + GARBAGE_MAX_BYTES) continue;
  collectGarbage();
  liveBytes = bytesInUse();
}
