/** The files around a database: their names, and syncing them. */
import { open as openFile, stat } from "node:fs/promises";

export async function isAbsentOrEmpty(path: string): Promise<boolean> {
  try {
    return (await stat(path)).size === 0;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return true;
    throw error;
  }
}

/** The temporary path of a copy that will replace the file. */
export function compactPathOf(path: string): string {
  return `${path}.tmp`;
}

/** Returns the directory of `path`, including the trailing slash. */
export function directoryOf(path: string): string {
  return path.slice(0, path.lastIndexOf("/") + 1);
}

export async function sync(path: string): Promise<void> {
  const file = await openFile(path, "r");
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

export function lockPathOf(path: string): string {
  return `${path}-lock`;
}
