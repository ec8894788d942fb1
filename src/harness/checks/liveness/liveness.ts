/**
 * Liveness: while no fault is active the store serves its requests and does what is due, and after the last fault every
 * member serves every shape of request again. Every run is checked; a failure is exit code 1, since no safety guarantee
 * was violated.
 */

import { groupBy } from "../../../base/group-by.ts";
import type { Interval, Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { type AccountEntry, MIX, shapeLabel } from "../../model/account.ts";
import { type RunEvent, wasCutShort } from "../../model/events.ts";
import { formatCount, plural } from "../../model/format.ts";
import { standardName, WHOLE_RUN } from "../../model/metric.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { PlannedFault } from "../../model/plan.ts";
import type { Starvation } from "../../model/samples.ts";
import type { Threshold } from "../../model/threshold.ts";
import { WAIVER_LIMITS } from "../../model/waivers.ts";
import { MemberClocks } from "../member-clocks.ts";
import { type Disruptions, disruptionsOf } from "./disruptions.ts";
import { type ClassTotal, classTotals, type ErrorRate, errorRates, seeksCapacity } from "./error-rates.ts";
import { type Health, type LivenessHistory, type Overdue, overdue } from "./overdue.ts";
import { checkRecovery } from "./recovery.ts";
import { isRefusal, Stalls } from "./stalls.ts";
import { doubt, evidence, failure, oneLine, percent, seconds, tolerated } from "./texts.ts";

/** Number of election timeouts for which errors after a fault are not counted. The recovery probe follows. */
export const RECOVERY_ELECTIONS = 10;
const ERROR_RATE_MAX = 0.05;
/** Minimum number of errors that can fail a run, whatever the error rate. */
const ERRORS_MIN = 10;
/** A workload may send a shape only a few times, and one election can fail this many without a fault. */
const STRAY_ERRORS_MAX = 2;
/** An election can lose requests within this many election timeouts of the time at which the new leader was seen. */
const ELECTION_REACH = 3;
/** What is due may take this long plus two election timeouts, which is etcd's own request timeout. */
const GRACE_NS = 5e9;

export interface LivenessOptions {
  /** The measured intervals, sorted by time. */
  readonly intervals: readonly Interval[];
  readonly faults: readonly PlannedFault[];
  /** For each fault that only changes clocks, by its name: the rate of the monotonic clock. Default: none. */
  readonly clockRates?: ReadonlyMap<string, number>;
  /** The plan's thresholds. One on `errors` raises the error-rate limit for the requests that it covers. */
  readonly thresholds: readonly Threshold[];
  readonly electionTimeoutMs: number;
  readonly deadlineMs: number;
  /** Whether the plan sets a quota that the store may have reached, so that it may reject writes. */
  readonly hasQuota: boolean;
  readonly starvation: readonly Starvation[];
  /** The periods in which the run itself used up the CPU. Default: none. */
  readonly cpuSaturation?: readonly Span[] | undefined;
  /** The requests besides the operations. Absent for runs of earlier versions, which had no recovery probe. */
  readonly account?: readonly AccountEntry[] | undefined;
}

/** Returns failures and inconclusive evidence, or else one pass, and then warnings. An interrupted run has no pass. */
export function checkLiveness(run: LivenessHistory, options: LivenessOptions): readonly Evidence[] {
  const { header, operations, events } = run;
  const has = (wanted: RunEvent["kind"]): boolean => events.some(({ kind }) => kind === wanted);
  if (has("harness-broke"))
    return [
      doubt(
        "harness-failed",
        "Liveness was not checked: faultline, its runtime or a plugin failed and may have caused the errors",
      ),
    ];
  const electionNs = options.electionTimeoutMs * 1e6;
  const recoveryNs = RECOVERY_ELECTIONS * electionNs;
  const clocks = new MemberClocks(run);
  const disruptionsBeside = (isHarmless: (rate: number) => boolean): Disruptions => {
    const harmless = [...(options.clockRates ?? [])].flatMap(([name, rate]) => (isHarmless(rate) ? name : []));
    const others = events.filter((event) => !("fault" in event && harmless.some((name) => name === event.fault)));
    return disruptionsOf(others, header.members, options.faults, recoveryNs);
  };
  // A jump of the wall clock excuses nothing. A slow clock excuses errors, but only stretches deadlines.
  const disruptions = disruptionsBeside((rate) => rate === 1);
  const withoutDeadlines = disruptionsBeside((rate) => rate <= 1);
  const elections = clocks.terms.firstSeen
    .slice(1)
    .map(({ atNs }) => ({ startNs: atNs - ELECTION_REACH * electionNs, endNs: atNs + ELECTION_REACH * electionNs }));
  const stalls = stallsOf(options);
  const all = errorRates(operations, options.account ?? [], {
    intervals: options.intervals,
    disruptions,
    members: header.members,
    deadlineNs: options.deadlineMs * 1e6,
    hasQuota: options.hasQuota,
    stalls,
    elections: new SpanSet(elections),
  });
  const rates = all.filter(({ member }) => member === null);
  const late = findOverdue(run, rates, {
    unhealthy: new SpanSet([...withoutDeadlines.spans.spans, ...elections]),
    clocks,
    graceNs: GRACE_NS + 2 * electionNs,
  });
  const noSpaceErrors = events.find((event) => event.kind === "recovery-probed")?.noSpaceErrors ?? 0;
  const noSpace = `${plural(noSpaceErrors, "write")} of the recovery probe failed for lack of space`;
  const inProbe = checkRecovery("recovery-probed", run, disruptions, stalls);
  if (noSpaceErrors > 0 && !options.hasQuota)
    inProbe.push(failure([`${noSpace}, although the store is far below its quota`], null));
  const found = [
    ...checkRecovery("converged", run, disruptions, stalls),
    ...withProbe(checkRates(all, options, stalls), inProbe),
    ...checkOverdue(late.whileHealthy, rates, stalls),
    ...checkGenerator(options, stalls),
  ];
  const notes = [...plannedErrors(all, late.whileOverloaded, options), ...refusedMembers(events)];
  if (noSpaceErrors > 0 && options.hasQuota)
    notes.push(...tolerated("planned-errors", [`${noSpace}, which the plan's quota allows`], noSpaceErrors));
  if (found.length > 0 || wasCutShort(events)) return [...found, ...notes];
  const preload = events.find((event) => event.kind === "preloaded");
  if (preload?.failure !== undefined) {
    const summary = `No phase ran: the preload gave up after ${plural(preload.keys, "key")} (${oneLine(preload.failure)})`;
    return [doubt("preload-failed", summary), ...notes];
  }
  const lacksProbe = options.account !== undefined && has("fault-injected") && !has("recovery-probed");
  if (!has("converged") || lacksProbe)
    return [doubt("no-result", "Liveness is inconclusive: the members were not probed after the load"), ...notes];
  const doubts = mostlyFailing(rates, disruptions, options.thresholds);
  if (doubts.length > 0) return [...doubts, ...notes];
  return [
    evidence("pass", passText(rates, events, [...disruptions.lostNs.keys()])),
    ...notes,
    ...(has("recovery-probed") ? [] : unchecked(classTotals(operations, options.intervals), rates)),
  ];
}

/** The measured stalls of a run's host, with the cluster's recovery time. */
export function stallsOf(options: Pick<LivenessOptions, "starvation" | "electionTimeoutMs">): Stalls {
  return new Stalls(options.starvation, RECOVERY_ELECTIONS * options.electionTimeoutMs * 1e6);
}

/** If the load has already shown that the store fails, the probe only confirms that, and becomes a detail. */
function withProbe(inLoad: readonly Evidence[], inProbe: readonly Evidence[]): readonly Evidence[] {
  const [failed] = inLoad;
  if (failed?.kind !== "liveness") return [...inLoad, ...inProbe];
  return [{ ...failed, details: [...(failed.details ?? []), ...inProbe.map(({ summary }) => summary)] }];
}

/** Finds what was overdue. Deadlines start again after an interval with many errors, which have their own limit. */
function findOverdue(
  run: LivenessHistory,
  rates: readonly ErrorRate[],
  health: Health,
): Record<"whileHealthy" | "whileOverloaded", readonly Overdue[]> {
  const all = overdue(run, health);
  const overloaded = rates.filter(
    ({ errors, overload, requests }) => errors + overload >= Math.max(ERRORS_MIN, requests * ERROR_RATE_MAX),
  );
  if (all.length === 0 || overloaded.length === 0) return { whileHealthy: all, whileOverloaded: [] };
  const overload = new SpanSet(overloaded);
  return {
    whileHealthy: overdue(run, { ...health, unhealthy: new SpanSet([...health.unhealthy.spans, ...overloaded]) }),
    whileOverloaded: all.filter(({ startNs, endNs }) => overload.touches(startNs, endNs)),
  };
}

/** Counts the errors and delays that would fail the run if the plan did not provoke or allow them. */
function plannedErrors(rates: readonly ErrorRate[], late: readonly Overdue[], options: LivenessOptions): Evidence[] {
  const isWithinPlan = (rate: ErrorRate): boolean => !isOverLimit(rate, options.thresholds);
  const planned = rates
    .filter((rate) => rate.member === null && isWithinPlan(rate))
    .map((rate) => ({ ...rate, errors: rate.errors + rate.overload + rate.overQuota }))
    .filter((rate) => exceeds(rate, rate.errors, ERROR_RATE_MAX));
  const delays = rates.every(isWithinPlan) ? late : [];
  const symptoms = planned.map((rate) => {
    const what = `${formatCount(rate.errors)} of ${plural(rate.requests, `${shapeLabel(rate)} request`)}`;
    return `${what} failed in ${rate.interval.name}, where the plan provokes or allows that`;
  });
  const count = total(planned, "errors") + delays.length;
  return tolerated("planned-errors", [...symptoms, ...delays.map(({ text }) => text)], count);
}

function refusedMembers(events: readonly RunEvent[]): Evidence[] {
  const members = new Set(events.flatMap((event) => (event.kind === "member-refused" ? event.member : [])));
  const symptoms = [...members].map((member) => `${member} refused to start on damaged data, and served no more`);
  return tolerated("damaged-member", symptoms, members.size);
}

/**
 * Prevents a pass if most of a shape's fault-free requests failed, even when the errors are too few to fail the run. A
 * hung store gets few requests from a closed loop, which sends the next one only after a timeout.
 */
function mostlyFailing(
  rates: readonly ErrorRate[],
  { spans }: Disruptions,
  thresholds: readonly Threshold[],
): Evidence[] {
  return [...groupBy(rates, shapeLabel)].flatMap(([name, own]) => {
    // A fault takes effect a moment before it is recorded, so a few errors just before it prove nothing.
    const over = own.filter(
      (rate) => rate.errors / rate.requests > limitOf(rate, thresholds) && !spans.touches(rate.endNs, rate.endNs),
    );
    const [errors, requests] = [total(over, "errors"), total(own, "requests")];
    if (errors <= Math.max(requests / 2, own[0]?.workload === MIX ? 0 : STRAY_ERRORS_MAX)) return [];
    const failed = `${formatCount(errors)} of ${plural(requests, `${name} request`)} failed with no fault active`;
    const reason = reasonText(over.reduce((a, b) => (b.errors > a.errors ? b : a)));
    return [
      doubt(
        total(over, "starved") === errors ? "host-stall" : "unresponsive",
        `Liveness is inconclusive: ${failed}, but fewer than ${ERRORS_MIN} in any interval; ${reason}`,
      ),
    ];
  });
}

/**
 * For a run without a recovery probe: warns about each class that mostly failed during faults and had too few
 * fault-free requests to be checked.
 */
function unchecked(totals: readonly ClassTotal[], rates: readonly ErrorRate[]): Evidence[] {
  return totals.flatMap(({ class: name, requests, errors }) => {
    const checked = total(
      rates.filter((rate) => shapeLabel(rate) === name),
      "requests",
    );
    if (checked >= ERRORS_MIN || errors < ERRORS_MIN || errors <= requests / 2) return [];
    const summary = `The error rate of ${name} was not checked: ${percent(errors / requests)} of its requests failed, but only ${plural(checked, "request")} fell outside faults and their recovery time`;
    return [{ ...evidence("warning", summary), subject: `error rate of ${name}` }];
  });
}

function exceeds(rate: ErrorRate, errors: number, limit: number): boolean {
  return errors >= ERRORS_MIN && errors / rate.requests > limit;
}

/** A threshold measures the mix, so for a workload it excuses only the errors that the mix can cause by its load. */
function effectiveLimit(rate: ErrorRate, thresholds: readonly Threshold[]): number {
  const isDefective = rate.workload !== MIX && exceeds(rate, rate.defects, ERROR_RATE_MAX);
  return isDefective ? ERROR_RATE_MAX : limitOf(rate, thresholds);
}

function isOverLimit(rate: ErrorRate, thresholds: readonly Threshold[], errors = rate.errors): boolean {
  const limit = effectiveLimit(rate, thresholds);
  // A threshold bounds the errors of all members together, and lets one member have them all.
  return (rate.member === null || limit === ERROR_RATE_MAX) && exceeds(rate, errors, limit);
}

function checkRates(rates: readonly ErrorRate[], options: LivenessOptions, stalls: Stalls): Evidence[] {
  const { thresholds, cpuSaturation = [] } = options;
  const over = rates
    .filter((rate) => isOverLimit(rate, thresholds))
    .sort(
      (a, b) => Number(a.member !== null) - Number(b.member !== null) || b.errors / b.requests - a.errors / a.requests,
    );
  const failed = over.filter((rate) => {
    const explained = hangsAlone(rate, rates, stalls) ? rate.halted : rate.starved;
    return isOverLimit(rate, thresholds, rate.errors - explained);
  });
  const [worst] = failed.length > 0 ? failed : over;
  if (worst === undefined) return [];
  const others = over.filter((rate) => rate !== worst && (rate.member === null || worst.member !== null));
  const textOf = (rate: ErrorRate): string => rateText(rate, effectiveLimit(rate, thresholds));
  const symptoms = [textOf(worst) + saturationText(worst, cpuSaturation), ...others.map(textOf)];
  return [{ ...failure(symptoms, failed.length > 0 ? null : stalls.excuse), stuck: shapeLabel(worst) }];
}

/** Whether nearly all requests of a shape failed while the same members served another. A slow host delays both. */
function hangsAlone(rate: ErrorRate, rates: readonly ErrorRate[], stalls: Stalls): boolean {
  const isServed = ({ requests, errors, overload }: ErrorRate): boolean =>
    requests >= ERRORS_MIN && errors + overload <= requests * ERROR_RATE_MAX;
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
  return `; the run itself saturated the CPU for ${percent(share)} of that time, so the load may be too high for this host`;
}

function checkOverdue(all: readonly Overdue[], rates: readonly ErrorRate[], stalls: Stalls): Evidence[] {
  // Contention that let every request meet its deadline cannot have held up anything for several of them.
  const delayed = new SpanSet(rates.filter(({ starved }) => starved > 0));
  const failed = all.find((late) => {
    const stalled = delayed.touches(late.startNs, late.endNs) ? stalls.all : stalls.severe;
    return stalled.freeNs(late) > late.limitNs;
  });
  const first = failed ?? all[0];
  if (first === undefined) return [];
  const symptoms = [first, ...all.filter((late) => late !== first)].map(({ text }) => text);
  return [{ ...failure(symptoms, failed ? null : stalls.excuse), stuck: first.duty }];
}

/** A run cannot pass if the load generator did not send the plan's load, unless that was meant to find a limit. */
function checkGenerator({ account = [], intervals, thresholds }: LivenessOptions, stalls: Stalls): Evidence[] {
  const dropped = account.filter(({ workload, shape, heldUpBy, startNs }) => {
    if (heldUpBy !== "generator") return false;
    const interval = intervals.find((one) => one.startNs <= startNs && startNs < one.endNs);
    if (interval === undefined || seeksCapacity(interval.phase)) return false;
    return limitOf({ workload, shape, interval }, thresholds) < 1;
  });
  const [first] = dropped;
  if (first === undefined) return [];
  const requests = plural(
    dropped.reduce((sum, entry) => sum + entry.count, 0),
    "request",
  );
  const symptom = `${requests} never sent, from ${seconds(first.startNs)} on (${first.reason})`;
  if (dropped.every(({ startNs, endNs }) => stalls.halts.touches(startNs, endNs)))
    return [doubt("host-stall", `${stalls.excuse.fact}, so liveness is inconclusive: ${symptom}`)];
  return [doubt("generator-behind", `The load generator fell behind, so liveness is inconclusive: ${symptom}`)];
}

/**
 * The error-rate limit: the default, or a higher one from the plan's thresholds. A lower threshold is enforced
 * separately.
 */
function limitOf(
  { workload, shape, interval }: Pick<ErrorRate, "workload" | "shape" | "interval">,
  thresholds: readonly Threshold[],
): number {
  const metrics = [...(workload === MIX ? [shape] : []), "request"].flatMap((what) =>
    [interval.name, WHOLE_RUN].map((at) => `${what}.${at}.errors`),
  );
  const own = thresholds.filter(
    ({ figure, comparison }) => comparison.startsWith("<") && metrics.includes(standardName(figure)),
  );
  return Math.max(ERROR_RATE_MAX, ...own.map(({ limit }) => limit));
}

function rateText(rate: ErrorRate, limit: number): string {
  const { member, interval, startNs, endNs, errors, requests } = rate;
  const what = `${shapeLabel(rate)} requests${member === null ? "" : ` to ${member}`}`;
  const counts = `${formatCount(errors)} of ${formatCount(requests)}`;
  const where = `${interval.name} (${seconds(startNs)} to ${seconds(endNs)})`;
  return `${percent(errors / requests)} of ${what} failed in ${where} with no fault active (${counts}, limit ${percent(limit)}); ${reasonText(rate)}`;
}

function reasonText({ reason }: ErrorRate): string {
  return `most frequent error: ${oneLine(reason)}`;
}

function total(
  rates: readonly ErrorRate[],
  part: "requests" | "errors" | "starved" | "overload" | "overQuota",
): number {
  return rates.reduce((sum, rate) => sum + rate[part], 0);
}

function passText(rates: readonly ErrorRate[], events: readonly RunEvent[], lost: readonly string[]): string {
  const overloaded = total(rates, "overload");
  const overload = overloaded === 0 ? "" : ` (and ${formatCount(overloaded)} from deliberate overload)`;
  const overQuota = total(rates, "overQuota");
  const full = overQuota === 0 ? "" : ` (and ${formatCount(overQuota)} from a full store)`;
  const when = events.some(({ kind }) => kind === "fault-injected")
    ? "outside faults and their recovery time"
    : "with no fault active";
  const errors =
    rates.length === 0
      ? "No measured request fell outside faults and their recovery time"
      : `${plural(total(rates, "errors"), "error")}${overload}${full} in ${plural(total(rates, "requests"), "request")} ${when}`;
  const probe = events.find((event) => event.kind === "recovery-probed");
  const shapes = probe === undefined ? "" : ` ${plural(probe.shapes.length, "request shape")}`;
  const served = probe?.noSpaceErrors === undefined ? "served" : "responded to";
  return `${errors}; ${lost.length === 0 ? `every member ${served}${shapes} after the load` : `${lost.join(", ")} stayed down`}.`;
}
