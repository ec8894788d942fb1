/**
 * Tracks pending writes. Each completes exactly once: when its entry is applied locally, or when it fails or times out.
 */

import { assert } from "../../base/assert.ts";
import { equalBytes } from "../../base/bytes.ts";
import type { MemberId, Term } from "../../base/ids.ts";
import { InternalRaftRequest, writeInternalRaftRequest } from "../../proto/gen/etcdserverpb.ts";
import { Writer } from "../../proto/writer.ts";
import type { Outcome } from "../apply/applier.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { ANONYMOUS, type Caller, type DropReason, ENTRY_MAX_BYTES } from "../model.ts";

/** A request to replicate through the log. `header` identifies the authenticated caller, if any. */
export type Command = Partial<Omit<InternalRaftRequest, "id" | "header">> & { readonly header?: Caller };
export type ProposalCallback = (outcome: Outcome) => void;

interface Pending {
  readonly id: number;
  readonly data: Uint8Array;
  readonly callback: ProposalCallback;
  readonly startedMs: number;
  /** If not null, only this member may append the proposal, as leader of that term. */
  readonly term: Term | null;
  /** False while the proposal waits for a leader, in which case no other member has seen it. */
  isSubmitted: boolean;
}

export interface ProposalLimits {
  readonly requestMaxBytes: number;
  readonly timeoutMs: number;
}

/**
 * When the leader last changed and a peer connection was last lost. Selects the error for a proposal that times out.
 */
export interface Disruptions {
  readonly leaderChangedMs: number;
  readonly connectionLostMs: number;
}

/**
 * An empty command to spread from. Calling `create` per proposal would look up forty absent fields, which dominates the
 * cost.
 */
const NO_COMMAND: InternalRaftRequest = InternalRaftRequest.create();
/** Entries stay in the log for long. Among the blocks of responses, each could keep a whole block alive. */
const entryWriter = new Writer();
const PENDING_MAX = 20_000;
const PENDING_MAX_BYTES = 256 * 1024 * 1024;
const TIME_BITS = 40;
const COUNTER_BITS = 8n;
const SUFFIX_BITS = 48n;

export class Proposals {
  readonly #limits: ProposalLimits;
  readonly #prefix: bigint;
  /** Pending proposals by id, in start order and therefore in deadline order. */
  readonly #pending = new Map<number, Pending>();
  #pendingBytes = 0;
  #lastId: number;
  #failedTotal = 0;

  /**
   * Request ids have etcd's layout: the low 16 bits of the member id, 40 bits of the start time in milliseconds, and an
   * 8-bit counter that overflows into the time. They are unique across restarts.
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

  /** Reserves a request id for another use, such as a lease id. */
  newId(): bigint {
    this.#lastId++;
    return (this.#prefix << SUFFIX_BITS) | BigInt(this.#lastId);
  }

  /**
   * Registers a command and returns the proposal for the Raft core. Fails it at once and returns null if a limit is
   * exceeded.
   */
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
    entryWriter.reset();
    writeInternalRaftRequest(entryWriter, { ...NO_COMMAND, ...command, header });
    const data = entryWriter.take();
    if (data.length > Math.min(this.#limits.requestMaxBytes, ENTRY_MAX_BYTES)) {
      this.#fail(callback, ETCD_ERRORS.requestTooLarge);
      return null;
    }
    this.#lastId = id;
    this.#pending.set(id, { id, data, callback, startedMs: nowMs, term, isSubmitted: true });
    this.#pendingBytes += data.length;
    return { id, data };
  }

  /** Whether this entry was proposed by this process and is still pending. */
  isAwaited(requestId: bigint, data: Uint8Array): boolean {
    return this.#find(requestId, data) !== null;
  }

  /** Completes the pending proposal for an applied entry, if there is one. */
  applied(requestId: bigint, data: Uint8Array, outcome: Outcome): void {
    const pending = this.#find(requestId, data);
    if (pending !== null) this.#takeKnown(pending.id).callback(outcome);
  }

  /** Members that share the low 16 bits of their ids can issue the same request id, so the payload is compared too. */
  #find(requestId: bigint, data: Uint8Array): Pending | null {
    if (requestId >> SUFFIX_BITS !== this.#prefix) return null;
    const pending = this.#pending.get(Number(BigInt.asUintN(Number(SUFFIX_BITS), requestId)));
    return pending !== undefined && equalBytes(pending.data, data) ? pending : null;
  }

  /**
   * Handles a proposal that the core dropped. It fails if it was bound to a term or this member is a full leader;
   * otherwise it waits for a leader.
   */
  dropped(id: number, reason: DropReason): void {
    const pending = this.#pending.get(id);
    if (pending === undefined) return;
    pending.isSubmitted = false;
    if (pending.term !== null) this.#fail(this.#takeKnown(id).callback, ETCD_ERRORS.notLeader);
    else if (reason === "leader-full") this.#fail(this.#takeKnown(id).callback, ETCD_ERRORS.tooManyRequests);
  }

  /** Returns the proposals that were waiting for a leader, to be submitted to the core again. */
  takeWaiting(): readonly { readonly id: number; readonly data: Uint8Array }[] {
    const waiting = [...this.#pending.values()].filter((pending) => !pending.isSubmitted);
    for (const pending of waiting) pending.isSubmitted = true;
    return waiting;
  }

  /**
   * Fails proposals past their deadline. One that was submitted may still be applied, so it gets an indefinite timeout
   * error. The request with the id `applying` is spared: its entry is being applied, so its outcome will follow.
   */
  expire(nowMs: number, disruptions: Disruptions, applying: bigint | null = null): void {
    for (const { id, startedMs, isSubmitted } of this.#pending.values()) {
      if (nowMs - startedMs < this.#limits.timeoutMs) return;
      if (applying === ((this.#prefix << SUFFIX_BITS) | BigInt(id))) continue;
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
    assert(pending !== null, "a completed proposal was pending", { id });
    return pending;
  }
}

function timeoutError(startedMs: number, isSubmitted: boolean, disruptions: Disruptions): EtcdError {
  if (!isSubmitted) return ETCD_ERRORS.noLeader;
  if (disruptions.leaderChangedMs >= startedMs) return ETCD_ERRORS.timeoutLeaderFailed;
  return disruptions.connectionLostMs >= startedMs ? ETCD_ERRORS.timeoutConnectionLost : ETCD_ERRORS.timeout;
}
