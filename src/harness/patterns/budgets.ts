/**
 * Decides when a pattern times out. Each has a budget of this thread's CPU time, which a busy or stalled host does not
 * use up. The budget refills slowly, so it also runs out for a pattern that is only somewhat slow, but on every line.
 */
import { createContext, Script } from "node:vm";
import { getOrAdd } from "../../base/get-or-add.ts";
import type { Search } from "./search.ts";

/** The most that a pattern can save up. An ordinary one needs a few milliseconds for the longest line. */
const RESERVE_MS = 2000;
/** The share of a core that a pattern may use for ever, however little it has to search. */
const CORE_SHARE = 0.1;
/** A pattern that searches this fast never times out, however large the backlog is. */
const CHARACTERS_PER_MS = (4 << 20) / 1000;
/** Only elapsed time can interrupt a search. On a quiet host, this margin lets the first attempt decide. */
const ELAPSED_MARGIN = 1.25;
/** An attempt that got almost no CPU time met a stall, which says little about the next attempt. */
const TIMEOUT_GROWTH_MAX = 4;

/** The clocks of the thread, in milliseconds. */
interface ThreadClocks {
  cpuMs(): number;
  /** For how long the thread has had nothing to search. */
  idleMs(): number;
}

interface Budget {
  leftMs: number;
  /** The idle time at its last refill. */
  idleMs: number;
}

export class Budgets {
  readonly #clocks: ThreadClocks;
  readonly #reserveMs: number;
  readonly #budgets = new Map<string, Budget>();
  /** The timeout of a script is what interrupts a regular expression. */
  readonly #script = new Script("work()");
  readonly #context = createContext();

  constructor(clocks: ThreadClocks, reserveMs: number = RESERVE_MS) {
    this.#clocks = clocks;
    this.#reserveMs = reserveMs;
  }

  /** A `TimeLimit` for lines that arrived over `spanMs`. A pattern that has timed out is not run again. */
  spend(id: string, lines: Search["lines"], spanMs: number, work: () => void): boolean {
    const idleMs = this.#clocks.idleMs();
    const budget = getOrAdd(this.#budgets, id, () => ({ leftMs: this.#reserveMs, idleMs }));
    if (budget.leftMs < 0) return false;
    const savedMs = Math.min(this.#reserveMs, budget.leftMs + CORE_SHARE * (idleMs - budget.idleMs));
    const characters = lines.reduce((sum, line) => sum + (line === null ? 0 : line.length + 1), 0);
    const allowedMs = savedMs + CORE_SHARE * spanMs + characters / CHARACTERS_PER_MS;
    Object.assign(budget, { leftMs: allowedMs - this.#cpuMsOf(work, allowedMs), idleMs });
    return budget.leftMs >= 0;
  }

  /** Repeats `work` with longer timeouts until it ends or has used more than `allowedMs`. The last attempt counts. */
  #cpuMsOf(work: () => void, allowedMs: number): number {
    for (let timeoutMs = ELAPSED_MARGIN * allowedMs; ;) {
      const startMs = this.#clocks.cpuMs();
      let spentMs = 0;
      this.#context["work"] = () => {
        // Starting the script's timer costs more than a short search does.
        const workStartMs = this.#clocks.cpuMs();
        work();
        spentMs = this.#clocks.cpuMs() - workStartMs;
      };
      try {
        this.#script.runInContext(this.#context, { timeout: Math.max(1, Math.ceil(timeoutMs)) });
        return spentMs;
      } catch (error) {
        // The stack of V8's backtracking has overflowed, so the search can never end.
        if (error instanceof RangeError) return Number.POSITIVE_INFINITY;
        if ((error as NodeJS.ErrnoException).code !== "ERR_SCRIPT_EXECUTION_TIMEOUT") throw error;
      }
      spentMs = this.#clocks.cpuMs() - startMs;
      if (spentMs > allowedMs) return spentMs;
      timeoutMs *= Math.min(TIMEOUT_GROWTH_MAX, (ELAPSED_MARGIN * allowedMs) / spentMs);
    }
  }
}
