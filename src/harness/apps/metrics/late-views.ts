/**
 * Finds the views that outlasted a heal. The check `app-view` allows for TCP's retransmissions and for the recovery
 * time, because neither is the application's fault, but its users are without the store's changes all the same.
 */
import { partitionPoint } from "../../../base/partition-point.ts";
import { lengthOf } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { LateView } from "../../model/app-samples.ts";
import { longestFailoverNs } from "../../model/failover.ts";
import { type TimedInjection, timedInjections } from "../../model/fault-spans.ts";
import type { Wait } from "../model/calls.ts";
import { type AppIntervals, overlapping } from "./intervals.ts";
import type { Circumstances } from "./symptoms.ts";

/** The worst case among the instances of one application. */
export function lateViewOf(
  instances: readonly { readonly instance: string; readonly lags: readonly Wait[] }[],
  { named }: AppIntervals,
  circumstances: Circumstances,
): LateView | undefined {
  const failoverNs = longestFailoverNs(circumstances.electionNs);
  const heals = circumstances.events.filter((event) => event.kind === "fault-healed");
  const healsIn = ({ startNs, endNs }: Wait): typeof heals =>
    heals.slice(
      partitionPoint(heals, ({ atNs }) => atNs <= startNs),
      partitionPoint(heals, ({ atNs }) => atNs < endNs),
    );
  const stalls = new SpanSet(circumstances.stalls);
  const all = instances.flatMap(({ instance, lags }) => {
    const excused = excusesOf(instance, circumstances);
    return lags
      .filter((lag) => lengthOf([lag]) > failoverNs)
      .flatMap((lag) =>
        healsIn(lag).flatMap(({ fault, atNs: healNs }): LateView[] => {
          const [after] = excused.gapsIn({ startNs: healNs, endNs: lag.endNs });
          if (after?.startNs !== healNs || stalls.freeNs(after) <= failoverNs) return [];
          const interval = overlapping(named, after)[0] ?? overlapping(named, lag).at(-1);
          if (interval === undefined) return [];
          const whole = { ns: lengthOf([lag]), ...(lag.isUnended && { isUnended: lag.isUnended }) };
          return [{ instance, fault, afterHealNs: lengthOf([after]), lag: whole, interval: interval.name }];
        }),
      );
  });
  return all.sort((a, b) => b.afterHealNs - a.afterHealNs)[0];
}

/** The faults that may keep changes from the instance: those on itself, and those that take out a part of the store. */
function excusesOf(instance: string, { events, down, instances, mildFaults }: Circumstances): SpanSet {
  const isInWay = ({ injection: { fault, members, consequence } }: TimedInjection): boolean => {
    if (mildFaults.has(fault)) return false;
    if (members.some((member) => instances.has(member))) return members.includes(instance);
    if (consequence === undefined || consequence.links !== undefined) return true;
    return [consequence.members, consequence.clients, consequence.impaired].some((hit = []) => hit.length > 0);
  };
  return new SpanSet([...down, ...timedInjections(events).filter(isInWay)]);
}
