/** Gives the files of a run as root to the job's user, so that later steps can upload, cache and remove them. */
import { existsSync, lchownSync, lstatSync, readdirSync, realpathSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { isSystemError } from "../harness/model/exit.ts";
import type { Job } from "./job.ts";

const DEFAULT_OUT = "reports";
const JOB_FOLDER_VARIABLES = ["GITHUB_WORKSPACE", "RUNNER_TEMP"];
/** Where faultline, Go and npm write while a target is built. */
const CACHE_VARIABLES = ["XDG_CACHE_HOME", "XDG_CONFIG_HOME", "GOPATH", "GOCACHE", "GOMODCACHE", "npm_config_cache"];
const CACHES_IN_HOME = [".cache", ".config/go", ".npm", "go"];

/**
 * The real paths at which the job may get new files. Any argument may name one. Call it before the run, so that no link
 * that the run makes can lead elsewhere. The caches come last, because a cancelled job has little time.
 */
export function outputPaths({ args, environment, uid }: Job): readonly string[] {
  const valuesOf = (names: readonly string[]): readonly string[] => names.flatMap((name) => environment[name] || []);
  const named = [
    ...args.map((word) => word.replace(/^--[\w-]+=/, "")),
    DEFAULT_OUT,
    ".",
    ...valuesOf(JOB_FOLDER_VARIABLES),
    ...valuesOf(CACHE_VARIABLES),
    ...valuesOf(["HOME"]).flatMap((home) => CACHES_IN_HOME.map((cache) => join(home, cache))),
  ];
  return [...new Set(named.flatMap((path) => ownOrMissing(resolve(path), uid) ?? []))];
}

/** The real path if it is the user's, or its first part that is yet to be created. Null if it is another user's. */
function ownOrMissing(path: string, uid: number): string | null {
  if (existsSync(path)) return statSync(path).uid === uid ? realPathOf(path) : null;
  const parent = dirname(path);
  if (!existsSync(parent)) return ownOrMissing(parent, uid);
  const realParent = realPathOf(parent);
  return realParent === null ? null : join(realParent, basename(path));
}

/** Null for what has no path, such as the pipe behind /dev/stdout. */
function realPathOf(path: string): string | null {
  try {
    return realpathSync.native(path);
  } catch {
    return null;
  }
}

/**
 * Changes the owner of what was created under `paths` since `sinceMs`, whether by root or by a role's `user`. It widens
 * no mode, because run folders hold secrets. It follows no symbolic link, and enters neither a mount nor an older
 * folder of another user. Returns the first error, after it has done the rest.
 */
export function giveNewFiles(paths: readonly string[], { uid, gid }: Job, sinceMs: number): Error | null {
  let failure: Error | null = null;
  // Paths are bytes, because a store's file names need not be UTF-8.
  const visit = (path: Buffer, parentDevice: number | null): void => {
    try {
      const stats = lstatSync(path);
      if (parentDevice !== null && stats.isDirectory() && stats.dev !== parentDevice) return;
      if (stats.uid !== uid) {
        // A new hard link leaves both times of an old file as they are. Some file systems record no birth.
        if ((stats.birthtimeMs || stats.mtimeMs) < sinceMs) return;
        lchownSync(path, uid, gid);
      }
      if (!stats.isDirectory()) return;
      for (const name of readdirSync(path, "buffer")) visit(Buffer.concat([path, Buffer.from("/"), name]), stats.dev);
    } catch (error) {
      if (!isSystemError(error)) throw error;
      if (error.code !== "ENOENT") failure ??= error;
    }
  };
  for (const path of paths.filter(existsSync)) visit(Buffer.from(path), null);
  return failure;
}
