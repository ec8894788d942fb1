/** The load that `bench:generator` has both generators send. */
import type { OperationClass } from "../../../src/harness/model/operations.ts";

export const CONNECTIONS = 10;
/** The number of requests in flight. */
export const CLIENTS = 100;
export const KEYS = 64;
export const KEY_BYTES = 32;
export const VALUE_BYTES = 256;
/** The limit on one round of one generator. */
export const TIMEOUT_MS = 300_000;

export const REQUESTS = ["get-serializable", "get-linearizable", "put"] as const satisfies readonly OperationClass[];
export type Request = (typeof REQUESTS)[number];

export interface Cost {
  /** The generator's user and system CPU time per request, on all its threads. */
  readonly cpuMicros: number;
  readonly perSecond: number;
}
