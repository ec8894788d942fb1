/** The rows of the table of measures for an application's calls, views and holds. */

import { sum } from "../../base/sum.ts";
import type { AppIntervalSummary, InstanceSummary, LongestWait } from "../model/app-samples.ts";
import { formatCount, formatRoughDuration, plural } from "../model/format.ts";
import { percentileOf } from "../model/metric.ts";
import type { Samples } from "../model/samples.ts";
import type { Measure, UpperLimit } from "./measure.ts";
import { rankOf, samplesNeeded } from "./percentiles.ts";
import { shareOf } from "./readings.ts";
import type { Scope } from "./scopes.ts";
import { callPeriods, viewLagPeriods } from "./worst-periods.ts";

/** No other subject has these measures, because an application may be named like one, such as `request` or `put`. */
export type AppMeasureName =
  | "call-rate"
  | "call-errors"
  | "call-timeouts"
  | "call-outage"
  | "call-p50"
  | "call-p99"
  | "call-max"
  | "view-lag"
  | "lost-holds";

/** The fields of a measure that only an application with this setting has. */
export function needing(setting: "command" | "view" | "leads"): Pick<Measure, "isPlanned" | "needs"> {
  return {
    isPlanned: ({ plan, what }) =>
      // A test's own clients stand for a command.
      (setting === "command" && plan.isOfTest === true) ||
      plan.apps?.find(({ name }) => name === what)?.[setting] !== undefined,
    needs: `an application with \`${setting}\``,
  };
}

const OF_APP = { subjects: ["application"], better: "lower", isTimed: true, onlyIfNamed: true } as const;
/**
 * Since revision 2, refused logins and late cancellations are errors, and all requests that need a quorum are calls.
 * Since revision 3, a serializable read ends no outage of the calls that need a leader.
 */
const OF_CALLS = {
  ...OF_APP,
  ...needing("command"),
  qualifiers: { "hidden-calls": hiddenText, "unseen-calls": missingCallsText },
  revision: 3,
  worstPeriods: (samples: Samples, app: string) => callPeriods(samples, app, true),
  chart: "calls",
} as const;
/** A call that was only delayed is counted once it is sent. */
const OF_ERRORS = {
  ...OF_CALLS,
  qualifiers: {
    ...OF_CALLS.qualifiers,
    "unseen-calls": (scope: Scope) => missingCallsText(among(scope, mayHideErrors)),
  },
} as const;
const NO_CALL = "no call of the application ended in a success or an error in this interval";
const LONGEST = { unit: "ns", aggregation: "maximum", overRuns: "worst", isWait: true } as const;

