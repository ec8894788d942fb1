/** Waits, after the load, until the watchers have received the latest changes. */
import type { Clock } from "../../env/clock.ts";
import type { Watcher } from "./watch.ts";

const INTERVAL_MS = 10;
/**
 * The maximum number of marker writes (fences) for lagging watchers. A marker's event may be dropped too, so it is
 * repeated, but each one adds to a slow watcher's backlog.
 */
const FENCES_MAX = 3;

export interface CatchUpOptions {
  /** Timeout for the whole wait. Default: `idleMs`. */
  readonly timeoutMs?: number;
  /** After this long without an event, a key of each lagging watcher is written. Default: never. */
  readonly fenceAfterMs?: number;
}

interface CatchUp extends CatchUpOptions {
  /** The wait is abandoned after this long without an event. */
  readonly idleMs: number;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Whether the watcher with this index is on a member that is down. Such a watcher is not waited for. */
  isDown(watcher: number): boolean;
  /**
   * Writes one key of each of these watchers. Waiting cannot tell a late event from a dropped one, but a later event
   * can: it arrives either after the missing ones, or across a gap that the watch check reports.
   */
  fence(watchers: readonly number[]): Promise<void>;
}

/** Waits until the watchers have caught up. Returns whether all have, including those on members that are down. */
export async function waitForWatchers(watchers: readonly Watcher[], options: CatchUp): Promise<boolean> {
  const { idleMs, timeoutMs = idleMs, fenceAfterMs = Number.POSITIVE_INFINITY, clock, signal } = options;
  for (const watcher of watchers) watcher.stopRewatching();
  const lagging = (): readonly number[] =>
    watchers.flatMap((watcher, i) => (options.isDown(i) || watcher.hasCaughtUp ? [] : [i]));
  const untilMs = clock.monotonicMs() + timeoutMs;
  let reached = 0;
  let fences = 0;
  // Idle time is counted in polls rather than by the clock, so that a stall of this process is not blamed on the store.
  for (let silentMs = 0; lagging().length > 0; silentMs += INTERVAL_MS) {
    const seen = watchers.reduce((sum, { seenRevision }) => sum + seenRevision, 0);
    if (seen > reached) [reached, silentMs] = [seen, 0];
    if (silentMs >= idleMs || clock.monotonicMs() >= untilMs || signal.aborted) break;
    if (silentMs >= fenceAfterMs && fences++ < FENCES_MAX) {
      await options.fence(lagging());
      silentMs = 0;
    }
    await new Promise<void>((resolve) => clock.after(INTERVAL_MS, resolve));
  }
  return watchers.every((watcher) => watcher.hasCaughtUp);
}
