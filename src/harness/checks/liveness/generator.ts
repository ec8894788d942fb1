/** A run cannot pass if the load generator did not send the plan's load, unless that was meant to find a limit. */
import { isWithin } from "../../metrics/intervals.ts";
import type { AccountEntry } from "../../model/account.ts";
import { plural } from "../../model/format.ts";
import type { Evidence } from "../../model/outcome.ts";
import { type Allowances, limitOf } from "./allowances.ts";
import type { ErrorContext } from "./batches.ts";
import { seeksCapacity } from "./error-rates.ts";
import type { Stalls } from "./stalls.ts";
import { doubt, excusedSummary, seconds } from "./texts.ts";

/** The requests that the load generator dropped. */
export interface Drops {
  readonly first: AccountEntry | null;
  readonly count: number;
  /** Whether a halt of the host explains all that are counted. */
  readonly areHalted: boolean;
  /** Those that are not counted yet, because their halt may be unknown. */
  readonly unsettled: readonly AccountEntry[];
}

/** Adds the drops in a segment's account to the `earlier` ones. */
export function countDrops(
  account: readonly AccountEntry[],
  { intervals, allowances, stalls, epoch, mayOverload }: ErrorContext & { readonly allowances: Allowances },
  earlier: Drops = { first: null, count: 0, areHalted: true, unsettled: [] },
): Drops {
  const dropped = [...earlier.unsettled, ...account].filter(({ workload, shape, heldUpBy, startNs }) => {
    if (heldUpBy !== "generator" || mayOverload === true) return false;
    const interval = intervals.find((span) => isWithin(startNs, span));
    if (interval === undefined || seeksCapacity(interval.phase)) return false;
    return limitOf({ workload, shape, interval }, allowances) < 1;
  });
  const settled = dropped.filter(({ endNs }) => endNs < epoch.settledNs);
  return {
    first: earlier.first ?? settled[0] ?? null,
    count: settled.reduce((sum, { count }) => sum + count, earlier.count),
    areHalted: earlier.areHalted && settled.every(({ startNs, endNs }) => stalls.halts.touches(startNs, endNs)),
    unsettled: dropped.filter(({ endNs }) => endNs >= epoch.settledNs),
  };
}

export function checkGenerator({ first, count, areHalted }: Drops, stalls: Stalls): Evidence[] {
  if (first === null) return [];
  const symptom = `${plural(count, "request")} never sent, from ${seconds(first.startNs)} on (${first.reason})`;
  if (areHalted) return [doubt(stalls.cause, excusedSummary(stalls.excuse, symptom))];
  return [doubt("generator-behind", `The load generator fell behind, so liveness is inconclusive: ${symptom}`)];
}
