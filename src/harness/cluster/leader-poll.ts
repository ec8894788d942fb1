/** Finds the leader of a role whose Status does not name one, by asking each process whether it leads. */
import { setTimeout as delay } from "node:timers/promises";
import type { Leader } from "./cluster.ts";

/** A poll may start a program for each process, which must not take the CPU from the store. */
const POLL_INTERVAL_MS = 250;

/** Whether each running process says that it leads. Null for one that did not answer. */
export type Claims = ReadonlyMap<string, boolean | null>;

function claimantsIn(claims: Claims): readonly string[] {
  return [...claims.keys()].filter((member) => claims.get(member) === true);
}

export class LeaderPoll {
  readonly #ask: () => Promise<Claims>;
  readonly #intervalMs: number;
  /** The processes that claimed to lead when they last answered, in the order in which they began to. */
  #claimants: readonly string[] = [];
  #last: Leader | null = null;
  #pending: Promise<Leader | null> | null = null;
  #polledMs = Number.NEGATIVE_INFINITY;

  constructor(ask: () => Promise<Claims>, intervalMs: number = POLL_INTERVAL_MS) {
    this.#ask = ask;
    this.#intervalMs = intervalMs;
  }

  /** Null if no process claims to lead. The term counts the leaders so far. Concurrent callers share one poll. */
  leader(): Promise<Leader | null> {
    this.#pending ??= this.#poll().finally(() => {
      this.#pending = null;
    });
    return this.#pending;
  }

  async #poll(): Promise<Leader | null> {
    await delay(Math.max(0, this.#polledMs + this.#intervalMs - performance.now()));
    const claims = await this.#ask();
    this.#polledMs = performance.now();
    // A leader that was cut off or paused may not know yet that it has a successor, so the newest claim counts.
    const lasting = this.#claimants.filter((member) => claims.has(member) && claims.get(member) !== false);
    this.#claimants = [...new Set([...lasting, ...claimantsIn(claims)])];
    const member = this.#claimants.findLast((claimant) => claims.get(claimant) === true);
    if (member === undefined) return null;
    if (member !== this.#last?.member) this.#last = { member, term: (this.#last?.term ?? 0) + 1, isProbed: true };
    return this.#last;
  }
}
