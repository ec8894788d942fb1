/** Measures what the host withholds from the members during the HTTP benchmark. */
import { nodeClock } from "../../../env/node/clock.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { waitCounters } from "../../host/wait-counters.ts";
import { lengthOf, type Span } from "../../metrics/intervals.ts";
import { stallsWithin, wasLimitedByHost } from "../../metrics/limits.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { Plan } from "../../model/plan.ts";
import type { Starvation } from "../../model/samples.ts";
import { hostLimit, limitText } from "../../report/text/limit.ts";
import { pidsOf } from "../../run/observe/host-meter.ts";
import { WaitMeter } from "../../run/observe/wait-meter.ts";

/** The clock of the meter and of the rounds. */
export function nowNs(): number {
  return performance.now() * 1e6;
}

/** Measures until it is stopped. Reads do not wait for the disk, so that is left out. */
export function waitMeterOf(cluster: Cluster, { resources }: Plan): WaitMeter {
  const counters = waitCounters(() => pidsOf(cluster));
  return new WaitMeter({ clock: nodeClock, nowNs, counters, syncNs: () => 0, hasCpuLimit: resources.cpus !== null });
}

/** Null unless the stalls limited these rounds. */
export function hostLimitText(starvation: readonly Starvation[], rounds: readonly Span[]): string | null {
  const stalls = stallsWithin(starvation, rounds);
  const stalledNs = lengthOf(new SpanSet(stalls).spans);
  return wasLimitedByHost({ durationNs: lengthOf(rounds), stalledNs }) ? limitText([hostLimit(stalls)]) : null;
}
