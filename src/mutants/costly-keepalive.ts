/** The `costly-keepalive` mutant: a correct server that wastes CPU on each lease keepalive, and on nothing else. */
import type { Clock } from "../env/clock.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";

/** About 20 ms at 2 GHz. Fixed work, unlike a fixed time, is the same multiple of a keepalive on any machine. */
const MULTIPLICATIONS = 10_000_000;
/** Receives the result, because V8 may remove a computation whose result is unused. */
const RESULT = new Int32Array(1);

export function costlyKeepAlive(clock: Clock): MutationHooks {
  let wasted: Promise<void> = Promise.resolve();
  const pause = (): Promise<void> => new Promise((resolve) => clock.after(1, resolve));
  return {
    leases: (service) => ({
      async keepAlive(request, caller) {
        // Keepalives take turns, or a burst of them would hold up heartbeats and cause an election.
        wasted = wasted.then(pause).then(waste);
        await wasted;
        return service.keepAlive(request, caller);
      },
    }),
  };
}

function waste(): void {
  let product = 1;
  for (let round = 0; round < MULTIPLICATIONS; round++) product = Math.imul(product, product) ^ round;
  RESULT[0] = product;
}
