/** Counts how much of a run's load the liveness check has examined, and how much its faults have excused. */

import { assert } from "../../../base/assert.ts";
import { sum } from "../../../base/sum.ts";
import { lengthOf } from "../../metrics/intervals.ts";
import { demandsOf, WATCH_STREAM } from "../../model/account.ts";
import { coverageText } from "../../model/coverage.ts";
import { formatCount, plural } from "../../model/format.ts";
import type { Evidence } from "../../model/outcome.ts";
import { waive } from "../../policy/waivers.ts";
import { limitOf } from "./allowances.ts";
import type { Gap } from "./batches.ts";
import type { Disruptions } from "./disruptions.ts";
import { ERRORS_MIN, type LimitContext, STRAY_ERRORS_MAX } from "./error-limits.ts";
import { gapRates } from "./error-rates.ts";
import { doubt, oneLine } from "./texts.ts";

export interface Coverage {
  /** The requests of the measured intervals, and those of them in the gaps that have been added. */
  readonly requests: number;
  readonly unexcused: number;
  /** The unexcused requests, less those that the plan or a fault allows to time out. */
  readonly checked: number;
  /** The start of the latest gap with a checked request. */
  readonly lastCheckedNs: number;
  /** Whether a request was checked before any fault that can excuse errors, and during one. */
  readonly isCheckedBefore?: true;
  readonly isCheckedInFault?: true;
  /** The requests that needed a new leader while the former one was away. */
  readonly failoverRequests: number;
  /** Describes the first failover in which most of them failed. */
  readonly failedFailover?: { readonly text: string; readonly isStalled: boolean } | undefined;
}

export const NO_COVERAGE: Coverage = { requests: 0, unexcused: 0, checked: 0, lastCheckedNs: -1, failoverRequests: 0 };

/** Adds the requests of these gaps to those that were checked. */
export function withGaps(earlier: Coverage, gaps: readonly Gap[], context: LimitContext): Coverage {
  return gaps.reduce((coverage, gap) => withGap(coverage, gap, context), earlier);
}

function withGap(coverage: Coverage, whole: Gap, context: LimitContext): Coverage {
  const requests = whole.batches.filter(({ shape }) => shape !== WATCH_STREAM);
  // A success has checked nothing if a store that hangs would have passed too.
  const batches = context.mayOverload === true ? [] : requests.filter(({ result }) => result !== "excusable");
  const gap = { ...whole, batches };
  const rates = gapRates(gap).filter(({ member }) => member === null);
  const limited = rates.filter((rate) => limitOf(rate, context.allowances) < 1);
  const checked = sum(limited.map((rate) => rate.requests - rate.overload - rate.overQuota));
  const { spans } = context.disruptions;
  const hasFaults = gap.interval.faults.length > 0;
  const isCheckedBefore = checked > 0 && !hasFaults && gap.startNs < (spans.spans[0]?.startNs ?? Infinity);
  const isCheckedInFault = checked > 0 && hasFaults && spans.overlaps(gap);
  const counted = {
    ...coverage,
    ...(isCheckedBefore && { isCheckedBefore }),
    ...(isCheckedInFault && { isCheckedInFault }),
    unexcused: coverage.unexcused + sum(requests.map(({ count }) => count)),
    checked: coverage.checked + checked,
    lastCheckedNs: checked === 0 ? coverage.lastCheckedNs : Math.max(coverage.lastCheckedNs, gap.startNs),
  };
  return context.disruptions.failovers.overlaps(gap) ? withFailover(counted, gap, context) : counted;
}

function withFailover(coverage: Coverage, gap: Gap, { allowances }: LimitContext): Coverage {
  // What a member serves without a leader proves no failover.
  const batches = gap.batches.filter(
    ({ shape, result }) => demandsOf(shape).waitsFor !== "member" && result !== "expected",
  );
  const rates = gapRates({ ...gap, batches }).filter(({ member }) => member === null);
  const limited = rates.filter((rate) => limitOf(rate, allowances) < 1);
  const requests = sum(limited.map((rate) => rate.requests - rate.overload));
  const failing = limited.filter((rate) => rate.errors / rate.requests > limitOf(rate, allowances));
  const errors = sum(failing.map((rate) => rate.errors));
  const counted = { ...coverage, failoverRequests: coverage.failoverRequests + requests };
  const [worst] = failing.toSorted((a, b) => b.errors - a.errors);
  if (worst === undefined || errors <= Math.max(requests / 2, STRAY_ERRORS_MAX)) return counted;
  const failed = `${formatCount(errors)} of ${plural(requests, "request")} to the remaining quorum failed in ${gap.interval.name}`;
  const text = `${failed}, but fewer than ${ERRORS_MIN} of any shape; most frequent error: ${oneLine(worst.reason)}`;
  const isStalled = sum(failing.map(({ stalled }) => stalled)) === errors;
  return { ...counted, failedFailover: coverage.failedFailover ?? { text, isStalled } };
}

/**
 * Prevents a pass if most requests after a failover failed, even when the errors are too few to fail the run. A closed
 * loop sends a store without a leader so few requests that they vanish among those of the healthy time.
 */
export function unprovenFailover({ failedFailover }: Coverage): Evidence[] {
  if (failedFailover === undefined) return [];
  const { text, isStalled } = failedFailover;
  return [doubt(isStalled ? "host-stall" : "unresponsive", `Liveness is inconclusive: ${text}`)];
}

/** The note on what the faults have excused. A run without faults or without load has none. */
export function coverageEvidence(
  counted: Coverage,
  { spans, excusing }: Disruptions,
  isFloorChecked: boolean,
  lacksPromise = false,
): Evidence[] {
  const { requests, unexcused, checked, lastCheckedNs, failoverRequests } = counted;
  assert(checked <= unexcused, "an excused request is never checked", { checked, unexcused });
  const last = spans.spans.at(-1);
  if (last === undefined || requests === 0) return [];
  const [longest, ...others] = [...excusing].sort(([, a], [, b]) => lengthOf(b.spans) - lengthOf(a.spans));
  const coverage = {
    runs: 1,
    requests,
    checkedRequests: checked,
    runsWithFailover: Number(failoverRequests >= ERRORS_MIN),
    runsWithLoadAfterFaults: Number(lastCheckedNs >= last.endNs),
    runsWithLoadBeforeFaults: Number(counted.isCheckedBefore === true),
    runsWithLoadInFaults: Number(counted.isCheckedInFault === true),
    ...(longest && { excusedBy: { fault: longest[0], otherFaults: others.length, isFloorChecked } }),
    ...(longest && lacksPromise && { lacksPromise }),
  };
  const note: Evidence = { subject: "liveness", kind: "liveness", summary: coverageText(coverage), coverage };
  return [waive("explained-by-fault", note, requests - unexcused)];
}
