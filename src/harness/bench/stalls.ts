/** Measures how the host stalls the members during a benchmark that does not go through `faultline run`. */

import { nodeClock } from "../../env/node/clock.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { inspectMachine } from "../host/environment.ts";
import { waitCounters } from "../host/wait-counters.ts";
import { lengthOf, type Span } from "../metrics/intervals.ts";
import { stallsWithin, wasLimitedByHost } from "../metrics/limits.ts";
import { SpanSet } from "../metrics/span-set.ts";
import { reachedCpuLimit } from "../model/cores.ts";
import type { Plan } from "../model/plan.ts";
import type { HostStall } from "../model/samples.ts";
import { hostLimit, limitText } from "../report/text/limit.ts";
import { pidsOf } from "../run/observe/host-meter.ts";
import { WaitMeter } from "../run/observe/wait-meter.ts";

/** The clock of the meter and of the rounds. */
export function nowNs(): number {
  return performance.now() * 1e6;
}

/** Measures until it is stopped. It leaves out the disk, whose test syncs would disturb the members. */
export function waitMeterOf(clusters: readonly Cluster[], { resources }: Plan): WaitMeter {
  const counters = waitCounters(() => {
    const all = clusters.map(pidsOf);
    return { members: all.flatMap(({ members }) => members), helpers: all.flatMap(({ helpers }) => helpers) };
  });
  return new WaitMeter({ clock: nodeClock, nowNs, counters, syncNs: () => 0, hasCpuLimit: resources.cpus !== null });
}

/** Describes the host's stalls during these rounds. Null if they were too short to limit the result. */
export function hostLimitText(
  hostStalls: readonly HostStall[],
  rounds: readonly Span[],
  hiddenCpuLimit?: number,
): string | null {
  const stalls = stallsWithin(hostStalls, rounds);
  const stalledNs = lengthOf(new SpanSet(stalls).spans);
  if (!wasLimitedByHost({ durationNs: lengthOf(rounds), stalledNs })) return null;
  const host = { ...inspectMachine(), ...(hiddenCpuLimit !== undefined && { hiddenCpuLimit }) };
  return limitText([hostLimit(stalls, reachedCpuLimit(host))]);
}
