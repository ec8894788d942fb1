/**
 * The series runner, shared by everything that runs plans more than once. It owns the seeds, the time budget, stopping
 * on an interrupt or a full disk, how many runs execute at a time, the progress label, and what becomes of a run that
 * ends in an error.
 */

import type { Invocation } from "../../invocation.ts";
import { EXIT, factsOfError, isFullDisk } from "../../model/exit.ts";
import {
  classified,
  type Evidence,
  evidenceOfPart,
  kindOfExitCode,
  ofPreviousBuild,
  withPrefix,
} from "../../model/outcome.ts";
import type { Verdict } from "../../model/verdict.ts";
import { exitCodeOfError } from "../error.ts";
import type { Interruption, Progress } from "../hooks.ts";
import { failuresBefore } from "../write-error.ts";
import { Lanes } from "./lanes.ts";
import { seedAfter } from "./seeds.ts";

/** The estimated time of a run outside its phases: launching, settling and checking. */
export const RUN_OVERHEAD_MS = 3000;

/** What the caller of a series provides. */
export interface SeriesContext {
  readonly progress: Progress;
  readonly interruption: Interruption;
  readonly environment: NodeJS.ProcessEnv;
  /** For the commands that repeat and shrink its runs. Default: `BY_NAME`. */
  readonly invocation?: Invocation | undefined;
  /** A monotonic clock. Default: `performance.now`. */
  readonly nowMs?: () => number;
  /** The cores that were free since the previous call. Default: measured on this host. */
  readonly spareCores?: () => number;
}

interface SeriesLimits {
  /** The time budget of the whole series. Default: unlimited. */
  readonly budgetMs?: number;
  /** The part of the budget that was used before this series began. Default: 0. */
  readonly spentMs?: number;
  /** The seed of the first run. Default: 0. */
  readonly firstSeed?: number;
  /** The difference between the seeds of consecutive runs. Default: 1. */
  readonly seedStep?: number;
  /** The most tasks that `sideBySide` runs at a time, where cores are free. Default: 1. */
  readonly lanesMax?: number | undefined;
}

/** Why a run has no result. */
interface RunFailure {
  readonly cause: unknown;
  readonly exitCode: number;
  /** The error's message, or its whole stack if it is a bug in faultline. */
  readonly text: string;
}

export type RunEnd<Result> = { readonly tookMs: number } & (
  | { readonly result: Result; readonly error: null }
  | { readonly result: null; readonly error: RunFailure }
);

/**
 * A sequence of runs within one budget. Callers loop over `steps`, call `run` in each step, and leave the loop once
 * they have their result.
 */
export class Series {
  readonly context: SeriesContext;
  readonly budgetMs: number;
  readonly #nowMs: () => number;
  readonly #startMs: number;
  readonly #seedStep: number;
  readonly #lanes: Lanes;
  #seed: number;
  #runs = 0;
  #runningMs = 0;
  #fullDisk: string | null = null;

  constructor(context: SeriesContext, limits: SeriesLimits = {}) {
    const { budgetMs = Infinity, spentMs = 0, firstSeed = 0, seedStep = 1, lanesMax = 1 } = limits;
    this.context = context;
    this.budgetMs = budgetMs;
    this.#nowMs = context.nowMs ?? (() => performance.now());
    this.#startMs = this.#nowMs() - spentMs;
    this.#seed = firstSeed;
    this.#seedStep = seedStep;
    this.#lanes = new Lanes(lanesMax, context.spareCores);
  }

  /** The number of runs that have ended. */
  get runs(): number {
    return this.#runs;
  }

  /** The total duration of those runs. */
  get runningMs(): number {
    return this.#runningMs;
  }

  get elapsedMs(): number {
    return this.#nowMs() - this.#startMs;
  }

  get leftMs(): number {
    return this.budgetMs - this.elapsedMs;
  }

  get isInterrupted(): boolean {
    return this.context.interruption.by !== null;
  }

  /** The message of the first write that found the disk full, or null. */
  get fullDisk(): string | null {
    return this.#fullDisk;
  }

  /** Whether no further run may start, and those under way may be incomplete. */
  get isStopped(): boolean {
    return this.isInterrupted || this.#fullDisk !== null;
  }

  /** Stops the series if `error` is of a full disk, and rethrows any other. The caller goes on to its answer. */
  stopAtFullDisk(error: unknown): void {
    if (!isFullDisk(error)) throw error;
    this.#fullDisk ??= (error as Error).message;
  }

