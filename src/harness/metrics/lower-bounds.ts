/** Says why the true value of a measure may be higher than the one that a run has read. */

import { sum } from "../../base/sum.ts";
import { formatDuration, plural } from "../model/format.ts";
import { percentileOf } from "../model/metric.ts";
import { rowOf } from "../model/qualifier-kinds.ts";
import type { DoubtKind } from "../model/qualifiers.ts";
import { lacksEarlierHeals, type Samples } from "../model/samples.ts";
import type { Measure, UpperLimit } from "./measure.ts";
import type { Scope } from "./scopes.ts";

/** Whether the measure finds a reason why its true value may be higher, whatever the limit. */
export function isLowerBound({ qualifiers = {} }: Measure, scope: Scope): boolean {
  const doubts = Object.entries(qualifiers).filter(([, reasonIn]) => reasonIn(scope) !== null);
  return doubts.some(([kind]) => rowOf({ kind: kind as DoubtKind }).voids === "upper-pass");
}

/** A watch latency covers only the events that arrived. */
export function missingEventsText(scope: Scope, threshold?: UpperLimit): string | null {
  const { subject, side, interval, population, run } = scope;
  if (subject !== "watch") return null;
  const missing = sum((side ? [side] : (interval?.sides ?? [])).flatMap(({ missingEvents }) => missingEvents ?? []));
  if (missing > 0 && (side !== undefined || mayMove(threshold, missing / (missing + (population?.ok ?? 0)))))
    return `${plural(missing, "event")} never arrived, or too late to measure`;
  const silent = withoutEvents(run).find((member) => side?.members.includes(member) ?? true);
  return silent === undefined ? null : `the watchers on ${silent} got no event`;
}

/** Whether this share of missing events could set the threshold's value. They lie above any percentile. */
function mayMove(threshold: UpperLimit | undefined, missingShare: number): boolean {
  if (threshold === undefined) return false;
  const percentile = percentileOf(threshold.measure);
  return percentile === null || missingShare > 1 - percentile / 100;
}

/** The members whose watchers were owed events, and got none in the whole run. */
function withoutEvents({ timeline }: Samples): readonly string[] {
  const all = (timeline?.buckets ?? []).flatMap(({ watch = {} }) => Object.entries(watch));
  const served = new Set(all.flatMap(([member, { ok, p50Ns }]) => (ok > 0 || p50Ns !== null ? member : [])));
  return all.flatMap(([member, { behindNs = 0 }]) => (behindNs > 0 && !served.has(member) ? member : []));
}

/** The end of a phase is most likely to cut the slowest request short, which must not leave a low maximum. */
export function unfinishedText({ what, population }: Scope): string | null {
  const { unfinishedNs = 0, latency } = population ?? {};
  if (unfinishedNs <= (latency?.maxNs ?? 0)) return null;
  return `the slowest ${what} was cut short after ${formatDuration(unfinishedNs)}`;
}

export function unendedOutageText({ outage }: Scope): string | null {
  if (outage?.isUnended) return "the outage had not ended when the load did";
  return outage?.isUntilHeal ? "the outage lasted until the heal" : null;
}

/** No request shows whether the store served during an idle gap, so an outage that exceeds the limit may hide in it. */
export function idleGapText({ what, outage }: Scope, threshold?: UpperLimit): string | null {
  if (threshold === undefined || outage?.idleNs === undefined || threshold.isMetBy(outage.idleNs)) return null;
  const requests = what === "request" ? "requests" : `${what} requests`;
  return `an idle gap of ${formatDuration(outage.idleNs)} between ${requests} could hide a longer one`;
}

export function catchUpText({ run }: Scope): string | null {
  const { catchUp } = run;
  if (catchUp?.stillBehind !== undefined) return `${catchUp.stillBehind} was still behind when the load ended`;
  return lacksEarlierHeals(run) ? "that run left out all time in which any fault was active" : null;
}

export function recoveryText({ run }: Scope): string | null {
  const { unrecovered } = run;
  if (unrecovered !== undefined) return `${unrecovered} never came back`;
  return lacksEarlierHeals(run) ? "that run measured only the recovery from its last heal" : null;
}

/** The largest value of any member leaves out a member that reported none. */
export function unscrapedText(scope: Scope): string | null {
  return unreportedText(scope, []);
}

/** The OS reports on the memory of a process that faultline has started. */
export function unreadMemoryText(scope: Scope): string | null {
  const { interval, run } = scope;
  const peaks = interval?.memberPeaks ?? run.total?.memberPeaks;
  return peaks === undefined
    ? null
    : unreportedText(
        scope,
        peaks.map(({ member }) => member),
      );
}

function unreportedText({ subject, place, side, run }: Scope, reported: readonly string[]): string | null {
  if (subject !== "member") return null;
  const { withoutMetrics = [], initialMembers = withoutMetrics, total } = run;
  const ofPlace = side ?? total?.places?.find(({ name }) => name === place);
  const members = place === undefined ? initialMembers : (ofPlace?.members ?? [place]);
  const missing = withoutMetrics.filter((member) => members.includes(member) && !reported.includes(member));
  return missing.length === 0 ? null : `/metrics failed on ${missing.map((name) => `member ${name}`).join(", ")}`;
}
