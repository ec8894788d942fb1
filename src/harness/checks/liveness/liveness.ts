/**
 * Liveness: while no fault is active the store serves its requests and does what is due, and after the last fault every
 * member serves every shape of request again. Every run is checked; a failure is exit code 1, since no safety guarantee
 * was violated.
 */

import { groupBy } from "../../../base/group-by.ts";
import type { Interval } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import { type AccountEntry, MIX, shapeLabel } from "../../model/account.ts";
import type { RunEvent } from "../../model/events.ts";
import { formatCount, plural } from "../../model/format.ts";
import { standardName, WHOLE_RUN } from "../../model/metric.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { PlannedFault } from "../../model/plan.ts";
import type { Starvation } from "../../model/samples.ts";
import type { Threshold } from "../../model/threshold.ts";
import { MemberClocks } from "../member-clocks.ts";
import { type Disruptions, disruptionsOf } from "./disruptions.ts";
import { type ClassTotal, classTotals, type ErrorRate, errorRates, seeksCapacity } from "./error-rates.ts";
import { type LivenessHistory, type Overdue, overdue } from "./overdue.ts";
import { checkRecovery } from "./recovery.ts";
import { doubt, evidence, failure, oneLine, percent, seconds, starvationExcuse } from "./texts.ts";

/** Number of election timeouts for which errors after a fault are not counted. The recovery probe follows. */
export const RECOVERY_ELECTIONS = 10;
const ERROR_RATE_MAX = 0.05;
/** Minimum number of errors that can fail a run, whatever the error rate. */
const ERRORS_MIN = 10;
/** A workload may send a shape only a few times, and one election can fail this many without a fault. */
const STRAY_ERRORS_MAX = 2;
/** A backlog may outlast the starvation that caused it by this multiple of its length, up to the recovery time. */
const BACKLOG_FACTOR = 5;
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
  /** Whether the plan sets a quota, so that writes may be rejected for lack of space. */
  readonly hasQuota: boolean;
  readonly starvation: readonly Starvation[];
  /** The requests besides the operations. Absent for runs of earlier versions, which had no recovery probe. */
  readonly account?: readonly AccountEntry[] | undefined;
}

/** Returns failures and inconclusive evidence, or else one pass and its warnings. An interrupted run gets no pass. */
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
  const withBacklog = options.starvation.map(({ startNs, endNs }) => ({
    startNs,
    endNs: endNs + Math.min(recoveryNs, BACKLOG_FACTOR * (endNs - startNs)),
  }));
  const elections = clocks.terms.firstSeen
    .slice(1)
    .map(({ atNs }) => ({ startNs: atNs - ELECTION_REACH * electionNs, endNs: atNs + ELECTION_REACH * electionNs }));
  const starved = new SpanSet(withBacklog);
  const all = errorRates(operations, options.account ?? [], {
    intervals: options.intervals,
    disruptions,
    members: header.members,
    deadlineNs: options.deadlineMs * 1e6,
    hasQuota: options.hasQuota,
    starved,
    elections: new SpanSet(elections),
  });
  const rates = all.filter(({ member }) => member === null);
  const overloaded = rates.filter(
    ({ errors, overload, requests }) => errors + overload >= Math.max(ERRORS_MIN, requests * ERROR_RATE_MAX),
  );
  const unhealthy = new SpanSet([...withoutDeadlines.spans.spans, ...elections, ...overloaded]);
  const inLoad = checkRates(all, options);
  // If the load has already shown that the store fails, the probe only repeats that with fewer details.
  const hasFailed = inLoad.some(({ kind }) => kind === "liveness");
  const found = [
    ...checkRecovery("converged", run, disruptions, options.starvation),
    ...inLoad,
    ...(hasFailed ? [] : checkRecovery("recovery-probed", run, disruptions, options.starvation)),
    ...checkOverdue(
      overdue(run, { unhealthy, clocks, graceNs: GRACE_NS + 2 * electionNs }),
      starved,
      options.starvation,
    ),
    ...checkGenerator(options),
  ];
  if (found.length > 0 || has("interrupted")) return found;
  const lacksProbe = options.account !== undefined && has("fault-injected") && !has("recovery-probed");
  if (!has("converged") || lacksProbe)
    return [doubt("no-result", "Liveness is inconclusive: the members were not probed after the load")];
  const doubts = mostlyFailing(rates, disruptions, options.thresholds);
  if (doubts.length > 0) return doubts;
  return [
    evidence("pass", passText(rates, events, [...disruptions.lostNs.keys()])),
    ...(has("recovery-probed") ? [] : unchecked(classTotals(operations, options.intervals), rates)),
  ];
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
        "unresponsive",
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

