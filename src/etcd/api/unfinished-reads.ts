/**
 * Paces the sliced reads of a member by its memory budget. They run side by side while their responses fit into its
 * first half. Beyond that the oldest runs next, so that they finish one by one, as fast as clients take the earlier
 * responses.
 *
 * Smaller reads, such as the pages of a list, overtake that queue within a reserve. They never starve the oldest read:
 * the reserve alone cannot make the budget tight, and once that read has had room, it is not stopped again. A read that
 * waits holds no memory (see `SliceGate`).
 */
import type { MemoryBudget } from "../../grpc/memory-budget.ts";

/** The share of the budget for reads that overtake, from their first slice until their response is sent. */
const RESERVE_SHARE = 1 / 4;
/** The most that one read may take of the free reserve. Slow clients thus always leave room for a smaller read. */
const FREE_RESERVE_SHARE = 1 / 3;

type State = "waiting" | "running" | "overtaking";

interface Read {
  state: State;
  /** What the read holds, or needs if it is waiting. */
  bytes: number;
  /** True once the read has waited for the budget as the oldest. It then runs to its end. */
  isAdmitted: boolean;
  /** Ends the read's current wait, if it has one. */
  wake(): void;
}

export class UnfinishedReads {
  readonly #memory: MemoryBudget;
  /** The reads by their calls, oldest first. */
  readonly #reads = new Map<object, Read>();
  /** The reads that have overtaken, and whose responses are not sent yet. */
  readonly #unsent = new Map<object, Read>();
  readonly #bytes: Record<State, number> = { waiting: 0, running: 0, overtaking: 0 };
  /** The read that last had to wait although it was the oldest. */
  #nextAdmitted: Read | null = null;

  constructor(memory: MemoryBudget) {
    this.#memory = memory;
  }

  /** The `SliceGate` of the read of `call`, which must be removed when the call ends. */
  gate(call: object, bytes: number): Promise<void> | null {
    const read = this.#reads.get(call) ?? { state: "waiting", bytes: 0, isAdmitted: false, wake() {} };
    this.#reads.set(call, read);
    const wasWaiting = read.state === "waiting";
    if (this.#place(read, bytes)) return null;
    return new Promise((resolve) => {
      read.wake = resolve;
      if (!wasWaiting) this.#wakeWaiting();
    });
  }

  /** Call this when the read has built its response, which the budget counts from now on. */
  finish(call: object): void {
    const read = this.#reads.get(call);
    if (read?.state !== "overtaking") {
      this.remove(call);
      return;
    }
    this.#reads.delete(call);
    this.#unsent.set(call, read);
    this.#wakeWaiting();
  }

  /** Forgets a call that has sent its response or was cancelled. */
  remove(call: object): void {
    const read = this.#reads.get(call) ?? this.#unsent.get(call);
    if (read === undefined) return;
    this.#reads.delete(call);
    this.#unsent.delete(call);
    this.#bytes[read.state] -= read.bytes;
    read.wake();
    this.#wakeWaiting();
  }

  get #oldest(): Read | undefined {
    return this.#reads.values().next().value;
  }

  readonly #wakeWaiting = (): void => {
    for (const read of this.#reads.values()) if (read.state === "waiting" && this.#place(read, read.bytes)) read.wake();
  };

  /** Decides the state of a read that needs `bytes`, and returns whether it may go on. */
  #place(read: Read, bytes: number): boolean {
    this.#bytes[read.state] -= read.bytes;
    read.bytes = bytes;
    read.state = this.#stateFor(read);
    this.#bytes[read.state] += bytes;
    if (read.state !== "waiting") return true;
    if (read === this.#oldest) {
      this.#nextAdmitted = read;
      this.#memory.whenRoom(this.#admit);
      // Room beside a large response does not admit the read, which must stop again if it outgrows that room.
      this.#memory.whenRoomFor(this.#bytes.running + bytes, this.#wakeWaiting);
    }
    return false;
  }

  /** The totals must not include `read`. */
  #stateFor(read: Read): State {
    const memory = this.#memory;
    const { running, overtaking } = this.#bytes;
    const total = running + read.bytes;
    // A count is sliced for the keys that it scans. It holds no more than a read that is never queued.
    const fits = memory.isSmall(read.bytes) ? total <= memory.limitBytes / 2 : memory.hasRoomFor(total);
    if (fits || read.isAdmitted || (read === this.#oldest && !memory.isTight)) return "running";
    const freeBytes = memory.limitBytes * RESERVE_SHARE - overtaking;
    return read.bytes <= freeBytes * FREE_RESERVE_SHARE ? "overtaking" : "waiting";
  }

  /** The read may be running already, because the end of a call wakes it before the budget reports the room. */
  readonly #admit = (): void => {
    if (this.#nextAdmitted !== null) this.#nextAdmitted.isAdmitted = true;
    this.#wakeWaiting();
  };
}
