import { statfsSync } from "node:fs";
import { DamageError } from "../backend/backend.ts";
import { WalDamageError } from "../wal/segment.ts";

/** The surroundings do not let the server run: one line, exit code 69. */
export class EnvironmentError extends Error {
  override readonly name = "EnvironmentError";
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

export function codeOf(error: unknown): unknown {
  return error instanceof Error && "code" in error ? error.code : undefined;
}

export function isSystemError(error: unknown): boolean {
  return typeof codeOf(error) === "string" && error instanceof Error && "syscall" in error;
}

/** With less than that a disk is full: a database's page and a record of the log are no more. */
const FULL_BELOW_BYTES = 256 * 1024;

const AFTER_DAMAGE =
  "Check the disk, then replace this member (member remove, member add, start with an empty data directory) " +
  "or, if no quorum is left, restore a backup";

/** One line about damaged data: `what`, the cause, and how to recover. */
export function damageLine(what: string, cause: Error): string {
  return `${what}: ${cause.message}. ${AFTER_DAMAGE}`;
}

/**
 * One line about a storage that failed: `what` and why, and what to do when its data is damaged or the disk of one of its directories is
 * full. LMDB does not say why it cannot write.
 */
export function storageFailure(directories: readonly string[], what: string, error: unknown): string {
  if (error instanceof DamageError || error instanceof WalDamageError) return damageLine(what, error);
  const full = directories.find(isDiskFull) ?? (isNoSpace(error) ? directories.join(" or ") : null);
  if (full === null) return `${what}: ${messageOf(error)}`;
  return (
    `no space is left on the disk of ${full}: free some there, then start again; ` +
    `nothing that was acknowledged is lost (${messageOf(error)})`
  );
}

export function isNoSpace(error: unknown): boolean {
  return codeOf(error) === "ENOSPC" || codeOf(error) === "EDQUOT";
}

export function isDiskFull(directory: string): boolean {
  try {
    const { blocks, bavail, bsize } = statfsSync(directory);
    return blocks > 0 && bavail * bsize < FULL_BELOW_BYTES;
  } catch {
    return false;
  }
}
