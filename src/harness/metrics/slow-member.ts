/** Finds a member whose requests take many times as long as its peers', for no reason that lies in the network. */
import { sum } from "../../base/sum.ts";
import type { SlowMember } from "../model/episodes.ts";
import type { RunEvent } from "../model/events.ts";
import { type TimedInjection, timedInjections } from "../model/fault-spans.ts";
import { writesFirst } from "../model/operations.ts";
import type { NamedIntervalSummary } from "../model/samples.ts";
import type { Interval } from "./intervals.ts";
import { SpanSet } from "./span-set.ts";

const FACTOR = 10;
/** Medians below a millisecond differ by more than the factor between a leader and its followers, or by chance. */
const MARGIN_NS = 5e6;
/** The successes through each member. With fewer, a few slow requests would set the median. */
const SAMPLES_MIN = 20;
/** A request may cross a link to its member, from there to the leader, and on to a quorum. */
const ROUND_TRIPS = 3;
/** In an interval of fewer failovers than this, those who wait for one may be the majority. */
const FAILOVERS_MIN = 2;

interface TimedRun {
  /** The members at the start, which are those that a threshold can name. */
  readonly members: readonly string[];
  /** Sorted by time. */
  readonly events: readonly RunEvent[];
  readonly intervals: readonly Interval[];
  readonly summaries: readonly NamedIntervalSummary[];
  /** The longest round trip between two sites; 0 without a topology. */
  readonly siteRttNs: number;
  /** The longest that a healthy failover takes. */
  readonly failoverNs: number;
}

/** The worst case. A write stands for the reads that wait for it. */
export function slowMemberOf(run: TimedRun): SlowMember | undefined {
  const faults = timedInjections(run.events);
  const all = run.summaries.flatMap((summary) => slowIn(summary, faults, run));
  const [worst] = all.toSorted((a, b) => b.p50Ns / b.peersP50Ns - a.p50Ns / a.peersP50Ns);
  return all
    .filter(({ member, interval }) => member === worst?.member && interval === worst.interval)
    .sort((a, b) => writesFirst(a.what, b.what) || b.p50Ns - a.p50Ns)[0];
}

function slowIn(
  summary: NamedIntervalSummary,
  faults: readonly TimedInjection[],
  run: TimedRun,
): readonly SlowMember[] {
  const { name: interval, places = [], durationNs, occurrences = 1, startNs } = summary;
  const isUndisturbed = faults.every((fault) => fault.startNs >= startNs + durationNs) && occurrences === 1;
  const isLong = isUndisturbed || durationNs / occurrences >= FAILOVERS_MIN * run.failoverNs;
  const medians = places
    .filter(({ name }) => run.members.includes(name))
    .flatMap(({ name: member, classes }) =>
      classes.flatMap(({ class: what, latency: { count, p50Ns } }) =>
        p50Ns === null || count < SAMPLES_MIN ? [] : { member, what, p50Ns },
      ),
    );
  return medians.flatMap(({ member, what, p50Ns }) => {
    const others = medians.filter((peer) => peer.what === what && peer.member !== member);
    const exceeds = (ownNs: number, peerNs: number): boolean => ownNs >= Math.max(FACTOR * peerNs, peerNs + MARGIN_NS);
    if (!others.some((peer) => exceeds(p50Ns, peer.p50Ns))) return [];
    const own = new SpanSet(run.intervals.filter(({ name }) => name === interval));
    const active = faults.flatMap((fault) => (own.overlaps(fault) ? fault.injection : []));
    if (!isLong && !active.some(({ consequence }) => consequence?.impaired?.includes(member))) return [];
    const distinct = [...new Map(active.map((one) => [`${one.fault} ${one.members}`, one])).values()];
    const explainedNs = ROUND_TRIPS * run.siteRttNs + sum(distinct.map((fault) => explainedBy(fault, member)));
    const peers = others.filter((peer) => exceeds(p50Ns - explainedNs, peer.p50Ns));
    // One fast member among many slow ones is the exception itself, as a leader may be.
    if (peers.length < others.length / 2) return [];
    const peersP50Ns = Math.max(...peers.map((peer) => peer.p50Ns));
    return { member, what, interval, p50Ns, peers: peers.map((peer) => peer.member), peersP50Ns };
  });
}

/**
 * The latency that a fault on the network can add to the member's requests. Those to a member that is frozen, cut off
 * or down wait for the heal, which is no slowness either. A fault that states no consequence may be any of these.
 */
function explainedBy({ members, consequence }: TimedInjection["injection"], member: string): number {
  if (consequence === undefined) return members.length === 0 || members.includes(member) ? Infinity : 0;
  const { members: takenOut = [], clients = [], links } = consequence;
  if (takenOut.includes(member) || clients.includes(member)) return Infinity;
  const isLinked = Object.entries(links?.receivers ?? {}).some(
    ([sender, receivers]) => receivers.length > 0 && (sender === member || receivers.includes(member)),
  );
  if (links === undefined || !isLinked) return 0;
  return links.effect === "delay" && links.delayMs !== undefined ? ROUND_TRIPS * 2 * links.delayMs * 1e6 : Infinity;
}
