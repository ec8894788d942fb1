/** Reports that a run's files cannot be written, without losing its verdict. */

import { isSystemError } from "../model/exit.ts";
import { type Evidence, isFailure } from "../model/outcome.ts";
import type { Verdict } from "../model/verdict.ts";
import { HistoryError } from "../stored/reader.ts";
import { RunError } from "./error.ts";

/** A run whose files are incomplete. If it has failed, the error has the exit code of that failure. */
export class WriteError extends RunError {
  /** Null if the run has none. */
  readonly verdict: Verdict | null;

  constructor(message: string, verdict: Verdict | null, cause: unknown) {
    const failures = failuresOfVerdict(verdict);
    const isViolation = failures.some(({ kind }) => kind === "violation");
    super(message, isViolation ? "safety" : failures.length > 0 ? "gate" : "environment", { cause });
    this.verdict = verdict;
  }
}

/** Converts a file system error, such as a full disk, into a `WriteError` that includes the verdict if there is one. */
export function toWriteError(error: unknown, folder: string, verdict: Verdict | null): unknown {
  const known = verdict === null ? "there is no verdict" : `verdict: ${verdict.outcome.status}, ${verdict.headline}`;
  if (error instanceof HistoryError) return new WriteError(error.message, verdict, error);
  if (!isSystemError(error)) return error;
  return new WriteError(`cannot write to ${folder}: ${error.message}; ${known}`, verdict, error);
}

/** The failures that a run had found before it ended with `error`. */
export function failuresBefore(error: unknown): readonly Evidence[] {
  return error instanceof WriteError ? failuresOfVerdict(error.verdict) : [];
}

function failuresOfVerdict(verdict: Verdict | null): readonly Evidence[] {
  return verdict?.outcome.reasons.filter(({ kind }) => isFailure(kind)) ?? [];
}
