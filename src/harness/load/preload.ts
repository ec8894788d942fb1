/** Creates every key of the operation mix before the first phase, and records those writes in the history. */

import { ProgressDeadline } from "../../base/progress-deadline.ts";
import { RECENT_OPERATIONS } from "../history/recorder.ts";
import type { ApiRow } from "../model/api-rows.ts";
import { isBatched, valuesIn } from "../model/data-set.ts";
import { classifyError, isRefusalUnder } from "../model/etcd-errors.ts";
import type { Plan } from "../model/plan.ts";
import type { Profile } from "../model/store-traits.ts";
import { GET_LINEARIZABLE, UPDATE } from "./kv.ts";
import { type LaneSource, type LoopOptions, runLanes } from "./loops.ts";
import type { Pacer } from "./pacer.ts";
import { type BatchOptions, batchOf, createBatch } from "./preload-batch.ts";

/** Writes in flight. Many share one fsync and one round trip, and etcd rejects proposals only at a backlog of 5,000. */
const LANES = { gentle: 32, local: 256, betweenSites: 1024 } as const;
const BATCH_LANES = { gentle: 1, local: 8, betweenSites: 16 } as const;
/** The default of etcd's `--max-txn-ops`. */
const BATCH_MAX_KEYS = 128;
const IN_FLIGHT_BYTES = 2 * 1024 * 1024;
/** The plan's deadline may be meant to provoke timeouts. */
const DEADLINE_MIN_NS = 10e9;
/** A round reads its outcomes back from the recorder, which keeps only so many across the end of an epoch. */
const ROUND_MAX_REQUESTS = RECENT_OPERATIONS;
const TOO_SLOW = "the store was too slow";
const RETRY_PAUSE_MS = 100;
/** The preload gives up after this long without a success, or after this long plus `KEY_TIMEOUT_MS` for each key. */
const IDLE_TIMEOUT_MS = 30_000;
const KEY_TIMEOUT_MS = 100;

interface PreloadPace {
  /** The number of single writes in flight. */
  readonly lanes: number;
  /** The number of batches in flight, and the most keys in each. With 1 key, there are no batches. */
  readonly batchLanes: number;
  readonly batchKeys: number;
}

/** Nothing else may add operations to the recorder during a preload. */
interface PreloadOptions extends Omit<LoopOptions, "stopped">, BatchOptions, PreloadPace {
  /** The number of keys to create. */
  readonly count: number;
  /** Default: no limit. A batch counts as one request. */
  readonly pacer?: Pacer | undefined;
}

/** How hard a preload drives the store. It is gentle with one that others use, or that commits writes one by one. */
export function preloadPace(
  { keys, topology }: Pick<Plan, "keys" | "topology">,
  profile: Profile | undefined,
  isShared: boolean,
  lacks: readonly ApiRow[] = [],
): PreloadPace {
  const fastest = topology === undefined ? "local" : "betweenSites";
  const pace = isShared || profile === "kubernetes" ? "gentle" : fastest;
  const mayBatch =
    profile !== "kubernetes" && !lacks.includes("txn.compare-range") && !lacks.includes("txn.several-writes");
  return {
    lanes: valuesIn(IN_FLIGHT_BYTES, keys, LANES[pace]),
    batchLanes: BATCH_LANES[pace],
    batchKeys: isBatched(keys) && mayBatch ? BATCH_MAX_KEYS : 1,
  };
}

/**
 * Creates the keys, and counts them in `calls.tally.ok`. Resolves with null once every member has every key, or if the
 * signal aborts. Otherwise says why it gave up.
 */
export async function preloadKeys(options: PreloadOptions): Promise<string | null> {
  const { calls, clients } = options;
  const { deadlineNs } = calls;
  calls.deadlineNs = Math.max(deadlineNs, DEADLINE_MIN_NS);
  const failure =
    (await createKeys(options)) ??
    // A member serves a linearizable read only after it has applied all earlier writes.
    (await sendAll(options, clients.length, (client) => ({ kind: GET_LINEARIZABLE, key: 0, client })));
  calls.deadlineNs = deadlineNs;
  return failure;
}

