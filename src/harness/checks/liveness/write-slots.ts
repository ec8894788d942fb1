/**
 * Reduces a run's writes to what the floor needs: for each tenth of a second, whether any member acknowledged one, and
 * otherwise which were sent. The slots are the same however the history is cut into epochs.
 */
import { getOrAdd } from "../../../base/get-or-add.ts";
import type { Operations } from "../../history/operations.ts";
import type { Span } from "../../metrics/intervals.ts";
import { classesOf } from "../../metrics/tally.ts";
import { type AccountEntry, demandsOf, MIX, needsSpace } from "../../model/account.ts";
import { classifyError, isCompacted, isRefusal } from "../../model/etcd-errors.ts";
import { CANCELLED_REASON, DEADLINE_REASON } from "../../model/history.ts";

const SLOT_NS = 100e6;

/** Writes that failed, or that succeeded only in a later slot. */
export interface Writes extends Pick<AccountEntry, "workload" | "shape" | "member"> {
  readonly needsSpace: boolean;
  /** A late success counts as a timeout, so that a long deadline hides no outage. */
  readonly reason: string;
  count: number;
  /** When the last of them ended. */
  endNs: number;
}

export interface WriteSlot {
  readonly startNs: number;
  /** Set if a write was acknowledged. `queued`: one took over half the deadline. */
  acknowledged?: "promptly" | "queued";
  /** The writes sent since the start of the previous slot. Absent if one was acknowledged. */
  sent?: Writes[];
}

/** Adds a segment's writes to copies of the `carried` slots. Returns the slots that have any, sorted by time. */
export function writeSlots(
  operations: Operations,
  account: readonly AccountEntry[],
  carried: readonly WriteSlot[],
  deadlineNs: number,
): readonly WriteSlot[] {
  const slots = new Slots(carried, deadlineNs);
  const classOf = classesOf(operations);
  for (let row = 0; row < operations.length; row++) {
    const shape = classOf(row);
    if (!isWrite(shape)) continue;
    const member = operations.texts.members.text(operations.member.get(row));
    const startNs = operations.startNs.get(row);
    const endNs = operations.endNs.get(row);
    const error = operations.isOk(row) ? null : operations.reason(row);
    // A store finds that the revision is compacted when it applies the committed transaction.
    const isCommitted = error === null || (shape === "look-back" && isCompacted(error));
    slots.add({ workload: MIX, shape, member, count: 1, startNs, endNs }, isCommitted ? null : error);
  }
  for (const entry of account) {
    const { shape, outcome, reason = "" } = entry;
    if (!isWrite(shape) || outcome === "not-sent" || outcome === "expected") continue;
    slots.add(entry, outcome === "ok" ? null : reason);
  }
  return slots.sorted();
}

class Slots {
  readonly #byStart: Map<number, WriteSlot>;
  readonly #deadlineNs: number;

  constructor(carried: readonly WriteSlot[], deadlineNs: number) {
    this.#byStart = new Map(structuredClone(carried).map((slot) => [slot.startNs, slot]));
    this.#deadlineNs = deadlineNs;
  }

  add(writes: Omit<AccountEntry, "outcome">, error: string | null): void {
    const { workload, shape, member, count, startNs, endNs } = writes;
    if (error === null) this.#acknowledge(writes);
    // Writes belong to the next slot, or the first ones of an outage would vanish with the last success.
    const nextNs = slotStartOf(startNs) + SLOT_NS;
    if (error === null && slotStartOf(endNs) <= nextNs) return;
    const slot = this.#at(nextNs);
    if (slot.acknowledged !== undefined) return;

    const reason = error === null || error === CANCELLED_REASON ? DEADLINE_REASON : error;
    const added = {
      workload,
      shape,
      member,
      needsSpace: needsSpace(writes),
      reason,
      count,
      endNs: Math.max(endNs, nextNs),
    };
    slot.sent ??= [];
    const alike = slot.sent.find((other) => areAlike(other, added));
    if (alike === undefined) slot.sent.push(added);
    else {
      alike.count += count;
      alike.endNs = Math.max(alike.endNs, endNs);
    }
  }

  sorted(): readonly WriteSlot[] {
    return [...this.#byStart.values()].sort((a, b) => a.startNs - b.startNs);
  }

  #acknowledge({ startNs, endNs }: Span): void {
    const slot = this.#at(slotStartOf(endNs));
    if (slot.acknowledged === undefined) delete slot.sent;
    if (endNs - startNs > this.#deadlineNs / 2) slot.acknowledged = "queued";
    else slot.acknowledged ??= "promptly";
  }

  #at(startNs: number): WriteSlot {
    return getOrAdd(this.#byStart, startNs, () => ({ startNs }));
  }
}

function slotStartOf(atNs: number): number {
  return Math.floor(atNs / SLOT_NS) * SLOT_NS;
}

/** Only a request that waits for nothing but its commit shows both when the store commits and when it does not. */
function isWrite(shape: string): boolean {
  return demandsOf(shape).waitsFor === "commit";
}

function areAlike(one: Writes, other: Writes): boolean {
  const fields = ["workload", "shape", "member", "needsSpace"] as const;
  return fields.every((field) => one[field] === other[field]) && isSameError(one.reason, other.reason);
}

/** The store supplies the texts, so only their classes are limited in number. */
function isSameError(one: string, other: string): boolean {
  return one === other || (classifyError(one) === classifyError(other) && isRefusal(one) === isRefusal(other));
}
