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
};

export function delayedOf(name: string, clock: Clock): MutationHooks | null {
  return Object.entries(DELAYED).find(([own]) => own === name)?.[1](clock) ?? null;
}

/** Every KV request waits for `nextWaitMs()` before it is served. */
function delayed(clock: Clock, nextWaitMs: () => number): MutationHooks {
  const turn = async (): Promise<void> => {
    const waitMs = nextWaitMs();
    if (waitMs > 0) await new Promise<void>((resolve) => clock.after(waitMs, resolve));
  };
  return {
    requests: (requests) => ({
      range: (...args) => turn().then(async () => await requests.range(...args)),
      put: (...args) => turn().then(async () => await requests.put(...args)),
      deleteRange: (...args) => turn().then(async () => await requests.deleteRange(...args)),
      txn: (...args) => turn().then(async () => await requests.txn(...args)),
      compact: (...args) => turn().then(() => requests.compact(...args)),
    }),
  };
}
