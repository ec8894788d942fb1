/** Creates a uniquely named folder for each run. */
import { accessSync, constants, existsSync, mkdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { hasCode } from "../model/exit.ts";
import { RunError } from "./error.ts";

/** Throws `RunError` if `reportsDir` exists but is not a directory, so that the run fails before any slow setup. */
export function checkReportsDir(reportsDir: string): void {
  if (existsSync(reportsDir) && !statSync(reportsDir).isDirectory())
    throw new RunError(`${reportsDir} is not a folder; choose another with --out`, "usage");
}

/** Throws `RunError` if this process may not write into a stored folder. `why` says why it would have to. */
export function refuseReadOnly(folder: string, why: string): void {
  try {
    accessSync(folder, constants.W_OK);
  } catch (error) {
    // The folder's readers report any other error.
    if (!hasCode(error, ["EACCES", "EPERM", "EROFS"])) return;
    throw new RunError(`${folder} is read-only, and ${why}; use a copy that you can write to`, "environment");
  }
}

/**
 * Creates the run folder and returns its name, such as `20261122-170212-quickstart-7`. A numeric suffix is added if the
 * name is taken. Throws `RunError`.
 */
export function makeRunFolder(reportsDir: string, label: string, startedAt: Date): string {
  return makeFolder(reportsDir, `${folderStamp(startedAt)}-${label}`);
}

/** Whether `makeRunFolder` could have given this name to a folder with the label. */
export function isRunFolderName(name: string, label: string): boolean {
  const rest = /^\d{8}-\d{6}-(.*)$/.exec(name)?.[1];
  return rest === label || rest?.replace(/-\d+$/, "") === label;
}

/** The time in UTC as a run folder's name starts with it, such as `20261122-170212`. */
export function folderStamp(time: Date): string {
  return time.toISOString().replace(/[-:]/g, "").replace("T", "-").slice(0, 15);
}

/** Creates a folder, with a numeric suffix if `name` is taken, and returns its name. Throws `RunError`. */
export function makeFolder(reportsDir: string, name: string): string {
  for (let i = 1; ; i++) {
    const run = i === 1 ? name : `${name}-${i}`;
    const folder = join(reportsDir, run);
    if (existsSync(folder)) continue;
    try {
      mkdirSync(reportsDir, { recursive: true });
      mkdirSync(folder);
      return run;
    } catch (error) {
      const { code, path } = error as NodeJS.ErrnoException;
      if (code === "EEXIST" && path === folder) continue;
      throw new RunError(
        `cannot create ${folder}: ${(error as Error).message}; choose another folder with --out`,
        "environment",
        { cause: error },
      );
    }
  }
}
