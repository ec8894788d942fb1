/** Confirms with a quorum that this member is the leader. Callers that arrive during one round share the next. */
import type { Term } from "../../base/ids.ts";

export interface LeaderConfirmerOptions {
  readonly nowMs: () => number;
  /**
   * Runs one quorum round. Resolves with the term in which this member was leader at some time after the call, once it
   * has applied an entry of that term, and everything committed by then is applied or queued for apply. Resolves with
   * null if it is not the leader or no quorum responds. Never rejects.
   */
  readonly confirm: () => Promise<Term | null>;
  readonly electionMs: number;
}

export interface LeadershipProof {
  readonly term: Term;
  /**
   * When the quorum round began. This member was still leader afterwards, so no later term had a leader before this
   * time.
   */
  readonly sinceMs: number;
}

type Waiter = (proof: LeadershipProof | null) => void;

export class LeaderConfirmer {
  readonly #options: LeaderConfirmerOptions;
  #waiting: Waiter[] = [];
  #isRunning = false;

  constructor(options: LeaderConfirmerOptions) {
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /**
   * Resolves with proof of leadership from a quorum round that began after the call, or null. A round that took an
   * election timeout or longer is repeated, since this process may have been paused.
   */
  prove(): Promise<LeadershipProof | null> {
    return new Promise((resolve) => {
      this.#waiting.push(resolve);
      if (!this.#isRunning) void this.#run();
    });
  }

  async #run(): Promise<void> {
    const { nowMs, confirm, electionMs } = this.#options;
    this.#isRunning = true;
    while (this.#waiting.length > 0) {
      const waiting = this.#waiting;
      this.#waiting = [];
      const sinceMs = nowMs();
      const term = await confirm();
      if (term !== null && nowMs() - sinceMs >= electionMs) this.#waiting = [...waiting, ...this.#waiting];
      else for (const resolve of waiting) resolve(term === null ? null : { term, sinceMs });
    }
    this.#isRunning = false;
  }
}
