/** Decides how many runs of a series may execute at a time, from the CPU time that the host has to spare. */
import { type CpuLimits, cpuLimits } from "../../host/cpu-limits.ts";
import { cpuTimes } from "../../host/cpu-times.ts";
import { treeSeconds } from "../../host/run-processes.ts";

/** The default limit for trials. They share one thread, which each of them blocks while its history is checked. */
export const TRIAL_LANES_MAX = 4;
/** The spare cores at which a lane is added, and below which one is closed. The gap keeps the number from flapping. */
const SPARE_CORES = { add: 0.6, close: 0.3 } as const;
/** A shorter interval may hold nothing but the launch of a cluster, or nothing but a wait. */
const INTERVAL_MIN_MS = 2000;

/** Starts with one lane, so that the first run builds its target and reports a bad plan alone. */
export class Lanes {
  count = 1;
  readonly #max: number;
  readonly #spareCores: () => number;
  #sinceMs = 0;

  /** `spareCores` returns the mean since its previous call. */
  constructor(max: number, spareCores: () => number = hostSpareCores()) {
    [this.#max, this.#spareCores] = [max, spareCores];
  }

  /** Call when a run has ended. Only a host that had time to spare with every lane in use gets another one. */
  adapt(elapsedMs: number, wereAllInUse: boolean): void {
    if (elapsedMs - this.#sinceMs < INTERVAL_MIN_MS) return;
    this.#sinceMs = elapsedMs;
    const spare = this.#spareCores();
    if (spare < SPARE_CORES.close) this.count = Math.max(1, this.count - 1);
    else if (spare >= SPARE_CORES.add && wereAllInUse) this.count = Math.min(this.#max, this.count + 1);
  }
}

/** The CPU use in an interval, in cores. */
interface CpuUse {
  /** What all programs used of the cpuset. */
  readonly busy: number;
  /** What faultline and its descendants used. Only they are known to share its quota. */
  readonly own: number;
  /** The demand that the quota held back, whichever program had it. */
  readonly throttled: number;
}

/** The idle cores of the cpuset, but at most what is left of the quota. Programs outside it do not count. */
export function spareCoresOf(use: CpuUse, { cpus, usableCores }: Pick<CpuLimits, "cpus" | "usableCores">): number {
  return Math.min(cpus.length - use.busy, usableCores - use.own - use.throttled);
}

/** The spare cores, but at most the idle share of this thread, which sends the load. 0 on systems without /proc. */
function hostSpareCores(): () => number {
  const limits = cpuLimits();
  const read = () => ({
    atMs: performance.now(),
    busy: cpuTimes(limits.cpus)?.busySeconds ?? Number.NaN,
    own: treeSeconds(process.pid),
    throttled: limits.throttledSeconds(),
    loop: performance.eventLoopUtilization(),
  });
  let last = read();
  return () => {
    const [before, now] = [last, read()];
    last = now;
    const cores = (name: keyof CpuUse): number => (1000 * (now[name] - before[name])) / (now.atMs - before.atMs);
    const spare = spareCoresOf({ busy: cores("busy"), own: cores("own"), throttled: cores("throttled") }, limits);
    if (Number.isNaN(spare)) return 0;
    return Math.min(spare, 1 - performance.eventLoopUtilization(now.loop, before.loop).utilization);
  };
}