export const APP_MEASURES: Readonly<Record<AppMeasureName, Measure>> = {
  "call-rate": {
    ...OF_CALLS,
    label: "call rate",
    shortLabel: "ok/s",
    definition: "The calls of all instances that succeeded in the interval, per second.",
    unit: "per-second",
    better: "higher",
    aggregation: "rate",
    // The rate is what shows a silence.
    qualifiers: { ...OF_CALLS.qualifiers, "unseen-calls": (scope) => unseenText(among(scope, mayHideErrors)) },
    read: ({ app }) => app && { value: app.perSecond, samples: total(app, "ok") },
  },
  "call-errors": {
    ...OF_ERRORS,
    label: "call error rate",
    shortLabel: "errors",
    definition:
      "The share of the calls of all instances that the store could not serve, that timed out, whose login was refused, or whose connection ended first. Each retry is a call.",
    unit: "share",
    aggregation: "ratio",
    isIncident: true,
    read: ({ app }) => (app && callsIn(app) > 0 ? shareOf(total(app, "errors"), callsIn(app)) : undefined),
    whyNoValue: () => NO_CALL,
  },
  "call-timeouts": {
    ...OF_ERRORS,
    label: "call timeout rate",
    shortLabel: "timeouts",
    definition:
      "The share of the calls of all instances that reached their deadline or the store's, or that the instance gave up after half a second or more. It leaves out the prompt errors, which a client can retry on another member.",
    unit: "share",
    aggregation: "ratio",
    isIncident: true,
    read({ app }) {
      if (app === undefined || callsIn(app) === 0) return undefined;
      if (app.instances.some(({ errors, errorKinds }) => errors > 0 && errorKinds === undefined)) return undefined;
      return shareOf(sum(app.instances.flatMap(({ errorKinds }) => errorKinds?.timeout ?? [])), callsIn(app));
    },
    whyNoValue: ({ app }) =>
      app && callsIn(app) > 0 ? "the release that made this run did not record the kinds of error" : NO_CALL,
  },
  "call-outage": {
    ...OF_CALLS,
    ...LONGEST,
    label: "call outage",
    shortLabel: "outage",
    definition:
      "The longest time in which one instance had a call unanswered or failing, and none succeeded. A serializable read ends no outage of the calls that need a leader. An idle instance has none.",
    read({ app }) {
      if (app === undefined) return undefined;
      const value = Math.max(...app.instances.map(({ outage }) => outage.ns));
      return value === 0 && !showsCalls(app) ? undefined : { value, samples: callsIn(app) };
    },
    qualifiers: { ...OF_CALLS.qualifiers, "unseen-calls": unseenOutageText, "lower-bound": shortOutageText },
    whyNoValue: () => NO_CALL,
    isEpisode: true,
    worstPeriods: callPeriods,
    chart: "call-outage",
  },
  "call-p50": callLatency("p50", "median call latency"),
  "call-p99": callLatency("p99", "p99 call latency"),
  "call-max": {
    ...callLatency("max", "max call latency"),
    ...LONGEST,
    qualifiers: {
      ...OF_CALLS.qualifiers,
      "unseen-calls": unseenDelayText,
      "lower-bound": (scope) => failedCallsText(scope, "max"),
    },
    worstPeriods: callPeriods,
  },
  "view-lag": {
    ...OF_APP,
    ...LONGEST,
    label: "view lag",
    definition: "The longest time for which one instance's view differed from the store on a key, also during faults.",
    ...needing("view"),
    read({ app }) {
      const lagsNs = app?.instances.flatMap(({ lag }) => lag?.ns ?? []) ?? [];
      // Without a change to miss, a dead watch would have no lag.
      if (app?.hasChanges !== true && lagsNs.every((ns) => ns === 0)) return undefined;
      return { value: Math.max(...lagsNs), samples: lagsNs.length };
    },
    qualifiers: { "lower-bound": (scope) => unendedText(scope, "lag", "had not caught up") ?? partialLagText(scope) },
    whyNoValue: (scope) => partialLagText(scope) ?? "no key under `view.prefix` changed (see `view.writes`)",
    isEpisode: true,
    worstPeriods: viewLagPeriods,
    chart: "view-lag",
  },
  "lost-holds": {
    ...OF_APP,
    label: "lost holds",
    definition:
      "The holds of a lock or leadership whose lease or key was taken from the holder, or whose lease it could not renew for a whole TTL. Without `leads`, the leases that an instance lost although it kept them alive, such as its session.",
    unit: "count",
    aggregation: "sum",
    overRuns: "worst",
    isIncident: true,
    ...needing("command"),
    read({ app }) {
      const counts = app?.instances.flatMap(({ lostHolds }) => lostHolds ?? []) ?? [];
      return counts.length === 0 ? undefined : { value: sum(counts) };
    },
    whyNoValue: () => "it needs a hold or, without `leads`, a lease, and all of the application's output and traffic",
  },
};

function callLatency(measure: "p50" | "p99" | "max", label: string): Measure {
  const which = { p50: "The median", p99: "The p99", max: "The highest" }[measure];
  return {
    ...OF_CALLS,
    label,
    shortLabel: measure,
    definition: `${which} latency of the calls of all instances. A timeout counts with the time that it waited.`,
    unit: "ns",
    aggregation: "percentile",
    chart: "latency",
    read: ({ app }) => app && { value: app.latency.latenciesNs[measure], samples: app.latency.count },
    qualifiers: { ...OF_CALLS.qualifiers, "lower-bound": (scope) => failedCallsText(scope, measure) },
    whyNoValue: ({ app }) =>
      `too few samples (${formatCount(app?.latency.count ?? 0)} of ${formatCount(samplesNeeded(measure))})`,
  };
}

function total({ instances }: AppIntervalSummary, outcome: "ok" | "errors"): number {
  return sum(instances.map((instance) => instance[outcome]));
}

function callsIn(app: AppIntervalSummary): number {
  return total(app, "ok") + total(app, "errors");
}

function failedCallsText({ app }: Scope, measure: string): string | null {
  if (app === undefined) return null;
  const { count, unanswered } = app.latency;
  // An unanswered call might have taken longer than any other.
  if (unanswered > 0 && rankOf(percentileOf(measure) ?? 100, count) > count - unanswered)
    return `${plural(unanswered, "call")} got no response`;
  const errors = total(app, "errors");
  return errors > callsIn(app) / 2 ? `${formatCount(errors)} of ${plural(callsIn(app), "call")} failed` : null;
}

