/** Holds requests that arrive while the member is not serving, until it serves or they time out. */
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";

interface Waiting {
  readonly deadlineMs: number;
  readonly enter: (error: EtcdError | null) => void;
}

const WAITING_MAX = 50_000;

export class ReadyGate {
  #isOpen = false;
  /** Waiting requests, in deadline order. */
  #waiting: Waiting[] = [];

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Resolves with null when the gate opens. Call only while it is closed. */
  wait(deadlineMs: number): EtcdError | Promise<EtcdError | null> {
    if (this.#waiting.length >= WAITING_MAX) return ETCD_ERRORS.tooManyRequests;
    return new Promise((enter) => this.#waiting.push({ deadlineMs, enter }));
  }

  open(): void {
    this.#isOpen = true;
    this.#release(this.#waiting.splice(0), null);
  }

  close(): void {
    this.#isOpen = false;
  }

  expire(nowMs: number): void {
    if (this.#waiting.length === 0 || (this.#waiting[0] as Waiting).deadlineMs > nowMs) return;
    const end = this.#waiting.findIndex(({ deadlineMs }) => deadlineMs > nowMs);
    this.#release(this.#waiting.splice(0, end === -1 ? this.#waiting.length : end), ETCD_ERRORS.noLeader);
  }

  stop(): void {
    this.#isOpen = false;
    this.#release(this.#waiting.splice(0), ETCD_ERRORS.stopped);
  }

  #release(waiting: readonly Waiting[], error: EtcdError | null): void {
    for (const { enter } of waiting) enter(error);
  }
}
