/** Credits each election to one fault, although several may be active. */
import type { RunEvent } from "./events.ts";
import type { PlannedFault } from "./plan.ts";

/** The name in events.jsonl of the time from a fault's injection to the first election that it caused. */
export const NEW_LEADER_METRIC = "new leader after";

/** These kinds only delay messages. They get the credit if no fault that stops the leader can. */
const DELAYING_KINDS: readonly string[] = ["latency", "packet-loss"];
/** A short fault can be over before the election that it set off. */
const AFTERMATH_NS = 5e9;

type Faults = readonly Pick<PlannedFault, "name" | "fault">[];

/** The time from the injection of `fault` to the first new leader that it caused; null if it caused none. */
export function newLeaderAfterNs(fault: string, events: readonly RunEvent[], planned: Faults): number | null {
  const leaders = events.filter((event) => event.kind === "leader");
  const heals = events.filter((event) => event.kind === "fault-healed");
  const injections = events
    .filter((event) => event.kind === "fault-injected")
    .map((one) => ({
      ...one,
      healedNs: heals.find((heal) => heal.fault === one.fault && heal.atNs >= one.atNs)?.atNs ?? Infinity,
      delays: DELAYING_KINDS.includes(planned.find(({ name }) => name === one.fault)?.fault.kind ?? ""),
    }));
  for (const [i, { atNs }] of leaders.entries()) {
    const old = leaders[i - 1];
    if (old === undefined) continue;
    // A fault that was over before the old leader's term cannot have ended it.
    const suspects = injections.filter(
      (one) => one.atNs < atNs && one.healedNs > Math.max(old.atNs, atNs - AFTERMATH_NS),
    );
    const rank = ({ members, delays }: (typeof suspects)[number]): number =>
      (members.includes(old.member) ? 2 : 0) + (delays ? 0 : 1);
    const [cause] = suspects.sort((a, b) => rank(b) - rank(a) || b.atNs - a.atNs);
    if (cause?.fault === fault) return atNs - cause.atNs;
  }
  return null;
}
