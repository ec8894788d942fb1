/** The two modes with which files are created: for their owner alone, or for whomever the umask allows. */
import { statSync } from "node:fs";

export const PRIVATE_MODE = 0o600;

export function fileMode(isPrivate: boolean): number {
  return isPrivate ? PRIVATE_MODE : 0o666;
}

/** Whether the file exists, and only its owner has access to it. Throws system errors. */
export function isPrivateFile(path: string): boolean {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats !== undefined && (stats.mode & 0o077) === 0;
}
