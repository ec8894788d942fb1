/**
 * Routes lease requests (keep-alive, time-to-live) to the leader's lessor, local or remote. Requests that arrive while
 * a batch is in flight go with the next batch. If there is no leader, or it cannot respond yet, a request is retried
 * every tick until it times out, as in etcd.
 *
 * A renewal is in time if it reaches the lessor before the lease expires, so a slow batch must not hold it back. It
 * goes to the local lessor in the turn in which it arrives, and to a remote one by the next tick.
 */
import { assert } from "../../base/assert.ts";
import { CodecError } from "../../base/codec.ts";
import { type MemberId, NO_MEMBER } from "../../base/ids.ts";
import { type Answer, AnswerKind, Answers, type Question, Questions } from "../../proto/gen/leasepb.ts";
import type { MessageCodec } from "../../proto/wire.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { KNOBS } from "../knobs.ts";
import type { Lessor } from "./lessor.ts";

export interface ForwarderHost {
  readonly self: MemberId;
  nowMs(): number;
  /** The current leader, or 0 if unknown. */
  leader(): MemberId;
  /** Sends a request to a peer. Resolves with null on timeout; never rejects. */
  request(to: MemberId, request: Uint8Array, timeoutMs: number): Promise<Uint8Array | null>;
}

export interface ForwarderLimits {
  /** Timeout for a client's request, retries included. */
  readonly timeoutMs: number;
  /** Timeout for one batch sent to a peer. */
  readonly peerTimeoutMs: number;
  /** Requests per batch. Default and maximum: what peers accept. */
  readonly batchMax?: number;
}

/** A lease's remaining and granted TTL in whole seconds, and its keys if they were requested. */
export type TimeLeft = Pick<Answer, "ttl" | "grantedTtl" | "keys">;

interface PendingRequest {
  readonly question: Question;
  readonly deadlineMs: number;
  /** Resolves the client's request. Null once the request has completed. */
  settle: ((answer: Answer | EtcdError) => void) | null;
}

interface Batch {
  readonly leader: MemberId;
  readonly requests: readonly PendingRequest[];
}

/** A queue of lease requests that go to the leader in batches. */
class Lane {
  /** Requests for the next batch. Those in `retries` rejoin them at the next tick. */
  queued: PendingRequest[] = [];
  retries: PendingRequest[] = [];
  readonly inFlight = new Set<Batch>();
  /** Whether `queued` is about to go to the local lessor. */
  isGathering = false;
}

const WAITING_MAX = 50_000;
const BATCH_MAX = KNOBS.leaseBatch;
/** Maximum protobuf fields decoded per lease request in a peer's batch: twice the number a request has today. */
const QUESTION_FIELDS = 8;

export class LeaseForwarder {
  readonly #lessor: Lessor;
  readonly #host: ForwarderHost;
  readonly #limits: ForwarderLimits;
  /** All incomplete requests, in deadline order. */
  readonly #pending = new Set<PendingRequest>();
  /**
   * Two independent request queues. Requests for a lease's keys use the second: their responses may be large, and must
   * not delay renewals, and it has only one batch in flight.
   */
  readonly #lanes: readonly [Lane, Lane] = [new Lane(), new Lane()];
  #isStopped = false;

  constructor(lessor: Lessor, host: ForwarderHost, limits: ForwarderLimits) {
    this.#lessor = lessor;
    this.#host = host;
    this.#limits = limits;
  }

  /**
   * Renews a lease. Resolves with its granted TTL in seconds, which runs from some time after this call, or 0 if it
   * does not exist.
   */
  async renew(id: bigint): Promise<number | EtcdError> {
    const answer = await this.#enqueue({ id, renew: true, keys: false });
    if ("code" in answer) return answer;
    return answer.kind === AnswerKind.ALIVE ? answer.grantedTtl : 0;
  }

  /** Resolves with null if the lease does not exist. */
  async timeLeft(id: bigint, keys: boolean): Promise<TimeLeft | EtcdError | null> {
    const answer = await this.#enqueue({ id, renew: false, keys });
    return "code" in answer || answer.kind === AnswerKind.ALIVE ? answer : null;
  }

