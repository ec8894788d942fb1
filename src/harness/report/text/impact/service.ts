/** The impacts on what members served: one fared much worse than its peers, beyond what the faults implied. */

import type { CatchUp, Stall, WatcherLag } from "../../../model/episodes.ts";
import { formatCount, formatDuration, formatShare } from "../../../model/format.ts";
import { joinMetricName, WHOLE_RUN } from "../../../model/metric.ts";
import { OPERATIONS, writesFirst } from "../../../model/operations.ts";
import {
  type IntervalSummary,
  type NamedIntervalSummary,
  type PlaceSummary,
  type RequestSummary,
  type Samples,
  workloadEntries,
} from "../../../model/samples.ts";
import { disturbedIntervals, failoverNs, nameForThresholds, overlapText, sinceText, whenText } from "./context.ts";
import type { Impact, Statement } from "./impact.ts";

/** A member stands out if its value is this many times a peer's. */
const FACTOR = 3;
const SHARE_MARGIN = 0.1;
/** Fewer errors, or fewer requests to the peer, could be chance. */
const REQUESTS_MIN = 5;
/** A part that is shorter than the whole by less than this is not told from it. */
const PART_MARGIN_NS = 1e9;
const ALL_REQUESTS = "request";

interface Counts {
  readonly errors: number;
  readonly count: number;
}

/** The requests of one subject through one member. */
interface Sent extends Counts {
  readonly member: string;
  readonly what: string;
  readonly label: string;
  /** The time in which they were sent. */
  readonly durationNs: number;
  /** Set if they leave out the time in which a fault had disabled the member. */
  readonly isPartial?: boolean;
  /** Set if they only serve for comparison, because other subjects have the same requests. */
  readonly isOnlyPeer?: boolean;
}

interface MemberImpact extends Impact {
  readonly member: string;
  readonly interval: string | undefined;
}

/** A member that fails its requests also has an outage and is behind, so one incident gets only one of those lines. */
export function serviceImpacts(samples: Samples): readonly Impact[] {
  // Earlier releases did not record which members the faults had disabled.
  const intervals = samples.electionTimeoutNs === undefined ? [] : disturbedIntervals(samples);
  const [failing] = intervals.flatMap((one) => errorImpacts(one, samples)).sort((a, b) => b.sizeNs - a.sizeNs);
  const isBeside = (member: string, fault: string, other: MemberImpact | Stall | undefined): boolean =>
    other?.member === member && isOfFault(other.interval, fault, samples);
  const { catchUp } = samples;
  const behind = catchUp && !isBeside(catchUp.member, catchUp.fault, failing) ? catchUpImpact(catchUp, samples) : null;
  const isStated = (stall: Stall): boolean =>
    (stall.member === failing?.member && isSameIncident(stall.interval, failing.interval, samples)) ||
    (behind !== null && stall.member === catchUp?.member && stall.interval === `after-${catchUp.fault}`);
  // Without faults, the line `worst` has a member's outage.
  const stall = intervals.length === 0 ? undefined : samples.stalls?.find((one) => !isStated(one));
  return [
    failing ?? [],
    stall ? stallImpact(stall, samples) : [],
    slowImpacts(samples),
    lagImpacts(samples),
    behind ?? [],
  ].flat();
}

/** Whether the interval is that of the fault, or the one after it. */
function isOfFault(interval: string | undefined, fault: string, { stretches = [] }: Samples): boolean {
  return (
    interval === `after-${fault}` || stretches.some(({ name, faults }) => name === interval && faults.includes(fault))
  );
}

function isSameIncident(one: string | undefined, other: string | undefined, samples: Samples): boolean {
  const faults = samples.stretches?.flatMap((interval) => interval.faults) ?? [];
  return one === other || faults.some((fault) => isOfFault(one, fault, samples) && isOfFault(other, fault, samples));
}

