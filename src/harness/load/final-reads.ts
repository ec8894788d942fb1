/** The sequence of the final reads: every key once through each member. */
import { GET_LINEARIZABLE } from "./kv.ts";
import type { LaneSource } from "./loops.ts";

/**
 * Reads `keys` keys through each member whose entry in `included` is true, until `isExpired` returns true. A member's
 * index is also the number of its first client.
 */
export function finalReadSource(keys: number, included: readonly boolean[], isExpired: () => boolean): LaneSource {
  const nextKey = included.map((isIncluded) => (isIncluded ? 0 : keys));
  return {
    client: 0,
    kind: GET_LINEARIZABLE,
    key: 0,
    next(lane) {
      if (isExpired()) return false;
      // Once a member's keys are all read, its workers (lanes) move on to the other members.
      for (let offset = 0; offset < nextKey.length; offset++) {
        const member = (lane + offset) % nextKey.length;
        if ((nextKey[member] as number) >= keys) continue;
        this.client = member;
        this.key = nextKey[member] as number;
        nextKey[member] = this.key + 1;
        return true;
      }
      return false;
    },
  };
}
