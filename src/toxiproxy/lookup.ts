/** Deduplicates concurrent DNS lookups. */
import type { LookupFunction } from "node:net";

/**
 * Concurrent lookups of the same name share one call. Node has few threads for getaddrinfo, and an unresolvable name
 * (such as a stopped container's) blocks one for seconds, so redials would soon starve the lookups of all other
 * upstreams.
 */
export function deduplicated(lookup: LookupFunction): LookupFunction {
  const waiting = new Map<string, Parameters<LookupFunction>[2][]>();
  return (host, options, callback) => {
    const key = JSON.stringify([host, options]);
    const others = waiting.get(key);
    if (others !== undefined) {
      others.push(callback);
      return;
    }
    const all = [callback];
    waiting.set(key, all);
    lookup(host, options, (...found) => {
      waiting.delete(key);
      for (const each of all) each(...found);
    });
  };
}