/**
 * Sends batches until one fails. Its keys are then created one by one, and later batches are half as large, which finds
 * the limits of a store whose settings and error texts are unknown. A single key is created by a transaction that
 * requires it to be absent: every profile has that request, and repeating it cannot write the key twice.
 */
async function createKeys(options: PreloadOptions): Promise<string | null> {
  const { calls, clients, count, batchLanes, signal } = options;
  const nextClient = roundRobin(clients);
  const creationOf = (key: number): Omit<LaneSource, "next"> => ({ kind: UPDATE, key, client: nextClient() });
  let next = 0;
  let { batchKeys } = options;
  while (batchKeys > 1 && next < count && !signal.aborted) {
    const missing: number[] = [];
    const runLane = async (): Promise<void> => {
      while (missing.length === 0 && next < count && !signal.aborted) {
        const waitMs = options.pacer?.take(options.nowNs() / 1e6) ?? 0;
        if (waitMs > 0) {
          await new Promise<void>((resolve) => options.clock.after(waitMs, resolve));
          continue;
        }
        const batch = batchOf(options, next, Math.min(count, next + batchKeys));
        next += batch.length;
        if (await createBatch(options, batch, nextClient(), calls.deadlineNs / 1e6)) calls.tally.ok += batch.length;
        else missing.push(...batch);
      }
    };
    await Promise.all(Array.from({ length: batchLanes }, runLane));
    const failure = await sendAll(options, missing.length, (index) => creationOf(missing[index] as number));
    if (failure !== null) return failure;
    batchKeys = Math.floor(batchKeys / 2);
  }
  return await sendAll(options, count - next, (index) => creationOf(next + index));
}

/** Returns a function that picks the clients in turn, and skips those without a connection if any has one. */
function roundRobin(clients: BatchOptions["clients"]): () => number {
  let turn = 0;
  const isConnected = (): boolean => clients[turn % clients.length]?.link.connection != null;
  return () => {
    for (let skipped = 0; skipped < clients.length && !isConnected(); skipped++) turn++;
    return turn++ % clients.length;
  };
}

/** Sends requests 0 to `count` - 1 until each has succeeded, in rounds that end early at an error. */
async function sendAll(
  options: PreloadOptions,
  count: number,
  requestOf: (index: number) => Omit<LaneSource, "next">,
): Promise<string | null> {
  const { calls, lanes, clock, signal } = options;
  const { operations } = options.recorder;
  const { tally } = calls;
  const maxMs = IDLE_TIMEOUT_MS + count * (KEY_TIMEOUT_MS + (options.pacer?.intervalMs ?? 0));
  const deadline = new ProgressDeadline({ startMs: clock.monotonicMs(), idleMs: IDLE_TIMEOUT_MS, maxMs });
  const isExpired = (): boolean => {
    deadline.observe(tally.ok, clock.monotonicMs());
    return deadline.isExpired(clock.monotonicMs());
  };
  const retries: number[] = [];
  let fresh = 0;
  let failure = TOO_SLOW;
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
        if (sent.length === ROUND_MAX_REQUESTS) return false;
        const index = retries.shift() ?? fresh++;
        sent.push(index);
        Object.assign(this, requestOf(index));
        return true;
      },
    };
    await runLanes({ ...options, stopped: () => {} }, lanes, source, Number.POSITIVE_INFINITY);
    // The last round may begin after the deadline and send nothing, which must not hide the error before it.
    if (sent.length > 0) failure = TOO_SLOW;
    for (const [offset, index] of sent.entries()) {
      const row = before.rows + offset;
      if (operations.isOk(row)) continue;
      retries.push(index);
      failure = `${operations.texts.members.text(operations.member.get(row))}: ${operations.reason(row)}`;
      if (classifyError(failure) === "no-space" || isRefusalUnder("max-request-bytes", failure)) return failure;
    }
    if (signal.aborted || (fresh === count && retries.length === 0)) return null;
    if (isExpired()) return failure;
    if (retries.length > 0) await new Promise<void>((resolve) => clock.after(RETRY_PAUSE_MS, resolve));
  }
}
