/** The undo steps of one fault, run with retries. */
import { setTimeout as delay } from "node:timers/promises";
import { LostError } from "./members/lost.ts";

const ATTEMPTS = 5;
const RETRY_MS = 200;
/** A step that fails after this long has done its own waiting, and is not retried. */
const RETRY_WITHIN_MS = 20_000;

export class UndoList {
  readonly #steps: (() => Promise<void>)[] = [];

  add(step: () => Promise<void>): void {
    this.#steps.push(step);
  }

  /**
   * Runs the steps in reverse order and retries each on failure, since an unhealed fault would spoil the rest of the
   * run. A failed step does not stop the others. Resolves with the error messages of the steps that failed.
   */
  async run(): Promise<readonly string[]> {
    const failures: string[] = [];
    for (let step = this.#steps.pop(); step !== undefined; step = this.#steps.pop()) {
      const failure = await attempt(step);
      if (failure !== null) failures.push(failure);
    }
    return failures;
  }
}

async function attempt(step: () => Promise<void>): Promise<string | null> {
  const untilMs = performance.now() + RETRY_WITHIN_MS;
  for (let attempts = 1; ; attempts++) {
    try {
      await step();
      return null;
    } catch (error) {
      if (attempts === ATTEMPTS || error instanceof LostError || performance.now() > untilMs)
        return error instanceof Error ? error.message : String(error);
      await delay(RETRY_MS);
    }
  }
}
