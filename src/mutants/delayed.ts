/** Servers that are correct and use no more CPU, but make requests wait: `faultline compare` must fail them. */
import type { Clock } from "../env/clock.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import type { MutantName } from "./names.ts";

/**
 * The delay of the `high-latency` mutant: about a hundred times the usual latency, and well within a client's deadline.
 */
const LATENCY_MS = 300;
/**
 * The `low-capacity` mutant serves one request per slot: 100 per second and member. Below that rate few requests wait.
 */
const SLOT_MS = 10;
/** The delay of each transaction and each read of several keys in the `slow-txn-range` mutant. */
const TXN_RANGE_MS = 400;
/** The `slow-put-tail` mutant delays one put in `every`, too few to move the p99 of a read-heavy mix. */
const PUT_TAIL = { every: 20, delayMs: 700 } as const;
/** The delay of each put in the `slow-put` mutant: several times the latency of a lone put, even on a busy host. */
const PUT_MS = 20;

/** The delay of the next request of a kind. A `list` reads several keys. */
type NextWaitMs = (kind: "get" | "list" | "put" | "delete" | "txn" | "compact") => number;

/**
 * The mutants that only delay requests. They are not in catalogue.ts, because the simulator looks for safety violations
 * and they have none.
 */
export const DELAYED: Readonly<Partial<Record<MutantName, (clock: Clock) => MutationHooks>>> = {
  "high-latency": (clock) => delayed(clock, () => LATENCY_MS),
  "low-capacity": (clock) => {
    let freeAtMs = 0;
    return delayed(clock, () => {
      const nowMs = clock.monotonicMs();
      const waitMs = Math.max(0, freeAtMs - nowMs);
      freeAtMs = nowMs + waitMs + SLOT_MS;
      return waitMs;
    });
  },
  "slow-txn-range": (clock) => delayed(clock, (kind) => (kind === "txn" || kind === "list" ? TXN_RANGE_MS : 0)),
  "slow-put-tail": (clock) => {
    let puts = 0;
    return delayed(clock, (kind) => (kind === "put" && ++puts % PUT_TAIL.every === 0 ? PUT_TAIL.delayMs : 0));
  },
  "slow-put": (clock) => delayed(clock, (kind) => (kind === "put" ? PUT_MS : 0)),
};

export function delayedOf(name: string, clock: Clock): MutationHooks | null {
  return Object.entries(DELAYED).find(([own]) => own === name)?.[1](clock) ?? null;
}

/** Every KV request waits for `nextWaitMs` before it is served. */
function delayed(clock: Clock, nextWaitMs: NextWaitMs): MutationHooks {
  const turn = async (kind: Parameters<NextWaitMs>[0]): Promise<void> => {
    const waitMs = nextWaitMs(kind);
    if (waitMs > 0) await new Promise<void>((resolve) => clock.after(waitMs, resolve));
  };
  return {
    requests: (requests) => ({
      range: (...args) =>
        turn(args[0].rangeEnd.length > 0 ? "list" : "get").then(async () => await requests.range(...args)),
      put: (...args) => turn("put").then(async () => await requests.put(...args)),
      deleteRange: (...args) => turn("delete").then(async () => await requests.deleteRange(...args)),
      txn: (...args) => turn("txn").then(async () => await requests.txn(...args)),
      compact: (...args) => turn("compact").then(() => requests.compact(...args)),
    }),
  };
}
