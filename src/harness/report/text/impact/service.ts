/** The impacts on what members served: one fared much worse than its peers, although no fault had disabled it. */

import { formatDuration, formatShare } from "../../../model/format.ts";
import { joinMetricName, WHOLE_RUN } from "../../../model/metric.ts";
import { OPERATIONS } from "../../../model/operations.ts";
import {
  type IntervalSummary,
  type NamedIntervalSummary,
  type PlaceSummary,
  type RequestSummary,
  type Samples,
  workloadEntries,
} from "../../../model/samples.ts";
import { disturbedIntervals, failoverNs, nameForThresholds, overlapText, sinceText, whenText } from "./context.ts";
import type { Impact } from "./impact.ts";

/** A member stands out if its value is this many times a peer's. */
const FACTOR = 3;
const SHARE_MARGIN = 0.1;
/** Fewer errors, or fewer requests to the peer, could be chance. */
const REQUESTS_MIN = 5;

/** The requests of one subject through one member. */
interface Sent {
  readonly member: string;
  readonly what: string;
  readonly label: string;
  readonly errors: number;
  readonly count: number;
}

interface MemberImpact extends Impact {
  readonly member: string;
  /** For how long the member did not serve, by which impacts of one kind are ranked. */
  readonly sizeNs: number;
}

/** A member that fails its requests also has an outage and is behind, so it gets only one of those lines. */
export function serviceImpacts(samples: Samples): readonly Impact[] {
  // Earlier releases did not record which members the faults had disabled.
  const intervals = samples.electionTimeoutNs === undefined ? [] : disturbedIntervals(samples);
  const worst = (find: (interval: NamedIntervalSummary, samples: Samples) => readonly MemberImpact[]) =>
    intervals.flatMap((interval) => find(interval, samples)).sort((a, b) => b.sizeNs - a.sizeNs)[0];
  const unserved = worst(errorImpacts) ?? worst(outageImpacts);
  const lagging = worst(watchImpacts);
  const behind = catchUpImpact(samples);
  return [unserved, lagging, behind?.member === unserved?.member ? undefined : behind].flatMap((one) => one ?? []);
}

/** The members that no fault had disabled in the interval. A threshold cannot name one that joined later. */
function ableMembers({ places = [], disabled = [] }: NamedIntervalSummary, samples: Samples): readonly PlaceSummary[] {
  const initial = samples.initialMembers ?? [];
  return places.filter(({ name }) => initial.includes(name) && !disabled.includes(name));
}

function errorImpacts(interval: NamedIntervalSummary, samples: Samples): readonly MemberImpact[] {
  const all = ableMembers(interval, samples).flatMap(sentThrough);
  const occurrenceNs = interval.durationNs / (interval.occurrences ?? 1);
  // A failover costs each member a few seconds of its requests, and not all the same number.
  const standsOut = (own: Sent, peer: Sent): boolean => {
    const excess = shareOf(own) - shareOf(peer);
    if (peer.what !== own.what || own.errors < REQUESTS_MIN || peer.count < REQUESTS_MIN) return false;
    const isLong = excess * occurrenceNs >= failoverNs(samples);
    return isLong && excess >= SHARE_MARGIN && shareOf(own) >= FACTOR * shareOf(peer);
  };
  return all.flatMap((own) => {
    const peers = all.filter((peer) => standsOut(own, peer));
    const [worstPeer] = peers.toSorted((a, b) => shareOf(b) - shareOf(a));
    if (worstPeer === undefined) return [];
    const { member, what, label } = own;
    const bound = peers.length > 1 && worstPeer.errors > 0 ? "at most " : "";
    const against = `${bound}${shareText(worstPeer)} through ${peers.map((peer) => peer.member).join(", ")}`;
    const where = nameForThresholds(interval);
    const overall = where === WHOLE_RUN ? overallText(own, samples.total) : "";
    return {
      label: "errors",
      text: `${shareText(own)} of ${label} requests through ${member} failed${whenText(interval.name, samples)}, against ${against}${overall}`,
      metric: joinMetricName({ what, place: member, where, measure: "errors" }),
      member,
      // Subjects that fail alike differ only by chance. Rounding lets the first of them stand for all in every run.
      sizeNs: (Math.round(shareOf(own) * 4) / 4 || SHARE_MARGIN) * occurrenceNs,
    };
  });
}

