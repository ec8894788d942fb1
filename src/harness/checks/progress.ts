/** Tells a waiting user how far the checks of a history have come. */
import { plural } from "../model/format.ts";

/**
 * Receives a status line, often the same one again. The checks block their thread, so it must show the line at once
 * rather than from a timer.
 */
export type OnProgress = (text: string) => void;

const TICK_MS = 100;

/** Counts the steps of checking one history, as in "checking 9,000 operations, step 2 of 5: watch". */
export class CheckProgress {
  readonly #onProgress: OnProgress;
  readonly #operations: number;
  readonly #steps: number;
  #step = 0;
  #name = "";
  #text = "";
  #tickedMs = Number.NEGATIVE_INFINITY;

  constructor(onProgress: OnProgress, operations: number, steps: number) {
    this.#onProgress = onProgress;
    this.#operations = operations;
    this.#steps = steps;
  }

  startStep(name: string): void {
    this.#step++;
    this.#name = name;
    this.#show(name);
  }

  /** Names a part of a step that takes long. */
  startStage(stage: string): void {
    this.#show(`${this.#name} (${stage})`);
  }

  /** Repeats the line as a sign of life. Cheap enough for the inner loop of a search. */
  tick(nowMs: number): void {
    if (nowMs - this.#tickedMs < TICK_MS) return;
    this.#tickedMs = nowMs;
    this.#onProgress(this.#text);
  }

  #show(work: string): void {
    this.#text = `checking ${plural(this.#operations, "operation")}, step ${this.#step} of ${this.#steps}: ${work}`;
    this.#onProgress(this.#text);
  }
}
