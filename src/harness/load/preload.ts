/** Creates every key of the operation mix before the first phase, and records those writes in the history. */
import { ProgressDeadline } from "../../base/progress-deadline.ts";
import type { Operations } from "../history/operations.ts";
import { valuesIn } from "../model/data-set.ts";
import type { Plan } from "../model/plan.ts";
import { GET_LINEARIZABLE, UPDATE } from "./kv.ts";
import { type LaneSource, type LoopOptions, runLanes } from "./loops.ts";
import { NO_SPACE_MESSAGE } from "./outcomes.ts";

/** Writes in flight. Many share one fsync and one round trip, and etcd rejects proposals only at a backlog of 5,000. */
const LANES = { gentle: 32, local: 256, betweenSites: 1024 } as const;
const IN_FLIGHT_BYTES = 2 * 1024 * 1024;
/** The plan's deadline may be meant to provoke timeouts. */
const DEADLINE_MIN_NS = 10e9;
const RETRY_PAUSE_MS = 100;
/** The preload gives up after this long without a success, or after this long plus `KEY_TIMEOUT_MS` for each key. */
const IDLE_TIMEOUT_MS = 30_000;
const KEY_TIMEOUT_MS = 100;

interface PreloadOptions extends Omit<LoopOptions, "stopped"> {
  /** The table in which `calls` records. Nothing else may add to it meanwhile. */
  readonly operations: Operations;
  readonly keys: number;
  /** The number of members. A member's index is also the number of its first client. */
  readonly members: number;
  readonly isConnected: (client: number) => boolean;
  readonly lanes: number;
}

/** The number of concurrent writes. `isGentle` is for a store that others use, or that commits writes one by one. */
export function preloadLanes({ keys, topology }: Pick<Plan, "keys" | "topology">, isGentle: boolean): number {
  const fastest = topology === undefined ? LANES.local : LANES.betweenSites;
  return valuesIn(IN_FLIGHT_BYTES, keys, isGentle ? LANES.gentle : fastest);
}

/**
 * Each key is created by a transaction that requires it to be absent, as kube-apiserver creates an object. Every
 * profile has that request, and repeating it after an unknown outcome cannot write the key twice.
 * Resolves with null once every member has every key, or if the signal aborts. Otherwise says why it gave up.
 */
export async function preloadKeys(options: PreloadOptions): Promise<string | null> {
  const { calls, keys, members, isConnected } = options;
  const { deadlineNs } = calls;
  calls.deadlineNs = Math.max(deadlineNs, DEADLINE_MIN_NS);
  let turn = 0;
  const nextClient = (): number => {
    for (let skipped = 0; skipped < members && !isConnected(turn % members); skipped++) turn++;
    return turn++ % members;
  };
  const failure =
    (await sendAll(options, keys, (key) => ({ kind: UPDATE, key, client: nextClient() }))) ??
    // A member serves a linearizable read only after it has applied all earlier writes.
    (await sendAll(options, members, (client) => ({ kind: GET_LINEARIZABLE, key: 0, client })));
  calls.deadlineNs = deadlineNs;
  return failure;
}

/** Sends requests 0 to `count` - 1 until each has succeeded, in rounds that end at their first error. */
async function sendAll(
  options: PreloadOptions,
  count: number,
  requestOf: (index: number) => Omit<LaneSource, "next">,
): Promise<string | null> {
  const { calls, operations, lanes, clock, signal } = options;
  const { tally } = calls;
  const maxMs = IDLE_TIMEOUT_MS + count * KEY_TIMEOUT_MS;
  const deadline = new ProgressDeadline({ startMs: clock.monotonicMs(), idleMs: IDLE_TIMEOUT_MS, maxMs });
  const isExpired = (): boolean => {
    deadline.observe(tally.ok, clock.monotonicMs());
    return deadline.isExpired(clock.monotonicMs());
  };
  const retries: number[] = [];
  let fresh = 0;
  for (;;) {
    const before = { ...tally, rows: operations.length };
    const sent: number[] = [];
    const source: LaneSource = {
      client: 0,
      kind: 0,
      key: 0,
      next() {
        const hadError = tally.failed > before.failed || tally.unknown > before.unknown;
        if (hadError || isExpired() || (fresh === count && retries.length === 0)) return false;
        const index = retries.shift() ?? fresh++;
        sent.push(index);
        Object.assign(this, requestOf(index));
        return true;
      },
    };
    await runLanes({ ...options, stopped: () => {} }, lanes, source, Number.POSITIVE_INFINITY);
    let failure = "the store was too slow";
    for (const [offset, index] of sent.entries()) {
      const row = before.rows + offset;
      if (operations.isOk(row)) continue;
      retries.push(index);
      failure = `${operations.texts.members.text(operations.member.get(row))}: ${operations.reason(row)}`;
      if (failure.includes(NO_SPACE_MESSAGE)) return failure;
    }
    if (signal.aborted || (fresh === count && retries.length === 0)) return null;
    if (isExpired()) return failure;
    await new Promise<void>((resolve) => clock.after(RETRY_PAUSE_MS, resolve));
  }
}
