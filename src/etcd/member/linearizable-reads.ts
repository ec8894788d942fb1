/**
 * Linearizable reads (docs/internals/decisions.md, D4). Reads that arrive in one turn share a ReadIndex round, and
 * rounds overlap. A read runs once this member has applied its round's index. A round that could not be confirmed is
 * retried, which is safe for reads.
 */
import { assert } from "../../base/assert.ts";
import type { LogIndex } from "../../base/ids.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import type { MemberMutationPoints } from "./mutation-points.ts";

/** Called with null when the read may run, or with the error that failed it. */
export type ReadCallback = (error: EtcdError | null) => void;

/**
 * What must be applied before a read runs:
 * - barrier: every committed entry.
 * - client: the entries whose effects a client may have seen.
 * - leadership: the entries of earlier terms. The other committed ones need only be queued for apply.
 */
export type ReadKind = "barrier" | "client" | "leadership";

interface Waiting {
  readonly callback: ReadCallback;
  readonly deadlineMs: number;
  readonly kind: ReadKind;
}

interface Round {
  readonly id: number;
  reads: readonly Waiting[];
}

interface Confirmed {
  readonly index: LogIndex;
  readonly reads: readonly Waiting[];
}

const WAITING_MAX = 50_000;
/** Maximum number of ReadIndex rounds in flight. Further reads queue until a round completes. */
const ROUNDS_MAX = 16;

export class LinearizableReads {
  readonly #timeoutMs: number;
  readonly #mutationPoints: MemberMutationPoints;
  /** Reads waiting for the next ReadIndex round. Every list of reads in this class is in deadline order. */
  #queued: Waiting[] = [];
  /** ReadIndex rounds in flight, by ascending id. */
  #rounds: Round[] = [];
  #newestRound = 0;
  #confirmed: Confirmed[] = [];
  #size = 0;
  /** Set when a ReadIndex round was dropped: the retry waits for the next tick, to avoid a busy loop. */
  #isBackingOff = false;

  constructor(timeoutMs: number, mutationPoints: MemberMutationPoints) {
    this.#timeoutMs = timeoutMs;
    this.#mutationPoints = mutationPoints;
  }

  get size(): number {
    return this.#size;
  }

  add(nowMs: number, callback: ReadCallback, kind: ReadKind = "barrier"): void {
    if (this.#size >= WAITING_MAX) {
      callback(ETCD_ERRORS.tooManyRequests);
      return;
    }
    this.#size++;
    this.#queued.push({ callback, deadlineMs: nowMs + this.#timeoutMs, kind });
  }

  /**
   * Starts a round for the queued reads and returns its id, or null if none is due. Call only while a leader is known.
   */
  begin(): number | null {
    if (this.#rounds.length >= ROUNDS_MAX || this.#queued.length === 0 || this.#isBackingOff) return null;
    this.#newestRound++;
    this.#rounds.push({ id: this.#newestRound, reads: this.#queued });
    this.#queued = [];
    return this.#newestRound;
  }

  confirmed(id: number, index: LogIndex): void {
    const round = this.#takeRound(id);
    this.#confirmed.push({ index, reads: round });
  }

  dropped(id: number): void {
    // Several rounds can be dropped at once, oldest first, so restore the deadline order.
    this.#queued = [...this.#takeRound(id), ...this.#queued].sort((a, b) => a.deadlineMs - b.deadlineMs);
    this.#isBackingOff = true;
  }

  /** Runs the reads whose index is applied. */
  applied(index: LogIndex): void {
    while (this.#confirmed.length > 0 && this.#mutationPoints.mayRead((this.#confirmed[0] as Confirmed).index, index))
      this.#complete((this.#confirmed.shift() as Confirmed).reads, null);
  }

  /** Runs the confirmed reads of one kind whose index is at most `upTo`, before that index is applied. */
  release(kind: ReadKind, upTo: number = Number.POSITIVE_INFINITY): void {
    const isDue = (index: LogIndex, read: Waiting): boolean => read.kind === kind && index <= upTo;
    const released = this.#confirmed.flatMap(({ index, reads }) => reads.filter((read) => isDue(index, read)));
    if (released.length === 0) return;
    this.#confirmed = this.#confirmed
      .map(({ index, reads }) => ({ index, reads: reads.filter((read) => !isDue(index, read)) }))
      .filter(({ reads }) => reads.length > 0);
    this.#complete(released, null);
  }

  /** Lets dropped reads start a new round. Called on every tick and when a leader is elected. */
  retry(): void {
    this.#isBackingOff = false;
  }

  expire(nowMs: number): void {
    const late: Waiting[] = [];
    const keep = (reads: readonly Waiting[]): readonly Waiting[] => {
      if (reads.length === 0 || (reads[0] as Waiting).deadlineMs > nowMs) return reads;
      const end = reads.findIndex((read) => read.deadlineMs > nowMs);
      late.push(...(end === -1 ? reads : reads.slice(0, end)));
      return end === -1 ? [] : reads.slice(end);
    };
    this.#confirmed = this.#confirmed.map(({ index, reads }) => ({ index, reads: keep(reads) }));
    for (const round of this.#rounds) round.reads = keep(round.reads);
    this.#queued = [...keep(this.#queued)];
    this.#complete(late, ETCD_ERRORS.timeout);
  }

  stop(): void {
    const all = [...[...this.#confirmed, ...this.#rounds].flatMap(({ reads }) => reads), ...this.#queued];
    this.#confirmed = [];
    this.#rounds = [];
    this.#queued = [];
    this.#complete(all, ETCD_ERRORS.stopped);
  }

  #takeRound(id: number): readonly Waiting[] {
    const round = this.#rounds.find((one) => one.id === id);
    assert(round !== undefined, "the core only completes rounds that are in flight", { id });
    this.#rounds = this.#rounds.filter((one) => one !== round);
    return round.reads;
  }

  #complete(reads: readonly Waiting[], error: EtcdError | null): void {
    this.#size -= reads.length;
    for (const read of reads) read.callback(error);
  }
}
