/** Computes when a cluster is exempt from liveness: during faults, and for a recovery time after them. */
import type { Span } from "../../metrics/intervals.ts";
import { SpanSet } from "../../metrics/span-set.ts";
import type { RunEvent } from "../../model/events.ts";
import { membersAfter } from "../../model/membership.ts";
import type { PlannedFault } from "../../model/plan.ts";
import { hasQuorumWithout } from "../../policy/exempt.ts";

const FOREVER = Number.POSITIVE_INFINITY;

export interface Disruptions {
  /** The periods in which the whole cluster is exempt. */
  readonly spans: SpanSet;
  /** When each member crashed or refused to start. Its clients' errors are ignored from then on. */
  readonly lostNs: ReadonlyMap<string, number>;
  /** Faults that were still active when the run ended. */
  readonly unhealed: readonly string[];
}

/** `events` must be sorted by time. `initial` are the members at the start. */
export function disruptionsOf(
  events: readonly RunEvent[],
  initial: readonly string[],
  faults: readonly PlannedFault[],
  recoveryNs: number,
): Disruptions {
  const spans: Span[] = [];
  const lostNs = new Map<string, number>();
  const [active, down] = [new Map<string, number>(), new Map<string, number>()];
  const phaseStarts = new Map<string, number>();
  const end = (since: Map<string, number>, name: string, atNs: number): void => {
    const startNs = since.get(name);
    if (startNs !== undefined) spans.push({ startNs, endNs: atNs + recoveryNs });
    since.delete(name);
  };
  let members = initial;
  for (const event of events) {
    members = membersAfter(members, event);
    const { atNs } = event;
    if (event.kind === "phase-started") phaseStarts.set(event.phase, atNs);
    else if (event.kind === "fault-injected") active.set(event.fault, atNs);
    else if (event.kind === "fault-healed") end(active, event.fault, atNs);
    else if (event.kind === "fault-unproven" && !active.has(event.fault)) {
      // An injection that failed halfway has no `fault-injected` event, but may have disrupted the cluster until it was
      // undone.
      const planned = faults.find(({ name }) => name === event.fault);
      if (planned === undefined) continue;
      const firstNs = (phaseStarts.get(planned.phase) ?? atNs) + planned.atMs * 1e6;
      const startNs = planned.everyMs === undefined ? firstNs : atNs - ((atNs - firstNs) % (planned.everyMs * 1e6));
      spans.push({ startNs: Math.min(startNs, atNs), endNs: atNs + recoveryNs });
    } else if (event.kind === "member-started" || event.kind === "member-removed") end(down, event.member, atNs);
    else if (event.kind === "member-refused" || (event.kind === "member-exited" && event.crashed)) {
      if (members.includes(event.member) && !lostNs.has(event.member)) lostNs.set(event.member, atNs);
      // The member is now permanently lost rather than down, so the others must serve without it.
      end(down, event.member, atNs);
      const hasQuorum = hasQuorumWithout(members.filter((name) => lostNs.has(name)).length, members.length);
      spans.push({ startNs: atNs, endNs: hasQuorum ? atNs + recoveryNs : FOREVER });
    } else if (event.kind === "member-exited") {
      // A member that was killed and later restarted counts as a fault, even if the kill came from outside the run.
      if (!members.includes(event.member)) spans.push({ startNs: atNs, endNs: atNs + recoveryNs });
      else if (!down.has(event.member)) down.set(event.member, atNs);
    }
  }
  for (const startNs of [...active.values(), ...down.values()]) spans.push({ startNs, endNs: FOREVER });
  return { spans: new SpanSet(spans), lostNs, unhealed: [...active.keys()] };
}
