/** Samples the members' CPU time and memory during a run's load. */
import type { Cluster } from "../cluster/cluster.ts";
import type { CpuReading } from "../metrics/cpu.ts";
import type { RunEvent } from "../model/events.ts";

const BOUNDARY_EVENTS: readonly RunEvent["kind"][] = ["phase-started", "phase-ended", "fault-injected", "fault-healed"];
/**
 * Interval between memory readings. It is long because a scrape costs a member milliseconds of CPU, which would inflate
 * its CPU per request.
 */
const MEMORY_EVERY_NS = 10e9;

/** Takes a reading at the start and end of every phase and fault, and periodically in between to find peak memory. */
export class CpuMeter {
  readonly #cluster: Pick<Cluster, "usage">;
  readonly #readings: Promise<CpuReading>[] = [];
  #starts = 0;
  #lastNs = Number.POSITIVE_INFINITY;

  constructor(cluster: Pick<Cluster, "usage" | "onStart">) {
    this.#cluster = cluster;
    cluster.onStart(() => this.#starts++);
  }

  happened({ kind, atNs }: RunEvent): void {
    if (!BOUNDARY_EVENTS.includes(kind)) return;
    this.#read(atNs);
    if (kind === "phase-ended") this.#lastNs = Number.POSITIVE_INFINITY;
  }

  /** Takes a periodic reading if one is due. Must be called at least once per second. */
  tick(nowNs: number): void {
    if (nowNs - this.#lastNs >= MEMORY_EVERY_NS) this.#read(nowNs);
  }

  readings(): Promise<readonly CpuReading[]> {
    return Promise.all(this.#readings);
  }

  #read(atNs: number): void {
    this.#lastNs = atNs;
    const { user, system } = process.cpuUsage();
    const known = { atNs, starts: this.#starts, clientMicros: user + system };
    const reading = this.#cluster.usage().then(
      (usage): CpuReading => ({
        ...known,
        members: Object.fromEntries(Object.entries(usage).map(([name, { cpuSeconds }]) => [name, cpuSeconds])),
        residentBytes: Object.values(usage).flatMap(({ residentBytes }) => residentBytes ?? []),
      }),
      (): CpuReading => ({ ...known, members: {} }),
    );
    this.#readings.push(reading);
  }
}
