import type { ClientRequests, MutationHooks } from "../etcd/service/mutation-hooks.ts";

/** Beyond what it would use by itself. */
const SHARE = 0.1;
/** Less is not worth asking for the time; more at once would be a pause, which is another thing than being slow. */
const TURN_MICROS = { min: 50, max: 1000 } as const;

/**
 * A server that keeps all promises and burns a tenth more CPU for what its clients ask: the slow-down that a comparison has to find.
 * `cpuMicros`: what this process has used so far.
 */
export function slower(cpuMicros: () => number): MutationHooks {
  /** From the first request on: a start costs what it costs. */
  let begun: number | null = null;
  let burned = 0;
  const burn = (): void => {
    const now = cpuMicros();
    begun ??= now;
    const owed = (now - begun - burned) * SHARE - burned;
    if (owed < TURN_MICROS.min) return;
    const end = now + Math.min(owed, TURN_MICROS.max);
    let used = now;
    while (used < end) used = cpuMicros();
    burned += used - now;
  };
  const burning =
    <Request, Answer>(answer: (request: Request) => Answer) =>
    (request: Request): Answer => {
      burn();
      return answer(request);
    };
  return {
    requests: (requests): ClientRequests => ({
      range: burning((request) => requests.range(request)),
      put: burning((request) => requests.put(request)),
      deleteRange: burning((request) => requests.deleteRange(request)),
      txn: burning((request) => requests.txn(request)),
      compact: burning((request) => requests.compact(request)),
    }),
  };
}
