/** Accounts for the time that a workload's watch streams stay open, and for their breaks. See `WATCH_STREAM`. */
import { isStaleToken } from "../../../client/login.ts";
import type { Clock, Timer } from "../../../env/clock.ts";
import type { AccountEntry } from "../../model/account.ts";
import { classifyError, isCompacted } from "../../model/etcd-errors.ts";

const COUNT_EVERY_MS = 1000;

/**
 * Adds an entry that is dated now. One that was dated at the stream's start would lie before the first phase, and any
 * fault in the stream's life would excuse it.
 */
type AddNow = (entry: Pick<AccountEntry, "member" | "outcome" | "reason" | "count">) => void;

/** A stream is open while it has a confirmed watch. The timer runs only while there is such a stream. */
export class WatchStreams {
  readonly #clock: Clock;
  readonly #add: AddNow;
  /** The number of open streams of each member that has any. */
  readonly #open = new Map<string, number>();
  #timer: Timer | null = null;
  #dueMs = 0;
  #hasEnded = false;

  constructor(clock: Clock, add: AddNow) {
    this.#clock = clock;
    this.#add = add;
  }

  /** Stops counting. The seconds of a stream that outlives the load would dilute the breaks during it. */
  end(): void {
    this.#hasEnded = true;
    this.#timer?.cancel();
    this.#timer = null;
  }

  opened(member: string): void {
    if (this.#hasEnded) return;
    this.#open.set(member, (this.#open.get(member) ?? 0) + 1);
    if (this.#timer === null) this.#schedule();
  }

  closed(member: string): void {
    const left = (this.#open.get(member) ?? 0) - 1;
    if (left > 0) this.#open.set(member, left);
    else this.#open.delete(member);
    if (this.#open.size > 0) return;
    this.#timer?.cancel();
    this.#timer = null;
  }

  /**
   * Counts the end of a stream or a watch that its client did not ask for, unless a compaction or a change of users
   * caused it. Only the liveness check knows of elections.
   */
  broke(member: string, reason: string): void {
    if (this.#hasEnded) return;
    if (isCompacted(reason) || isStaleToken(reason) || classifyError(reason) === "permission-denied") return;
    this.#add({ member, outcome: "failed", reason, count: 1 });
  }

  /** Keeps to whole seconds of the clock, so that streams that each last less than one are counted too. */
  #schedule(): void {
    const nowMs = this.#clock.monotonicMs();
    this.#dueMs = Math.max(this.#dueMs, (Math.floor(nowMs / COUNT_EVERY_MS) + 1) * COUNT_EVERY_MS);
    this.#timer = this.#clock.after(this.#dueMs - nowMs, () => {
      for (const [member, count] of this.#open) this.#add({ member, outcome: "ok", count });
      // A timer may fire a fraction of a millisecond early.
      this.#dueMs += COUNT_EVERY_MS;
      this.#schedule();
    });
  }
}
