/** Resolves the path within a target. A shell does not expand `~` in the middle of a word, or within quotes. */
import { homedir } from "node:os";
import { resolve } from "node:path";

/** The absolute form of `path`, which may start at the working directory or at `~`. */
export function resolveUserPath(path: string, environment: NodeJS.ProcessEnv): string {
  return resolve(path.replace(/^~(?=\/|$)/, () => environment["HOME"] ?? homedir()));
}
