/** Names the states that a run reached, a measure of a hunt's coverage that is only reported. */
import { FAILPOINT } from "../../../faults/kinds/failpoint.ts";
import type { RunEvent } from "../../../model/events.ts";
import { type Fault, LEADER_CHANGE, type Plan, SNAPSHOT } from "../../../model/plan.ts";

/** Such as "kill on the leader" or "pause during partition". A fault that could not be verified reached nothing. */
export function statesOf({ faults }: Pick<Plan, "faults">, events: readonly RunEvent[]): ReadonlySet<string> {
  const labels = new Map(faults.map(({ name, fault }) => [name, labelOf(fault)]));
  for (const event of events) if (event.kind === "fault-unproven") labels.delete(event.fault);
  const [states, triggers] = [new Set<string>(), new Set<string>()];
  const active = new Map<string, string>();
  let leader: string | null = null;
  const happened = (what: string): void => {
    for (const label of active.values()) states.add(`${what} during ${label}`);
  };
  for (const event of events) {
    const label = event.kind === "fault-injected" ? labels.get(event.fault) : undefined;
    if (event.kind === "fault-injected" && label !== undefined) {
      states.add(`${label} on ${roleOf(event.members, leader)}`);
      happened(label);
      active.set(event.fault, label);
    } else if (event.kind === "fault-healed") active.delete(event.fault);
    else if (event.kind === "snapshot-sent" || (event.kind === "leader" && leader !== null)) {
      const trigger = event.kind === "leader" ? LEADER_CHANGE : SNAPSHOT;
      triggers.add(trigger);
      happened(trigger);
    }
    if (event.kind === "leader") leader = event.member;
  }
  // A snapshot takes milliseconds, so only a fault that waited for one can have met it in flight.
  for (const { name, after } of faults)
    if (after !== undefined && triggers.has(after) && labels.has(name))
      states.add(`${labels.get(name)} after ${after}`);
  return states;
}

function labelOf({ kind, point, sleep }: Fault): string {
  if (kind !== FAILPOINT.name) return kind;
  return `${kind} ${[point].flat().join(" or ")} (${sleep === undefined ? "panic" : "sleep"})`;
}

function roleOf(members: readonly string[], leader: string | null): string {
  if (members.length > 1) return "several members";
  return members[0] === leader ? "the leader" : "a follower";
}
