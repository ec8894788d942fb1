/** The sentences about qualifiers. */
import { cpuLimitText } from "./cores.ts";
import { KILLED } from "./doubts.ts";
import { formatDuration, plural } from "./format.ts";
import type { Metric } from "./metric.ts";
import type { EnvironmentQualifier, ValueQualifier } from "./qualifiers.ts";

const SEPARATOR = "; ";

export function qualifierText(qualifier: ValueQualifier): string {
  switch (qualifier.kind) {
    case "host-stall":
      return qualifier.isMostOfInterval
        ? "stalls of the host affected most of its interval"
        : "its interval also had a stall of the host, which need not be the cause";
    case "cpu-limit":
      return `${cpuLimitText(qualifier.cores, qualifier.isHidden)} throttled the run`;
    case "generator-late":
      return "the load generator's scheduling delay may be 10 % or more of it";
    case "generator-saturated":
      return "a lower bound, because the load generator was saturated";
    case "generator-lacked-cpu":
      return "a lower bound, because the load generator waited for a core";
    case "all-cores":
      return "the run used all cores, so requests waited for one";
    case "warming-up":
      return "the members were still warming up";
    case "lower-bound":
      return "a lower bound";
    case "unlike-leaders":
      return "the builds did unlike work, because their leaders were in different sites or only one changed its leader";
    case "before-faults": {
      const part = `${formatDuration(qualifier.coveredNs)} of its phase's ${formatDuration(qualifier.phaseNs)}`;
      return `it covers only the first ${part}, up to the first fault: for more, use ${qualifier.instead}`;
    }
    case "legacy":
      return qualifier.text;
  }
}

export function warningText(qualifier: EnvironmentQualifier): string {
  switch (qualifier.kind) {
    case "generator-saturated":
      return `${qualifier.phase}: the load generator was the bottleneck (${qualifier.busyPercent} % busy); the cluster may be faster than measured`;
    case "warming-up":
      return `${qualifier.interval} was still warming up: a request took ${qualifier.cpuRatio.toFixed(1)} times as much CPU in its first half as in its second`;
    case "in-memory":
      return `the data is in memory (${qualifier.filesystem}): syncs cost nothing, so metrics are not comparable with runs on a disk`;
    case "profiled":
      return "the members ran under a CPU profiler, which adds to their CPU time and latency";
    case "sync-unmeasured":
      return `cannot measure sync latency in ${qualifier.container}: ${qualifier.error}`;
    case "too-few-nodes":
      return `the ${qualifier.members} members had only ${plural(qualifier.nodes, "node")}, so some shared CPUs and disks`;
    case "killed":
      return `${KILLED}: the metrics end with its stored history, and requests in flight count as errors`;
    case "legacy":
      return qualifier.text;
  }
}

/** A sentence about a value, followed by what qualifies that value. */
export function qualifiedText(text: string, qualifiers: readonly ValueQualifier[] = []): string {
  return [text, ...qualifiers.map(qualifierText)].join(SEPARATOR);
}

export function metricFields(qualifiers: readonly ValueQualifier[] = []): Pick<Metric, "caveat" | "qualifiers"> {
  return qualifiers.length === 0 ? {} : { caveat: qualifiers.map(qualifierText).join(SEPARATOR), qualifiers };
}
