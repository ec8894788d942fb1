/** Cleans up the processes and data of runs whose faultline process was killed. */
import { existsSync, readdirSync, rmSync } from "node:fs";
import { basename, join } from "node:path";
import { nodeClock } from "../../env/node/clock.ts";
import { pollUntil } from "../../env/poll.ts";
import { sweepThrottles } from "./cgroup-io.ts";
import { killTree } from "./family.ts";
import { leftAlone, stateOf } from "./owner.ts";
import { isRunning, type ProcessIdentity } from "./pid.ts";
import { type RegistryFile, readRegistry, removeRegistry } from "./pid-registry.ts";
import { makeSparse } from "./sparse.ts";

const EXIT_TIMEOUT_MS = 5000;

/** How many folder levels are searched: a suite run or a comparison keeps its run folders one level down. */
const DEPTH = 2;

/**
 * For each run folder in `reportsDir` whose harness is shown to be gone, kills the processes that its watchdog has not,
 * and removes its data unless that was to be kept. Resolves with messages on what it cleaned up and what it left.
 */
export async function sweep(reportsDir: string): Promise<readonly string[]> {
  const lines = [...sweepThrottles()];
  const doubtful: string[] = [];
  for (const runDir of foldersIn(reportsDir, DEPTH)) {
    try {
      const registry = readRegistry(runDir);
      if (registry === null) continue;
      const state = stateOf(registry.harness);
      if (state === "unknown") doubtful.push(runDir);
      if (state === "gone") lines.push(await sweepRun(runDir, registry));
    } catch (error) {
      lines.push(`cannot clean up ${basename(runDir)}: ${(error as Error).message}`);
    }
  }
  return [...lines, ...leftAlone("the data in", doubtful)];
}

/** Skips the content of a folder that cannot be listed: it may be another user's, or just have been removed. */
function foldersIn(parent: string, depth: number): readonly string[] {
  if (depth === 0) return [];
  try {
    return readdirSync(parent, { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .map((entry) => join(parent, entry.name))
      .flatMap((folder) => [folder, ...foldersIn(folder, depth - 1)]);
  } catch {
    return [];
  }
}

export async function sweepRun(runDir: string, registry: RegistryFile): Promise<string> {
  const leftOver = registry.processes.filter(isRunning);
  for (const child of registry.processes) killTree(child, registry.harness);
  if (!(await allGone(leftOver))) throw new Error(`${names(leftOver)} could not be stopped`);
  const dataDir = join(runDir, "data");
  const removesData = !registry.keepData && existsSync(dataDir);
  if (removesData) rmSync(dataDir, { recursive: true, force: true });
  else await makeSparse(dataDir);
  removeRegistry(runDir);
  const stopped = leftOver.length === 0 ? "no process was left" : `stopped ${names(leftOver)}`;
  return `cleaned up: ${basename(runDir)} was killed: ${stopped}, data ${removesData ? "removed" : "left in place"}`;
}

async function allGone(identities: readonly ProcessIdentity[]): Promise<boolean> {
  const polling = { clock: nodeClock, intervalMs: 10, timeoutMs: EXIT_TIMEOUT_MS };
  return (await pollUntil(() => !identities.some(isRunning), polling)) !== null;
}

function names(processes: RegistryFile["processes"]): string {
  return processes.map((entry) => `${entry.name} (${entry.pid})`).join(", ");
}
