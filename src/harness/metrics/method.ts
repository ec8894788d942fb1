/** Tells which metrics a change in the method of measurement affects. Values of two methods are never compared. */

import { sum } from "../../base/sum.ts";
import { seriesOriginOf } from "../model/build.ts";
import { hadLateTimers } from "../model/earlier-timers.ts";
import { splitMetricName } from "../model/metric.ts";
import { occurrencesOf, type Phase, type Plan, type PlannedFault } from "../model/plan.ts";
import { lacksEarlierHeals, type Samples } from "../model/samples.ts";
import type { SuiteMetric } from "../model/suite-run.ts";
import { isWorkloadSubject } from "../model/timings.ts";
import { measureOf } from "./measures.ts";

/** Since revision 2, an open loop's latencies leave out the granularity of the load generator's timer. */
export const LATENCY_REVISION = 2;
/** Since revision 2, every delay on the embedded proxy has a precise timer. A suite tells that by the fingerprint. */
export const DELAY_REVISION = 2;

/** A fault that is planned for this long after another has healed cannot end that one's interval. */
const FAULTS_APART_MS = 1000;

/** How a value in a suite's history was measured. */
export type Method = Pick<SuiteMetric, "revision" | "path" | "origin">;

interface MeasuredRun {
  readonly plan: Plan;
  readonly samples: Samples;
}

/** Equal for values that were measured alike. */
export function methodKey({ revision = 1, path, origin }: Method): string {
  return [revision, path, origin].filter((part) => part !== undefined).join(" ");
}

/** The method of one metric of a new run. What has not changed for it stays absent, so that its series continues. */
export function methodOf(metric: string, run: MeasuredRun): Method {
  const revision = revisionOf(metric, run);
  const { path, build } = run.samples.environment;
  const origin = seriesOriginOf(build);
  const hasOwnPath = path !== undefined && dependsOnPath(metric, run.plan) && hasNewPath(run);
  return {
    ...(revision !== undefined && { revision }),
    ...(hasOwnPath && { path }),
    ...(origin !== null && { origin }),
  };
}

/** Whether two stored runs, of any releases, measured the metric on the same path and with the same timing. */
export function isMeasuredAlike(metric: string, a: MeasuredRun, b: MeasuredRun): boolean {
  const first = a.samples.environment;
  const second = b.samples.environment;
  const runs = [a, b];
  const hasOtherNetwork = first.path !== second.path || runWithLateDelays(a, b) !== undefined;
  if (hasOtherNetwork && runs.some(({ plan }) => dependsOnPath(metric, plan))) return false;
  if (countsFromHeals(metric) && lacksEarlierHeals(a.samples) !== lacksEarlierHeals(b.samples)) return false;
  return first.latencyRevision === second.latencyRevision || !runs.some((run) => isOpenLoopLatency(metric, run));
}

/** The run whose delays had the late timers of an earlier release, if the other run is from a later release. */
export function runWithLateDelays(a: MeasuredRun, b: MeasuredRun): MeasuredRun | undefined {
  const [earlier, other] = [a, b].filter(({ samples }) => samples.environment.delayRevision === undefined);
  return earlier !== undefined && other === undefined && hadLateTimers(earlier.plan) ? earlier : undefined;
}

function revisionOf(metric: string, run: MeasuredRun): number | undefined {
  if (isOpenLoopLatency(metric, run)) return run.samples.environment.latencyRevision;
  // With one heal, the worst recovery is that from the last, and no other fault can hold a member back.
  if (countsFromHeals(metric) && !healsSeveralTimes(run.plan)) return undefined;
  const { revision, isRevisedFor, revisionBeforeFault } = measureOf(metric) ?? {};
  if (revisionBeforeFault !== undefined && mayPrecedeFault(metric, run)) return revisionBeforeFault;
  return isRevisedFor?.(run.plan, phaseOf(metric, run)) === false ? undefined : revision;
}

