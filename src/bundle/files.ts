/** What the build asks of the file system, to tell whether its outputs are current. */
import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";

/** These stand for the contents of all packages: as they should be, and as npm has installed them. */
export const LOCK_FILES: readonly string[] = ["package-lock.json", "node_modules/.package-lock.json"];

/** The files under `folder`, sorted. Like `folder`, they are relative to `root`. */
export function filesUnder(root: string, folder: string): string[] {
  if (!existsSync(join(root, folder))) return [];
  return readdirSync(join(root, folder), { recursive: true, encoding: "utf8" })
    .map((name) => join(folder, name))
    .filter((file) => statSync(join(root, file), { throwIfNoEntry: false })?.isFile())
    .sort();
}

/**
 * Whether all `outputs` exist, and none is newer than the last of the `records` that tools write after their outputs.
 * A newer one was edited, or comes from an interrupted build, so the records do not describe it.
 */
export function areAsRecorded(outputs: readonly string[], records: readonly string[]): boolean {
  const modifiedMs = (path: string): number | undefined => statSync(path, { throwIfNoEntry: false })?.mtimeMs;
  const recordedMs = Math.max(...records.map((record) => modifiedMs(record) ?? -Infinity));
  return outputs.every((output) => (modifiedMs(output) ?? Infinity) <= recordedMs);
}
