/** The thread of `PreciseClock`: sleeps until the alarm's time, and then wakes the main thread with a message. */
import { type MessagePort, parentPort, workerData } from "node:worker_threads";

/** One value in shared memory: the time of the next wake-up on `process.hrtime`, or 0 if there is none. */
export type Alarm = BigInt64Array<SharedArrayBuffer>;

const { alarm, port } = workerData as { readonly alarm: Alarm; readonly port: MessagePort };

// This message says that the thread is ready.
parentPort?.postMessage(null);
for (;;) {
  const dueNs = Atomics.load(alarm, 0);
  const leftMs = dueNs === 0n ? Number.POSITIVE_INFINITY : Number(dueNs - process.hrtime.bigint()) / 1e6;
  // If the main thread has changed the alarm since the load, neither operation takes effect, and the loop rereads it.
  if (leftMs > 0) Atomics.wait(alarm, 0, dueNs, leftMs);
  else if (Atomics.compareExchange(alarm, 0, dueNs, 0n) === dueNs) port.postMessage(null);
}
