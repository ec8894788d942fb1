/** The limit on this process's file descriptors, and what the user is told when it is too low. */
import { readFileSync } from "node:fs";
import { EnvironmentError } from "../model/exit.ts";

/** Node's own descriptors, the run's files, and the members' pipes and probes. */
const OTHER_DESCRIPTORS = 64;
/** It is read at once, because no file can be opened when it has been reached. Null except on Linux. */
const LIMIT = readLimit();

function readLimit(): number | null {
  try {
    return Number(/^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "utf8"))?.[1]) || null;
  } catch {
    return null;
  }
}

/**
 * Throws `EnvironmentError` unless a process can hold this many sockets. A connection that failed later for lack of a
 * descriptor would look like an unavailable store.
 */
export function requireSockets(sockets: number, limit: number | null = LIMIT): void {
  const needed = sockets + OTHER_DESCRIPTORS;
  if (limit === null || needed <= limit) return;
  throw new EnvironmentError(
    `the load needs about ${needed} file descriptors, but the limit on open files is ${limit}; raise it with \`ulimit -n\`, or use fewer connections`,
  );
}

/** The message for an error that a lack of file descriptors caused, or null for any other error. */
export function openFilesText(error: unknown): string | null {
  if (!(error instanceof Error)) return null;
  const { code, message } = error as NodeJS.ErrnoException;
  if (code === "ENFILE") return `${message}; the system's limit on open files (fs.file-max) is too low`;
  const isAtLimit = code === "EMFILE" || (code === "ERR_WORKER_INIT_FAILED" && message.includes("EMFILE"));
  if (!isAtLimit) return null;
  return `${message}; raise the limit on open files${LIMIT === null ? "" : `, which is ${LIMIT},`} with \`ulimit -n\``;
}
