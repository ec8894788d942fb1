/**
 * Liveness: while no fault is active the store serves its requests and does what is due, and after the last fault every
 * member serves again. Every run is checked; a failure is exit code 1, since no safety guarantee was violated.
 */
import type { Interval } from "../../metrics/intervals.ts";
import type { RunEvent } from "../../model/events.ts";
import { exemptMembers } from "../../model/exempt.ts";
import { standardName, WHOLE_RUN } from "../../model/metric.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { PlannedFault } from "../../model/plan.ts";
import type { Starvation } from "../../model/samples.ts";
import type { Threshold } from "../../model/threshold.ts";
import { count } from "../findings.ts";
import { Terms } from "../terms.ts";
import { type Disruptions, disruptionsOf } from "./disruptions.ts";
import { type ClassTotal, classTotals, type ErrorRate, errorRates } from "./error-rates.ts";
import { type Overdue, overdue, type Run } from "./overdue.ts";
import { SpanSet } from "./span-set.ts";

/** Number of election timeouts that the cluster has to recover after a fault. */
export const RECOVERY_ELECTIONS = 10;
const ERROR_RATE_MAX = 0.05;
/** Minimum number of errors that can fail a run, whatever the error rate. */
const ERRORS_MIN = 10;
/** A backlog may outlast the starvation that caused it by this multiple of its length, up to the recovery time. */
const BACKLOG_FACTOR = 5;
/** An election can lose requests within this many election timeouts of the time at which the new leader was seen. */
const ELECTION_REACH = 3;
/** What is due may take this long plus two election timeouts, which is etcd's own request timeout. */
const GRACE_NS = 5e9;
const DETAILS_MAX = 20;
const SUBJECT = "liveness";

export interface LivenessOptions {
  /** The measured intervals, sorted by time. */
  readonly intervals: readonly Interval[];
  readonly faults: readonly PlannedFault[];
  /** The plan's thresholds. One on `errors` raises the error-rate limit for the requests that it covers. */
  readonly thresholds: readonly Threshold[];
  readonly electionTimeoutMs: number;
  readonly deadlineMs: number;
  /** Whether the plan sets a quota, so that writes may be rejected for lack of space. */
  readonly hasQuota: boolean;
  readonly starvation: readonly Starvation[];
}

/** Returns failures and inconclusive evidence, or else one pass and its warnings. An interrupted run gets no pass. */
export function checkLiveness(run: Run, options: LivenessOptions): readonly Evidence[] {
  const { header, operations, events } = run;
  if (events.some(({ kind }) => kind === "harness-broke"))
    return [
      evidence(
        "inconclusive",
        "Liveness was not checked: faultline, its runtime or a plugin failed and may have caused the errors",
      ),
    ];
  const electionNs = options.electionTimeoutMs * 1e6;
  const recoveryNs = RECOVERY_ELECTIONS * electionNs;
  const disruptions = disruptionsOf(events, header.members, options.faults, recoveryNs);
  const withBacklog = options.starvation.map(({ startNs, endNs }) => ({
    startNs,
    endNs: endNs + Math.min(recoveryNs, BACKLOG_FACTOR * (endNs - startNs)),
  }));
  const elections = new Terms(run).firstSeen
    .slice(1)
    .map(({ atNs }) => ({ startNs: atNs - ELECTION_REACH * electionNs, endNs: atNs + ELECTION_REACH * electionNs }));
  const starved = new SpanSet(withBacklog);
  const rates = errorRates(operations, {
    intervals: options.intervals,
    disruptions,
    members: header.members,
    deadlineNs: options.deadlineMs * 1e6,
    hasQuota: options.hasQuota,
    starved,
    elections: new SpanSet(elections),
  });
  const overloaded = rates.filter(
    ({ errors, overload, requests }) => errors + overload >= Math.max(ERRORS_MIN, requests * ERROR_RATE_MAX),
  );
  const unhealthy = new SpanSet([...disruptions.spans.spans, ...elections, ...overloaded]);
  const found = [
    ...checkMembers(run, disruptions, options.starvation),
    ...checkRates(rates, options),
    ...checkOverdue(overdue(run, { unhealthy, graceNs: GRACE_NS + 2 * electionNs }), starved, options.starvation),
  ];
  if (found.length > 0 || events.some(({ kind }) => kind === "interrupted")) return found;
  if (!events.some(({ kind }) => kind === "converged"))
    return [evidence("inconclusive", "Liveness is inconclusive: the members were not probed after the load")];
  const doubts = mostlyFailing(rates, disruptions, options.thresholds);
  if (doubts.length > 0) return doubts;
  return [
    evidence("pass", passText(rates, [...disruptions.lostNs.keys()])),
    ...unchecked(classTotals(operations, options.intervals), rates),
  ];
}

