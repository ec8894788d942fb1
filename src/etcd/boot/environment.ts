/** Errors caused by the server's environment, and one-line messages for storage failures. */

import { statfsSync } from "node:fs";
import { messageOf } from "../../base/error-message.ts";
import { codeOf } from "../../env/node/disk.ts";
import { DamageError } from "../backend/backend.ts";
import { WalDamageError } from "../wal/segment.ts";

/** The environment (disk, ports, files) prevents the server from running. Printed as one line, with exit code 69. */
export class EnvironmentError extends Error {
  override readonly name = "EnvironmentError";
}

export function isSystemError(error: unknown): boolean {
  return typeof codeOf(error) === "string" && error instanceof Error && "syscall" in error;
}

/** A disk with less free space than this counts as full: it may not fit another database page or WAL record. */
const FULL_BELOW_BYTES = 256 * 1024;

const AFTER_DAMAGE =
  "Check the disk, then replace this member (member remove, member add, start with an empty data directory) " +
  "or, if no quorum is left, restore a backup";

/** Formats a one-line message about corrupt data: `what`, the cause, and how to recover. */
export function damageLine(what: string, cause: Error): string {
  return `${what}: ${cause.message}. ${AFTER_DAMAGE}`;
}

/**
 * Formats a one-line message about a storage failure, with advice if the data is corrupt or a disk is full. Free space
 * is checked here because LMDB does not report why a write failed.
 */
export function storageFailure(directories: readonly string[], what: string, error: unknown): string {
  if (error instanceof DamageError || error instanceof WalDamageError) return damageLine(what, error);
  const full = directories.find(isDiskFull) ?? (isNoSpace(error) ? directories.join(" or ") : null);
  if (full === null) return `${what}: ${messageOf(error)}`;
  return (
    `no space left on the disk of ${full}: free some space and restart; ` +
    `no acknowledged write was lost (${messageOf(error)})`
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
