#!/usr/bin/env node
/**
 * etcd-ts, broken on purpose: `main.js NAME`, and the server's flags. The name `healthy` breaks nothing. Where FAULTLINE_DISK names a file, the
 * harness tells by that file how the disk is to be (told-disk.ts).
 */
import { openSync, readFileSync, writeSync } from "node:fs";
import { nodeClock } from "../env/node/clock.ts";
import { serve } from "../etcd/server/process.ts";
import type { MutationHooks } from "../etcd/service/mutation-hooks.ts";
import { mutantOf } from "./catalogue.ts";
import { delayedOf } from "./delayed.ts";
import { type Told, toldDisk } from "./faulty-disk.ts";
import { slower } from "./slower.ts";
import { unavailableOf } from "./unavailable.ts";

const EXIT_USAGE = 64;
const NUMBER_LENGTH = 16;
const UNTOLD: Told = { syncDelayMs: 0, forgetful: false };

const [name = "", ...words] = process.argv.slice(2);
const wraps =
  name === "healthy"
    ? {}
    : name === "slower"
      ? slower(cpuMicros)
      : (unavailableOf(name, nodeClock) ?? delayedOf(name, nodeClock) ?? mutantOf(name));
if (wraps === null) {
  process.stderr.write(`there is no mutant "${name}"\n`);
  process.exitCode = EXIT_USAGE;
} else serve(words, process.env, withToldDisk(wraps, process.env["FAULTLINE_DISK"]));

function cpuMicros(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** What a mutant does with its disk it does with this one. */
function withToldDisk(wraps: MutationHooks, file: string | undefined): MutationHooks {
  if (file === undefined) return wraps;
  const { disk: broken = (disk) => disk } = wraps;
  // Written over, never emptied: this process may be killed in between.
  let unsynced: number | null = null;
  const forgets = (bytes: number): void => {
    unsynced ??= openSync(`${file}.unsynced`, "w");
    writeSync(unsynced, String(bytes).padEnd(NUMBER_LENGTH), 0);
  };
  return { ...wraps, disk: (disk) => broken(toldDisk(disk, () => readTold(file), forgets, nodeClock)) };
}

/** At each write: whoever tells knows that it holds from the next one on. */
function readTold(file: string): Told {
  try {
    return JSON.parse(readFileSync(file, "utf8")) as Told;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return UNTOLD;
    throw error;
  }
}