/**
 * Prevents a pass if most of a class's fault-free requests failed, even when the errors are too few to fail the run. A
 * hung store gets few requests from a closed loop, which sends the next one only after a timeout.
 */
function mostlyFailing(
  rates: readonly ErrorRate[],
  { spans }: Disruptions,
  thresholds: readonly Threshold[],
): Evidence[] {
  return [...new Set(rates.map((rate) => rate.class))].flatMap((name) => {
    const own = rates.filter((rate) => rate.class === name);
    // A fault takes effect a moment before it is recorded, so a few errors just before it prove nothing.
    const over = own.filter(
      (rate) => rate.errors / rate.requests > limitOf(rate, thresholds) && !spans.touches(rate.endNs, rate.endNs),
    );
    const [errors, requests] = [total(over, "errors"), total(own, "requests")];
    if (errors <= requests / 2) return [];
    const failed = `${errors.toLocaleString("en")} of ${count(requests, `${name} request`)} failed with no fault active`;
    const reason = reasonText(over.reduce((a, b) => (b.errors > a.errors ? b : a)));
    return [
      evidence(
        "inconclusive",
        `Liveness is inconclusive: ${failed}, but fewer than ${ERRORS_MIN} in any interval; ${reason}`,
      ),
    ];
  });
}

/** Warns about each class that mostly failed during faults and had too few fault-free requests to be checked. */
function unchecked(totals: readonly ClassTotal[], rates: readonly ErrorRate[]): Evidence[] {
  return totals.flatMap(({ class: name, requests, errors }) => {
    const checked = total(
      rates.filter((rate) => rate.class === name),
      "requests",
    );
    if (checked >= ERRORS_MIN || errors < ERRORS_MIN || errors <= requests / 2) return [];
    const summary = `The error rate of ${name} was not checked: ${percent(errors / requests)} of its requests failed, but only ${count(checked, "request")} fell outside faults and their recovery time`;
    return [{ ...evidence("warning", summary), subject: `error rate of ${name}` }];
  });
}

function checkRates(rates: readonly ErrorRate[], { thresholds, starvation }: LivenessOptions): Evidence[] {
  const exceeds = (rate: ErrorRate, errors: number): boolean =>
    errors >= ERRORS_MIN && errors / rate.requests > limitOf(rate, thresholds);
  const over = rates
    .filter((rate) => exceeds(rate, rate.errors))
    .sort((a, b) => b.errors / b.requests - a.errors / a.requests);
  const failed = over.filter((rate) => exceeds(rate, rate.errors - rate.starved));
  const [worst] = failed.length > 0 ? failed : over;
  if (worst === undefined) return [];
  const text = (rate: ErrorRate): string => rateText(rate, limitOf(rate, thresholds));
  return [failure(worst, over, text, failed.length > 0 ? null : starvation)];
}

function checkOverdue(all: readonly Overdue[], starved: SpanSet, starvation: readonly Starvation[]): Evidence[] {
  const failed = all.find((one) => starved.freeNs(one) > one.limitNs);
  const first = failed ?? all[0];
  return first === undefined ? [] : [failure(first, all, ({ text }) => text, failed ? null : starvation)];
}

/** Reports `main`, with the rest of `all` as details: a failure, or inconclusive if `excuse` explains it. */
function failure<One>(
  main: One,
  all: readonly One[],
  text: (one: One) => string,
  excuse: readonly Starvation[] | null,
): Evidence {
  const details = all.filter((one) => one !== main).slice(0, DETAILS_MAX);
  const cause =
    excuse === null
      ? "Liveness failure"
      : `The host starved the run (${starvationText(excuse)}), so liveness is inconclusive`;
  return {
    ...evidence(excuse === null ? "liveness" : "inconclusive", `${cause}: ${text(main)}`),
    details: details.map(text),
  };
}

/**
 * The error-rate limit: the default, or a higher one from the plan's thresholds. A lower threshold is enforced
 * separately.
 */
function limitOf({ class: name, interval }: ErrorRate, thresholds: readonly Threshold[]): number {
  const metrics = [name, "request"].flatMap((what) => [interval.name, WHOLE_RUN].map((at) => `${what}.${at}.errors`));
  const own = thresholds.filter(
    ({ figure, comparison }) => comparison.startsWith("<") && metrics.includes(standardName(figure)),
  );
  return Math.max(ERROR_RATE_MAX, ...own.map(({ limit }) => limit));
}

