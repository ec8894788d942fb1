/** Cleans up the processes and data of runs whose faultline process was killed. */
import { existsSync, readdirSync, rmSync } from "node:fs";
import { hostname } from "node:os";
import { join } from "node:path";
import { nodeClock } from "../../env/node/clock.ts";
import { pollUntil } from "../../env/poll.ts";
import { sweepThrottles } from "./cgroup-io.ts";
import { signalFamily } from "./family.ts";
import { descendantsOf, isRunning, type ProcessIdentity, signalEach } from "./pid.ts";
import { type RegistryFile, readRegistry, removeRegistry } from "./pid-registry.ts";

const EXIT_TIMEOUT_MS = 5000;

/** How many folder levels are searched: a suite run or a comparison keeps its run folders one level down. */
const DEPTH = 2;

/**
 * For each run folder in `reportsDir` whose harness is gone, kills the process groups that it left, if pid and start
 * time still match, and removes its data unless that was to be kept. Resolves with a message for each such run.
 */
export async function sweep(reportsDir: string, depth: number = DEPTH): Promise<readonly string[]> {
  sweepThrottles();
  if (!existsSync(reportsDir)) return [];
  const lines: string[] = [];
  for (const entry of readdirSync(reportsDir, { withFileTypes: true })) {
    if (!entry.isDirectory()) continue;
    const folder = join(reportsDir, entry.name);
    const line = await sweepRun(folder, entry.name);
    if (line !== null) lines.push(line);
    if (depth > 1) lines.push(...(await sweep(folder, depth - 1)));
  }
  return lines;
}

async function sweepRun(runDir: string, run: string): Promise<string | null> {
  let registry: RegistryFile | null;
  try {
    registry = readRegistry(runDir);
  } catch (error) {
    return `${run}: cannot tell what it left behind: ${(error as Error).message}`;
  }
  if (registry === null || registry.host !== hostname() || isRunning(registry.harness)) return null;
  const leftOver = registry.processes.filter(isRunning);
  for (const { family } of registry.processes)
    if (family !== undefined) signalFamily(family, registry.harness, "SIGKILL");
  for (const identity of leftOver) killGroup(identity);
  if (!(await allGone(leftOver))) return `${run}: ${names(leftOver)} could not be stopped`;
  const dataDir = join(runDir, "data");
  const removesData = !registry.keepData && existsSync(dataDir);
  if (removesData) rmSync(dataDir, { recursive: true, force: true });
  removeRegistry(runDir);
  const stopped = leftOver.length === 0 ? "no process was left" : `stopped ${names(leftOver)}`;
  return `${run} was killed: ${stopped}, data ${removesData ? "removed" : "left in place"}`;
}

/** Kills the process group that this process leads, and its descendants. SIGKILL also ends a paused group. */
function killGroup({ pid }: ProcessIdentity): void {
  signalEach(descendantsOf(pid), "SIGKILL");
  try {
    process.kill(-pid, "SIGKILL");
  } catch {
    // The group has exited, or belongs to another user. `allGone` finds out which.
  }
}

async function allGone(identities: readonly ProcessIdentity[]): Promise<boolean> {
  const polling = { clock: nodeClock, intervalMs: 10, timeoutMs: EXIT_TIMEOUT_MS };
  return (await pollUntil(() => !identities.some(isRunning), polling)) !== null;
}

function names(processes: RegistryFile["processes"]): string {
  return processes.map((entry) => `${entry.name} (${entry.pid})`).join(", ");
}
