/** Compares the latency of the operation mix after the last fault with that before the first. */
import { groupBy } from "../../base/group-by.ts";
import type { Operations } from "../history/operations.ts";
import type { Slowdown } from "../model/account.ts";
import { isTimeout } from "../model/etcd-errors.ts";
import type { RunEvent } from "../model/events.ts";
import { FINAL_PHASE } from "../model/history.ts";
import type { OperationClass } from "../model/operations.ts";
import type { Phase, Plan } from "../model/plan.ts";
import { median } from "../stats/median.ts";
import { classesOf } from "./tally.ts";

/** A request is slow if it takes this many times the healthy median of its class, plus the margin. */
const SLOW_FACTOR = 3;
const SLOW_MARGIN_NS = 100e6;
/** A request may cross between sites from its client to its member, from there to the leader, and on to a quorum. */
const SITE_ROUND_TRIPS = 3;
/** The share of slow requests that makes a slowdown. The pauses of a busy host delay fewer. */
const SLOW_SHARE = 0.75;
/** The current latency is that of the requests of this period, or of the last `SAMPLES_MIN` if it has fewer. */
const RECENT_NS = 2e9;
const SAMPLES_MIN = 5;
/** The most requests that are read from one period. */
const SAMPLES_MAX = 20_000;

/** The load and the latency just before the first fault. */
export interface HealthyPeriod {
  /** The phase that was running. An open loop has the constant rate that was served. */
  readonly phase: Phase;
  /** The median latency of each class that had enough successes. */
  readonly mediansNs: ReadonlyMap<OperationClass, number>;
  /** What a request may take beyond a multiple of its median, which allows for a leader in another site. */
  readonly marginNs: number;
}

/** Returns null if too few operations succeeded before `faultNs`. The operations must be sorted by start time. */
export function healthyPeriodOf(
  operations: Operations,
  faultNs: number,
  { phases, topology }: Pick<Plan, "phases" | "topology">,
): HealthyPeriod | null {
  const { endNs, texts } = operations;
  for (const phase of phases.toReversed()) {
    const rows: number[] = [];
    for (let row = operations.length - 1; row >= operations.firstRow && rows.length < SAMPLES_MAX; row--)
      if (
        endNs.get(row) < faultNs &&
        operations.isOk(row) &&
        texts.phases.text(operations.phase.get(row)) === phase.name
      )
        rows.push(row);
    const mediansNs = new Map<OperationClass, number>();
    for (const [name, own] of groupBy(rows, classesOf(operations)))
      if (own.length >= SAMPLES_MIN) mediansNs.set(name, median(own.map((row) => latencyNs(operations, row))));
    if (mediansNs.size === 0) continue;
    const rttMs = Math.max(topology?.rttMs ?? 0, ...Object.values(topology?.links ?? {}));
    const marginNs = SLOW_MARGIN_NS + SITE_ROUND_TRIPS * rttMs * 1e6;
    if (phase.loop.kind === "closed") return { phase, mediansNs, marginNs };
    const seconds = (endNs.get(rows[0] as number) - operations.intendedNs.get(rows.at(-1) as number)) / 1e9;
    const loop = { kind: "open", ratePerSecond: rows.length / seconds, arrivals: phase.loop.arrivals } as const;
    return { phase: { ...phase, loop }, mediansNs, marginNs };
  }
  return null;
}

/**
 * Checks the latest operations that started after `sinceNs` and went to `members`, by class, by member and by both.
 * Each subject with `samplesMin` of them maps to its slowdown, or to null if it has none. A timeout counts with the
 * time that it took; other errors, and operations in flight, do not count.
 */
export function recentSlowdowns(
  operations: Operations,
  sinceNs: number,
  members: readonly string[],
  { mediansNs, marginNs }: HealthyPeriod,
  samplesMin: number = SAMPLES_MIN,
): ReadonlyMap<string, Slowdown | null> {
  const { startNs, texts } = operations;
  const classOf = classesOf(operations);
  const memberOf = (row: number): string => texts.members.text(operations.member.get(row));
  const healthyNs = (row: number): number => mediansNs.get(classOf(row)) as number;
  const rows: number[] = [];
  for (
    let row = operations.length - 1;
    row >= operations.firstRow && startNs.get(row) >= sinceNs && rows.length < SAMPLES_MAX;
    row--
  ) {
    if (operations.isOpen(row) || texts.phases.text(operations.phase.get(row)) === FINAL_PHASE) continue;
    const hasLatency = operations.isOk(row) || isTimeout(operations.reason(row));
    if (hasLatency && mediansNs.has(classOf(row)) && members.includes(memberOf(row))) rows.push(row);
  }
  const slowdowns = new Map<string, Slowdown | null>();
  // A class that is slow on only some members may reach `SLOW_SHARE` neither in the class nor on any member.
  const pairOf = (row: number): string => pairName(classOf(row), memberOf(row));
  for (const [subject, own] of [...groupBy(rows, classOf), ...groupBy(rows, memberOf), ...groupBy(rows, pairOf)]) {
    if (own.length < samplesMin) continue;
    const fromNs = startNs.get(own[0] as number) - RECENT_NS;
    const recent = own.filter((row, i) => i < SAMPLES_MIN || startNs.get(row) >= fromNs);
    const slow = recent.filter((row) => latencyNs(operations, row) > SLOW_FACTOR * healthyNs(row) + marginNs);
    const beforeNs = median(recent.map(healthyNs));
    const afterNs = median(recent.map((row) => latencyNs(operations, row)));
    slowdowns.set(subject, slow.length >= SLOW_SHARE * recent.length ? { subject, beforeNs, afterNs } : null);
  }
  return slowdowns;
}

/** Leaves out the slowdown of a class on one member if the whole class or the whole member is slow too. */
export function broadestSlowdowns(
  slowdowns: readonly Slowdown[],
  members: readonly string[],
  { mediansNs }: HealthyPeriod,
): readonly Slowdown[] {
  const subjects = new Set(slowdowns.map(({ subject }) => subject));
  for (const name of mediansNs.keys())
    for (const member of members)
      if (subjects.has(name) || subjects.has(member)) subjects.delete(pairName(name, member));
  return slowdowns.filter(({ subject }) => subjects.has(subject));
}

function pairName(name: OperationClass, member: string): string {
  return `${name} on ${member}`;
}

/** The latency that the worst lasting slowdown adds, in nanoseconds: 0 without one, and null if it was not measured. */
export function degradationNsOf(events: readonly RunEvent[]): number | null {
  const slowdowns = events.find((event) => event.kind === "recovery-probed")?.latency?.slowdowns;
  return slowdowns === undefined ? null : Math.max(0, ...slowdowns.map(({ beforeNs, afterNs }) => afterNs - beforeNs));
}

/** Counts from the actual start, because the scheduling delay is not the store's. */
function latencyNs({ startNs, endNs }: Operations, row: number): number {
  return endNs.get(row) - startNs.get(row);
}
