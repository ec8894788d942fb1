/**
 * Starts etcd-ts with a deliberate bug: `main.js NAME [server flags]`. The name `healthy` adds no bug.
 * Neither does `tiny-knobs`, which has tiny size thresholds (etcd/knobs.ts) from the seed in FAULTLINE_KNOBS. If
 * FAULTLINE_DISK is set, it names the file through which the harness controls disk faults (faulty-disk.ts). If
 * GOFAIL_HTTP is set, the server has failpoints (failpoints.ts), which GOFAIL_FAILPOINTS can arm at the start. If
 * FAULTLINE_CONTROL is set, it names the file through which the harness controls the clocks (controlled-clock.ts).
 * FAULTLINE_WAL_SEGMENT_BYTES sets the size of WAL segments.
 */

import { openSync, readFileSync, readSync, writeSync } from "node:fs";
import { CLOCK, CONTROL_VARIABLE, WAL_SEGMENT_VARIABLE } from "../base/control-file.ts";
import { namedPrng } from "../base/named-prng.ts";
import { nodeClock } from "../env/node/clock.ts";
import { exitNow } from "../env/node/exit.ts";
import { KNOBS, tinyKnobs } from "../etcd/knobs.ts";
import { serve } from "../etcd/server/process.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import { agingOf } from "./aging.ts";
import { mutantOf } from "./catalogue.ts";
import { type ClockControl, controlledClock } from "./controlled-clock.ts";
import { costlyKeepAlive } from "./costly-keepalive.ts";
import { costlyTxn } from "./costly-txn.ts";
import { delayedOf } from "./delayed.ts";
import { withFailpoints } from "./failpoints.ts";
import { type DiskFaults, faultyDisk } from "./faulty-disk.ts";
import { serveFailpoints } from "./gofail-endpoint.ts";
import { LONG_KEY_MUTANTS } from "./long-keys.ts";
import { membershipMutantOf } from "./membership.ts";
import { METADATA_MUTANTS } from "./metadata.ts";
import { restoreMutantOf } from "./restores.ts";
import { slower } from "./slower.ts";
import { snapshotDeadlock } from "./snapshot-deadlock.ts";
import { unavailableOf } from "./unavailable.ts";
import { unbatchedReads } from "./unbatched-reads.ts";

const EXIT_USAGE = 64;
const NUMBER_LENGTH = 16;
const NO_FAULTS: DiskFaults = { syncDelayMs: 0, forgetful: false };

const [name = "", ...flags] = process.argv.slice(2);
const controlFile = process.env[CONTROL_VARIABLE];
// The whole server takes its time from `nodeClock`, so replacing the methods reaches every user.
if (controlFile !== undefined) Object.assign(nodeClock, controlledClock({ ...nodeClock }, clockControl(controlFile)));
const own = hooksOf(name);
const started = typeof own === "string" ? own : withFaultHooks(withSegmentSize(own));
if (typeof started === "string") exitNow(EXIT_USAGE, started);
else serve(flags, process.env, started);

/** Returns the reason if there is no such mutant. */
function hooksOf(name: string): MutationHooks | string {
  if (name === "healthy") return {};
  if (name === "slower") return slower(cpuMicros, nowMicros);
  if (name === "costly-keepalive") return costlyKeepAlive(nodeClock);
  if (name === "costly-txn") return costlyTxn(nowMicros);
  if (name === "unbatched-reads") return unbatchedReads;
  if (name === "snapshot-deadlock") return snapshotDeadlock(flags);
  if (name === "tiny-knobs") return withTinyKnobs(process.env["FAULTLINE_KNOBS"] ?? "1");
  return (
    unavailableOf(name, nodeClock) ??
    membershipMutantOf(name) ??
    LONG_KEY_MUTANTS.get(name)?.(nodeClock) ??
    delayedOf(name, nodeClock) ??
    agingOf(name, nodeClock) ??
    restoreMutantOf(name) ??
    mutantOf(name) ??
    METADATA_MUTANTS.get(name) ??
    `unknown mutant "${name}"`
  );
}

/** Each member draws its own knobs, by its name, so that a knob that leaks into the replicated state is found. */
function withTinyKnobs(seed: string): MutationHooks | string {
  if (!/^\d{1,15}$/.test(seed)) return `FAULTLINE_KNOBS: expected a seed (a whole number), found "${seed}"`;
  const member = /--name[= ](\S+)/.exec(flags.join(" "))?.[1] ?? "";
  return { knobs: tinyKnobs(namedPrng(Number(seed), `knobs of ${member}`)) };
}

function withSegmentSize(hooks: MutationHooks): MutationHooks {
  const walSegmentBytes = Number(process.env[WAL_SEGMENT_VARIABLE]);
  return walSegmentBytes > 0 ? { ...hooks, knobs: { ...(hooks.knobs ?? KNOBS), walSegmentBytes } } : hooks;
}

/** Adds the disk hooks and failpoints that the environment asks for. Returns the reason if a variable is invalid. */
function withFaultHooks(own: MutationHooks): MutationHooks | string {
  const { FAULTLINE_DISK: file, GOFAIL_HTTP: address = "", GOFAIL_FAILPOINTS: atStart = "" } = process.env;
  const hooks = withFaultyDisk(own, file);
  if (address === "") return hooks;
  const reach = serveFailpoints(address, atStart);
  return typeof reach === "string" ? reach : withFailpoints(hooks, reach);
}

function clockControl(path: string): ClockControl {
  const file = openSync(path, "r+");
  const start = new DataView(new ArrayBuffer(CLOCK.bytes));
  return {
    read() {
      readSync(file, start, 0, CLOCK.bytes, 0);
      return start;
    },
    acknowledge(version) {
      start.setUint32(CLOCK.seen, version, true);
      writeSync(file, start, CLOCK.seen, 4, CLOCK.seen);
    },
    hostNs: () => Number(process.hrtime.bigint()),
  };
}

function nowMicros(): number {
  return nodeClock.monotonicMs() * 1000;
}

function cpuMicros(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** Puts the fault-injectable disk underneath the mutant's own disk hook. */
function withFaultyDisk(hooks: MutationHooks, file: string | undefined): MutationHooks {
  if (file === undefined) return hooks;
  const listener = { onUnsynced: numberWriter(`${file}.unsynced`), onDelay: numberWriter(`${file}.delayed`) };
  return { ...hooks, device: (disk) => faultyDisk(disk, () => readFaults(file), listener, nodeClock) };
}

/** Overwrites the number in a file in place, without truncating it: the process may be killed at any moment. */
function numberWriter(file: string): (value: number) => void {
  let descriptor: number | null = null;
  return (value) => {
    descriptor ??= openSync(file, "w");
    writeSync(descriptor, String(value).padEnd(NUMBER_LENGTH), 0);
  };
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
