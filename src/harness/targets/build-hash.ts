/**
 * Hashes what a target runs, to tell apart builds that report the same version and commit. Paths and times are left
 * out, so that a copy on another machine has the same hash.
 */
import { createHash } from "node:crypto";
import { closeSync, openSync, readSync, realpathSync, statSync } from "node:fs";
import { isAbsolute } from "node:path";
import { crc32 } from "node:zlib";
import { onPath } from "../host/exec.ts";
import type { HashScope } from "../model/build.ts";
import { isSystemError } from "../model/exit.ts";

const HASH_DIGITS = 16;
const CHUNK_BYTES = 256 * 1024;
const EXECUTABLE_BITS = 0o111;
const SCRIPT_NAME = /\.([cm]?[jt]s|py|rb|pl|sh|jar)$/;

/** The value of `BuildIdentity.hash` for a build that consists of `parts`: checksums, or the IDs of images. */
export function buildHash(scope: HashScope, parts: readonly string[]): string {
  return `${scope}:${createHash("sha256").update(JSON.stringify(parts)).digest("hex").slice(0, HASH_DIGITS)}`;
}

/**
 * The checksums of a command's program, and of the scripts and programs that its arguments name by absolute path. Other
 * files may be logs or data, which every run changes. The Node that runs faultline belongs to the host.
 */
export function commandChecksums(command: readonly string[], environment: NodeJS.ProcessEnv): readonly string[] {
  const [program = "", ...args] = command;
  const path = program.includes("/") ? program : (onPath(program, environment) ?? "");
  return [path, ...args.filter((word) => isAbsolute(word))].filter(isCode).map(fileChecksum);
}

function isCode(path: string): boolean {
  try {
    const stats = statSync(path);
    const canRun = (stats.mode & EXECUTABLE_BITS) !== 0 || SCRIPT_NAME.test(path);
    return stats.isFile() && canRun && realpathSync(path) !== process.execPath;
  } catch {
    // An argument that looks like a path need not be one.
    return false;
  }
}

/**
 * A file's length and CRC-32. Every run reads binaries of tens of megabytes, for which SHA-256 is several times slower,
 * and the aim is to notice a rebuild, not a forgery. Throws a system error if the file does not exist.
 */
export function fileChecksum(path: string): string {
  const { size } = statSync(path);
  try {
    return `${size} ${crcOf(path)}`;
  } catch (error) {
    // A program may be executable without being readable.
    if (isSystemError(error)) return `${size}`;
    throw error;
  }
}

function crcOf(path: string): number {
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  const descriptor = openSync(path, "r");
  try {
    let crc = 0;
    for (let bytes = readSync(descriptor, chunk); bytes > 0; bytes = readSync(descriptor, chunk))
      crc = crc32(chunk.subarray(0, bytes), crc);
    return crc;
  } finally {
    closeSync(descriptor);
  }
}
