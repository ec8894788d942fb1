/** Measures during a run what the host withholds from it, so that the store is not blamed for that. */
import { nodeClock } from "../../../env/node/clock.ts";
import { disruptionsOf } from "../../checks/liveness/disruptions.ts";
import { type Cluster, initialMemberNames } from "../../cluster/cluster.ts";
import { StallMeter } from "../../host/stall-meter.ts";
import { type ClusterPids, waitCounters } from "../../host/wait-counters.ts";
import type { Span } from "../../metrics/intervals.ts";
import type { Plan } from "../../model/plan.ts";
import type { Environment, HostStall, Samples } from "../../model/samples.ts";
import type { Journal } from "../journal.ts";
import { WaitMeter } from "./wait-meter.ts";

export type HostReadings = Required<Pick<Samples, "starvation" | "cpuSaturation">> &
  Pick<Environment, "hiddenCpuLimit"> & {
    /** See `WaitMeter.withheld`. */
    readonly cpuWithheld: readonly Span[];
  };

interface MeteredRun {
  readonly plan: Plan;
  readonly cluster: Cluster;
  readonly journal: Journal;
  readonly diskFolder?: string | undefined;
}

/** Measures from construction until `finish` or `stop`. */
export class HostMeter {
  readonly #run: MeteredRun;
  readonly #delays: StallMeter;
  readonly #waits: WaitMeter;

  constructor(run: MeteredRun) {
    const { nowNs } = run.journal;
    this.#run = run;
    this.#delays = new StallMeter(nodeClock, nowNs);
    if (run.diskFolder !== undefined) this.#delays.watchDisk(run.diskFolder);
    this.#waits = new WaitMeter({
      clock: nodeClock,
      nowNs,
      counters: waitCounters(() => pidsOf(run.cluster)),
      syncNs: () => this.#delays.syncNs,
      hasCpuLimit: run.plan.resources.cpus !== null,
    });
  }

  /** Stops measuring. `workerDelays` are what the load generator's other threads have measured. */
  async finish(workerDelays: readonly HostStall[]): Promise<HostReadings> {
    await this.stop();
    return this.readings(workerDelays);
  }

  /** Like `finish`, for the run so far. */
  readings(workerDelays: readonly HostStall[]): HostReadings {
    const { plan, cluster, journal } = this.#run;
    const members = initialMemberNames(cluster);
    // A fault that states its consequence stops no process, unless it says so.
    const events = journal.events.filter(
      (event) => event.kind !== "fault-injected" || event.consequence === undefined || event.pauses === true,
    );
    const faults = disruptionsOf(events, members, plan.faults, 0).spans;
    const { hiddenCpuLimit } = this.#waits;
    return {
      starvation: this.#waits.stalls([...this.#delays.found, ...workerDelays], faults),
      cpuSaturation: this.#waits.saturated,
      cpuWithheld: this.#waits.withheld,
      ...(hiddenCpuLimit !== undefined && { hiddenCpuLimit }),
    };
  }

  /** May be called more than once. */
  async stop(): Promise<void> {
    this.#waits.stop();
    await this.#delays.stop();
  }
}

/** The processes of every role count as members: a store's database is part of the store. */
export function pidsOf({ launched }: Cluster): ClusterPids {
  if (launched === null) return { members: [], helpers: [] };
  const roles = [...(launched.roles?.values() ?? [launched])];
  return { members: roles.flatMap(({ memberPids = [] }) => memberPids), helpers: launched.helperPids ?? [] };
}
