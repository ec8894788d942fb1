/** Servers that are safe but unavailable: the liveness check must fail them. */
import type { Clock } from "../env/clock.ts";
import type { EtcdError } from "../etcd/errors.ts";
import type { ClientRequests, MutationHooks } from "../etcd/service/mutation-hooks.ts";
import type { MutantName } from "./names.ts";

/** Only one put in this many is served. */
const SERVED_ONE_IN = 20;
/**
 * Time until the `hang` mutant stops responding. Counted from a member's first put, so that a slow launch does not run
 * into the hang.
 */
const HANG_AFTER_MS = 2000;
const INTERNAL: EtcdError = { code: 13, message: "etcdserver: internal error" };

/**
 * The mutants that violate only liveness. They are not in catalogue.ts, because the simulator looks for safety
 * violations.
 */
export const UNAVAILABLE: Readonly<Partial<Record<MutantName, (clock: Clock) => MutationHooks>>> = {
  "failing-puts": () => rarePuts(() => INTERNAL),
  "hanging-puts": () => rarePuts(never),
  hang: (clock) => ({ requests: (requests) => hanging(requests, clock) }),
};

export function unavailableOf(name: string, clock: Clock): MutationHooks | null {
  return Object.entries(UNAVAILABLE).find(([own]) => own === name)?.[1](clock) ?? null;
}

/** Responds to 95 % of puts with `instead`. */
function rarePuts(instead: () => ReturnType<ClientRequests["put"]>): MutationHooks {
  let puts = 0;
  return {
    requests: (requests) => ({
      range: (...args) => requests.range(...args),
      put: (...args) => (puts++ % SERVED_ONE_IN === 0 ? requests.put(...args) : instead()),
      deleteRange: (...args) => requests.deleteRange(...args),
      txn: (...args) => requests.txn(...args),
      compact: (...args) => requests.compact(...args),
    }),
  };
}

/** Stops responding to KV requests permanently. Raft and Status keep working, so the member looks healthy. */
function hanging(requests: ClientRequests, clock: Clock): ClientRequests {
  let hangsAtMs = Number.POSITIVE_INFINITY;
  const hangs = (): boolean => clock.monotonicMs() >= hangsAtMs;
  return {
    range: (...args) => (hangs() ? never() : requests.range(...args)),
    put: (...args) => {
      hangsAtMs = Math.min(hangsAtMs, clock.monotonicMs() + HANG_AFTER_MS);
      return hangs() ? never() : requests.put(...args);
    },
    deleteRange: (...args) => (hangs() ? never() : requests.deleteRange(...args)),
    txn: (...args) => (hangs() ? never() : requests.txn(...args)),
    compact: (...args) => (hangs() ? never() : requests.compact(...args)),
  };
}

function never(): Promise<never> {
  return new Promise(() => {});
}
