/** Reads how much CPU time a hypervisor has withheld from this machine. */
import { readFileSync } from "node:fs";

/** Linux reports times in USER_HZ, which is 100 on every architecture that Node supports. */
const TICKS_PER_SECOND = 100;
const STEAL_FIELD = 8;

/** The steal time of all cores since boot, in seconds. Null on systems without /proc. */
export function stolenSeconds(): number | null {
  try {
    const ticks = Number(readFileSync("/proc/stat", "utf8").split(/\s+/, STEAL_FIELD + 1)[STEAL_FIELD]);
    return Number.isFinite(ticks) ? ticks / TICKS_PER_SECOND : null;
  } catch {
    return null;
  }
}
