/**
 * Starts etcd-ts with a deliberate bug: `main.js NAME [server flags]`. The name `healthy` adds no bug. If
 * FAULTLINE_DISK is set, it names the file through which the harness controls disk faults (faulty-disk.ts). If
 * GOFAIL_HTTP is set, the server has failpoints (failpoints.ts), which GOFAIL_FAILPOINTS can arm at the start.
 */
import { openSync, readFileSync, writeSync } from "node:fs";
import { nodeClock } from "../env/node/clock.ts";
import { serve } from "../etcd/server/process.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import { mutantOf } from "./catalogue.ts";
import { delayedOf } from "./delayed.ts";
import { withFailpoints } from "./failpoints.ts";
import { type DiskFaults, faultyDisk } from "./faulty-disk.ts";
import { serveFailpoints } from "./gofail-endpoint.ts";
import { slower } from "./slower.ts";
import { unavailableOf } from "./unavailable.ts";

const EXIT_USAGE = 64;
const NUMBER_LENGTH = 16;
const NO_FAULTS: DiskFaults = { syncDelayMs: 0, forgetful: false };

const [name = "", ...flags] = process.argv.slice(2);
const hooks =
  name === "healthy"
    ? {}
    : name === "slower"
      ? slower(cpuMicros)
      : (unavailableOf(name, nodeClock) ?? delayedOf(name, nodeClock) ?? mutantOf(name));
const started = hooks === null ? `unknown mutant "${name}"` : withFaultHooks(hooks);
if (typeof started === "string") {
  process.stderr.write(`${started}\n`);
  process.exitCode = EXIT_USAGE;
} else serve(flags, process.env, started);

/** Adds the disk hooks and failpoints that the environment asks for. Returns the reason if a variable is invalid. */
function withFaultHooks(own: MutationHooks): MutationHooks | string {
  const { FAULTLINE_DISK: file, GOFAIL_HTTP: address = "", GOFAIL_FAILPOINTS: atStart = "" } = process.env;
  const hooks = withFaultyDisk(own, file);
  if (address === "") return hooks;
  const reach = serveFailpoints(address, atStart);
  return typeof reach === "string" ? reach : withFailpoints(hooks, reach);
}

function cpuMicros(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** Puts the fault-injectable disk underneath the mutant's own disk hook. */
function withFaultyDisk(hooks: MutationHooks, file: string | undefined): MutationHooks {
  if (file === undefined) return hooks;
  const { disk: broken = (disk) => disk } = hooks;
  // Overwrite the count of unsynced bytes in place, without truncating its file: the process may be killed at any
  // moment.
  let unsynced: number | null = null;
  const onUnsynced = (bytes: number): void => {
    unsynced ??= openSync(`${file}.unsynced`, "w");
    writeSync(unsynced, String(bytes).padEnd(NUMBER_LENGTH), 0);
  };
  return { ...hooks, disk: (disk) => broken(faultyDisk(disk, () => readFaults(file), onUnsynced, nodeClock)) };
}

/** Reads the current disk faults. Called at every write, so that a change takes effect from the next write on. */
function readFaults(file: string): DiskFaults {
  try {
    return JSON.parse(readFileSync(file, "utf8")) as DiskFaults;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return NO_FAULTS;
    throw error;
  }
}
