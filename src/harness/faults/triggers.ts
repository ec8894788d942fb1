/** The triggers that a fault can wait for with `after`. */
import type { RunEvent } from "../model/events.ts";
import { LEADER_CHANGE, SNAPSHOT } from "../model/plan.ts";

/** Turns the run's events into triggers: a leader change, a snapshot transfer, or the healing of a named fault. */
export class Triggers {
  readonly #waiting = new Set<{ readonly trigger: string; readonly fire: () => void }>();
  #hasLeader = false;

  onEvent(event: RunEvent): void {
    const trigger = this.#triggerOf(event);
    for (const each of this.#waiting) if (each.trigger === trigger) each.fire();
  }

  /** Resolves when the trigger next fires, or when the signal aborts. */
  async next(trigger: string, signal: AbortSignal): Promise<void> {
    if (signal.aborted) return;
    const waiting = { trigger, fire: (): void => undefined };
    await new Promise<void>((resolve) => {
      waiting.fire = resolve;
      this.#waiting.add(waiting);
      signal.addEventListener("abort", () => resolve(), { once: true });
    });
    this.#waiting.delete(waiting);
  }

  #triggerOf(event: RunEvent): string | null {
    if (event.kind === "fault-healed") return event.fault;
    if (event.kind === "snapshot-sent") return SNAPSHOT;
    if (event.kind !== "leader") return null;
    // The run's first leader is not a leader change.
    const isChange = this.#hasLeader;
    this.#hasLeader = true;
    return isChange ? LEADER_CHANGE : null;
  }
}
