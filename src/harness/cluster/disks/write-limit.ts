/**
 * The feedback controller that finds the limit on device writes under which a member's syncs have a requested delay.
 * No formula gives that limit: a sync shares it with the member's other writes, and the kernel grants it in slices of
 * 100 ms, so that a sync may pass without any delay.
 *
 * For delays of 33, 100 and 500 ms, the leader of etcd 3.7.5 had mean syncs of 39, 105 and 459 ms at 2 puts per second,
 * and of 34, 102 and 430 ms at 25. Each is one fault of 10 s, on two shared AMD EPYC cores with ext4 and cgroup v1.
 */
import { PORTABLE_LIMIT_MIN } from "../../host/cgroup-io.ts";

/** The minimum number of device writes for one WAL sync: the record, and the flush or the file system's journal. */
const WRITES_PER_SYNC = 2;
/** The kernel takes whole numbers, and 0 would remove the limit. */
const LIMIT_MIN = 1;
/** Bounds the integral term if the syncs are too slow even without a limit. */
const LIMIT_MAX = 100_000;
/** The change in the limit's logarithm after a typical sample whose syncs took twice as long as they should. */
const GAIN = 0.35;
/** One outlier, such as a stall of the host, must not lift the limit for the rest of the fault. */
const STEP_MAX = Math.log(4);
/** The weight of the latest sample in the moving average of syncs per sample. */
const SMOOTHING = 0.2;

/** Under a shorter target, even the nominal limit ends each sync well within an election timeout. */
const RELIEF_FROM_TARGET_MS = 150;
/** A sync is overdue after this multiple of the target, but no sooner than after the minimum. */
const OVERDUE_FACTOR = 1.2;
const OVERDUE_MIN_MS = 600;
const RELIEF_FIRST = 16;
const RELIEF_DOUBLES_EVERY_MS = 100;
/** A member may write much without any WAL sync, as in a defragmentation. Its disk must stay slow then. */
const RELIEF_MAX = 64;

/** What a member has done since the previous sample. */
export interface DiskSample {
  readonly elapsedMs: number;
  /** The number of syncs that have ended, and their total duration. */
  readonly syncs: number;
  readonly syncedMs: number;
  /** The device writes that the kernel has counted. */
  readonly writes: number;
  /** A member that appends to its WAL is not waiting for a sync. False if it does not report the bytes. */
  readonly hasWalGrown: boolean;
}

/** The controller's state. */
export interface WriteLimit {
  /** How long a sync should take. */
  readonly targetMs: number;
  /** The integral term: the limit in writes per second while no sync is overdue. */
  readonly steady: number;
  /** Null until a sync has ended. */
  readonly syncsPerSample: number | null;
  /** A generous estimate of the device writes that still wait. It tells a blocked member from an idle one. */
  readonly backlog: number;
  /** For how long writes have waited without any progress of the WAL. */
  readonly waitedMs: number;
  /** How much longer they would have waited under the steady limit alone. */
  readonly relievedMs: number;
}

/** The limit that would cause the delay if the member wrote nothing but its WAL, and never paused. */
export function nominalWritesPerSecond(delayMs: number): number {
  return Math.max(LIMIT_MIN, Math.round((WRITES_PER_SYNC * 1000) / delayMs));
}

/** The limit for a member that reports no syncs. The fault's description states it, so no kernel may refuse it. */
export function fixedWritesPerSecond(delayMs: number): number {
  return Math.max(PORTABLE_LIMIT_MIN, nominalWritesPerSecond(delayMs));
}

/** `usualSyncMs` is the duration of a sync without a limit, to which the delay is added. */
export function initialLimit(delayMs: number, usualSyncMs: number): WriteLimit {
  const steady = nominalWritesPerSecond(delayMs);
  return { targetMs: usualSyncMs + delayMs, steady, syncsPerSample: null, backlog: 0, waitedMs: 0, relievedMs: 0 };
}

/** Each sample costs the member a scrape, so they are frequent only if a sync may become overdue. */
export function sampleEveryMs({ targetMs }: WriteLimit): number {
  return targetMs < RELIEF_FROM_TARGET_MS ? 250 : RELIEF_DOUBLES_EVERY_MS;
}

/**
 * The limit to apply. It rises for as long as a sync is overdue: the member reports a sync only at its end, and by
 * then a leader that was meant to stay in office may have missed its election timeout.
 */
export function writesPerSecond({ targetMs, steady, waitedMs }: WriteLimit): number {
  const overdueMs = waitedMs - Math.max(OVERDUE_FACTOR * targetMs, OVERDUE_MIN_MS);
  if (overdueMs < 0 || targetMs < RELIEF_FROM_TARGET_MS) return Math.round(steady);
  const relief = RELIEF_FIRST * 2 ** (overdueMs / RELIEF_DOUBLES_EVERY_MS);
  return Math.round(Math.max(steady, Math.min(relief, RELIEF_MAX)));
}

/**
 * The state after a sample. Every sync has the same weight in the integral, so their mean approaches the target even
 * where no single limit yields it.
 */
export function adjusted(limit: WriteLimit, sample: DiskSample): WriteLimit {
  const { elapsedMs, syncs, syncedMs, writes, hasWalGrown } = sample;
  // cgroup v1 counts a write when it is queued, and v2 may count it only when it passes. The factor bridges the gaps.
  const applied = writesPerSecond(limit);
  const backlog = Math.max(limit.backlog - (applied * elapsedMs) / 1000, 2 * writes);
  const waitedMs = backlog > 0 ? limit.waitedMs + elapsedMs : 0;
  const relievedMs = backlog > 0 ? limit.relievedMs + (applied / Math.round(limit.steady) - 1) * elapsedMs : 0;
  if (syncs === 0 && hasWalGrown) return { ...limit, backlog, waitedMs: Math.min(waitedMs, elapsedMs), relievedMs: 0 };
  if (syncs === 0) return { ...limit, backlog, waitedMs, relievedMs };
  const syncsPerSample = (1 - SMOOTHING) * (limit.syncsPerSample ?? syncs) + SMOOTHING * syncs;
  // Otherwise a relieved sync would look quick enough, and the steady limit would fall until every sync needs relief.
  const error = ((syncedMs + relievedMs) / limit.targetMs - syncs) / syncsPerSample;
  const steady = clamp(limit.steady * Math.exp(Math.min(GAIN * error, STEP_MAX)), LIMIT_MIN, LIMIT_MAX);
  // The next sync began within this sample, and no sooner than the others had ended.
  return {
    ...limit,
    steady,
    syncsPerSample,
    backlog,
    relievedMs: 0,
    waitedMs: clamp(waitedMs - syncedMs, 0, elapsedMs),
  };
}

function clamp(value: number, min: number, max: number): number {
  return Math.min(Math.max(value, min), max);
}
