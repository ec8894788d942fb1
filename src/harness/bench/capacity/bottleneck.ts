/** Names the likely bottleneck from the resources that a step beyond the limit used. */
import { sum } from "../../../base/sum.ts";
import { measureOf } from "../../metrics/measures.ts";
import type { Bottleneck, DiskUse, RateStep, Resource } from "../../model/capacity.ts";
import { cpuLimitText } from "../../model/cores.ts";
import { formatDuration, formatPercent, formatRate } from "../../model/format.ts";
import { OPERATIONS } from "../../model/operations.ts";
import { BUSY_SHARE, type Host, largestUser, limitedCores, otherCores, SATURATED_CORES } from "./limiter.ts";

/** A server with one main thread uses up to this many cores when that thread is saturated. */
const ONE_THREAD_CORES_MAX = 1.5;
/** A delay stands out if it takes this share of the latency that the thresholds allow. */
const LATENCY_SHARE = 0.4;

interface Setting extends Host {
  /** The CPU limit of each member's container, in cores. */
  readonly memberCpus: number | null;
  /** Whether a fault delays the traffic or limits its bandwidth. */
  readonly hasSlowLinks: boolean;
}

/** `step` missed the thresholds, and `lightest` is the search's step with the lowest rate. */
export function bottleneckOf(step: RateStep, lightest: RateStep, setting: Setting): Bottleneck {
  const evidence = [
    { resource: "server CPU", text: serverText(step, setting) },
    { resource: "fsync", text: diskText(step) },
    { resource: "network", text: networkText(step, lightest, setting) },
    { resource: "generator", text: generatorText(step) },
    { resource: "other programs", text: hostText(step, setting) },
  ] as const;
  return { likely: likelyResource(step, lightest, setting), rate: step.rate, evidence };
}

/** The rules, from the most direct evidence to the least. */
function likelyResource(step: RateStep, lightest: RateStep, setting: Setting): Resource | null {
  const { memberCores, generatorCores, walFsync, backendCommit } = step.resources;
  const busiest = Math.max(0, ...Object.values(memberCores));
  if (step.limiter === "proxy") return "network";
  if (step.limiter === "host") return "other programs";
  // On a saturated host everything waits for the CPU, including fsyncs and a generator that is not busy itself.
  const isCrowded = largestUser(step.resources, setting) === "server";
  if (step.limiter === "generator")
    return isCrowded && (generatorCores ?? 0) < SATURATED_CORES ? "server CPU" : "generator";
  if (isCrowded || busiest >= BUSY_SHARE * (setting.memberCpus ?? Infinity)) return "server CPU";
  const standsOutNs = LATENCY_SHARE * allowedNs(step);
  // The p99 is at least half of its bound, because each bucket of etcd's histograms is twice as wide as the last.
  const isSlow = (disk: DiskUse | null): boolean =>
    disk !== null && Math.max(disk.meanNs, (disk.p99BoundNs ?? Infinity) / 2) >= standsOutNs;
  if (hasWrites(step) && (isSlow(walFsync) || isSlow(backendCommit))) return "fsync";
  if (busiest >= SATURATED_CORES && busiest <= ONE_THREAD_CORES_MAX) return "server CPU";
  // A read needs no fsync, so under light load its latency is that of its round trips.
  const isFar = !setting.sharesHost && (slowestRead(lightest)?.p50Ns ?? 0) >= standsOutNs;
  return isFar || setting.hasSlowLinks ? "network" : null;
}

/** The limit of the tightest latency threshold that the step missed, or else its p99. */
function allowedNs({ thresholds, latency }: RateStep): number {
  const limits = thresholds.flatMap(({ verdict, limit, figure }) =>
    verdict === "missed" && measureOf(figure)?.isLatency ? limit : [],
  );
  return limits.length > 0 ? Math.min(...limits) : (latency.p99Ns ?? Infinity);
}

function hasWrites({ classes }: RateStep): boolean {
  return classes.some((one) => OPERATIONS[one.class].request !== "get");
}

function slowestRead({ classes }: RateStep): RateStep["classes"][number] | undefined {
  return classes
    .filter((one) => one.class.startsWith("get-") && one.p50Ns !== null)
    .sort((a, b) => (b.p50Ns ?? 0) - (a.p50Ns ?? 0))[0];
}

function serverText({ resources: { memberCores } }: RateStep, { memberCpus }: Setting): string {
  const members = Object.entries(memberCores).sort(([, a], [, b]) => b - a);
  if (members.length === 0) return "not measured";
  const each =
    members.length === 1 ? "" : ` (${members.map(([name, used]) => `${name} ${used.toFixed(2)}`).join(", ")})`;
  const limit = memberCpus === null ? "" : `, with a limit of ${memberCpus} each`;
  return `the members used ${cores(sum(Object.values(memberCores)))}${each}${limit}`;
}

function diskText(step: RateStep): string {
  if (!hasWrites(step)) return "the load has no writes";
  const text = (name: string, disk: DiskUse | null): string => {
    if (disk === null) return `${name} not measured`;
    const p99 = disk.p99BoundNs === null ? "off the scale" : `≤ ${formatDuration(disk.p99BoundNs)}`;
    return `${name} on ${disk.member}: mean ${formatDuration(disk.meanNs)}, p99 ${p99}`;
  };
  return `${text("WAL fsync", step.resources.walFsync)}; ${text("backend commit", step.resources.backendCommit)}`;
}

function networkText({ resources: { proxyCores } }: RateStep, lightest: RateStep, { hasSlowLinks }: Setting): string {
  const read = slowestRead(lightest);
  const parts = [
    ...(hasSlowLinks ? ["the plan slows the links down"] : []),
    ...(read === undefined
      ? []
      : [
          `at ${formatRate(lightest.rate)}, the median ${OPERATIONS[read.class].label} took ${formatDuration(read.p50Ns)}`,
        ]),
    ...(proxyCores === null ? [] : [`faultline's proxy used ${cores(proxyCores)}`]),
  ];
  return parts.join("; ") || "not measured";
}

function generatorText({ resources: { generatorCores }, schedulingDelayP99Ns }: RateStep): string {
  const parts = [
    ...(generatorCores === null ? [] : [`the load generator used ${cores(generatorCores)}`]),
    ...(schedulingDelayP99Ns === null ? [] : [`its p99 scheduling delay was ${formatDuration(schedulingDelayP99Ns)}`]),
  ];
  return parts.join("; ") || "not measured";
}

function hostText(step: RateStep, setting: Setting): string {
  const { hostCores, stolenCores } = step.resources;
  if (hostCores === null) return "not measured";
  const others = otherCores(step.resources, setting);
  const busy = formatPercent(Math.min(1, hostCores / setting.cores), 0);
  const steal = (stolenCores ?? 0) < 0.005 ? "" : `, and CPU steal took ${cores(Number(stolenCores))}`;
  const text = `other programs used ${cores(others)}${steal}; in all, the host's ${setting.cores} cores were ${busy} busy`;
  const limit = setting.cpuLimit;
  if (limit === undefined) return text;
  const used = formatPercent(Math.min(1, limitedCores(step.resources, setting) / limit.cores), 0);
  return `${text}, and the run used ${used} of ${cpuLimitText(limit)}`;
}

function cores(used: number): string {
  return `${used.toFixed(2)} cores`;
}
