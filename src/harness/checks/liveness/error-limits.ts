/** Compares error rates with their limits, and keeps what the verdict needs of them once their requests are gone. */

import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { MIX, shapeLabel, WATCH_STREAM } from "../../model/account.ts";
import { classifyError, isRefusal } from "../../model/etcd-errors.ts";
import { stuckOfLabel } from "../../model/failure.ts";
import { formatCount, formatPercent, plural } from "../../model/format.ts";
import type { Evidence, Outage } from "../../model/outcome.ts";
import type { ExceededLimit } from "../../model/request-limits.ts";
import { WAIVER_LIMITS } from "../../policy/waivers.ts";
import { type Allowances, ERROR_RATE_MAX, limitOf } from "./allowances.ts";
import { type ErrorContext, type Gap, isClosed, WINDOW_STEPS } from "./batches.ts";
import { type Disruptions, excusedMembers } from "./disruptions.ts";
import { type ErrorRate, gapRates, windowRates } from "./error-rates.ts";
import { byTime, earliestOfEach, stuckIn } from "./outages.ts";
import type { Stalls } from "./stalls.ts";
import { doubt, failure, limitExcuse, oneLine, quorumText, SYMPTOMS_MAX, seconds } from "./texts.ts";

/** Minimum number of errors that can fail a run, whatever the error rate. */
export const ERRORS_MIN = 10;
/** A workload may send a shape only a few times, and one election can fail this many without a fault. */
export const STRAY_ERRORS_MAX = 2;
/**
 * The length of the windows that look for outages. A closed loop sends so few requests to a hung store that seconds of
 * successes outweigh minutes of timeouts, so one window must lie entirely within any two minutes.
 */
const OUTAGE_STEPS = 3;
/** Above this length, a phase's error rate can hide minutes of errors, so the limit applies to its windows too. */
const LONG_PHASE_MS = 30 * 60_000;

/** An error rate above its limit. */
interface Excess {
  /** Names the gap, shape and member. Windows overlap, so only one excess of each subject is reported. */
  readonly subject: string;
  readonly shape: string;
  readonly isWindow: boolean;
  readonly isOfMember: boolean;
  /** Whether it is within its limit without the errors that the host's stalls or `refusedUnder` explain. */
  readonly isExcused: boolean;
  /** Set if it is within its limit without the requests that exceeded this limit of the store. */
  readonly refusedUnder?: ExceededLimit | undefined;
  readonly share: number;
  /** Absent in the state that an earlier release carried between epochs. */
  readonly span?: Span;
  /** What it shows to be stuck. Absent in that state too. */
  readonly stuck?: readonly Pick<Outage, "what" | "sinceNs" | "members" | "errorClass">[];
  readonly text: string;
  /** What follows `text` if this is the main symptom. */
  readonly remark: string;
}

/** The checked requests of one shape. */
export interface ShapeSum
  extends Pick<ErrorRate, "workload" | "shape" | "requests" | "errors" | "overload" | "overQuota"> {
  /** The errors of the gaps that were above the limit, however few, and how many of them a stall explains. */
  readonly suspect: number;
  readonly suspectStarved: number;
  /** The gap with the most of those errors. */
  readonly worst: Pick<ErrorRate, "errors" | "reason">;
}

/** The error rates that have been evaluated so far. Only `excesses` includes windows, so no request counts twice. */
export interface EvaluatedRates {
  /** The worst first. */
  readonly excesses: readonly Excess[];
  /** Of all excesses that no stall excuses, however many. Absent in the state that an earlier release carried. */
  readonly outages?: readonly Outage[];
  readonly shapes: readonly ShapeSum[];
  /** The errors that would fail the run if the plan did not provoke or allow them. */
  readonly planned: { readonly symptoms: readonly string[]; readonly count: number };
  /** The gaps with many errors, and those with any error that a stall explains. */
  readonly overloaded: readonly Span[];
  readonly delayed: readonly Span[];
}

const NONE_EVALUATED: EvaluatedRates = {
  excesses: [],
  shapes: [],
  planned: { symptoms: [], count: 0 },
  overloaded: [],
  delayed: [],
};

export interface LimitContext extends Pick<ErrorContext, "disruptions" | "stalls" | "epoch" | "mayOverload"> {
  readonly allowances: Allowances;
  readonly cpuSaturation?: readonly Span[] | undefined;
}

