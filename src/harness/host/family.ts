/**
 * Finds all processes that stem from one, also a daemon that has left its session and lost its parent. They inherit a
 * marker in their environment, which needs no privileges, unlike a cgroup. Finds none on systems without /proc.
 */
import {
  descendantsOf,
  isRunning,
  killGroup,
  type ProcessIdentity,
  procEntries,
  processStart,
  procFile,
  signalEach,
} from "./pid.ts";

export const FAMILY_VARIABLE = "FAULTLINE_FAMILY";
const ROUNDS_MAX = 20;

/** The processes with this marker and their descendants. `harness` has started them, so older ones are not read. */
export function familyOf(marker: string, harness: ProcessIdentity): readonly ProcessIdentity[] {
  const family = new Map<number, ProcessIdentity>();
  for (const pid of procEntries("").map(Number).filter(Number.isInteger)) {
    const start = family.has(pid) ? null : processStart(pid);
    if (start === null || Number.parseInt(start, 10) < Number.parseInt(harness.start, 10)) continue;
    if (!procFile(pid, "environ").includes(`${FAMILY_VARIABLE}=${marker}\0`)) continue;
    for (const each of [{ pid, start }, ...descendantsOf(pid)]) family.set(each.pid, each);
  }
  return [...family.values()];
}

/** Signals the whole family, including what it forks meanwhile. Returns the processes that were signalled. */
export function signalFamily(
  marker: string,
  harness: ProcessIdentity,
  signal: NodeJS.Signals,
): readonly ProcessIdentity[] {
  const found: ProcessIdentity[] = [];
  // All are stopped before any is killed: a child without the marker is found only while its parent lives.
  for (let round = 0; round < ROUNDS_MAX; round++) {
    const fresh = familyOf(marker, harness).filter(({ pid }) => !found.some((known) => known.pid === pid));
    found.push(...fresh);
    if (fresh.length === 0 || signal === "SIGCONT") break;
    signalEach(fresh, "SIGSTOP");
  }
  signalEach(found, signal);
  return found;
}

/** Kills what a dead `harness` has left of a child: its family, and if it still runs, its descendants and its group. */
export function killTree(
  child: ProcessIdentity & { readonly family?: string | undefined },
  harness: ProcessIdentity,
): void {
  const wasRunning = isRunning(child);
  if (child.family !== undefined) signalFamily(child.family, harness, "SIGKILL");
  if (!wasRunning) return;
  signalEach(descendantsOf(child.pid), "SIGKILL");
  killGroup(child.pid);
}
