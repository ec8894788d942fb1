/** Finds the intervals in which an instance suffered more than the faults imply, and than a healthy failover shows. */
import { getOrAdd } from "../../../base/get-or-add.ts";
import type { Interval, Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { Symptom } from "../../model/app-samples.ts";
import type { RunEvent } from "../../model/events.ts";
import { usualFailoverNs } from "../../model/failover.ts";
import type { Failures } from "./call-tallies.ts";
import { faultEffects } from "./holds.ts";
import { type AppIntervals, overlapping } from "./intervals.ts";

/** A longer election timeout delays the next leader, but not the clients that reconnect or retry. */
const CLIENT_ELECTION_MAX_NS = 1e9;
/** Less than this, beyond what is expected, is no incident. */
const FAILURES_MIN = 3;
const WAIT_MIN_NS = 2e9;

/** The facts of a run that explain the symptoms of any application. */
export interface Circumstances {
  readonly events: readonly RunEvent[];
  /** When the store could not serve by design, as without a quorum. */
  readonly down: readonly Span[];
  /** When the host stalled. */
  readonly stalls: readonly Span[];
  readonly electionNs: number;
  readonly recoveryNs: number;
  /** The instances of all applications. A fault on anything else is a fault on the store. */
  readonly instances: ReadonlySet<string>;
  /** The faults that only delay traffic, and by too little to cut an instance off. */
  readonly mildFaults: ReadonlySet<string>;
}

export interface InstanceHistory {
  readonly instance: string;
  /** By the time at which the calls began. */
  readonly failures: readonly Failures[];
  readonly outages: readonly Span[];
  readonly slowCalls: readonly Span[];
  readonly unconnected: readonly Span[];
  readonly held: readonly Span[];
  readonly silences: readonly Span[];
  readonly lags: readonly Span[];
  readonly lostHoldsNs: readonly number[];
  readonly lostLeasesNs: readonly number[];
}

/** The symptoms in each interval that has any, by name. */
export function symptomsOf(
  history: InstanceHistory,
  appIntervals: AppIntervals,
  circumstances: Circumstances,
): ReadonlyMap<string, ReadonlySet<Symptom>> {
  const intervals = appIntervals.named;
  const symptoms = new Map<string, Set<Symptom>>();
  const add = (symptom: Symptom, { name }: Pick<Interval, "name">): void =>
    void getOrAdd(symptoms, name, () => new Set()).add(symptom);
  const { implied, failovers } = excusesOf(history.instance, circumstances);

  const counts = new Map<string, number>();
  for (const period of history.failures.filter((one) => !failovers.overlaps(one)))
    for (const interval of overlapping(intervals, period).slice(0, 1)) {
      const count = (counts.get(interval.name) ?? 0) + period.count;
      counts.set(interval.name, count);
      if (count >= FAILURES_MIN) add("errors", interval);
    }

  const addWaits = (symptom: Symptom, waits: readonly Span[]): void => {
    const long = waits.filter((wait) => failovers.freeNs(wait) >= WAIT_MIN_NS);
    for (const part of long.flatMap((wait) => failovers.gapsIn(wait)))
      for (const interval of overlapping(intervals, part)) add(symptom, interval);
  };
  addWaits("outage", history.outages);
  addWaits("unconnected", history.unconnected);
  addWaits("held", history.held);
  // No metric counts the calls that fail in a silence, so not even a failover excuses it.
  for (const part of history.silences.flatMap((silence) => implied.gapsIn(silence)))
    for (const interval of overlapping(intervals, part)) add("silence", interval);
  addWaits("lag", history.lags);
  // Without a deadline, the calls to a frozen member neither fail nor, beside those that succeed, make an outage.
  for (const call of history.slowCalls.filter((one) => failovers.freeNs(one) >= WAIT_MIN_NS))
    for (const name of appIntervals.ofCall(call).slice(0, 1)) add("slow", { name });

  // A new leader extends all leases, so a healthy failover costs no hold.
  const addLosses = (symptom: Symptom, lossesNs: readonly number[]): void => {
    for (const atNs of lossesNs.filter((one) => !implied.touches(one, one)))
      for (const interval of overlapping(intervals, { startNs: atNs, endNs: atNs + 1 })) add(symptom, interval);
  };
  addLosses("lost-hold", history.lostHoldsNs);
  addLosses("lost-lease", history.lostLeasesNs);
  return symptoms;
}

/** When a fault had stopped the instance or cut it off, and the time to recover from that. */
export function disabledTimes(instance: string, { events, mildFaults, recoveryNs }: Circumstances): readonly Span[] {
  return faultEffects(events)
    .filter(({ name, members }) => members.includes(instance) && !mildFaults.has(name))
    .map(({ startNs, endNs }) => ({ startNs, endNs: endNs + recoveryNs }));
}

/**
 * `failovers` contains `implied`. It ends soon after the new leader is known, so it does not cover a write that was
 * forwarded to the lost leader, and that waits until etcd gives it up after 5 s and two election timeouts.
 */
function excusesOf(instance: string, circumstances: Circumstances): Record<"implied" | "failovers", SpanSet> {
  const { events, down, stalls, electionNs, recoveryNs, instances } = circumstances;
  const faults = faultEffects(events);
  const implied = [
    ...down.map(({ startNs, endNs }) => ({ startNs, endNs: endNs + recoveryNs })),
    ...disabledTimes(instance, circumstances),
  ];

  const failoverNs = usualFailoverNs(electionNs);
  const reactionNs = Math.min(electionNs, CLIENT_ELECTION_MAX_NS);
  const ofStore = faults.filter(({ members }) => !members.some((member) => instances.has(member)));
  const steps = events.filter(({ kind }) => kind === "fault-stepped" || kind === "member-exited");
  const changesNs = [...ofStore.flatMap(({ startNs, endNs }) => [startNs, endNs]), ...steps.map(({ atNs }) => atNs)];
  // The first leader was elected before the run.
  const leadersNs = events.flatMap(({ kind, atNs }) => (kind === "leader" ? atNs : [])).slice(1);
  const failovers = [
    ...implied,
    ...stalls,
    ...changesNs.filter(Number.isFinite).map((atNs) => ({ startNs: atNs, endNs: atNs + usualFailoverNs(reactionNs) })),
    ...leadersNs.map((atNs) => ({ startNs: atNs - failoverNs, endNs: atNs + reactionNs })),
  ];
  return { implied: new SpanSet(implied), failovers: new SpanSet(failovers) };
}
