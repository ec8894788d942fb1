/** The triggers that a fault can wait for with `after`, and the member that each concerns. */
import type { RunEvent } from "../model/events.ts";
import { EVENT_TRIGGERS, LEADER_CHANGE, SNAPSHOT } from "../model/plan.ts";

interface Firing {
  readonly trigger: string;
  readonly member: string | undefined;
}

/** Turns the run's events into triggers: one of `FAULT_TRIGGERS`, or the healing of a named fault. */
export class Triggers {
  /** The names of the current phase's faults. They take precedence over `EVENT_TRIGGERS`, which are the newer words. */
  faultNames: readonly string[] = [];
  readonly #waiting = new Set<{ readonly trigger: string; readonly fire: (member?: string) => void }>();
  /** The first member that each active fault affects. */
  readonly #affected = new Map<string, string | undefined>();
  #hasLeader = false;

  onEvent(event: RunEvent): void {
    const firing = this.#firingOf(event);
    for (const each of this.#waiting) if (each.trigger === firing?.trigger) each.fire(firing.member);
  }

  /** Resolves when the trigger next fires, with the member that it concerns if that is known, or at the abort. */
  async next(trigger: string, signal: AbortSignal): Promise<string | undefined> {
    if (signal.aborted) return undefined;
    const waiting = { trigger, fire: (_member?: string): void => undefined };
    const member = await new Promise<string | undefined>((resolve) => {
      waiting.fire = resolve;
      this.#waiting.add(waiting);
      signal.addEventListener("abort", () => resolve(undefined), { once: true });
    });
    this.#waiting.delete(waiting);
    return member;
  }

  #firingOf(event: RunEvent): Firing | null {
    switch (event.kind) {
      case "fault-injected":
        this.#affected.set(event.fault, event.members[0]);
        return null;
      case "fault-healed": {
        const member = this.#affected.get(event.fault);
        this.#affected.delete(event.fault);
        return { trigger: event.fault, member };
      }
      // The sender is the leader, which a fault can select anyway.
      case "snapshot-sent":
        return { trigger: SNAPSHOT, member: event.to };
      case "leader": {
        // The run's first leader is not a leader change.
        const isChange = this.#hasLeader;
        this.#hasLeader = true;
        return isChange ? { trigger: LEADER_CHANGE, member: event.member } : null;
      }
      default: {
        const isTrigger = EVENT_TRIGGERS.includes(event.kind) && !this.faultNames.includes(event.kind);
        return isTrigger && "member" in event ? { trigger: event.kind, member: event.member } : null;
      }
    }
  }
}
