/** Credits each election to one fault, although several may be active. */
import { type RunEvent, serviceLostNs } from "./events.ts";

/** The name in events.jsonl of the time from a fault's injection to the first election that it caused. */
export const NEW_LEADER_METRIC = "new leader after";

/** A short fault can be over before the election that it set off. */
const AFTERMATH_NS = 5e9;

type Injection = Extract<RunEvent, { kind: "fault-injected" }> & { healedNs: number };

/** Follows a run's events. A run asks at each heal, on the load's thread, so an answer must not replay them all. */
export class ElectionCauses {
  readonly #leaders: Extract<RunEvent, { kind: "leader" }>[] = [];
  readonly #injections: Injection[] = [];
  readonly #unhealed = new Map<string, Injection[]>();
  #lostNs = Infinity;

  constructor(events: readonly RunEvent[] = []) {
    for (const event of events) this.add(event);
  }

  add(event: RunEvent): void {
    if (event.kind === "leader") this.#leaders.push(event);
    else if (event.kind === "cluster-lost") this.#lostNs = Math.min(this.#lostNs, serviceLostNs([event]));
    else if (event.kind === "fault-injected") {
      const injection = { ...event, healedNs: Infinity };
      this.#injections.push(injection);
      this.#unhealed.set(event.fault, [...(this.#unhealed.get(event.fault) ?? []), injection]);
    } else if (event.kind === "fault-healed") {
      for (const injection of this.#unhealed.get(event.fault) ?? []) injection.healedNs = event.atNs;
      this.#unhealed.delete(event.fault);
    }
  }

  /** The time from the latest injection of `fault` to the first new leader that it caused; null if it caused none. */
  newLeaderAfterNs(fault: string): number | null {
    const own = this.#injections.findLast((injection) => injection.fault === fault);
    if (own === undefined) return null;
    const recent = this.#injections.filter(({ healedNs }) => healedNs > own.atNs - AFTERMATH_NS);
    const earlier = this.#leaders.findLastIndex(({ atNs }) => atNs <= own.atNs);
    const leaders = this.#leaders.slice(Math.max(0, earlier));
    for (const [i, { atNs }] of leaders.entries()) {
      const old = leaders[i - 1];
      if (old === undefined || atNs - AFTERMATH_NS >= own.healedNs) continue;
      // A fault that was over before the old leader's term cannot have ended it.
      const suspects = recent.filter(
        (one) => one.atNs < atNs && one.healedNs > Math.max(old.atNs, atNs - AFTERMATH_NS),
      );
      // The likeliest cause is a fault that hit the old leader, then one that does more than delay, then the latest.
      const rank = ({ members, onlyDelays }: Injection): number =>
        (members.includes(old.member) ? 2 : 0) + (onlyDelays ? 0 : 1);
      const [cause] = suspects.sort((a, b) => rank(b) - rank(a) || b.atNs - a.atNs);
      // A restore leaves the leader alone while its backup ages.
      if (cause === own) return atNs - (this.#lostNs < atNs ? Math.max(this.#lostNs, own.atNs) : own.atNs);
    }
    return null;
  }
}
