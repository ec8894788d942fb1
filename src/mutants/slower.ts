/** The `slower` mutant: a correct server with a 10% CPU regression, which `faultline compare` must detect. */
import type { ClientRequests, MutationHooks } from "../etcd/service/mutation-hooks.ts";
import { burnMicros } from "./burn.ts";

/** Extra CPU time, as a fraction of what the server would otherwise use. */
const SHARE = 0.1;
/**
 * Bounds on one busy loop. A shorter one is dominated by the cost of reading the CPU time; a longer one would be a
 * pause, not a slowdown.
 */
const BURN_MICROS = { min: 50, max: 1000 } as const;

/**
 * Burns the extra CPU time in the request path. `cpuMicros` returns the CPU time that the process has used so far, and
 * `nowMicros` reads a monotonic clock. The busy loop is timed by that clock, because the process's CPU time would
 * count the work of the compiler, the collector and the disk threads as burned.
 */
export function slower(cpuMicros: () => number, nowMicros: () => number): MutationHooks {
  /** The CPU time at the first request, so that startup is not counted. */
  let begun: number | null = null;
  let burned = 0;
  const burn = (): void => {
    const used = cpuMicros();
    begun ??= used;
    const deficit = (used - begun - burned) * SHARE - burned;
    if (deficit < BURN_MICROS.min) return;
    burned += burnMicros(Math.min(deficit, BURN_MICROS.max), nowMicros);
  };
  const burning =
    <Args extends unknown[], Response>(serve: (...args: Args) => Response) =>
    (...args: Args): Response => {
      burn();
      return serve(...args);
    };
  return {
    requests: (requests): ClientRequests => ({
      range: burning(requests.range.bind(requests)),
      put: burning(requests.put.bind(requests)),
      deleteRange: burning(requests.deleteRange.bind(requests)),
      txn: burning(requests.txn.bind(requests)),
      compact: burning(requests.compact.bind(requests)),
    }),
  };
}