  /** Calls `write` and returns true, unless that ends as `stopAtFullDisk` says. */
  save(write: () => void): boolean {
    try {
      write();
      return true;
    } catch (error) {
      this.stopAtFullDisk(error);
      return false;
    }
  }

  /** The seeds from `firstSeed` on, `seedStep` apart. */
  nextSeed(): number {
    const seed = this.#seed;
    this.#seed = seedAfter(seed, this.#seedStep);
    return seed;
  }

  /** Yields 0, 1, ... below `count`. Ends early if `isStopped`, or when at most `reserveMs` of the budget is left. */
  *steps(count: number = Infinity, reserveMs: () => number = () => 0): Generator<number> {
    for (let step = 0; step < count && !this.isStopped && this.leftMs > reserveMs(); step++) yield step;
  }

  /**
   * Calls `next` for a task whenever a lane is free, until it returns null while no task is running. After a task has
   * rejected, it starts no more, waits for the others, and rejects.
   */
  async sideBySide(next: () => Promise<unknown> | null): Promise<void> {
    const running = new Set<Promise<unknown>>();
    try {
      for (;;) {
        const task = running.size < this.#lanes.count ? next() : null;
        if (task !== null) {
          const tracked: Promise<unknown> = task.then(() => running.delete(tracked));
          running.add(tracked);
          continue;
        }
        if (running.size === 0) return;
        const areAllInUse = running.size >= this.#lanes.count;
        await Promise.race(running);
        this.#lanes.adapt(this.elapsedMs, areAllInUse);
      }
    } finally {
      await Promise.allSettled(running);
    }
  }

  /**
   * Executes one run, in this process or elsewhere, and never rejects. Everything that the run reports goes to the
   * status line, after `label`; without a label it is passed through.
   */
  async run<Result>(label: string | null, execute: (progress: Progress) => Promise<Result>): Promise<RunEnd<Result>> {
    const { progress } = this.context;
    const status = (text: string): void => progress.status(`${label}: ${text}`);
    const startMs = this.#nowMs();
    const end = (): number => {
      const tookMs = this.#nowMs() - startMs;
      this.#runs++;
      this.#runningMs += tookMs;
      return Math.round(tookMs);
    };
    try {
      const result = await execute(label === null ? progress : { log: status, status, end: () => progress.end() });
      return { result, error: null, tookMs: end() };
    } catch (cause) {
      if (isFullDisk(cause)) this.stopAtFullDisk(cause);
      const exitCode = exitCodeOfError(cause);
      const text = exitCode === null ? String((cause as Error).stack ?? cause) : (cause as Error).message;
      return { result: null, error: { cause, exitCode: exitCode ?? EXIT.bug, text }, tookMs: end() };
    }
  }
}

/** The run's result, for a series that cannot continue without it. Rethrows the run's error. */
export function resultOf<Result>(end: RunEnd<Result>): Result {
  if (end.error !== null) throw end.error.cause;
  return end.result;
}

/**
 * Converts one run's result into evidence for the outcome of its series. `command` repeats the run; null if there is no
 * such command.
 */
export function evidenceOfRun(
  subject: string,
  { result, error, tookMs }: RunEnd<{ readonly verdict: Verdict }>,
  command: string | null,
): readonly Evidence[] {
  const part = { subject, ...(command === null ? {} : { details: [`repeat: ${command}`] }), durationMs: tookMs };
  if (error === null) return evidenceOfPart({ ...part, summary: result.verdict.headline }, result.verdict.outcome);
  return evidenceOfFailure(subject, error).map((evidence) => ({ ...evidence, ...part }));
}

/**
 * Evidence that `subject` has no result: the first line of the error, with the other lines as details. Any failures
 * that the run had found come first.
 */
export function evidenceOfFailure(subject: string, { exitCode, text, cause: error }: RunFailure): readonly Evidence[] {
  const [cause = "", ...details] = text.split("\n");
  const { missing: _, ...facts } = factsOfError(error);
  const failures = failuresBefore(error).map(({ source: _source, ...found }) => {
    const failure = withPrefix(subject, { ...found, subject });
    return facts.isOfPreviousBuild ? ofPreviousBuild(failure) : failure;
  });
  const ending = {
    subject,
    ...classified(failures.length > 0 ? "environment" : kindOfExitCode(exitCode), "no-result"),
    summary: `${subject}: ${cause.replace(/; the end of (.*):$/, "; see $1")}`,
    ...facts,
    details,
  };
  return [...failures, ending];
}