/** Adds the windows and the gaps that settle in this epoch to those of the `earlier` ones. */
export function evaluateRates(
  gaps: readonly Gap[],
  context: LimitContext,
  earlier: EvaluatedRates = NONE_EVALUATED,
): EvaluatedRates {
  const rates = gaps
    .filter((gap) => isClosed(gap, context.epoch.settledNs))
    .flatMap(gapRates)
    .filter(({ member }) => member === null);
  const planned = rates
    .filter((rate) => !isOverLimit(rate, context.allowances))
    .map((rate) => ({ ...rate, errors: rate.errors + rate.overload + rate.overQuota }))
    .filter((rate) => exceeds(rate, rate.errors, ERROR_RATE_MAX));
  const sums = [...earlier.shapes, ...rates.map((rate) => shapeSumOf(rate, context))];
  const excesses = [...earlier.excesses, ...gaps.flatMap((gap) => [...excessesIn(gap, context)])];
  return {
    excesses: worstOf(excesses),
    outages: earliestOfEach([...(earlier.outages ?? []), ...excesses.flatMap(outagesOf)].sort(byTime)),
    shapes: [...Map.groupBy(sums, shapeLabel).values()].map((own) => own.reduce(addSums)),
    planned: {
      symptoms: [...earlier.planned.symptoms, ...planned.map(plannedText)].slice(0, SYMPTOMS_MAX),
      count: planned.reduce((sum, { errors }) => sum + errors, earlier.planned.count),
    },
    ...troubledSpans(rates, earlier),
  };
}

/** Adds the gaps of these rates to those that were overloaded or delayed. */
export function troubledSpans(
  rates: readonly ErrorRate[],
  earlier: EvaluatedRates,
): Pick<EvaluatedRates, "overloaded" | "delayed"> {
  const overloaded = rates.filter(
    ({ member, errors, overload, requests }) =>
      member === null && errors + overload >= Math.max(ERRORS_MIN, requests * ERROR_RATE_MAX),
  );
  return {
    overloaded: new SpanSet([...earlier.overloaded, ...overloaded]).spans,
    delayed: new SpanSet([...earlier.delayed, ...rates.filter(({ isDelayed }) => isDelayed)]).spans,
  };
}

function* excessesIn(
  gap: Gap,
  { allowances, cpuSaturation = [], stalls, epoch, disruptions }: LimitContext,
): Iterable<Excess> {
  function* among(rates: readonly ErrorRate[], isWindow: boolean, shareMin = 0): Iterable<Excess> {
    const isExcess = (rate: ErrorRate): boolean =>
      rate.errors >= shareMin * rate.requests && isOverLimit(rate, allowances);
    for (const whole of rates.filter(isExcess)) {
      // Requests that the store had to refuse must neither hide the errors of the others, nor be reported as those.
      const others = { ...whole, ...whole.refused?.others };
      const refusedUnder = isExcess(others) ? undefined : whole.refused?.limit;
      const rate = refusedUnder === undefined ? others : whole;
      const share = rate.errors / rate.requests;
      const limit = effectiveLimit(rate, allowances);
      // A threshold bounds the errors of a whole interval, and lets one window have them all.
      if (isWindow && limit > ERROR_RATE_MAX) continue;
      const explained = hangsAlone(rate, rates, stalls) ? rate.halted : rate.stalled - rate.isolated;
      const facts = { sinceNs: rate.sinceNs, members: failingMembers(rate), errorClass: classifyError(rate.reason) };
      yield {
        subject: `${gap.startNs} ${shapeLabel(rate)} ${rate.member}`,
        shape: shapeLabel(rate),
        isWindow,
        isOfMember: rate.member !== null,
        isExcused: refusedUnder !== undefined || !isOverLimit(rate, allowances, rate.errors - explained),
        refusedUnder,
        share,
        span: { startNs: rate.startNs, endNs: rate.endNs },
        stuck: stuckIn(rate, rates).map((what) => ({ what, ...facts })),
        text: rateText(rate, limit, disruptions),
        remark: saturationText(rate, cpuSaturation),
      };
    }
  }
  if (isClosed(gap, epoch.settledNs)) yield* among(gapRates(gap), false);
  for (const rates of windowRates(gap, OUTAGE_STEPS, epoch)) yield* among(rates, true, WAIVER_LIMITS.hangingShare);
  if (gap.interval.phase.durationMs <= LONG_PHASE_MS) return;
  for (const rates of windowRates(gap, WINDOW_STEPS, epoch)) yield* among(rates, true);
}

