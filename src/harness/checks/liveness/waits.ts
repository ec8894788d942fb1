/** Decides whether the cluster kept a client waiting for too long, given all that can excuse it. */

import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { LEASE_EXPIRY, LOCK_HANDOVER, PROGRESS_REQUESTS } from "../../model/failure.ts";
import { formatRoughDuration, formatTimestamp } from "../../model/format.ts";
import type { Evidence, Outage } from "../../model/outcome.ts";
import type { EpochTimes } from "../epochs/epoch.ts";
import type { MemberClocks } from "../member-clocks.ts";
import { type Disruptions, excusedMembers } from "./disruptions.ts";
import type { EvaluatedRates } from "./error-limits.ts";
import type { Stalls } from "./stalls.ts";
import { failure, quorumText } from "./texts.ts";

/** The most settled waits that are carried to the next epoch. */
const KEPT_MAX = 1000;

/** A period in which something should have happened within `limitNs` of health. */
export interface Wait extends Span {
  readonly duty: typeof LEASE_EXPIRY | typeof PROGRESS_REQUESTS | typeof LOCK_HANDOVER;
  readonly limitNs: number;
  /** The member that the client waited for. Absent if the duty is the cluster's. */
  readonly member?: string | undefined;
  /** What did not happen. */
  readonly what: string;
}

export interface Health {
  /** Faults that explain a wait, recovery times, leader changes and overload. A deadline starts again after each. */
  readonly unhealthy: SpanSet;
  readonly disruptions: Pick<Disruptions, "excused">;
  /** How long the cluster may take for something that is due. */
  readonly graceNs: number;
  /** Deadlines are measured by the slowest of these. */
  readonly clocks: MemberClocks;
  readonly epoch: EpochTimes;
}

/** The healthy parts of `span` that are longer than `limitNs`, without those in which its member was away. */
export function healthyParts(
  { unhealthy, disruptions, clocks }: Health,
  span: Span & Pick<Wait, "member">,
  limitNs: number,
): readonly Span[] {
  const isLong = ({ startNs, endNs }: Span): boolean => clocks.slowestNs(startNs, endNs) > limitNs;
  if (!isLong(span)) return [];
  const away = span.member === undefined ? undefined : disruptions.excused.get(span.member);
  return unhealthy
    .gapsIn(span)
    .flatMap((part) => away?.gapsIn(part) ?? part)
    .filter(isLong);
}

interface EvaluatedWaits {
  /** A failure or a doubt if anything was overdue. */
  readonly evidence: readonly Evidence[];
  /** Describes what was overdue in an overloaded gap. */
  readonly whileOverloaded: readonly string[];
  /** The waits to evaluate again in the next epoch, which knows more about the gap that is still open. */
  readonly kept: readonly Wait[];
}

/**
 * Evaluates the settled waits. One that goes on replaces its earlier entry in `found`. Deadlines start again after a
 * gap with many errors, which have their own limit.
 */
export function evaluateWaits(
  found: readonly Wait[],
  health: Health,
  excuses: Pick<EvaluatedRates, "overloaded" | "delayed"> & { readonly stalls: Stalls },
): EvaluatedWaits {
  const { stalls } = excuses;
  const { settledNs } = health.epoch;
  const overloaded = new SpanSet(excuses.overloaded);
  const delayed = new SpanSet(excuses.delayed);
  const withOverload = { ...health, unhealthy: new SpanSet([...health.unhealthy.spans, ...overloaded.spans]) };
  const isFailure = (part: Wait): boolean => {
    // Contention that let every request meet its deadline cannot have held up anything for several of them.
    const stalled = delayed.touches(part.startNs, part.endNs) ? stalls.all : stalls.severe;
    return stalled.freeNs(part) > part.limitNs;
  };
  /** The part that stands for a wait, if it was overdue. */
  const overduePart = (wait: Wait, given: Health): Wait | undefined => {
    const parts = healthyParts(given, wait, wait.limitNs).map((span) => ({ ...wait, ...span }));
    return parts.find(isFailure) ?? parts[0];
  };
  const waits = [...new Map(found.map((wait) => [`${wait.startNs} ${wait.what}`, wait])).values()];
  const evaluated = waits
    .filter(({ endNs }) => endNs < settledNs)
    .map((wait) => {
      const part = overduePart(wait, withOverload);
      const { startNs, limitNs } = part ?? wait;
      return { wait, part, dueNs: startNs + limitNs, fails: part !== undefined && isFailure(part) };
    })
    .sort((a, b) => Number(b.fails) - Number(a.fails) || Number(!a.part) - Number(!b.part) || a.dueNs - b.dueNs);
  const symptoms = evaluated.flatMap(({ part }) => part ?? []).map((part) => textOf(part, health));
  const [first] = evaluated;
  const outages = evaluated.flatMap(({ part, dueNs, fails }) => (part && fails ? outageOf(part, dueNs, health) : []));
  // A thousand late leases must not displace the only late handover.
  const firstOfDuty = [...Map.groupBy(evaluated, ({ wait }) => wait.duty).values()].map(([earliest]) => earliest);
  const kept = evaluated.filter((one, i) => i < KEPT_MAX || firstOfDuty.includes(one));
  return {
    evidence: first?.part ? [failure(outages, symptoms, first.fails ? null : stalls.excuse, first.part)] : [],
    whileOverloaded: evaluated
      .flatMap(({ wait }) => overduePart(wait, health) ?? [])
      .filter(({ startNs, endNs }) => overloaded.touches(startNs, endNs))
      .map((part) => textOf(part, health)),
    kept: [...kept.map(({ wait }) => wait), ...waits.filter(({ endNs }) => endNs >= settledNs)],
  };
}

function outageOf(wait: Wait, dueNs: number, health: Health): Outage {
  const members = wait.member === undefined ? [] : [wait.member];
  return { what: wait.duty, sinceNs: dueNs, untilNs: wait.endNs, members, text: textOf(wait, health) };
}

function textOf({ startNs, endNs, limitNs, what }: Wait, { disruptions }: Health): string {
  const excused = excusedMembers(disruptions, { startNs, endNs });
  const condition = excused.length === 0 ? "with no fault or election" : quorumText(excused);
  const period = `${formatTimestamp(startNs)} to ${formatTimestamp(endNs)}, limit ${formatRoughDuration(limitNs)}`;
  return `${what} in ${formatRoughDuration(endNs - startNs)} ${condition} (${period})`;
}
