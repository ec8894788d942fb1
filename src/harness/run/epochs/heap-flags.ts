/**
 * The V8 flags that keep a run in epochs small. A flag applies to all threads of the process, which may have several
 * runs and belong to a library's user. So it is set only while a run holds it, and never if the user has set it.
 */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

class HeapFlag {
  readonly #set: string;
  readonly #unset: string;
  readonly #isSetByUser: () => boolean;
  readonly #holders = new Set<object>();

  constructor(set: string, unset: string, isSetByUser: () => boolean) {
    this.#set = set;
    this.#unset = unset;
    this.#isSetByUser = isSetByUser;
  }

  hold(holder: object): void {
    if (this.#holders.size === 0) {
      if (this.#isSetByUser()) return;
      setFlagsFromString(this.#set);
    }
    this.#holders.add(holder);
  }

  /** Does nothing unless `holder` holds the flag. */
  release(holder: object): void {
    if (this.#holders.delete(holder) && this.#holders.size === 0) setFlagsFromString(this.#unset);
  }
}

/** Gives the threads that start meanwhile the global function `gc`. */
export const EXPOSED_GC: HeapFlag = new HeapFlag("--expose-gc", "--no-expose-gc", () =>
  runInNewContext("typeof gc === 'function'"),
);

/**
 * V8 lets a heap grow to four times its live size between collections. With the large records of format 3, that would
 * be most of a run's memory.
 */
export const LIMITED_GROWTH: HeapFlag = new HeapFlag("--heap-growing-percent=50", "--heap-growing-percent=0", () =>
  process.execArgv.some((flag) => /^--heap[-_]growing[-_]percent\b/.test(flag)),
);
