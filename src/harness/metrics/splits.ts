/** Follows a run's events, and knows which members its active faults have hit. */
import type { RunEvent } from "../model/events.ts";
import type { Split } from "../model/sides.ts";

export class SplitTracker {
  readonly #members: Set<string>;
  readonly #hitByFault = new Map<string, readonly string[]>();

  /** `members` serve clients when the run begins. A fault on a spare, another role or an application hits none. */
  constructor(members: readonly string[]) {
    this.#members = new Set(members);
  }

  /** Takes the events in the order of their time. */
  onEvent(event: RunEvent): void {
    if (event.kind === "member-added") this.#members.add(event.member);
    if (event.kind === "member-removed") this.#members.delete(event.member);
    if (event.kind === "fault-healed") this.#hitByFault.delete(event.fault);
    if (event.kind !== "fault-injected") return;
    const hit = [...this.#members].filter((member) => event.members.includes(member));
    // A fault on all members, such as a nemesis or a compaction, must not hide the sides of a partition within it.
    if (hit.length < this.#members.size) this.#hitByFault.set(event.fault, hit);
  }

  /** Null if the active faults have hit all members or none. */
  get split(): Split | null {
    const hit = [...new Set([...this.#hitByFault.values()].flat())];
    const others = [...this.#members].filter((member) => !hit.includes(member));
    return hit.length === 0 || others.length === 0 ? null : { hit, others };
  }
}