/** The interval as a metric names it. */
function whereOf(interval: string | undefined, { stretches = [] }: Samples): string {
  const summary = stretches.find(({ name }) => name === interval);
  return summary === undefined ? WHOLE_RUN : nameForThresholds(summary);
}

/** The requests through each member while no fault had disabled it. A threshold cannot name one that joined later. */
function sentIn(interval: NamedIntervalSummary, { initialMembers = [] }: Samples): readonly Sent[] {
  const { places = [], disabled = [], whileAble = [], durationNs } = interval;
  const able = places.filter(({ name }) => !disabled.includes(name));
  const ofAll = { what: ALL_REQUESTS, label: "all" };
  return [
    ...able.flatMap(sentThrough).map((sent) => ({ ...sent, durationNs })),
    // Of a member that was disabled for a part of the time, only the sum of all classes is known.
    ...whileAble.map(({ ok, ...own }) => ({ ...own, ...ofAll, count: ok + own.errors, isPartial: true })),
    ...able.flatMap(({ name: member, requests }) =>
      requests === undefined ? [] : { member, ...ofAll, ...countsOf(requests), durationNs, isOnlyPeer: true },
    ),
  ].filter(({ member }) => initialMembers.includes(member));
}

/** `sizeNs` is for how long the member did not serve, by which the cases are ranked. */
function errorImpacts(
  interval: NamedIntervalSummary,
  samples: Samples,
): readonly (MemberImpact & { readonly sizeNs: number })[] {
  const all = sentIn(interval, samples);
  const occurrenceNs = ({ durationNs }: Sent): number => durationNs / (interval.occurrences ?? 1);
  // A failover costs each member a few seconds of its requests, and not all the same number.
  const standsOut = (own: Sent, peer: Sent): boolean => {
    const excess = shareOf(own) - shareOf(peer);
    if (peer.what !== own.what || own.errors < REQUESTS_MIN || peer.count < REQUESTS_MIN) return false;
    const isLong = excess * occurrenceNs(own) >= failoverNs(samples);
    return isLong && excess >= SHARE_MARGIN && shareOf(own) >= FACTOR * shareOf(peer);
  };
  return all.flatMap((own) => {
    const peers = own.isOnlyPeer ? [] : all.filter((peer) => standsOut(own, peer));
    const [worstPeer] = peers.toSorted((a, b) => shareOf(b) - shareOf(a));
    if (worstPeer === undefined) return [];
    const { member, what, label } = own;
    const bound = peers.length > 1 && worstPeer.errors > 0 ? "at most " : "";
    const names = peers.map((peer) => peer.member).sort();
    const against = `${bound}${shareText(worstPeer)} through ${names.join(", ")}`;
    const where = nameForThresholds(interval);
    const overall = where === WHOLE_RUN ? overallText(own, samples.total) : "";
    const when = `${whenText(interval.name, samples)}${own.isPartial ? " while no fault had disabled it" : ""}`;
    return {
      label: "errors",
      text: `${shareText(own)} of ${label} requests through ${member} failed${when}, against ${against}${overall}`,
      metric: joinMetricName({ what, place: member, where, measure: "errors" }),
      member,
      interval: interval.name,
      // Subjects that fail alike differ only by chance. Rounding lets the first of them stand for all in every run.
      sizeNs: (Math.round(shareOf(own) * 4) / 4 || SHARE_MARGIN) * occurrenceNs(own),
    };
  });
}

function countsOf({ ok, failed, unknown }: RequestSummary): Counts {
  return { errors: failed + unknown, count: ok + failed + unknown };
}

/** Writes come first. */
function sentThrough(place: PlaceSummary): readonly Omit<Sent, "durationNs">[] {
  const sent = (what: string, label: string, summary: RequestSummary): Omit<Sent, "durationNs"> => ({
    member: place.name,
    what,
    label,
    ...countsOf(summary),
  });
  const classes = place.classes.toSorted((a, b) => writesFirst(a.class, b.class));
  return [
    ...classes.map((one) => sent(one.class, OPERATIONS[one.class].label, one)),
    ...workloadEntries(place).map(([what, summary]) => sent(what, what, summary)),
  ];
}

