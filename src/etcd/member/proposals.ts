/** Writes on their way through the log: each is answered once, when its entry is applied here or when its time is up. */
import { assert } from "../../base/assert.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { MemberId, Term } from "../../base/ids.ts";
import { InternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import type { Outcome } from "../apply/applier.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { ANONYMOUS, type Caller, ENTRY_MAX_BYTES } from "../model.ts";

/** `header`: who asks, if anybody. */
export type Command = Partial<Omit<InternalRaftRequest, "id" | "header">> & { readonly header?: Caller };
export type ProposalCallback = (outcome: Outcome) => void;

interface Pending {
  readonly id: number;
  readonly data: Uint8Array;
  readonly callback: ProposalCallback;
  readonly startedMs: number;
  /** Not null: for this member as the leader of that term, or nobody. */
  readonly term: Term | null;
  /** False while no leader takes it: nobody but this member knows of it. */
  isSubmitted: boolean;
}

export interface ProposalLimits {
  readonly requestMaxBytes: number;
  readonly timeoutMs: number;
}

/** What is known of the cluster when a proposal's time is up. */
export interface Disruptions {
  readonly leaderChangedMs: number;
  readonly connectionLostMs: number;
}

/** Spread, not `create`: looking up forty fields that are not given costs more than all else here. */
const NO_COMMAND: InternalRaftRequest = InternalRaftRequest.create();
const PENDING_MAX = 20_000;
const PENDING_MAX_BYTES = 256 * 1024 * 1024;
const TIME_BITS = 40;
const COUNTER_BITS = 8n;
const SUFFIX_BITS = 48n;

export class Proposals {
  readonly #limits: ProposalLimits;
  readonly #prefix: bigint;
  /** In order of start, so also of deadline. */
  readonly #pending = new Map<number, Pending>();
  #pendingBytes = 0;
  #lastId: number;
  #failedTotal = 0;

  /**
   * Request ids are etcd's: 16 low bits of the member, 40 of the milliseconds at its start, 8 to count on from, so that none
   * comes twice, over restarts too.
   */
  constructor(member: MemberId, startMs: number, limits: ProposalLimits) {
    this.#limits = limits;
    this.#prefix = BigInt.asUintN(16, member);
    this.#lastId = Number(BigInt.asUintN(TIME_BITS, BigInt(Math.floor(startMs))) << COUNTER_BITS);
  }

  get size(): number {
    return this.#pending.size;
  }

  get failedTotal(): number {
    return this.#failedTotal;
  }

  /** An id as a request would get it, which none gets then. */
  newId(): bigint {
    this.#lastId++;
    return (this.#prefix << SUFFIX_BITS) | BigInt(this.#lastId);
  }

  /** Takes a command in; what it returns goes to the raft core. Answers at once, and returns null, when there is no room. */
  add(
    command: Command,
    nowMs: number,
    callback: ProposalCallback,
    term: Term | null = null,
  ): { readonly id: number; readonly data: Uint8Array } | null {
    if (this.#pending.size >= PENDING_MAX || this.#pendingBytes >= PENDING_MAX_BYTES) {
      this.#fail(callback, ETCD_ERRORS.tooManyRequests);
      return null;
    }
    const id = this.#lastId + 1;
    const { username, authRevision } = command.header ?? ANONYMOUS;
    const header = { id: (this.#prefix << SUFFIX_BITS) | BigInt(id), username, authRevision };
    const data = InternalRaftRequest.encode({ ...NO_COMMAND, ...command, header });
    if (data.length > Math.min(this.#limits.requestMaxBytes, ENTRY_MAX_BYTES)) {
      this.#fail(callback, ETCD_ERRORS.requestTooLarge);
      return null;
    }
    this.#lastId = id;
    this.#pending.set(id, { id, data, callback, startedMs: nowMs, term, isSubmitted: true });
    this.#pendingBytes += data.length;
    return { id, data };
  }

  /** Whether this entry was proposed here, since the last start, and still waits. */
  isAwaited(requestId: bigint, data: Uint8Array): boolean {
    return this.#find(requestId, data) !== null;
  }

  /** An entry was applied: answers it if it is awaited. */
  applied(requestId: bigint, data: Uint8Array, outcome: Outcome): void {
    const pending = this.#find(requestId, data);
    if (pending !== null) this.#takeKnown(pending.id).callback(outcome);
  }

  /** Another member may share the 16 bits of this one's id, and so its request ids: only the bytes tell whose entry it is. */
  #find(requestId: bigint, data: Uint8Array): Pending | null {
    if (requestId >> SUFFIX_BITS !== this.#prefix) return null;
    const pending = this.#pending.get(Number(BigInt.asUintN(Number(SUFFIX_BITS), requestId)));
    return pending !== undefined && equalBytes(pending.data, data) ? pending : null;
  }

  /** The core found nobody to take it. A leader that refuses is full; without one it waits for the next, unless it was for one term. */
  dropped(id: number, isLeaderFull: boolean): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    pending.isSubmitted = false;
    if (pending.term !== null) this.#fail(this.#takeKnown(id).callback, ETCD_ERRORS.notLeader);
    else if (isLeaderFull) this.#fail(this.#takeKnown(id).callback, ETCD_ERRORS.tooManyRequests);
  }

  /** There is a leader: what waited for one goes to the core again. */
  takeWaiting(): readonly { readonly id: number; readonly data: Uint8Array }[] {
    const waiting = [...this.#pending.values()].filter((pending) => !pending.isSubmitted);
    for (const pending of waiting) pending.isSubmitted = true;
    return waiting;
  }

  /** Answers those whose time is up. Unless nobody ever took it, a proposal may still be applied: the texts do not say no. */
  expire(nowMs: number, disruptions: Disruptions): void {
    for (const { id, startedMs, isSubmitted } of this.#pending.values()) {
      if (nowMs - startedMs < this.#limits.timeoutMs) return;
      this.#fail(this.#takeKnown(id).callback, timeoutError(startedMs, isSubmitted, disruptions));
    }
  }

  stop(): void {
    for (const id of [...this.#pending.keys()]) this.#fail(this.#takeKnown(id).callback, ETCD_ERRORS.stopped);
  }

  #fail(callback: ProposalCallback, error: EtcdError): void {
    this.#failedTotal++;
    callback({ kind: "refused", error });
  }

  #take(id: number): Pending | null {
    const pending = this.#pending.get(id);
    if (pending === undefined) return null;
    this.#pending.delete(id);
    this.#pendingBytes -= pending.data.length;
    return pending;
  }

  #takeKnown(id: number): Pending {
    const pending = this.#take(id);
    assert(pending !== null, "a proposal that is answered was pending", { id });
    return pending;
  }
}

function timeoutError(startedMs: number, isSubmitted: boolean, disruptions: Disruptions): EtcdError {
  if (!isSubmitted) return ETCD_ERRORS.noLeader;
  if (disruptions.leaderChangedMs >= startedMs) return ETCD_ERRORS.timeoutLeaderFailed;
  return disruptions.connectionLostMs >= startedMs ? ETCD_ERRORS.timeoutConnectionLost : ETCD_ERRORS.timeout;
}
