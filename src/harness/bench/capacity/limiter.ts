/** Decides what made a step miss its thresholds: the store, the harness or the host. */
import { sum } from "../../../base/sum.ts";
import { wasSaturated } from "../../metrics/limits.ts";
import { measureOf } from "../../metrics/measures.ts";
import { latenciesOf } from "../../metrics/percentiles.ts";
import type { Limiter, ResourceUse } from "../../model/capacity.ts";
import { cpuLimitOf } from "../../model/cores.ts";
import { splitMetricName } from "../../model/metric.ts";
import { isExternal, type Plan } from "../../model/plan.ts";
import type { MachineEnvironment, Samples } from "../../model/samples.ts";
import type { ThresholdResult } from "../../model/threshold.ts";

/** A single-threaded process that uses this many cores is saturated. */
export const SATURATED_CORES = 0.9;
/** The share of its cores from which a host or a container counts as saturated. */
export const BUSY_SHARE = 0.85;
/**
 * The load generator is blamed for a missed latency if its scheduling delay is this large a share of both the limit and
 * the measured value. It reads responses about as late as it sends requests, so its true share is about twice that.
 */
const DELAY_SHARE = { ofLimit: 0.25, ofValue: 0.1 } as const;

export interface Host {
  /** The number of cores of the load generator's host. */
  readonly cores: number;
  /** Whether the members are known to run on that host. */
  readonly sharesHost: boolean;
  /** What a cpuset or a quota leaves faultline of `cores`. Members in containers are outside it. Absent without one. */
  readonly cpuLimit?: { readonly cores: number; readonly coversMembers: boolean; readonly isHidden?: true };
}

/** `environment` is null if no step was completed. */
export function hostOf(
  environment: MachineEnvironment | null | undefined,
  plan: Pick<Plan, "target" | "runtime">,
): Host {
  const sharesHost = !isExternal(plan.target);
  const limit = environment ? (environment.hiddenCpuLimit ?? cpuLimitOf(environment)) : null;
  const hidden = environment?.hiddenCpuLimit !== undefined && ({ isHidden: true } as const);
  return {
    cores: environment?.cores ?? Infinity,
    sharesHost,
    ...(limit !== null && {
      cpuLimit: { cores: limit, coversMembers: sharesHost && plan.runtime === "process", ...hidden },
    }),
  };
}

interface Miss {
  readonly phase: string;
  /** The request timeout. */
  readonly timeoutNs: number;
  readonly samples: Samples;
  readonly resources: ResourceUse;
  readonly missed: readonly ThresholdResult[];
  /** Requests were dropped, and nothing else was wrong. */
  readonly onlyDropped: boolean;
}

export function limiterOf(miss: Miss, host: Host): Limiter {
  const { proxyCores, generatorCores } = miss.resources;
  if ((proxyCores ?? 0) >= SATURATED_CORES) return "proxy";
  const crowdedBy = largestUser(miss.resources, host) ?? "server";
  if (!hasGeneratorFallenBehind(miss)) return crowdedBy;
  return crowdedBy === "server" || (generatorCores ?? 0) >= SATURATED_CORES ? "generator" : crowdedBy;
}

/** The cores that neither the members nor the harness used. */
export function otherCores(resources: ResourceUse, { sharesHost }: Host): number {
  const { hostCores, generatorCores } = resources;
  const known = (sharesHost ? serverCores(resources) : 0) + (generatorCores ?? 0) + helperCores(resources);
  return Math.max(0, (hostCores ?? 0) - known);
}

/** The cores that the run used of the host's CPU limit. */
export function limitedCores(resources: ResourceUse, { cpuLimit }: Host): number {
  const generator = resources.generatorCores ?? 0;
  return cpuLimit?.coversMembers ? generator + helperCores(resources) + serverCores(resources) : generator;
}

export function hasReachedLimit(resources: ResourceUse, host: Host): boolean {
  return host.cpuLimit !== undefined && limitedCores(resources, host) >= BUSY_SHARE * host.cpuLimit.cores;
}

/** What used the most of an exhausted CPU limit, or of a saturated host that the members share. Otherwise null. */
export function largestUser(resources: ResourceUse, host: Host): Limiter | null {
  const isLimited = hasReachedLimit(resources, host);
  if (isLimited && !host.cpuLimit?.coversMembers) return "generator";
  if (!isLimited && (!host.sharesHost || (resources.hostCores ?? 0) < BUSY_SHARE * host.cores)) return null;
  const [generator, proxy] = [resources.generatorCores ?? 0, helperCores(resources)];
  // A run that got all that its limit allows has lost nothing to other programs, however busy they keep the host.
  const [server, others] = [serverCores(resources), isLimited ? 0 : otherCores(resources, host)];
  if (server >= Math.max(generator + proxy, others)) return "server";
  if (others > generator + proxy) return "host";
  return generator >= proxy ? "generator" : "proxy";
}

function helperCores(resources: ResourceUse): number {
  return resources.helperCores ?? resources.proxyCores ?? 0;
}

function serverCores({ memberCores }: ResourceUse): number {
  return sum(Object.values(memberCores));
}

function hasGeneratorFallenBehind({ phase, samples, missed, onlyDropped, timeoutNs }: Miss): boolean {
  // Drops without any other symptom mean that the generator's limit on requests in flight was too low for the rate.
  if (onlyDropped || wasSaturated([phase], samples.environment)) return true;
  const delays = latenciesOf(samples.startLag);
  return missed.some(({ figure, limit, value }) => {
    // A generator that stalls for a good part of the timeout expires requests whose responses it has not read yet.
    if (measureOf(figure)?.isErrorRate) return (delays.get("max") ?? 0) >= timeoutNs * DELAY_SHARE.ofLimit;
    const delayNs = delays.get(splitMetricName(figure)?.measure ?? "") ?? 0;
    // A percentile that fell on a timeout has no value, but took at least that long.
    return delayNs >= limit * DELAY_SHARE.ofLimit && delayNs >= (value ?? timeoutNs) * DELAY_SHARE.ofValue;
  });
}
