/**
 * Paces the large reads of a member by its memory budget. They run side by side while their partial responses fit.
 * Beyond that only the oldest runs, so that they finish one by one, as fast as clients take the earlier responses.
 */
import type { MemoryBudget } from "../../grpc/memory-budget.ts";

interface Read {
  bytes: number;
  /** True once the read has waited for the budget. It then runs to its end, so that it waits only once. */
  isAdmitted: boolean;
  /** Ends the read's current wait, if it has one. */
  wake(): void;
}

export class UnfinishedReads {
  readonly #memory: MemoryBudget;
  /** The reads by their calls, oldest first. */
  readonly #reads = new Map<object, Read>();
  #bytes = 0;

  constructor(memory: MemoryBudget) {
    this.#memory = memory;
  }

  /** The `SliceGate` of the read of `call`, which must be removed when it ends. */
  gate(call: object, bytes: number): Promise<void> | null {
    const read = this.#reads.get(call) ?? { bytes: 0, isAdmitted: false, wake() {} };
    this.#reads.set(call, read);
    this.#bytes += bytes - read.bytes;
    read.bytes = bytes;
    if (read.isAdmitted || this.#fits(read)) return null;
    const [oldest] = this.#reads.values();
    if (read === oldest && !this.#memory.isTight) return null;
    return new Promise((resolve) => {
      read.wake = resolve;
      if (read !== oldest) return;
      this.#memory.whenRoom(() => {
        read.isAdmitted = true;
        read.wake();
      });
    });
  }

  /** Forgets a read that has finished or was cancelled, and lets the others ask again. */
  remove(call: object): void {
    const read = this.#reads.get(call);
    if (read === undefined) return;
    this.#reads.delete(call);
    this.#bytes -= read.bytes;
    read.wake();
    const [oldest] = this.#reads.values();
    for (const other of this.#reads.values()) if (other === oldest || this.#fits(other)) other.wake();
  }

  /**
   * A count, or one page of a long list, is sliced for the keys that it scans, and holds little. Such a read need not
   * wait for the responses that other clients have yet to take.
   */
  #fits({ bytes }: Read): boolean {
    const memory = this.#memory;
    return memory.isSmall(bytes) ? this.#bytes <= memory.limitBytes / 2 : memory.hasRoomFor(this.#bytes);
  }
}