/** Whether a call ended in the interval, or may have waited in it unseen, but for a known time at most. */
function showsCalls(app: AppIntervalSummary): boolean {
  return callsIn(app) > 0 || app.instances.some(({ atWorst }) => atWorst !== undefined);
}

function shortOutageText(scope: Scope, threshold?: UpperLimit): string | null {
  // Without any call, the value is the rest of an earlier wait, or that of cancelled calls. No success has ended it.
  const noCall = scope.app && !showsCalls(scope.app) ? NO_CALL : null;
  return unendedText(scope, "outage", "had not recovered") ?? unseenOutageText(scope, threshold) ?? noCall;
}

function unseenOutageText(scope: Scope, threshold?: UpperLimit): string | null {
  return worstCaseText(scope, threshold, "the outage may have lasted", ({ outageNs }) => outageNs);
}

function unseenDelayText(scope: Scope, threshold?: UpperLimit): string | null {
  const maxNs = scope.app?.latency.latenciesNs["max"];
  if (maxNs === undefined) return missingCallsText(scope);
  return worstCaseText(scope, threshold, "a call may have waited", ({ delayNs }) => maxNs + delayNs);
}

/** Unseen time leaves no doubt about a limit that holds even if calls waited or failed in all of it. */
function worstCaseText(
  scope: Scope,
  threshold: UpperLimit | undefined,
  clause: string,
  worstOf: (atWorst: NonNullable<InstanceSummary["atWorst"]>) => number,
): string | null {
  const unbounded = missingCallsText(among(scope, ({ atWorst }) => atWorst === undefined || threshold === undefined));
  if (unbounded !== null) return unbounded;
  const worstNs = Math.max(...(scope.app?.instances.flatMap(({ atWorst }) => (atWorst ? worstOf(atWorst) : [])) ?? []));
  const text = missingCallsText(among(scope, ({ atWorst }) => atWorst !== undefined && worstOf(atWorst) === worstNs));
  return text === null || threshold?.isMetBy(worstNs) ? null : `${text}, so ${clause} ${formatRoughDuration(worstNs)}`;
}

function mayHideErrors({ unseen, silence }: InstanceSummary): boolean {
  return unseen?.onlyDelayed !== true || silence !== undefined;
}

/** The scope with only some of its application's instances. */
function among(scope: Scope, fits: (instance: InstanceSummary) => boolean): Scope {
  const { app } = scope;
  return app === undefined ? scope : { ...scope, app: { ...app, instances: app.instances.filter(fits) } };
}

export function missingCallsText(scope: Scope): string | null {
  return unseenText(scope) ?? silenceText(scope);
}

function unseenText({ app }: Scope): string | null {
  const unseenNs = ({ unseen }: InstanceSummary): number => unseen?.ns ?? 0;
  const [worst] = app?.instances.toSorted((a, b) => unseenNs(b) - unseenNs(a)) ?? [];
  if (worst?.unseen === undefined) return null;
  const { instance, unseen } = worst;
  return `the calls of ${instance} could not be seen for ${formatRoughDuration(unseen.ns)}, since it ${unseen.reason}`;
}

function silenceText({ app }: Scope): string | null {
  const silences = app?.instances.flatMap(({ instance, silence }) => (silence ? { instance, ...silence } : [])) ?? [];
  const [worst] = silences.sort((a, b) => b.ns - a.ns);
  if (worst === undefined) return null;
  return `calls may have failed inside ${worst.instance}, which completed about ${formatCount(worst.missingCalls)} fewer in ${formatRoughDuration(worst.ns)} while a connection was refused or hung`;
}

/** An instance without a connection really has no success, but one that hides its calls may have any number. */
function hiddenText(scope: Scope): string | null {
  return unseenText(among(scope, ({ hidesCalls }) => hidesCalls === true));
}

function unendedText({ app }: Scope, wait: "outage" | "lag", predicate: string): string | null {
  const unended = app?.instances.find((instance) => (instance[wait] as LongestWait | undefined)?.isUnended);
  return unended === undefined ? null : `${unended.instance} ${predicate} by the end of the run`;
}

function partialLagText({ app }: Scope): string | null {
  const partial = app?.instances.find(({ lag }) => lag?.isComplete === false);
  return partial === undefined ? null : `${partial.instance} had its lag measured for only part of the run`;
}
