/**
 * Measures event loop pauses in a server that preloads this module (`node --import`); the server's code is unaware of
 * it. A timer is scheduled every millisecond. If it fires late, either the loop was busy or its thread was waiting
 * for a CPU, and Linux's schedstat gives the waiting time. In an idle process the meter uses 10 % of a core, the timer
 * alone 6 %.
 *
 * Loaded as `pause-meter.js?where`, it also reports the functions in which the longest pause was spent. That samples
 * the stack every 0.5 ms, which makes pauses slightly longer.
 */

import { openSync, readSync } from "node:fs";
import { Session } from "node:inspector";
import { constants, type NodeGCPerformanceDetail, PerformanceObserver } from "node:perf_hooks";
import { callersWithin } from "./pause-profile.ts";

/** The reply to the IPC message "pauses", which also resets the meter. All times are in milliseconds. */
export interface Pauses {
  /** The longest wall-clock gap between two timer ticks. It exceeds the pause by at most 1 ms. */
  readonly wallMs: number;
  /**
   * The longest pause, excluding delays that the process did not cause: run-queue wait, and late wake-ups of an idle
   * loop (as when the hypervisor steals the CPU). Their overlap is unknown, so only the larger is subtracted, and a
   * pause is never underestimated. Also excluded is steal time in which the thread neither ran, nor was runnable, nor
   * yielded its CPU.
   */
  readonly ownMs: number;
  /**
   * CPU time of the main thread during the longest pause. For the rest it waited, for example for the disk or another
   * thread.
   */
  readonly onCoreMs: number;
  /** Garbage collection time during the longest pause, including waits for GC helper threads that had no CPU. */
  readonly collectionMs: number;
  /** The kind and duration of each garbage collection during the longest pause. */
  readonly collections: readonly string[];
  /** The duration of the longest garbage collection, whether or not it fell in the longest pause. */
  readonly longestCollectionMs: number;
  readonly longestCollection: string;
  /** Number of pauses longer than `LONG_MS`. */
  readonly longCount: number;
  /** The functions in which the longest pause was spent. Empty unless the meter was loaded with `?where`. */
  readonly where: readonly string[];
}

interface Interval {
  readonly startMs: number;
  readonly endMs: number;
}

/** A thread's cumulative CPU time and run-queue wait. */
interface SchedStat {
  readonly onCoreMs: number;
  readonly waitedMs: number;
}

interface Collection extends Interval {
  readonly kind: string;
}

export const LONG_MS = 20;
const EVERY_MS = 1;
const SAMPLE_MICROS = 500;
const GC_REPORT_DELAY_MS = 20;
const READ_MAX_MS = 0.2;
const READ_ATTEMPTS_MAX = 20;
/** Maximum number of garbage collections kept between two reports. Beyond it, the older half is dropped. */
const COLLECTIONS_MAX = 10_000;
/**
 * The main thread's scheduler statistics: nanoseconds on a CPU, nanoseconds in the run queue, and number of time
 * slices.
 */
const SCHEDSTAT = "/proc/self/schedstat";
const STATUS = "/proc/thread-self/status";
/** The longest kernel tick. A running thread's CPU time is only updated at ticks, so it can lag by this much. */
const TICK_MS = 10;
const KINDS: ReadonlyMap<number | undefined, string> = new Map([
  [constants.NODE_PERFORMANCE_GC_MINOR, "minor"],
  [constants.NODE_PERFORMANCE_GC_MAJOR, "major"],
  [constants.NODE_PERFORMANCE_GC_INCREMENTAL, "incremental"],
  [constants.NODE_PERFORMANCE_GC_WEAKCB, "weak"],
]);

const schedstat = openSync(SCHEDSTAT, "r");
const status = openSync(STATUS, "r");
const scratch = Buffer.alloc(4096);

function readSchedStat(): SchedStat {
  const length = readSync(schedstat, scratch, 0, scratch.length, 0);
  const [onCore, waited] = scratch.toString("latin1", 0, length).split(" ");
  return { onCoreMs: Number(onCore) / 1e6, waitedMs: Number(waited) / 1e6 };
}

function voluntarySwitches(): number {
  const length = readSync(status, scratch, 0, scratch.length, 0);
  return Number(/^voluntary_ctxt_switches:\s+(\d+)/m.exec(scratch.toString("latin1", 0, length))?.[1]);
}

interface Reading extends SchedStat {
  readonly nowMs: number;
  /** The thread's cumulative number of voluntary context switches. */
  readonly voluntarySwitches: number;
  /** The event loop's cumulative idle time. */
  readonly idleMs: number;
}