/** Writes come first. */
function sentThrough(place: PlaceSummary): readonly Sent[] {
  const sent = (what: string, label: string, { ok, failed, unknown }: RequestSummary): Sent => ({
    member: place.name,
    what,
    label,
    errors: failed + unknown,
    count: ok + failed + unknown,
  });
  const isRead = ({ class: name }: PlaceSummary["classes"][number]): number =>
    Number(OPERATIONS[name].request === "get");
  const classes = place.classes.toSorted((a, b) => isRead(a) - isRead(b));
  return [
    ...classes.map((one) => sent(one.class, OPERATIONS[one.class].label, one)),
    ...workloadEntries(place).map(([what, summary]) => sent(what, what, summary)),
  ];
}

function shareOf({ errors, count }: Sent): number {
  return errors / count;
}

function shareText({ errors, count }: Sent): string {
  return formatShare(errors, count);
}

/** The value of the whole run's metric, which the time outside the fault dilutes. */
function overallText({ member, what }: Sent, total: IntervalSummary | undefined): string {
  const overall = total?.places?.flatMap(sentThrough).find((one) => one.member === member && one.what === what);
  return overall === undefined ? "" : `; ${shareText(overall)} over the run`;
}

/** With a long deadline, the requests to a member wait for the heal instead of failing. */
function outageImpacts(interval: NamedIntervalSummary, samples: Samples): readonly MemberImpact[] {
  if (interval.faults.length === 0) return [];
  const members = ableMembers(interval, samples);
  // An outage counts in full in every interval that it overlaps, so it may belong to any fault that disabled a member.
  const disabled = new Set(samples.stretches?.flatMap((one) => one.disabled ?? []));
  return members
    .filter(({ name }) => !disabled.has(name))
    .flatMap((place) =>
      place.classes.flatMap(({ class: what, latency }) => {
        const outageNs = place.outagesNs[what] ?? 0;
        const bestNs = Math.min(...members.map(({ outagesNs }) => outagesNs[what] ?? Infinity));
        // At a low rate, a gap without any slow request is only the pause between two of them.
        const sizeNs = Math.min(outageNs - bestNs, latency.maxNs ?? 0);
        if (sizeNs < failoverNs(samples) || outageNs < FACTOR * bestNs) return [];
        return {
          label: "stalled",
          text: `no ${OPERATIONS[what].label} through ${place.name} succeeded for ${formatDuration(outageNs)}${overlapText(interval.name, outageNs, samples)}, while other members served`,
          metric: joinMetricName({ what, place: place.name, where: nameForThresholds(interval), measure: "outage" }),
          member: place.name,
          sizeNs,
        };
      }),
    );
}

/** The watchers on the members that no fault had hit. Without a quorum, they cannot learn of the last commit. */
function watchImpacts(interval: NamedIntervalSummary, samples: Samples): readonly MemberImpact[] {
  const others = interval.sides?.find(({ name }) => name === "others");
  const lagNs = others?.watchLag.maxNs ?? 0;
  if (others === undefined || others.members.some((member) => interval.disabled?.includes(member))) return [];
  const outageNs = samples.overview?.faultOutages.find(({ fault }) => interval.faults.includes(fault));
  if (lagNs - (outageNs === undefined ? 0 : outageNs.endNs - outageNs.startNs) < failoverNs(samples)) return [];
  const where = nameForThresholds(interval);
  return [
    {
      label: "lag",
      text: `watchers on members that no fault hit were up to ${formatDuration(lagNs)} behind${sinceText(interval.name, lagNs, samples)}`,
      metric: joinMetricName({ what: "watch-lag", place: "others", where, measure: "max" }),
      member: others.name,
      sizeNs: lagNs,
    },
  ];
}

/** After a partition, a member first has to notice that its connections to its peers are dead. */
function catchUpImpact(samples: Samples): MemberImpact | undefined {
  if (samples.catchUp === undefined) return undefined;
  const { member, fault, durationNs, silenceNs, stillBehind } = samples.catchUp;
  if (durationNs - silenceNs < 1.5 * failoverNs(samples)) return undefined;
  const verb = member === stillBehind && !samples.catchUp.hasEnded ? "was still behind the others" : "caught up only";
  return {
    label: "catch-up",
    text: `${member} ${verb} ${formatDuration(durationNs)} after ${fault} healed`,
    metric: `member.${WHOLE_RUN}.catch-up`,
    member,
    sizeNs: durationNs,
  };
}
