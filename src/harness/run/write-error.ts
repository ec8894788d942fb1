/** Reports that a run's files cannot be written, without losing its verdict. */

import { EXIT, isSystemError } from "../model/exit.ts";
import type { Verdict } from "../model/verdict.ts";
import { HistoryError } from "../stored/reader.ts";
import { RunError } from "./error.ts";

/** Converts a file system error, such as a full disk, into a `RunError` that includes the verdict if there is one. */
export function toWriteError(error: unknown, folder: string, verdict: Verdict | null): unknown {
  if (error instanceof HistoryError) return new RunError(error.message, "environment");
  if (!isSystemError(error)) return error;
  const known = verdict === null ? "there is no verdict" : `verdict: ${verdict.outcome.status}, ${verdict.headline}`;
  const text = `cannot write to ${folder}: ${error.message}; ${known}`;
  return new RunError(text, verdict?.exitCode === EXIT.safety ? "safety" : "environment");
}
