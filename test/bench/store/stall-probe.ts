/**
 * The thread that reads one key, serializably, about every millisecond. It posts a message once it is warm. When it
 * gets one, it posts the longest wait since then, in milliseconds.
 */
import { setTimeout as delay } from "node:timers/promises";
import { type MessagePort, parentPort, workerData } from "node:worker_threads";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { GrpcConnection } from "../../../src/grpc/connection.ts";
import { RangeRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";
import { call } from "./load.ts";

/** Outside the range of the large requests. */
export const PROBED_KEY: Uint8Array = Buffer.from("probe");
const WARM_UP_READS = 200;

async function probe(parent: MessagePort, port: number): Promise<void> {
  const connection = new GrpcConnection(nodeStreams.connect({ host: "127.0.0.1", port }), { clock: nodeClock });
  await new Promise<void>((resolve) => connection.onReady(resolve));
  const request = RangeRequest.create({ key: PROBED_KEY, serializable: true });
  for (let i = 0; i < WARM_UP_READS; i++) await call(connection, KV.Range, request);
  let isOver = false;
  parent.once("message", () => {
    isOver = true;
  });
  parent.postMessage("warm");
  let longestMs = 0;
  while (!isOver) {
    const startMs = performance.now();
    await call(connection, KV.Range, request);
    longestMs = Math.max(longestMs, performance.now() - startMs);
    await delay(1);
  }
  parent.postMessage(longestMs);
}

if (parentPort !== null) await probe(parentPort, workerData as number);