/** The members that had more than stray errors of this shape at the time. */
function failingMembers({ shares }: ErrorRate): readonly string[] {
  return shares.flatMap(({ member, share }) => (share > ERROR_RATE_MAX ? member : [])).sort();
}

function outagesOf({ isExcused, stuck, shape, span = { startNs: 0, endNs: 0 }, text }: Excess): Outage[] {
  if (isExcused) return [];
  const named = stuck ?? [{ what: stuckOfLabel(shape), sinceNs: span.startNs }];
  return named.map((one) => ({ ...one, untilNs: span.endNs, text }));
}

/** As many as can be shown. Failures come first, so that excused ones never displace them. */
function worstOf(excesses: readonly Excess[]): Excess[] {
  const sorted = excesses.toSorted(
    (a, b) =>
      Number(a.isExcused) - Number(b.isExcused) ||
      // A suite repeats a run that a stall left undecided, which does not help against a limit.
      Number(!a.refusedUnder) - Number(!b.refusedUnder) ||
      Number(a.isOfMember) - Number(b.isOfMember) ||
      Number(a.isWindow) - Number(b.isWindow) ||
      b.share - a.share,
  );
  return [...Map.groupBy(sorted, ({ subject }) => subject).values()]
    .slice(0, SYMPTOMS_MAX)
    .map(([worst]) => worst as Excess);
}

/** A failure, or a doubt if stalls or refusals explain every excess; nothing if there is no excess. */
export function checkRates({ excesses: [worst, ...rest], outages = [] }: EvaluatedRates, stalls: Stalls): Evidence[] {
  if (worst === undefined) return [];
  const others = rest.filter(({ isOfMember }) => !isOfMember || worst.isOfMember);
  const symptoms = [worst.text + worst.remark, ...others.map(({ text }) => text)];
  const stuck = [...outagesOf(worst), ...outages];
  const excuse = worst.refusedUnder === undefined ? stalls.excuse : limitExcuse(worst.refusedUnder);
  return [failure(stuck, symptoms, worst.isExcused ? excuse : null, worst.span)];
}

function shapeSumOf(rate: ErrorRate, { allowances, disruptions }: LimitContext): ShapeSum {
  const { workload, shape, requests, errors, overload, overQuota, stalled, reason, endNs } = rate;
  // A fault takes effect a moment before it is recorded, so a few errors just before it prove nothing.
  const isSuspect = errors / requests > limitOf(rate, allowances) && !disruptions.exempt.touches(endNs, endNs);
  const suspect = isSuspect ? errors : 0;
  const suspectStarved = isSuspect ? stalled : 0;
  return {
    workload,
    shape,
    requests,
    errors,
    overload,
    overQuota,
    suspect,
    suspectStarved,
    worst: { errors: suspect, reason },
  };
}

function addSums(earlier: ShapeSum, later: ShapeSum): ShapeSum {
  const sum = { ...(later.worst.errors > earlier.worst.errors ? later : earlier) };
  for (const field of ["requests", "errors", "overload", "overQuota", "suspect", "suspectStarved"] as const)
    sum[field] = earlier[field] + later[field];
  return sum;
}

/**
 * Prevents a pass if most of a shape's checked requests failed, even when the errors are too few to fail the run. A
 * hung store gets few requests from a closed loop, which sends the next one only after a timeout.
 */
export function mostlyFailing({ shapes }: EvaluatedRates, stalls: Stalls): Evidence[] {
  return shapes.flatMap((sum) => {
    const { workload, requests, suspect, suspectStarved, worst } = sum;
    if (suspect <= Math.max(requests / 2, workload === MIX ? 0 : STRAY_ERRORS_MAX)) return [];
    const failed = `${formatCount(suspect)} of ${plural(requests, `${shapeLabel(sum)} request`)} failed without a fault to explain it`;
    return doubt(
      suspectStarved === suspect ? stalls.cause : "unresponsive",
      `Liveness is inconclusive: ${failed}, but fewer than ${ERRORS_MIN} in any interval; ${reasonText(worst)}`,
    );
  });
}

