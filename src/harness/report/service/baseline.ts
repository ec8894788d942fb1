/** Chooses the undisturbed time of a run, in which its first sentence compares the read modes. */

import { plural } from "../../model/format.ts";
import type { IntervalSummary, NamedIntervalSummary, Samples } from "../../model/samples.ts";
import { isUnavailable, OUTSIDE_FAULTS, requestsOf } from "../text/requests.ts";

/** A median of fewer requests, such as those in the moment before a fault at 0 s is in place, says little. */
const REQUESTS_MIN = 20;
export const ALL_OF: Intl.ListFormat = new Intl.ListFormat("en-GB");

/** The earliest releases stored only windows, which have just the first two fields. */
export type Measured = Pick<IntervalSummary, "classes" | "watchDelivery"> & Partial<IntervalSummary>;

export interface Baseline {
  /** Such as "before the faults". Null if it is the whole run. */
  readonly when: string | null;
  readonly summary: Measured;
  /** The faults that were active even then, such as a delay over the whole phase. */
  readonly faults: readonly string[];
}

/** The time without faults, or else that under a fault which other faults came on top of. Null if there is neither. */
export function baselineOf({ healthy, overview, stretches = [], windows }: Samples): Baseline | null {
  const faulted = stretches.filter(hasFaults);
  if (faulted.length === 0 && overview !== undefined) {
    const phases = overview.phases.length > 1 ? `over ${plural(overview.phases.length, "phase")}` : null;
    return { when: overview.loop === "closed" ? "in a closed loop" : phases, summary: overview, faults: [] };
  }
  const before = overview?.conditions?.healthy ?? windows.find(({ name }) => name === "before");
  const loop = overview?.loop === "closed" ? "in a closed loop " : "";
  if (healthy !== undefined && isLoaded(healthy)) return { when: OUTSIDE_FAULTS, summary: healthy, faults: [] };
  if (before !== undefined && isLoaded(before)) {
    const hadFaults = faulted.length > 0 || windows.length > 1;
    return { when: hadFaults ? `${loop}before the faults` : null, summary: before, faults: [] };
  }
  const isBeneath = (one: NamedIntervalSummary, other: NamedIntervalSummary): boolean =>
    other.faults.length > one.faults.length && one.faults.every((fault) => other.faults.includes(fault));
  const [lasting] = faulted
    .filter((one) => isLoaded(one) && !hasStopped(one) && faulted.some((other) => isBeneath(one, other)))
    .sort((a, b) => b.durationNs - a.durationNs);
  if (lasting === undefined) return null;
  return { when: `${loop}under ${ALL_OF.format(lasting.faults)} alone`, summary: lasting, faults: lasting.faults };
}

function hasFaults({ faults }: NamedIntervalSummary): boolean {
  return faults.length > 0;
}

export function isLoaded(summary: Measured): boolean {
  return requestsOf(summary.classes) >= REQUESTS_MIN;
}

function hasStopped(summary: Measured): boolean {
  return [summary, ...(summary.places ?? [])].some(({ classes }) => classes.some((one) => isUnavailable(one, true)));
}