/** Checks that every member served requests again after the load. */
function checkMembers(
  { header, events }: Run,
  disruptions: Disruptions,
  starvation: readonly Starvation[],
): Evidence[] {
  const final = events.find((event) => event.kind === "converged");
  if (final === undefined) return [];
  const exempt = exemptMembers(events, header.members);
  const unserved = Object.entries(final.unserved ?? unservedOfRelease(final, events)).filter(
    ([member]) => header.members.includes(member) && !exempt.includes(member) && !disruptions.lostNs.has(member),
  );
  if (unserved.length === 0) return [];
  const text = (["reads", "writes"] as const)
    .map((what) => [unserved.flatMap(([member, lack]) => (lack === what ? [member] : [])), what] as const)
    .flatMap(([members, what]) => (members.length === 0 ? [] : [`${members.join(", ")} served no ${what}`]))
    .join(", and ");
  const { atNs, waitedNs = 0 } = final;
  const symptom = `${text} ${waitedNs > 0 ? `within ${seconds(waitedNs)} ` : ""}after the load`;
  const inconclusive = (why: string): Evidence[] => [
    evidence("inconclusive", `${why}, so liveness is inconclusive: ${symptom}`),
  ];
  if (disruptions.unhealed.length > 0) return inconclusive(`Fault ${disruptions.unhealed.join(", ")} was not healed`);
  if (final.progressing === true) return inconclusive("The members were still catching up");
  if (new SpanSet(starvation).freeNs({ startNs: atNs - waitedNs, endNs: atNs }) < waitedNs / 2)
    return inconclusive(`The host starved the run (${starvationText(starvation)})`);
  return [evidence("liveness", `Liveness failure: ${symptom}`)];
}

/**
 * Finds the members that did not serve, in runs of releases up to 2d1094b. Those recorded only a missing revision,
 * which a crash or a signal also explains.
 */
function unservedOfRelease(
  { revisions }: Extract<RunEvent, { kind: "converged" }>,
  events: readonly RunEvent[],
): Readonly<Record<string, "reads">> {
  if (events.some(({ kind }) => kind === "member-exited" || kind === "interrupted")) return {};
  return Object.fromEntries(
    Object.keys(revisions).flatMap((name) => (revisions[name] === -1 ? [[name, "reads"]] : [])),
  );
}

function rateText(rate: ErrorRate, limit: number): string {
  const { class: name, interval, startNs, endNs, errors, requests } = rate;
  const counts = `${errors.toLocaleString("en")} of ${requests.toLocaleString("en")}`;
  const where = `${interval.name} (${seconds(startNs)} to ${seconds(endNs)})`;
  return `${percent(errors / requests)} of ${name} requests failed in ${where} with no fault active (${counts}, limit ${percent(limit)}); ${reasonText(rate)}`;
}

function reasonText({ reason }: ErrorRate): string {
  return `most frequent error: ${reason.replaceAll(/\s+/g, " ").slice(0, 200)}`;
}

function total(rates: readonly ErrorRate[], part: "requests" | "errors" | "overload"): number {
  return rates.reduce((sum, rate) => sum + rate[part], 0);
}

function passText(rates: readonly ErrorRate[], lost: readonly string[]): string {
  const overloaded = total(rates, "overload");
  const overload = overloaded === 0 ? "" : ` (and ${overloaded.toLocaleString("en")} from deliberate overload)`;
  const errors =
    rates.length === 0
      ? "No measured request fell outside faults and their recovery time"
      : `${count(total(rates, "errors"), "error")}${overload} in ${count(total(rates, "requests"), "request")} with no fault active`;
  return `${errors}; ${lost.length === 0 ? "every member served after the load" : `${lost.join(", ")} stayed down`}.`;
}

function starvationText(starvation: readonly Starvation[]): string {
  return (["cpu", "disk"] as const)
    .flatMap((resource) => {
      const ns = starvation.reduce((sum, one) => sum + (one.resource === resource ? one.endNs - one.startNs : 0), 0);
      return ns === 0 ? [] : [`${resource === "cpu" ? "short of CPU" : "disk stalled"} for ${seconds(ns)}`];
    })
    .join(", ");
}

function evidence(kind: "liveness" | "inconclusive" | "warning" | "pass", summary: string): Evidence {
  return { subject: SUBJECT, kind, summary };
}

function seconds(ns: number): string {
  return `${(ns / 1e9).toFixed(1)} s`;
}

function percent(share: number): string {
  return `${Number((share * 100).toPrecision(3))} %`;
}