function shareOf({ errors, count }: Counts): number {
  return errors / count;
}

function shareText({ errors, count }: Counts): string {
  return formatShare(errors, count);
}

/** The value of the whole run's metric, which the time outside the fault dilutes. */
function overallText({ member, what }: Sent, total: IntervalSummary | undefined): string {
  const overall = total?.places?.flatMap(sentThrough).find((one) => one.member === member && one.what === what);
  return overall === undefined ? "" : `; ${shareText(overall)} over the run`;
}

/** With a long deadline, the requests to a member wait instead of failing. */
function stallImpact({ member, what, durationNs, unexplainedNs, interval }: Stall, samples: Samples): Impact {
  const subject = `no ${OPERATIONS[what].label} through ${member} succeeded for ${formatDuration(durationNs)}`;
  const rest =
    durationNs - unexplainedNs < PART_MARGIN_NS
      ? `${overlapText(interval, durationNs, samples)}, while other members served`
      : `, ${formatDuration(unexplainedNs)} of that${whenText(interval, samples)}, while no fault had disabled it and other members served`;
  return {
    label: "stalled",
    text: subject + rest,
    metric: joinMetricName({ what, place: member, where: whereOf(interval, samples), measure: "outage" }),
  };
}

function slowImpacts(samples: Samples): readonly Impact[] {
  if (samples.slowMember === undefined) return [];
  const { member, what, interval, p50Ns, peers, peersP50Ns } = samples.slowMember;
  const times = formatCount(Math.floor(p50Ns / peersP50Ns));
  const medians = `${formatDuration(p50Ns)} against ${formatDuration(peersP50Ns)}`;
  return [
    {
      label: "slow",
      text: `the median ${OPERATIONS[what].label} through ${member} took ${times} times as long as through ${peers.join(", ")}${whenText(interval, samples)}: ${medians}`,
      metric: joinMetricName({ what, place: member, where: whereOf(interval, samples), measure: "p50" }),
    },
  ];
}

function lagImpacts(samples: Samples): readonly Impact[] {
  const [first, ...also] = (samples.watcherLags ?? []).map((lag): Statement => {
    const side = lag.isOfOthers && { place: "others" };
    const metric = joinMetricName({
      what: "watch-lag",
      ...side,
      where: whereOf(lag.interval, samples),
      measure: "max",
    });
    return { text: lagText(lag, samples), metric };
  });
  return first === undefined ? [] : [{ label: "lag", ...first, ...(also.length > 0 && { also }) }];
}

function lagText({ members, durationNs, unexplainedNs, healed, interval }: WatcherLag, samples: Samples): string {
  const [lag, part] = [formatDuration(durationNs), formatDuration(unexplainedNs)];
  const subject = `watchers on ${members.join(", ")}`;
  if (healed !== undefined) return `${subject} were still behind ${part} after ${healed} healed, by up to ${lag}`;
  const since = interval === undefined ? "" : sinceText(interval, durationNs, samples);
  const which = members.length === 1 ? "that member" : "those members";
  const unexplained = durationNs - unexplainedNs < PART_MARGIN_NS ? "" : ` for ${part} of that time`;
  return `${subject} were up to ${lag} behind${since}, although no fault had hit ${which}${unexplained}`;
}

/** After a partition, a member first has to notice that its connections to its peers are dead. */
function catchUpImpact(catchUp: CatchUp, samples: Samples): Impact | null {
  const { member, fault, durationNs, silenceNs, stillBehind, hasEnded } = catchUp;
  if (durationNs - silenceNs < 1.5 * failoverNs(samples)) return null;
  const verb = member === stillBehind && !hasEnded ? "was still behind the others" : "caught up only";
  return {
    label: "catch-up",
    text: `${member} ${verb} ${formatDuration(durationNs)} after ${fault} healed`,
    metric: `member.${WHOLE_RUN}.catch-up`,
  };
}
