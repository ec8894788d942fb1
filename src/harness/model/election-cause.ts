/** Credits each election to one fault, although several may be active. */
import { type RunEvent, serviceLostNs } from "./events.ts";
import { faultSpans } from "./fault-spans.ts";

/** The name in events.jsonl of the time from a fault's injection to the first election that it caused. */
export const NEW_LEADER_METRIC = "new leader after";

/** A short fault can be over before the election that it set off. */
const AFTERMATH_NS = 5e9;

/** The time from the latest injection of `fault` to the first new leader that it caused; null if it caused none. */
export function newLeaderAfterNs(fault: string, events: readonly RunEvent[]): number | null {
  const leaders = events.filter((event) => event.kind === "leader");
  const spans = faultSpans(events);
  const lostNs = serviceLostNs(events);
  const injections = events
    .filter((event) => event.kind === "fault-injected")
    .map(({ fault, atNs, members, onlyDelays }, i) => ({
      fault,
      atNs,
      members,
      onlyDelays,
      healedNs: spans[i]?.toNs ?? Infinity,
    }));
  const own = injections.findLast((injection) => injection.fault === fault);
  if (own === undefined) return null;
  for (const [i, { atNs }] of leaders.entries()) {
    const old = leaders[i - 1];
    if (old === undefined || atNs <= own.atNs || atNs - AFTERMATH_NS >= own.healedNs) continue;
    // A fault that was over before the old leader's term cannot have ended it.
    const suspects = injections.filter(
      (one) => one.atNs < atNs && one.healedNs > Math.max(old.atNs, atNs - AFTERMATH_NS),
    );
    // The likeliest cause is a fault that hit the old leader, then one that does more than delay, then the latest.
    const rank = ({ members, onlyDelays }: (typeof suspects)[number]): number =>
      (members.includes(old.member) ? 2 : 0) + (onlyDelays ? 0 : 1);
    const [cause] = suspects.sort((a, b) => rank(b) - rank(a) || b.atNs - a.atNs);
    // A restore leaves the leader alone while its backup ages.
    if (cause === own) return atNs - (lostNs < atNs ? Math.max(lostNs, own.atNs) : own.atNs);
  }
  return null;
}
