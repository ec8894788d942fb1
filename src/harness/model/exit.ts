/** The process exit codes of faultline. */
import type { StopSignal } from "./events.ts";

/** The exit codes by outcome. Codes 1 and 2 are only returned with a verdict. */
export const EXIT = {
  pass: 0,
  /** A crash, a liveness failure, a failed threshold or a performance regression. */
  gate: 1,
  /** A consistency violation. */
  safety: 2,
  /** Too little evidence for either PASS or FAIL. */
  inconclusive: 3,
  usage: 64,
  environment: 69,
  bug: 70,
} as const;

/** Exit code after a signal: 128 plus the signal number, as in shells. */
export const SIGNAL_EXITS: Readonly<Record<StopSignal, number>> = { SIGHUP: 129, SIGINT: 130, SIGTERM: 143 };

/** A program that only some plans need. Stored results hold these names. */
export type Prerequisite = "restore-program";

/** The host or the cluster lacks or forbids something. Ends any command with its message and `EXIT.environment`. */
export class EnvironmentError extends Error {
  /** Set if the host lacks only this, so that other plans can still run. */
  readonly missing?: Prerequisite;
  /** What to do about it, if checking the host would not help. */
  readonly advice: string | undefined;

  constructor(message?: string, options: ErrorOptions & { readonly advice?: string } = {}) {
    super(message, options);
    this.advice = options.advice;
  }
}

/** What the evidence of an error has besides its message. */
interface ErrorFacts {
  readonly missing?: Prerequisite;
  readonly advice?: string;
  readonly isOfPreviousBuild?: true;
  readonly isDiskFull?: true;
}

/** Marks the previous build's errors without wrapping them, because they must keep their class and their message. */
const errorsOfPreviousBuild = new WeakSet<Error>();

/** Rethrows an error of finding, launching or loading the previous build, so that its evidence says whose it is. */
export function throwOfPreviousBuild(error: unknown): never {
  if (error instanceof Error) errorsOfPreviousBuild.add(error);
  throw error;
}

export function factsOfError(error: unknown): ErrorFacts {
  const common: ErrorFacts = {
    ...(error instanceof Error && errorsOfPreviousBuild.has(error) && { isOfPreviousBuild: true }),
    ...(isFullDisk(error) && { isDiskFull: true }),
  };
  if (!(error instanceof EnvironmentError)) return common;
  const { missing, advice } = error;
  return { ...(missing && { missing }), ...(advice && { advice }), ...common };
}

/** Whether a call to the operating system failed. Every command reports that as a problem of the environment. */
export function isSystemError(error: unknown): error is Error & { readonly syscall: string; readonly code?: string } {
  return error instanceof Error && "syscall" in error;
}

/** Whether the error is a system error with one of the codes. */
export function hasCode(error: unknown, codes: readonly string[]): boolean {
  return isSystemError(error) && codes.includes(error.code ?? "");
}

/** Calls `action`. Returns false if that throws a system error with one of the codes, and rethrows any other error. */
export function succeeds(codes: readonly string[], action: () => unknown): boolean {
  try {
    action();
    return true;
  } catch (error) {
    if (hasCode(error, codes)) return false;
    throw error;
  }
}

const FULL_DISK_CODES: readonly string[] = ["ENOSPC", "EDQUOT", "EFBIG", "EROFS", "EIO"];

/** Whether the error, or its cause, is of a disk that accepts no more writes. That is neither bad input nor a bug. */
export function isFullDisk(error: unknown): boolean {
  if (isSystemError(error)) return FULL_DISK_CODES.includes(error.code ?? "");
  return error instanceof Error && isFullDisk(error.cause);
}
