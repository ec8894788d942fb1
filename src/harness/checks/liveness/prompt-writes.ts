/**
 * Records when each member served the mix's writes promptly. A write needs the member, the leader, a quorum and their
 * disks, so a prompt one shows that the host let all of them work at that moment, whatever stall was measured.
 */
import type { Operations } from "../../history/operations.ts";
import type { Span } from "../../metrics/intervals.ts";
import { classesOf } from "../../metrics/tally.ts";
import { WAIVER_LIMITS } from "../../policy/waivers.ts";
import { WRITES } from "./stalls.ts";

const SLOTS_PER_DEADLINE = 20;
/** The shapes that cost no more than a write. A scan or a new connection may be all that a slow host fails. */
const SINGLE_KEY_SHAPES: readonly string[] = [...WRITES, "get-linearizable", "get-serializable"];

/** The writes of one shape to one member that were due in one slot of time. */
export interface PromptSlot {
  readonly member: string;
  readonly shape: string;
  readonly index: number;
  areAllPrompt: boolean;
}

/** Whether a success was so far from the deadline that the same delay cannot have timed out a similar request. */
export function isPrompt(latencyNs: number, deadlineNs: number): boolean {
  return latencyNs <= deadlineNs * WAIVER_LIMITS.promptShare;
}

export class PromptWrites {
  readonly #slotNs: number;
  readonly #byIndex = new Map<number, PromptSlot[]>();

  constructor(operations: Operations, deadlineNs: number, carried: readonly PromptSlot[] = []) {
    this.#slotNs = deadlineNs / SLOTS_PER_DEADLINE;
    for (const slot of carried) this.#add({ ...slot });
    const classOf = classesOf(operations);
    for (let row = 0; row < operations.length; row++) {
      const shape = classOf(row);
      if (!WRITES.includes(shape)) continue;
      const intendedNs = operations.intendedNs.get(row);
      this.#add({
        member: operations.texts.members.text(operations.member.get(row)),
        shape,
        index: this.#indexOf(intendedNs),
        areAllPrompt: operations.isOk(row) && isPrompt(operations.endNs.get(row) - intendedNs, deadlineNs),
      });
    }
  }

  /** The slots that a request from this time on can need. */
  since(atNs: number): readonly PromptSlot[] {
    return [...this.#byIndex].flatMap(([index, slots]) => (index >= this.#indexOf(atNs) ? slots : []));
  }

  /**
   * Whether a slow host cannot be why a request of this shape waited in vain: its member got writes of other shapes in
   * both halves of the wait, and served every one of them promptly.
   */
  refutesSlowHost({ member, shape }: Pick<PromptSlot, "member" | "shape">, wait: Span): boolean {
    if (!SINGLE_KEY_SHAPES.includes(shape)) return false;
    const first = this.#indexOf(wait.startNs);
    const last = this.#indexOf(wait.endNs);
    const served: number[] = [];
    for (let index = first; index <= last; index++) {
      const others = this.#byIndex.get(index)?.filter((slot) => slot.member === member && slot.shape !== shape) ?? [];
      if (others.some(({ areAllPrompt }) => !areAllPrompt)) return false;
      // The writes of the outer slots may have been due before or after the wait.
      if (others.length > 0 && index > first && index < last) served.push(index);
    }
    const middle = (first + last) / 2;
    return served.some((index) => index < middle) && served.some((index) => index >= middle);
  }

  #indexOf(atNs: number): number {
    return Math.floor(atNs / this.#slotNs);
  }

  #add(added: PromptSlot): void {
    const slots = this.#byIndex.get(added.index) ?? [];
    const earlier = slots.find(({ member, shape }) => member === added.member && shape === added.shape);
    if (earlier === undefined) this.#byIndex.set(added.index, [...slots, added]);
    else earlier.areAllPrompt &&= added.areAllPrompt;
  }
}
