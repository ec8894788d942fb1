/** Servers whose bugs take minutes to show: the plan `soak` must fail them. */
import { withMethods } from "../base/with-methods.ts";
import type { Clock } from "../env/clock.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import type { PutRequest } from "../proto/gen/etcdserverpb.ts";
import type { MutantName } from "./names.ts";

/** `late-loss` is correct for this long after a process's first put, and then loses one put in `LOST_ONE_IN`. */
const CORRECT_FOR_MS = 300_000;
const LOST_ONE_IN = 100;
/** A key that no workload reads. */
const NOWHERE = Uint8Array.of(0xff);
/** What `leak` keeps of each put: about 1 GB an hour under `soak`. It stops at 1 GiB, to spare the host. */
const LEAKED_BYTES = 8192;
const LEAKED_PUTS_MAX = 131_072;

/** They are not in catalogue.ts, because a simulation is too short for them. */
export const AGING: Readonly<Partial<Record<MutantName, (clock: Clock) => MutationHooks>>> = {
  "late-loss": (clock) => {
    let firstPutMs: number | undefined;
    let latePuts = 0;
    return beforePut((request) => {
      firstPutMs ??= clock.monotonicMs();
      const isLost = clock.monotonicMs() - firstPutMs >= CORRECT_FOR_MS && latePuts++ % LOST_ONE_IN === 0;
      return isLost ? { ...request, key: NOWHERE } : request;
    });
  },
  leak: () => {
    const leaked: Uint8Array[] = [];
    return beforePut((request) => {
      // Pages that were never written are not resident.
      if (leaked.length < LEAKED_PUTS_MAX) leaked.push(new Uint8Array(LEAKED_BYTES).fill(1));
      return request;
    });
  },
};

export function agingOf(name: string, clock: Clock): MutationHooks | null {
  return Object.entries(AGING).find(([own]) => own === name)?.[1](clock) ?? null;
}

function beforePut(change: (request: PutRequest) => PutRequest): MutationHooks {
  return {
    requests: (requests) =>
      withMethods(requests, { put: (request, ...rest) => requests.put(change(request), ...rest) }),
  };
}
