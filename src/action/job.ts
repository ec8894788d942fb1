/** What the action's two processes exchange: the job on the way to root, and its exit code on the way back. */
import { constants } from "node:os";

/** The first line of the root process's input, as JSON. Each further line is the name of a signal for faultline. */
export interface Job {
  readonly args: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  readonly uid: number;
  readonly gid: number;
  readonly umask: number;
}

export function currentJob(): Job {
  return {
    args: process.argv.slice(2),
    environment: process.env,
    uid: process.getuid?.() ?? 0,
    gid: process.getgid?.() ?? 0,
    umask: process.umask(),
  };
}

/** A process's exit code as a shell reports it. */
export function exitCodeOf(code: number | null, signal: NodeJS.Signals): number {
  return code ?? 128 + constants.signals[signal];
}
