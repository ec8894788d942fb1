/**
 * Confines paths to a stored folder. Such a folder may come from a bug report or a branch, so neither the names in its
 * records nor its links may lead anywhere else.
 */
import { lstatSync, readdirSync, rmSync, type Stats } from "node:fs";
import { join } from "node:path";
import { RunFileError } from "./run-file-error.ts";

declare const CONFINED: unique symbol;

/** A path below a folder, on which there was no link, pipe or device when it was made. The file need not exist. */
export type ConfinedPath = string & { readonly [CONFINED]: true };

/** Whether the text is a relative path that stays below its folder, and is not that folder itself. */
export function isInnerPath(text: string): boolean {
  return !text.includes("\0") && text.split("/").every((name) => name !== "" && name !== "." && name !== "..");
}

/** The path of `inner` in `folder`, or null if it is not confined. The user chose `folder`, so it may be a link. */
function confine(folder: string, inner: string): ConfinedPath | null {
  if (!isInnerPath(inner)) return null;
  let path = folder;
  for (const name of inner.split("/")) {
    path = join(path, name);
    const stats = statsOf(path);
    if (stats === null) return join(folder, inner) as ConfinedPath;
    if (!stats.isFile() && !stats.isDirectory()) return null;
  }
  return path as ConfinedPath;
}

/** Like `confine`, for a file that the caller cannot do without. Throws `RunFileError` instead of returning null. */
export function requireConfined(folder: string, inner: string): ConfinedPath {
  const path = confine(folder, inner);
  if (path !== null) return path;
  throw new RunFileError(`${folder}: ${inner} is not a regular file or folder in it; links are not followed`);
}

/** Like `confine`, and also null unless a file or a folder, as `type` says, exists there. */
export function findConfined(folder: string, inner: string, type: "file" | "folder"): ConfinedPath | null {
  const path = confine(folder, inner);
  return path !== null && statsOf(path)?.isDirectory() === (type === "folder") ? path : null;
}

/** The regular files below a folder, at any depth. Links are not followed. Throws system errors. */
export function filesIn(folder: ConfinedPath): readonly ConfinedPath[] {
  return readdirSync(folder, { withFileTypes: true }).flatMap((entry) => {
    const path = join(folder, entry.name) as ConfinedPath;
    if (entry.isDirectory()) return filesIn(path);
    return entry.isFile() ? [path] : [];
  });
}

/** The unit of `Stats.blocks`, whatever the file system's block size. */
const BLOCK_BYTES = 512;

/** The disk space of these files. It counts blocks rather than lengths, because a member's files are sparse. */
export function allocatedBytes(files: readonly ConfinedPath[]): number {
  return files.reduce((sum, file) => sum + lstatSync(file).blocks * BLOCK_BYTES, 0);
}

/** Deletes a file, or a folder with its content, if it exists. Throws system errors. */
export function removeConfined(path: ConfinedPath): void {
  rmSync(path, { recursive: true, force: true });
}

/** Null if the path cannot be reached, in which case it cannot be followed either. */
function statsOf(path: string): Stats | null {
  try {
    return lstatSync(path, { throwIfNoEntry: false }) ?? null;
  } catch {
    return null;
  }
}
