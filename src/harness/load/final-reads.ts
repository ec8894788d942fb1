/** The sequence of the final reads: every key once through each member. */
import { isBatched, preloadMs, valuesIn } from "../model/data-set.ts";
import type { KeySpace } from "../model/plan.ts";
import { GET_LINEARIZABLE, RANGE_KIND } from "./kv.ts";
import type { LaneSource } from "./loops.ts";

const RANGE_KEYS_MAX = 1000;
const RANGE_BYTES = 256 * 1024;
const TIMEOUT_MS = 120_000;

/** The most time for the final reads, even if they make progress. Each member may take as long as a preload would. */
export function finalReadsMaxMs(keys: KeySpace, members: number): number {
  return TIMEOUT_MS + members * preloadMs(keys);
}

/** The number of keys in each final read: 1, except in a large preloaded data set, or at a limited rate. */
export function keysPerFinalRead(keys: KeySpace, isPaced = false): number {
  return isBatched(keys) || isPaced ? keysPerPage(keys) : 1;
}

/** The number of keys in a range that reads them back. */
export function keysPerPage(keys: KeySpace): number {
  return valuesIn(RANGE_BYTES, keys, RANGE_KEYS_MAX);
}

/**
 * Reads `keys` keys through each of `clients`, which has one client's number for each member, until `isExpired` returns
 * true. With `perRead` above 1, the reads are ranges of that size.
 */
export function finalReadSource(
  keys: number,
  clients: readonly number[],
  isExpired: () => boolean,
  perRead = 1,
): LaneSource {
  const nextKey = clients.map(() => 0);
  return {
    client: 0,
    kind: perRead === 1 ? GET_LINEARIZABLE : RANGE_KIND,
    key: 0,
    next(lane) {
      if (isExpired()) return false;
      // Once a member's keys are all read, its workers (lanes) move on to the other members.
      for (let offset = 0; offset < nextKey.length; offset++) {
        const member = (lane + offset) % nextKey.length;
        if ((nextKey[member] as number) >= keys) continue;
        this.client = clients[member] as number;
        this.key = nextKey[member] as number;
        nextKey[member] = this.key + perRead;
        return true;
      }
      return false;
    },
  };
}
