/**
 * Kills child processes and removes temporary folders when this process exits. This covers exits by signal, where
 * `finally` blocks and `after` hooks do not run. SIGKILL cannot be handled and leaves everything behind.
 */
import type { ChildProcess } from "node:child_process";
import { mkdtempDisposableSync } from "node:fs";
import { constants, tmpdir } from "node:os";
import { join } from "node:path";
import { isRunning, type ProcessIdentity, processStart } from "../../src/harness/host/pid.ts";
import type { Owner } from "./owner.ts";

const EXIT_TIMEOUT_MS = 5000;
const EXIT_POLL_MS = 5;

const children = new Set<ChildProcess>();
const folders = new DisposableStack();

/** Kills the child when this process exits, if it is still running. */
export function killOnExit(child: ChildProcess): void {
  listen();
  children.add(child);
  child.once("exit", () => children.delete(child));
}

/**
 * Creates an empty folder, and returns its path. It is removed when `owner` finishes, or else when this process exits,
 * after the children are killed.
 */
export function temporaryFolder(owner?: Owner, prefix: string = join(tmpdir(), "faultline-test-")): string {
  listen();
  const folder = mkdtempDisposableSync(prefix);
  folders.use(folder);
  owner?.after(async () => folder.remove());
  return folder.path;
}

let listening = false;

function listen(): void {
  if (listening) return;
  listening = true;
  for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"] as const)
    process.once(signal, () => process.exit(128 + constants.signals[signal]));
  process.once("exit", cleanUp);
}

/** Runs in the `exit` handler, so it must be synchronous. */
function cleanUp(): void {
  const running = [...children].flatMap(identityOf);
  for (const child of children) child.kill("SIGKILL");
  const clock = new Int32Array(new SharedArrayBuffer(4));
  // Wait for the children to die first, because a running child may still create files.
  for (let waitedMs = 0; running.some(isRunning) && waitedMs < EXIT_TIMEOUT_MS; waitedMs += EXIT_POLL_MS)
    Atomics.wait(clock, 0, 0, EXIT_POLL_MS);
  folders.dispose();
}

/** Returns an empty list if the child failed to spawn or has already exited. */
function identityOf({ pid }: ChildProcess): readonly ProcessIdentity[] {
  const start = pid === undefined ? null : processStart(pid);
  return pid === undefined || start === null ? [] : [{ pid, start }];
}
