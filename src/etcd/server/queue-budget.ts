/** The value of --max-client-queue-bytes, and its default. */
import { totalmem } from "node:os";
import type { Config } from "../config/config.ts";

const WITHOUT_CONTAINER_BYTES = 512 * 1024 ** 2;
/**
 * Full queues take about three times the budget, with unfinished reads and garbage. The rest is for the store. In
 * `npm run program -- bench/stalled-readers`, with a budget of 128 MiB, 72 MiB of queued responses grew a member by 229
 * MiB.
 */
const CONTAINER_SHARE = 1 / 8;

/** The budget of this process, in bytes. */
export function queueBytesOf({ clientQueueMaxBytes }: Config): number {
  return clientQueueMaxBytes ?? defaultQueueBytes(process.constrainedMemory(), totalmem());
}

/** `containerBytes` is the result of `process.constrainedMemory`, which is 0 or a huge number if there is no limit. */
export function defaultQueueBytes(containerBytes: number, hostBytes: number): number {
  const isLimited = containerBytes > 0 && containerBytes <= hostBytes;
  return isLimited ? Math.floor(containerBytes * CONTAINER_SHARE) : WITHOUT_CONTAINER_BYTES;
}