/** Among several faults, the order of the intervals can differ from run to run, and a series must not depend on it. */
function mayPrecedeFault(metric: string, { plan, samples: { stretches = [] } }: MeasuredRun): boolean {
  const index = stretches.findIndex(({ name }) => name === splitMetricName(metric)?.where);
  const interval = stretches[index];
  if (interval === undefined) return false;
  const positionOf = (phase: string): number => plan.phases.findIndex(({ name }) => name === phase);
  if (plan.faults.every(({ phase }) => positionOf(phase) < positionOf(interval.phase))) return false;
  if (mayFaultsMeet(plan)) return true;
  const isFollowed =
    interval.occurrences !== undefined || stretches.slice(index).some(({ faults }) => faults.length > 0);
  return interval.faults.length === 0 && isFollowed;
}

/** Whether a fault may begin during another, or just after it. Otherwise they come in the plan's order. */
function mayFaultsMeet({ phases, faults }: Plan): boolean {
  if (faults.some(({ fault }) => fault.kind === "nemesis")) return true;
  if (faults.length > 1 && faults.some(({ after, everyMs }) => (after ?? everyMs) !== undefined)) return true;
  const spans = faults
    .map(({ phase, atMs, durationMs }) => {
      const earlier = phases.slice(
        0,
        phases.findIndex(({ name }) => name === phase),
      );
      const startMs = sum(earlier.map((one) => one.durationMs)) + atMs;
      return { startMs, endMs: startMs + durationMs };
    })
    .sort((a, b) => a.startMs - b.startMs);
  return spans.some(({ endMs }, i) => (spans[i + 1]?.startMs ?? Infinity) < endMs + FAULTS_APART_MS);
}

function countsFromHeals(metric: string): boolean {
  const { isWait = false, isAfterHeal = false } = measureOf(metric) ?? {};
  return isWait && isAfterHeal;
}

/** A nemesis injects and heals faults of its own. */
function healsSeveralTimes({ phases, faults }: Plan): boolean {
  const isRepeated = (planned: PlannedFault): boolean =>
    planned.fault.kind === "nemesis" ||
    phases.some(({ name, durationMs }) => name === planned.phase && occurrencesOf(planned, durationMs) > 1);
  return faults.length > 1 || faults.some(isRepeated);
}

/** Closed loops and workloads have no scheduled starts, and a watch's lag counts from the put's response. */
function isOpenLoopLatency(metric: string, run: MeasuredRun): boolean {
  const { what } = splitMetricName(metric) ?? {};
  if (measureOf(metric)?.isLatency !== true || what === "watch-lag" || isWorkloadSubject(what)) return false;
  const phase = phaseOf(metric, run);
  return hasOpenLoop(phase === undefined ? run.plan.phases : [phase]);
}

/** Whether one of the measured phases is an open loop. */
export function hasOpenLoop(phases: readonly Phase[]): boolean {
  return phases.some(({ measured, loop }) => measured && loop.kind === "open");
}

/** The phase of the metric's interval. Undefined for an interval that spans phases, such as the whole run. */
function phaseOf(metric: string, { plan, samples }: MeasuredRun): Phase | undefined {
  const interval = samples.stretches?.find(({ name }) => name === splitMetricName(metric)?.where);
  return plan.phases.find(({ name }) => name === interval?.phase);
}

function dependsOnPath(metric: string, { phases }: Plan): boolean {
  const measure = measureOf(metric);
  if (measure === undefined || measure.isIncident) return false;
  // A closed loop sends more requests on a faster path, so even the store's size depends on it.
  return measure.isTimed === true || phases.some(({ loop }) => loop.kind === "closed");
}

/**
 * Up to release 0.4.0, every launched cluster had proxies. Containers without faults got Shopify's if it could be
 * pulled, and a suite's history does not say whether it could.
 */
function hasNewPath({ plan, samples: { environment } }: MeasuredRun): boolean {
  // A suite has the plan as loaded for its first target, so only the environment knows this run's target.
  const { path, buildName, hasProxyContainer = false } = environment;
  const isLaunched = buildName !== undefined;
  if (path === "direct") return isLaunched;
  return hasProxyContainer && plan.proxy === "auto" && plan.faults.length === 0;
}
