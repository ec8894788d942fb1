import type { Cluster } from "../cluster/cluster.ts";
import type { CpuReading } from "../figures/cpu.ts";
import type { RunEvent } from "../model/events.ts";

const CUTS: readonly RunEvent["kind"][] = ["phase-started", "phase-ended", "fault-injected", "fault-healed"];

/** Reads the CPU that members and load have used whenever the run's time is cut. */
export class CpuMeter {
  readonly #cluster: Pick<Cluster, "cpuSeconds">;
  readonly #readings: Promise<CpuReading>[] = [];
  #starts = 0;

  constructor(cluster: Pick<Cluster, "cpuSeconds" | "onStart">) {
    this.#cluster = cluster;
    cluster.onStart(() => this.#starts++);
  }

  happened({ kind, atNs }: RunEvent): void {
    if (!CUTS.includes(kind)) return;
    const { user, system } = process.cpuUsage();
    const members = this.#cluster.cpuSeconds().catch(() => ({}));
    const known = { atNs, starts: this.#starts, clientMicros: user + system };
    this.#readings.push(members.then((seconds) => ({ ...known, members: seconds })));
  }

  readings(): Promise<readonly CpuReading[]> {
    return Promise.all(this.#readings);
  }
}
