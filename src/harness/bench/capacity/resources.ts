/** Measures what a step uses: the members from the run's samples, and the host and the proxy from the OS. */

import { cpus } from "node:os";
import { sum } from "../../../base/sum.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { stolenSeconds } from "../../host/cpu-times.ts";
import { processUsage } from "../../host/pid.ts";
import { runCpuSeconds, treeSeconds } from "../../host/run-processes.ts";
import { serverUsageIn } from "../../metrics/server.ts";
import type { DiskUse, ResourceUse } from "../../model/capacity.ts";
import type { RunEvent } from "../../model/events.ts";
import type { ServerSamples } from "../../model/server.ts";
import { pidsOf } from "../../run/observe/host-meter.ts";

/** Cumulative CPU seconds. */
interface Reading {
  readonly atNs: number;
  readonly generator: number;
  /** Null if the OS reports no CPUs. */
  readonly host: number | null;
  readonly stolen: number | null;
  readonly helpers: readonly (number | undefined)[];
  /** All of the run's processes besides the members. Null on systems without /proc. */
  readonly harness: number | null;
}

/** Reads CPU times at the start and the end of one phase. */
export class ResourceMeter {
  readonly #phase: string;
  readonly #readings: Reading[] = [];

  constructor(phase: string) {
    this.#phase = phase;
  }

  readonly onEvent = (event: RunEvent, cluster: Cluster): void => {
    if ((event.kind !== "phase-started" && event.kind !== "phase-ended") || event.phase !== this.#phase) return;
    const { user, system } = process.cpuUsage();
    const busyMs = cpus().map(({ times }) => times.user + times.nice + times.sys + times.irq);
    const pids = pidsOf(cluster);
    const runSeconds = runCpuSeconds();
    this.#readings.push({
      atNs: event.atNs,
      generator: (user + system) / 1e6,
      host: busyMs.length === 0 ? null : sum(busyMs) / 1000,
      stolen: stolenSeconds(),
      helpers: pids.helpers.map((pid) => processUsage(pid)?.cpuSeconds),
      harness: runSeconds === 0 ? null : runSeconds - sum(pids.members.map((pid) => treeSeconds(pid))),
    });
  };

  /** The phase's resources. All are unmeasured if it did not run. */
  resources(server: ServerSamples): ResourceUse {
    const [start, end] = this.#readings;
    const spans = start === undefined || end === undefined ? [] : [{ startNs: start.atNs, endNs: end.atNs }];
    const seconds = ((end?.atNs ?? 0) - (start?.atNs ?? 0)) / 1e9;
    const cores = (before: number | null | undefined, after: number | null | undefined): number | null =>
      before == null || after == null || seconds <= 0 ? null : (after - before) / seconds;
    const helpers = (end?.helpers ?? []).flatMap((after, i) => cores(start?.helpers[i], after) ?? []);
    const generatorCores = cores(start?.generator, end?.generator);
    const harnessCores = cores(start?.harness, end?.harness);
    const members = serverUsageIn(server, spans);
    const slowest = (name: "walFsync" | "backendCommit"): DiskUse | null => {
      const all = members.flatMap(({ member, [name]: disk }) => (disk === null ? [] : { member, ...disk }));
      const [worst] = all.sort((a, b) => b.p99BoundNs - a.p99BoundNs || b.meanNs - a.meanNs);
      if (worst === undefined) return null;
      const { member, meanNs, p99BoundNs } = worst;
      return { member, meanNs, p99BoundNs: Number.isFinite(p99BoundNs) ? p99BoundNs : null };
    };
    return {
      memberCores: Object.fromEntries(
        members.flatMap(({ member, cpuCores }) => (cpuCores === null ? [] : [[member, cpuCores]])),
      ),
      generatorCores,
      proxyCores: helpers.length === 0 ? null : Math.max(...helpers),
      helperCores: harnessCores === null ? null : Math.max(0, harnessCores - (generatorCores ?? 0)),
      hostCores: cores(start?.host, end?.host),
      stolenCores: cores(start?.stolen, end?.stolen),
      walFsync: slowest("walFsync"),
      backendCommit: slowest("backendCommit"),
    };
  }
}