/**
 * Reads the clock and schedstat together. Retries if the thread was preempted in between, since that wait would count
 * as a pause.
 */
function takeReading(): Reading {
  for (let attempts = 1; ; attempts++) {
    const beforeMs = performance.now();
    const found = readSchedStat();
    const nowMs = performance.now();
    if (nowMs - beforeMs < READ_MAX_MS || attempts === READ_ATTEMPTS_MAX)
      return {
        nowMs,
        ...found,
        voluntarySwitches: voluntarySwitches(),
        idleMs: performance.eventLoopUtilization().idle,
      };
  }
}

let wallMs = 0;
let ownMs = 0;
let onCoreMs = 0;
let longCount = 0;
let longest: Interval = { startMs: 0, endMs: 0 };
let collections: Collection[] = [];
let last = takeReading();

function onTick(): void {
  const reading = takeReading();
  const passedMs = reading.nowMs - last.nowMs;
  const ranMs = reading.onCoreMs - last.onCoreMs;
  const heldMs = passedMs - Math.max(reading.waitedMs - last.waitedMs, reading.idleMs - last.idleMs);
  const pauseMs = reading.voluntarySwitches === last.voluntarySwitches ? Math.min(heldMs, ranMs + TICK_MS) : heldMs;
  if (pauseMs > LONG_MS) longCount++;
  if (pauseMs > ownMs) {
    ownMs = pauseMs;
    onCoreMs = ranMs;
    longest = { startMs: last.nowMs, endMs: reading.nowMs };
  }
  last = reading;
  wallMs = Math.max(wallMs, passedMs);
}

setInterval(onTick, EVERY_MS).unref();

new PerformanceObserver((list) => {
  for (const entry of list.getEntries()) {
    // Node's type for a performance entry lacks the `detail` that GC entries have, hence the cast.
    const {
      startTime: startMs,
      duration,
      detail,
    } = entry as typeof entry & { readonly detail: NodeGCPerformanceDetail };
    const kind = KINDS.get(detail.kind) ?? "other";
    collections.push({ kind, startMs, endMs: startMs + duration });
  }
  if (collections.length > COLLECTIONS_MAX) collections = collections.slice(-COLLECTIONS_MAX / 2);
}).observe({ entryTypes: ["gc"] });

const session = new URL(import.meta.url).searchParams.has("where") ? new Session() : null;
session?.connect();
session?.post("Profiler.enable");
session?.post("Profiler.setSamplingInterval", { interval: SAMPLE_MICROS });
session?.post("Profiler.start");

/** Converts a `performance.now()` time to the profiler's clock, in microseconds. */
function microsOf(ms: number): number {
  return Number(process.hrtime.bigint()) / 1000 + (ms - performance.now()) * 1000;
}

function functionsDuring({ startMs, endMs }: Interval): readonly string[] {
  let where: readonly string[] = [];
  // An inspector session on the same thread calls back before `post` returns.
  session?.post("Profiler.stop", (error, { profile }) => {
    if (error === null) where = callersWithin(profile, microsOf(startMs), microsOf(endMs));
  });
  session?.post("Profiler.start");
  return where;
}

function buildReport(): Pauses {
  const within = collections.filter(({ startMs, endMs }) => startMs < longest.endMs && endMs > longest.startMs);
  const durationOf = ({ startMs, endMs }: Interval): number => endMs - startMs;
  const top = collections.reduce<Collection | null>(
    (most, each) => (most === null || durationOf(each) > durationOf(most) ? each : most),
    null,
  );
  return {
    wallMs,
    ownMs,
    onCoreMs,
    collectionMs: within.reduce((sum, each) => sum + durationOf(each), 0),
    collections: within.map((each) => `${each.kind} ${durationOf(each).toFixed(1)}`),
    longestCollectionMs: top === null ? 0 : durationOf(top),
    longestCollection: top?.kind ?? "none",
    longCount,
    where: functionsDuring(longest),
  };
}

process.on("message", (message) => {
  if (message !== "pauses") return;
  onTick();
  // Wait before replying: the observer reports garbage collections a few loop iterations after they happen.
  setTimeout(() => {
    const report = buildReport();
    wallMs = 0;
    ownMs = 0;
    longCount = 0;
    collections = [];
    last = takeReading();
    process.send?.(report);
  }, GC_REPORT_DELAY_MS);
});
// The IPC channel must not keep the server alive.
process.channel?.unref();
