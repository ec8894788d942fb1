/** A `mkdir -p` that reports what it created. */
import { mkdirSync } from "node:fs";
import { dirname, resolve } from "node:path";

/**
 * Creates a directory and its missing parents, and returns the created paths, outermost first. Throws the system error.
 * Node's recursive mkdir is avoided because it loops forever under a parent such as /proc, where creation gives ENOENT.
 */
export function makeDirectories(path: string, mode = 0o777): readonly string[] {
  try {
    mkdirSync(path, { mode });
    return [path];
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "EEXIST") return [];
    const parent = dirname(resolve(path));
    if (code !== "ENOENT" || parent === resolve(path)) throw error;
    const made = makeDirectories(parent, mode);
    mkdirSync(path, { mode });
    return [...made, path];
  }
}