  /** Handles a batch forwarded by a peer. Resolves with the encoded responses, or null if the batch is malformed. */
  async handlePeerRequest(request: Uint8Array): Promise<Uint8Array | null> {
    const questions = tryDecode(Questions, request, QUESTION_FIELDS * BATCH_MAX)?.questions ?? null;
    if (questions === null || questions.length > BATCH_MAX) return null;
    return Answers.encode({ answers: await this.#lessor.handle(questions) });
  }

  tick(nowMs: number): void {
    for (const pending of this.#pending) {
      if (pending.deadlineMs > nowMs) break;
      this.#end(pending, this.#host.leader() === NO_MEMBER ? ETCD_ERRORS.noLeader : ETCD_ERRORS.timeout);
    }
    for (const lane of this.#lanes) this.#retry(lane);
  }

  #retry(lane: Lane): void {
    for (const batch of lane.inFlight) {
      if (batch.leader === this.#host.leader()) continue;
      // The leader has changed and the old one may never respond, so stop waiting for its batch and retry. A late
      // response is still valid.
      lane.inFlight.delete(batch);
      lane.retries.push(...batch.requests);
    }
    // Drop requests that timed out: an abandoned renewal would still keep its lease alive.
    lane.queued = [...lane.retries, ...lane.queued].filter(({ settle }) => settle !== null);
    lane.retries = [];
    this.#startBatch(lane, true);
  }

  /** Fails all pending and future requests with "server stopped". */
  stop(): void {
    this.#isStopped = true;
    for (const pending of this.#pending) this.#end(pending, ETCD_ERRORS.stopped);
    for (const lane of this.#lanes) {
      lane.queued = [];
      lane.retries = [];
    }
  }

  #enqueue(question: Question): Promise<Answer | EtcdError> {
    if (this.#isStopped) return Promise.resolve(ETCD_ERRORS.stopped);
    if (this.#pending.size >= WAITING_MAX) return Promise.resolve(ETCD_ERRORS.tooManyRequests);
    return new Promise((settle) => {
      const pending: PendingRequest = { question, deadlineMs: this.#host.nowMs() + this.#limits.timeoutMs, settle };
      this.#pending.add(pending);
      const lane = this.#lanes[question.keys ? 1 : 0];
      lane.queued.push(pending);
      if (this.#host.leader() !== this.#host.self) this.#startBatch(lane);
      else if (!lane.isGathering) void this.#gather(lane);
    });
  }

  /**
   * Lets the requests that arrived together share a batch. The first would otherwise start a quorum round on its own,
   * and the others would need a second one.
   */
  async #gather(lane: Lane): Promise<void> {
    lane.isGathering = true;
    await null;
    lane.isGathering = false;
    while (this.#startBatch(lane));
  }

  /** Returns whether a batch was started. */
  #startBatch(lane: Lane, isTick = false): boolean {
    const leader = this.#host.leader();
    const mayOverlap = lane === this.#lanes[0] && (isTick || leader === this.#host.self);
    if (lane.queued.length === 0 || (lane.inFlight.size > 0 && !mayOverlap) || leader === NO_MEMBER) return false;
    const batch = { leader, requests: lane.queued.splice(0, this.#limits.batchMax ?? BATCH_MAX) };
    lane.inFlight.add(batch);
    void this.#sendBatch(lane, batch);
    return true;
  }

  async #sendBatch(lane: Lane, batch: Batch): Promise<void> {
    const { questions, positions } = questionsOf(batch.requests);
    const answers = await this.#sendTo(batch.leader, questions);
    const isCurrent = lane.inFlight.delete(batch);
    for (const [i, pending] of batch.requests.entries()) {
      const answer = answers?.[positions[i] as number];
      if (answer !== undefined && answer.kind !== AnswerKind.AGAIN) this.#end(pending, answer);
      else if (isCurrent && pending.settle !== null) lane.retries.push(pending);
    }
    if (isCurrent) this.#startBatch(lane);
  }

  async #sendTo(leader: MemberId, questions: readonly Question[]): Promise<readonly Answer[] | null> {
    if (leader === this.#host.self) return this.#lessor.handle(questions);
    const reply = await this.#host.request(leader, Questions.encode({ questions }), this.#limits.peerTimeoutMs);
    const answers = reply === null ? null : (tryDecode(Answers, reply, reply.length)?.answers ?? null);
    return answers?.length === questions.length ? answers : null;
  }

  #end(pending: PendingRequest, answer: Answer | EtcdError): void {
    if (pending.settle === null) return;
    const { settle } = pending;
    pending.settle = null;
    assert(this.#pending.delete(pending), "an incomplete lease request is pending");
    settle(answer);
  }
}

/**
 * Returns a batch's wire requests, and each pending request's position among them. Requests for the keys of the same
 * lease are merged, so that the response holds no key twice.
 */
function questionsOf(requests: readonly PendingRequest[]): {
  questions: readonly Question[];
  positions: readonly number[];
} {
  const questions: Question[] = [];
  const listed = new Map<bigint, number>();
  const positions = requests.map(({ question }) => {
    if (!question.keys) return questions.push(question) - 1;
    const position = listed.get(question.id) ?? questions.push(question) - 1;
    listed.set(question.id, position);
    return position;
  });
  return { questions, positions };
}

/** Returns null if the bytes are malformed. */
function tryDecode<Message>(codec: MessageCodec<Message>, bytes: Uint8Array, fieldsMax: number): Message | null {
  try {
    return codec.decodeBounded(bytes, fieldsMax);
  } catch (error) {
    if (error instanceof CodecError) return null;
    throw error;
  }
}