function checkRates(rates: readonly ErrorRate[], { thresholds, starvation }: LivenessOptions): Evidence[] {
  const exceeds = (rate: ErrorRate, errors: number, limit: number): boolean =>
    errors >= ERRORS_MIN && errors / rate.requests > limit;
  // A threshold measures the mix, so for a workload it excuses only the errors that the mix can cause by its load.
  const limitFor = (rate: ErrorRate): number =>
    rate.workload !== MIX && exceeds(rate, rate.defects, ERROR_RATE_MAX) ? ERROR_RATE_MAX : limitOf(rate, thresholds);
  const over = rates
    // A threshold bounds the errors of all members together, and lets one member have them all.
    .filter((rate) => rate.member === null || limitFor(rate) === ERROR_RATE_MAX)
    .filter((rate) => exceeds(rate, rate.errors, limitFor(rate)))
    .sort(
      (a, b) => Number(a.member !== null) - Number(b.member !== null) || b.errors / b.requests - a.errors / a.requests,
    );
  const failed = over.filter((rate) => exceeds(rate, rate.errors - rate.starved, limitFor(rate)));
  const [worst] = failed.length > 0 ? failed : over;
  if (worst === undefined) return [];
  const others = over.filter((rate) => rate !== worst && (rate.member === null || worst.member !== null));
  const symptoms = [worst, ...others].map((rate) => rateText(rate, limitFor(rate)));
  return [failure(symptoms, failed.length > 0 ? null : starvationExcuse(starvation))];
}

function checkOverdue(all: readonly Overdue[], starved: SpanSet, starvation: readonly Starvation[]): Evidence[] {
  const failed = all.find((one) => starved.freeNs(one) > one.limitNs);
  const first = failed ?? all[0];
  if (first === undefined) return [];
  const symptoms = [first, ...all.filter((one) => one !== first)].map(({ text }) => text);
  return [failure(symptoms, failed ? null : starvationExcuse(starvation))];
}

/** A run cannot pass if the load generator did not send the plan's load, unless that was meant to find a limit. */
function checkGenerator({ account = [], intervals, thresholds }: LivenessOptions): Evidence[] {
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

function total(rates: readonly ErrorRate[], part: "requests" | "errors" | "overload"): number {
  return rates.reduce((sum, rate) => sum + rate[part], 0);
}

function passText(rates: readonly ErrorRate[], events: readonly RunEvent[], lost: readonly string[]): string {
  const overloaded = total(rates, "overload");
  const overload = overloaded === 0 ? "" : ` (and ${formatCount(overloaded)} from deliberate overload)`;
  const when = events.some(({ kind }) => kind === "fault-injected")
    ? "outside faults and their recovery time"
    : "with no fault active";
  const errors =
    rates.length === 0
      ? "No measured request fell outside faults and their recovery time"
      : `${plural(total(rates, "errors"), "error")}${overload} in ${plural(total(rates, "requests"), "request")} ${when}`;
  const probe = events.find((event) => event.kind === "recovery-probed");
  const shapes = probe === undefined ? "" : ` ${plural(probe.shapes.length, "request shape")}`;
  return `${errors}; ${lost.length === 0 ? `every member served${shapes} after the load` : `${lost.join(", ")} stayed down`}.`;
}
