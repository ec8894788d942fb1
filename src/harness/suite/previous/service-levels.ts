/** Selects the measurements by which two builds' runs are compared: outages, errors, elections, latencies. */

import { MEASURES } from "../../metrics/measures.ts";
import { type MeasureSubject, type Scope, scopesOf, sentOf } from "../../metrics/scopes.ts";
import { latencyWithTimeouts, timeoutNsOf } from "../../metrics/timeouts.ts";
import { joinMetricName, WHOLE_RUN } from "../../model/metric.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";

/** One metric of a run. It is stored in the suite run's journal, so the field names are part of that format. */
export interface ServiceLevel {
  /** The metric's name, such as `put@others.kill-leader.outage`. */
  readonly name: string;
  readonly value: number;
  /** The requests or watch events that it was measured on. */
  readonly samples: number;
  /** The length of its interval. */
  readonly durationNs: number;
  /** Whether its interval is in or after a fault, so that an election may fall into it. */
  readonly isFaulted: boolean;
  /** For a percentile: a higher one of the same requests, or their maximum. For an outage: a longer idle gap. */
  readonly higherNs?: number;
  /** Set on a mean of which stalls of the host may have caused more than half. */
  readonly isStalled?: true;
}

type Reading = Pick<ServiceLevel, "value" | "higherNs" | "isStalled"> & { readonly measure: string };

/** The fewest requests for comparing an interval. With fewer, a handful of outliers would decide. */
const SAMPLES_MIN = 20;
/** A subject is compared only if it is listed here, so that a new one cannot fail a suite that passes without it. */
const SUBJECTS: readonly MeasureSubject[] = ["request", "class", "workload", "watch", "cluster"];
/** The compared percentiles, each with the measure that is its `higherNs`. */
const PERCENTILES = { p50: "p90", p99: "max" } as const;

/** In each latency, a timeout counts as a request that took its deadline. */
export function serviceLevelsOf(run: Samples, plan: Pick<Plan, "clients" | "keys">): readonly ServiceLevel[] {
  const { stretches = [] } = run;
  const firstFaultNs = Math.min(...stretches.flatMap(({ faults, startNs }) => (faults.length > 0 ? [startNs] : [])));
  const faulted = new Set(stretches.flatMap(({ name, startNs }) => (startNs >= firstFaultNs ? [name] : [])));
  // The interval `open-loop` pools the time with and without faults, which have different margins.
  const { openLoop: _pooled, ...named } = run;
  const scopes = scopesOf(named).filter(({ subject }) => SUBJECTS.includes(subject));
  const inherited = inheritedOutages(scopes, stretches);
  // The margins for an unlucky election assume an open loop, which the workloads are not.
  const hasMargins = ({ subject, where }: Scope): boolean => subject !== "workload" || !faulted.has(where);
  return scopes
    .filter((scope) => isCompared(scope) && hasMargins(scope))
    .flatMap((scope) =>
      readingsOf(scope, timeoutNsOf(scope, plan)).map(({ measure, ...values }) => ({
        name: joinMetricName({ ...scope, measure }),
        ...values,
        samples: sentOf(scope.population),
        durationNs: scope.interval?.durationNs ?? 0,
        isFaulted: faulted.has(scope.where),
      })),
    )
    .filter(({ name }) => !inherited.has(name));
}

/**
 * The names of the outages that the next interval has too, with a further fault. They are compared only there, because
 * it is a matter of chance whether one was under way when that fault began.
 */
function inheritedOutages(scopes: readonly Scope[], stretches: NonNullable<Samples["stretches"]>): ReadonlySet<string> {
  const pooled = scopes.filter(({ side, place, outage }) => side === undefined && place === undefined && outage);
  const outages = new Map(pooled.map((scope) => [joinMetricName({ ...scope, measure: "outage" }), scope.outage?.ns]));
  const subjects = new Set(pooled.map(({ what }) => what));
  const names = stretches.flatMap((stretch, i) => {
    const next = stretches[i + 1];
    if (next === undefined || next.faults.every((fault) => stretch.faults.includes(fault))) return [];
    return [...subjects].flatMap((what) => {
      const nameIn = (where: string): string => joinMetricName({ what, where, measure: "outage" });
      const ownNs = outages.get(nameIn(stretch.name));
      return ownNs !== 0 && ownNs === outages.get(nameIn(next.name)) ? [nameIn(stretch.name)] : [];
    });
  });
  return new Set(names);
}

/**
 * Single members are not compared, because the leader differs between runs. If a fault divides the members into sides,
 * its interval is compared for each side.
 */
function isCompared({ subject, what, where, place, side, interval, population }: Scope): boolean {
  if (subject === "cluster") return true;
  if (where === WHOLE_RUN || sentOf(population) < SAMPLES_MIN) return false;
  // The watchers of a hit member get their events after the heal, or never, and `watch-lag` is a part of `watch`.
  if (subject === "watch" && (what !== "watch" || side?.name === "hit")) return false;
  return side !== undefined || (place === undefined && interval?.sides === undefined);
}

function readingsOf(scope: Scope, deadlineNs: number): readonly Reading[] {
  const read = (measure: "elections" | "errors" | "outage"): readonly Reading[] => {
    const value = MEASURES[measure].read(scope, measure)?.value;
    // One failed request would have made an outage of the idle gap.
    const higherNs = measure === "outage" ? scope.outage?.idleNs : undefined;
    return value === undefined ? [] : [{ measure, value, ...(higherNs !== undefined && { higherNs }) }];
  };
  if (scope.subject === "cluster") return read("elections");
  if (scope.subject === "watch") return latenciesIn(scope, deadlineNs);
  // All classes together show the errors and outages of those that are too rare to be compared alone.
  if (scope.subject === "request") return [...read("outage"), ...read("errors")];
  return [...read("outage"), ...read("errors"), ...latenciesIn(scope, deadlineNs)];
}

/** Where hardly any request succeeds, only the errors count: a quick refusal serves no better than a timeout. */
function latenciesIn({ population }: Scope, deadlineNs: number): readonly Reading[] {
  if (population === undefined || population.ok < SAMPLES_MIN) return [];
  const latency = (measure: string): number | undefined => latencyWithTimeouts(measure, population, deadlineNs);
  const mean = latency("mean");
  const percentiles = Object.entries(PERCENTILES).flatMap(([measure, higher]) => {
    const value = latency(measure);
    const higherNs = latency(higher) ?? latency("max");
    return value === undefined || higherNs === undefined ? [] : [{ measure, value, higherNs }];
  });
  if (mean === undefined) return percentiles;
  const { outsideStalls } = population.latency;
  // The mean outside the stalls is absent if they left too few requests, and null if one of those timed out.
  const outsideNs = outsideStalls === undefined ? mean : outsideStalls.latenciesNs["mean"];
  const isStalled = outsideNs === undefined || (outsideNs !== null && outsideNs < mean / 2);
  return [{ measure: "mean", value: mean, ...(isStalled && { isStalled }) }, ...percentiles];
}
