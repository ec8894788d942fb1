/** Follows a run's events, and knows which members its active faults have hit. */
import type { RunEvent } from "../model/events.ts";
import type { Split } from "../model/sides.ts";

/** How long a healed member and its clients have to reconnect, before it counts among the others. */
export const REJOINING_NS = 2e9;

export class SplitTracker {
  readonly #members: Set<string>;
  readonly #faults = new Map<string, { readonly hit: readonly string[]; readonly placedNs: number }>();
  readonly #rejoinedNs = new Map<string, number>();

  /** `members` serve clients when the run begins. A fault on a spare, another role or an application hits none. */
  constructor(members: readonly string[]) {
    this.#members = new Set(members);
  }

  /** Takes the events in the order of their time. */
  onEvent(event: RunEvent): void {
    if (event.kind === "member-added") this.#members.add(event.member);
    if (event.kind === "member-removed") this.#members.delete(event.member);
    if (event.kind === "fault-healed") {
      for (const member of this.#faults.get(event.fault)?.hit ?? [])
        this.#rejoinedNs.set(member, event.atNs + REJOINING_NS);
      this.#faults.delete(event.fault);
    }
    if (event.kind !== "fault-injected") return;
    const affected = affectedBy(event);
    const hit = [...this.#members].filter((member) => affected.includes(member));
    // A fault on all members, such as a nemesis or a compaction, must not hide the sides of a partition within it.
    if (hit.length < this.#members.size) this.#faults.set(event.fault, { hit, placedNs: event.placedNs ?? event.atNs });
  }

  /** What the active faults have hit. Empty if that is no member. */
  get state(): { readonly split?: Split; readonly isAllHit?: true } {
    const hitNs = new Map<string, number>();
    for (const { hit, placedNs } of this.#faults.values())
      for (const member of hit) hitNs.set(member, Math.min(placedNs, hitNs.get(member) ?? Infinity));
    if (hitNs.size === 0) return {};
    const others = [...this.#members].filter((member) => !hitNs.has(member));
    if (others.length === 0) return { isAllHit: true };
    const arrivedNs = Object.fromEntries([...this.#rejoinedNs, ...hitNs]);
    return { split: { hit: [...hitNs.keys()], others, arrivedNs } };
  }
}

/** A bridge names the one member that keeps all its links. It hits those that lose one. */
export function affectedBy({ members, consequence }: Extract<RunEvent, { kind: "fault-injected" }>): readonly string[] {
  const ends = Object.entries(consequence?.links?.receivers ?? {}).flat(2);
  const isBridge = members.length > 0 && ends.length > 0 && !members.some((member) => ends.includes(member));
  return isBridge ? ends : members;
}
