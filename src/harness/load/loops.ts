/** The two load models: an open loop that starts operations on schedule, and a closed loop of fixed concurrency. */
import type { Clock, Timer } from "../../env/clock.ts";
import type { Calls } from "./calls.ts";
import type { Pacer } from "./pacer.ts";
import type { Arrivals, OperationSource } from "./schedule.ts";

/** Interval between checks for timed-out operations. */
const TICK_MS = 10;
/** Delay before a closed-loop worker (lane) retries after its member was unreachable. */
const UNREACHABLE_PAUSE_MS = 10;

/** The options of both loops. A loop owns its timers, and ends when no operation is in flight any more. */
export interface LoopOptions {
  readonly calls: Calls;
  readonly clock: Clock;
  readonly nowNs: () => number;
  readonly phase: number;
  /** When the phase began, if that was on another thread. Default: now. */
  readonly beganNs?: number;
  /** Stops starting operations. Those in flight finish by their deadline. */
  readonly signal: AbortSignal;
  /** Called when the last operation has been started, before those in flight have finished. */
  readonly stopped: () => void;
}

/** Returns the client for a phase's `sequence`-th operation, which is of class `kind`. */
export type ClientPicker = (kind: number, sequence: number) => number;

/**
 * Starts operations on schedule, however long earlier ones take. Timers are coarse, so each wake-up starts all that are
 * due. Resolves with the number of dropped requests: due, but not sent because too many were in flight.
 */
export function runOpenLoop(
  options: LoopOptions,
  source: OperationSource,
  arrivals: Arrivals,
  clientFor: ClientPicker,
  durationNs: number,
): Promise<number> {
  const { calls, clock, nowNs, phase, signal } = options;
  const beganNs = options.beganNs ?? nowNs();
  let dueNs = arrivals.next();
  let started = 0;
  let unsent = 0;
  let starting = false;
  let stopped = false;

  const startDue = (now: number): void => {
    starting = true;
    while (dueNs <= now - beganNs && dueNs < durationNs && !signal.aborted) {
      source.next();
      const client = clientFor(source.kind, started);
      if (calls.hasCapacity) calls.begin(phase, client, source.kind, source.key, beganNs + dueNs, 0);
      else {
        calls.drop(client, source.kind, beganNs + dueNs);
        unsent++;
      }
      started++;
      dueNs = arrivals.next();
    }
    starting = false;
  };

  return new Promise((resolve) => {
    const stop = (): void => {
      if (stopped) return;
      stopped = true;
      options.stopped();
    };
    calls.ended = (_lane, now) => {
      // Each response also starts the operations that are due, which is more precise than the timer alone.
      if (!starting && dueNs <= now - beganNs) startDue(now);
    };
    const wake = (): void => {
      const now = nowNs();
      startDue(now);
      calls.expire();
      if (signal.aborted || (dueNs >= durationNs && now - beganNs >= durationNs)) stop();
      if (stopped && calls.inFlight === 0) {
        resolve(unsent);
        return;
      }
      const aheadMs = (Math.min(dueNs, durationNs) - (now - beganNs)) / 1e6;
      clock.after(stopped ? TICK_MS : Math.min(TICK_MS, Math.max(0, aheadMs)), wake);
    };
    wake();
  });
}

/**
 * Supplies the operations of a closed loop, whose concurrent workers are called lanes. `next` sets `client`, `kind` and
 * `key` to a lane's next operation, or returns false if there is none.
 */
export interface LaneSource {
  client: number;
  kind: number;
  key: number;
  next(lane: number): boolean;
}

/**
 * The closed loop: keeps one operation in flight per lane until the source is exhausted, `endNs` passes or the signal
 * aborts. With a `pacer`, a lane also waits for its turn.
 */
export function runLanes(
  options: LoopOptions & { readonly pacer?: Pacer | undefined },
  lanes: number,
  source: LaneSource,
  endNs: number,
): Promise<void> {
  const { calls, clock, nowNs, phase, signal, pacer } = options;
  /** The number of lanes that have an operation in flight or are waiting to retry. */
  let busy = 0;
  let timer: Timer | null = null;
  let stopped = false;

  return new Promise((resolve) => {
    const stop = (): void => {
      if (stopped) return;
      stopped = true;
      options.stopped();
    };
    const endIfIdle = (): boolean => {
      // Also wait for operations in flight that the loop's workers did not start.
      if (!stopped || busy > 0 || calls.inFlight > 0) return false;
      timer?.cancel();
      resolve();
      return true;
    };
    const stepAfter = (lane: number, delayMs: number): void => {
      busy++;
      clock.after(delayMs, () => {
        busy--;
        step(lane, nowNs());
      });
    };
    const step = (lane: number, now: number): void => {
      if (stopped) return;
      const waitMs = pacer?.take(now / 1e6) ?? 0;
      if (waitMs > 0) return void stepAfter(lane, waitMs);
      if (signal.aborted || now >= endNs || !calls.hasCapacity || !source.next(lane)) {
        stop();
        return;
      }
      busy++;
      calls.begin(phase, source.client, source.kind, source.key, null, lane);
    };
    calls.ended = (lane, now, sent) => {
      busy--;
      if (!sent) return void stepAfter(lane, UNREACHABLE_PAUSE_MS);
      step(lane, now);
      // Waiting for the next tick would leave the store idle for a good part of a short slice.
      endIfIdle();
    };
    const tick = (): void => {
      calls.expire();
      if (signal.aborted || nowNs() >= endNs) stop();
      if (!endIfIdle()) timer = clock.after(TICK_MS, tick);
    };
    for (let lane = 0; lane < lanes; lane++) step(lane, nowNs());
    tick();
  });
}
