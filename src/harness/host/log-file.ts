/** Creates and appends to the logs of a cluster's processes, with the mode that the cluster's owner has chosen. */
import { appendFileSync } from "node:fs";
import { resolve, sep } from "node:path";
import { fileMode } from "../../env/node/file-mode.ts";

const privateFolders = new Set<{ readonly prefix: string }>();

/** Until the returned function is called, a log that is created below `folder` is readable only by its owner. */
export function makeLogsPrivate(folder: string): () => void {
  const entry = { prefix: resolve(folder) + sep };
  privateFolders.add(entry);
  return () => void privateFolders.delete(entry);
}

/** Creates the log if it does not exist. Throws system errors. */
export function appendToLog(path: string, data: string | Uint8Array): void {
  const isPrivate = privateFolders.values().some(({ prefix }) => resolve(path).startsWith(prefix));
  appendFileSync(path, data, { mode: fileMode(isPrivate) });
}