function exceeds(rate: ErrorRate, errors: number, limit: number): boolean {
  return errors >= ERRORS_MIN && errors / rate.requests > limit;
}

/** A threshold measures the mix, so for a workload it excuses only the errors that the mix can cause by its load. */
function effectiveLimit(rate: ErrorRate, allowances: Allowances): number {
  const isDefective = rate.workload !== MIX && exceeds(rate, rate.defects, ERROR_RATE_MAX);
  return isDefective ? ERROR_RATE_MAX : limitOf(rate, allowances);
}

function isOverLimit(rate: ErrorRate, allowances: Allowances, errors = rate.errors): boolean {
  const limit = effectiveLimit(rate, allowances);
  // A threshold bounds the errors of all members together, and lets one member have them all.
  return (rate.member === null || limit === ERROR_RATE_MAX) && exceeds(rate, errors, limit);
}

/**
 * Whether nearly all requests of a shape failed while the same members served another, mostly promptly. A slow host
 * delays both, and may take only one of them past the deadline. But a slow tail of one cannot explain why the other
 * failed throughout. For a hang in only a part of the period, see `ErrorRate.isolated`.
 */
function hangsAlone(rate: ErrorRate, rates: readonly ErrorRate[], stalls: Stalls): boolean {
  // A new connection needs several round trips within one deadline, so a slow host fails it before any other shape.
  if (rate.shape === "connect") return false;
  const isServed = ({ requests, errors, overload, slow }: ErrorRate): boolean =>
    requests >= ERRORS_MIN && errors + overload <= requests * ERROR_RATE_MAX && slow < requests / 2;
  return (
    rate.errors >= rate.requests * WAIVER_LIMITS.hangingShare &&
    rates
      .filter(({ workload, member, startNs }) => workload === MIX && member === rate.member && startNs === rate.startNs)
      .some((other) => isServed(other) && stalls.isRefutedBy(other.shape, rate))
  );
}

/** A run that uses up the CPU is not excused, since a store may waste it. But its user should know. */
function saturationText(rate: ErrorRate, cpuSaturation: readonly Span[]): string {
  const share = 1 - new SpanSet(cpuSaturation).freeNs(rate) / (rate.endNs - rate.startNs);
  if (share < 0.5 || isRefusal(rate.reason)) return "";
  return `; the run itself saturated the CPU for ${formatPercent(share)} of that time, so the load may be too high for this host`;
}

function rateText(rate: ErrorRate, limit: number, disruptions: Disruptions): string {
  const { member, interval, startNs, endNs, errors, requests } = rate;
  const what = `${shapeLabel(rate)} requests${member === null ? "" : ` to ${member}`}`;
  const counts = `${formatCount(errors)} of ${formatCount(requests)}`;
  const where = `${interval.name} (${seconds(startNs)} to ${seconds(endNs)})`;
  if (rate.shape === WATCH_STREAM) {
    const streams = `watch streams (${rate.workload})${member === null ? "" : ` to ${member}`}`;
    const share = `${formatPercent(errors / requests)} with ${formatCount(requests - errors)} s of open streams`;
    return `${streams} broke ${plural(errors, "time")} in ${where} ${conditionText(rate, disruptions)} (${share}, limit ${formatPercent(limit)}); ${reasonText(rate)}`;
  }
  return `${formatPercent(errors / requests)} of ${what} failed in ${where} ${conditionText(rate, disruptions)} (${counts}, limit ${formatPercent(limit)}); ${reasonText(rate)}`;
}

function conditionText(span: Span, disruptions: Disruptions): string {
  const excused = excusedMembers(disruptions, span);
  if (excused.length > 0) return quorumText(excused);
  return disruptions.spans.overlaps(span) ? "with errors that no fault explains" : "with no fault active";
}

function reasonText({ reason }: Pick<ErrorRate, "reason">): string {
  return `most frequent error: ${oneLine(reason)}`;
}

function plannedText(rate: ErrorRate): string {
  const what = `${formatCount(rate.errors)} of ${plural(rate.requests, `${shapeLabel(rate)} request`)}`;
  return `${what} failed in ${rate.interval.name}, where the plan provokes or allows that`;
}
