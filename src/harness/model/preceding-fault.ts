/** Chooses the one fault by which an anomaly or a crash is dated, where several overlap. */
import { explainsNothing } from "./consequence.ts";
import type { RunEvent } from "./events.ts";
import { type TimedInjection, timedInjections } from "./fault-spans.ts";
import { formatRoughDuration } from "./format.ts";

/** An injection or a heal before some moment. It need not be the cause of what happened then. */
export interface PrecedingFault {
  readonly fault: string;
  /** `began` only if the fault was still active at that moment. */
  readonly step: "began" | "healed";
  readonly elapsedNs: number;
  /** The members that it hit, if the member in question is not among them. Absent up to 0.10.0. */
  readonly on?: readonly string[];
}

type Injection = TimedInjection["injection"];

/** How much a fault does to one member, from nothing to cutting it off from the cluster. */
const REACH = { none: 0, hit: 1, linkCut: 2, aimedCut: 3, takenOut: 4 } as const;

/**
 * The fault that bears most on `member` at `atNs`; undefined if none had begun. An active fault that disrupts the
 * member comes first, however long ago it began, and of several the one that does most to it. Without one, it is the
 * latest injection or heal. A heal is then passed over if it was that of a mere delay, or if it was on other members
 * while a disruption goes on.
 */
export function nearestFault<Fault extends TimedInjection>(
  faults: readonly Fault[],
  atNs: number,
  member?: string,
): Fault | undefined {
  const isActive = ({ endNs }: Fault): boolean => atNs < endNs;
  const stepNs = (one: Fault): number => (isActive(one) ? one.startNs : one.endNs);
  const reach = (one: Fault): number => {
    const whole = reachOf(one.injection, member);
    // A member may already serve again while its heal is under way.
    return atNs >= one.healBeganNs ? Math.min(whole, REACH.hit) : whole;
  };
  const begun = faults.filter(({ startNs }) => startNs <= atNs).sort((a, b) => stepNs(a) - stepNs(b));
  const disruptions = begun.filter(({ injection }) => disrupts(injection));
  const active = disruptions.filter(isActive);
  const own = active.filter((one) => reach(one) > REACH.none).sort((a, b) => reach(a) - reach(b));
  if (own.length > 0) return own.at(-1);
  if (active.length > 0) return disruptions.findLast((one) => isActive(one) || reach(one) > REACH.none);
  return begun.findLast((one) => isActive(one) || disrupts(one.injection)) ?? begun.at(-1);
}

/** `nearestFault` among `events`, which must be sorted by time. Null if no fault had begun by `atNs`. */
export function precedingFault(events: readonly RunEvent[], atNs: number, member?: string): PrecedingFault | null {
  const nearest = nearestFault(timedInjections(events), atNs, member);
  if (nearest === undefined) return null;
  const { injection, startNs, endNs } = nearest;
  const { fault, members } = injection;
  const isElsewhere = member !== undefined && members.length > 0 && reachOf(injection, member) === REACH.none;
  const step = atNs < endNs ? "began" : "healed";
  return { fault, step, elapsedNs: atNs - (step === "began" ? startNs : endNs), ...(isElsewhere && { on: members }) };
}

/** For example "1.3 s after partition-n3 healed", or "2.0 s after kill-leader began on n1". */
export function precedingText({ fault, step, elapsedNs, on }: PrecedingFault): string {
  return `${formatRoughDuration(elapsedNs)} after ${fault} ${step}${on === undefined ? "" : ` on ${on.join(", ")}`}`;
}

/** False for a delay, and for a fault that explains nothing itself, such as one that only injects others. */
function disrupts({ onlyDelays, consequence }: Injection): boolean {
  return onlyDelays !== true && (consequence === undefined || !explainsNothing(consequence));
}

function reachOf({ members, consequence = {} }: Injection, member: string | undefined): number {
  if (member === undefined) return REACH.none;
  const { links, demands } = consequence;
  const isAimedAt = members.includes(member);
  // With `demands`, a fault may take its members out at any time, rather than throughout.
  if (consequence.members?.includes(member)) return demands === undefined ? REACH.takenOut : REACH.aimedCut;
  const isLinkEnd = Object.entries(links?.receivers ?? {}).some(
    ([sender, receivers]) => receivers.length > 0 && (sender === member || receivers.includes(member)),
  );
  if (isLinkEnd && links?.effect === "cut") return isAimedAt ? REACH.aimedCut : REACH.linkCut;
  return isAimedAt || isLinkEnd ? REACH.hit : REACH.none;
}
