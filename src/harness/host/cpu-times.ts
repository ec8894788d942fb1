/** Reads how much CPU time this machine has used, and how much a hypervisor has withheld from it. */
import { readFileSync } from "node:fs";

/** Linux reports times in USER_HZ, which is 100 on every architecture that Node supports. */
const TICKS_PER_SECOND = 100;
/** User, nice and system time. */
const BUSY_FIELDS = [1, 2, 3];
const STEAL_FIELD = 8;

/** The time that all cores have spent on processes since boot, in seconds. Null on systems without /proc. */
export function busySeconds(): number | null {
  return secondsOf(BUSY_FIELDS);
}

/** The steal time of all cores since boot, in seconds. Null on systems without /proc. */
export function stolenSeconds(): number | null {
  return secondsOf([STEAL_FIELD]);
}

function secondsOf(fields: readonly number[]): number | null {
  try {
    const all = readFileSync("/proc/stat", "utf8").split(/\s+/, STEAL_FIELD + 1);
    const ticks = fields.reduce((sum, field) => sum + Number(all[field]), 0);
    return Number.isFinite(ticks) ? ticks / TICKS_PER_SECOND : null;
  } catch {
    return null;
  }
}
