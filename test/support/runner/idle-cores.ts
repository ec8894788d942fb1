/** Tells whether the machine has room for another test process. */
import { cpus } from "node:os";

/** Long enough for the load of the process that was started last to show. */
export const IDLE_WINDOW_MS = 1000;

/** Returns a function that tells whether a quarter of the cores' time has been idle since this call. */
export function watchCores(): () => boolean {
  const startMs = performance.now();
  const before = meanIdleMs();
  return () => meanIdleMs() - before >= (performance.now() - startMs) / 4;
}

function meanIdleMs(): number {
  const cores = cpus();
  return cores.reduce((sum, { times }) => sum + times.idle, 0) / cores.length;
}
