/**
 * Questions about leases (renew this one, how long has that one left), from clients of any member to the one member that counts
 * their time: this one or the leader elsewhere. What gathers while one batch is under way goes with the next; what finds no leader, or
 * one that cannot tell yet, is asked again with the next tick until its time is up, as etcd does.
 */
import { assert } from "../../base/assert.ts";
import { CodecError } from "../../base/codec.ts";
import { type MemberId, NO_MEMBER } from "../../base/ids.ts";
import { type Answer, AnswerKind, Answers, type Question, Questions } from "../../proto/gen/leasepb.ts";
import type { MessageCodec } from "../../proto/wire.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import type { Lessor } from "./lessor.ts";

export interface ForwarderHost {
  readonly self: MemberId;
  nowMs(): number;
  /** 0 when unknown. */
  leader(): MemberId;
  /** A question to a peer; null when there is no answer in time. Never rejects. */
  request(to: MemberId, request: Uint8Array, timeoutMs: number): Promise<Uint8Array | null>;
}

export interface ForwarderLimits {
  /** How long a client's question may take. */
  readonly timeoutMs: number;
  /** How long a peer may take to answer one batch. */
  readonly peerTimeoutMs: number;
}

/** What is left of a lease, in whole seconds, and the keys attached if they were asked for. */
export type TimeLeft = Pick<Answer, "ttl" | "grantedTtl" | "keys">;

interface PendingRequest {
  readonly question: Question;
  readonly deadlineMs: number;
  /** Null once it is over. */
  settle: ((answer: Answer | EtcdError) => void) | null;
}

interface Batch {
  readonly leader: MemberId;
  readonly requests: readonly PendingRequest[];
}

/** Requests that go to the leader one batch at a time. */
class Lane {
  /** To be asked, and to be asked again with the next tick. */
  queued: PendingRequest[] = [];
  retries: PendingRequest[] = [];
  batch: Batch | null = null;
}

const WAITING_MAX = 50_000;
const BATCH_MAX = 1_000;
/** Fields per question that are decoded: twice what one has today. */
const QUESTION_FIELDS = 8;

export class LeaseForwarder {
  readonly #lessor: Lessor;
  readonly #host: ForwarderHost;
  readonly #limits: ForwarderLimits;
  /** All that are not over, in order of deadline. */
  readonly #pending = new Set<PendingRequest>();
  /** Requests for a lease's keys take the second lane: their answers may be large, and must not delay renewals. */
  readonly #lanes: readonly [Lane, Lane] = [new Lane(), new Lane()];
  #isStopped = false;

  constructor(lessor: Lessor, host: ForwarderHost, limits: ForwarderLimits) {
    this.#lessor = lessor;
    this.#host = host;
    this.#limits = limits;
  }

  /** Keeps a lease alive: the seconds it was granted for, from a moment after this call on; 0: there is no such lease. */
  async renew(id: bigint): Promise<number | EtcdError> {
    const answer = await this.#enqueue({ id, renew: true, keys: false });
    if ("code" in answer) return answer;
    return answer.kind === AnswerKind.ALIVE ? answer.grantedTtl : 0;
  }

  /** Null: there is no such lease. */
  async timeLeft(id: bigint, keys: boolean): Promise<TimeLeft | EtcdError | null> {
    const answer = await this.#enqueue({ id, renew: false, keys });
    return "code" in answer || answer.kind === AnswerKind.ALIVE ? answer : null;
  }

  /** A peer's batch: its answers, or null for what is none. */
  async handlePeerRequest(request: Uint8Array): Promise<Uint8Array | null> {
    const questions = tryDecode(Questions, request, QUESTION_FIELDS * BATCH_MAX)?.questions ?? null;
    if (questions === null || questions.length > BATCH_MAX) return null;
    return Answers.encode({ answers: await this.#lessor.handle(questions) });
  }

  tick(nowMs: number): void {
    for (const ask of this.#pending) {
      if (ask.deadlineMs > nowMs) break;
      this.#end(ask, this.#host.leader() === NO_MEMBER ? ETCD_ERRORS.noLeader : ETCD_ERRORS.timeout);
    }
    for (const lane of this.#lanes) this.#retry(lane);
  }

  #retry(lane: Lane): void {
    const { batch } = lane;
    if (batch !== null && batch.leader !== this.#host.leader()) {
      // It may never answer; if it does, what it says holds all the same.
      lane.batch = null;
      lane.retries.push(...batch.requests);
    }
    // Whose time was up is asked no more: a renewal that nobody waits for would still keep its lease.
    lane.queued = [...lane.retries, ...lane.queued].filter(({ settle }) => settle !== null);
    lane.retries = [];
    this.#startBatch(lane);
  }

  /** Answers all there are and all that come with "server stopped". */
  stop(): void {
    this.#isStopped = true;
    for (const ask of this.#pending) this.#end(ask, ETCD_ERRORS.stopped);
    for (const lane of this.#lanes) {
      lane.queued = [];
      lane.retries = [];
    }
  }

  #enqueue(question: Question): Promise<Answer | EtcdError> {
    if (this.#isStopped) return Promise.resolve(ETCD_ERRORS.stopped);
    if (this.#pending.size >= WAITING_MAX) return Promise.resolve(ETCD_ERRORS.tooManyRequests);
    return new Promise((settle) => {
      const ask: PendingRequest = { question, deadlineMs: this.#host.nowMs() + this.#limits.timeoutMs, settle };
      this.#pending.add(ask);
      const lane = this.#lanes[question.keys ? 1 : 0];
      lane.queued.push(ask);
      this.#startBatch(lane);
    });
  }

  #startBatch(lane: Lane): void {
    const leader = this.#host.leader();
    if (lane.queued.length === 0 || lane.batch !== null || leader === NO_MEMBER) return;
    lane.batch = { leader, requests: lane.queued.splice(0, BATCH_MAX) };
    void this.#sendBatch(lane, lane.batch);
  }

  async #sendBatch(lane: Lane, batch: Batch): Promise<void> {
    const { questions, positions } = questionsOf(batch.requests);
    const answers = await this.#sendTo(batch.leader, questions);
    const isCurrent = lane.batch === batch;
    if (isCurrent) lane.batch = null;
    for (const [i, ask] of batch.requests.entries()) {
      const answer = answers?.[positions[i] as number];
      if (answer !== undefined && answer.kind !== AnswerKind.AGAIN) this.#end(ask, answer);
      else if (isCurrent && ask.settle !== null) lane.retries.push(ask);
    }
    if (isCurrent) this.#startBatch(lane);
  }

  async #sendTo(leader: MemberId, questions: readonly Question[]): Promise<readonly Answer[] | null> {
    if (leader === this.#host.self) return this.#lessor.handle(questions);
    const reply = await this.#host.request(leader, Questions.encode({ questions }), this.#limits.peerTimeoutMs);
    const answers = reply === null ? null : (tryDecode(Answers, reply, reply.length)?.answers ?? null);
    return answers?.length === questions.length ? answers : null;
  }

  #end(ask: PendingRequest, answer: Answer | EtcdError): void {
    if (ask.settle === null) return;
    const { settle } = ask;
    ask.settle = null;
    assert(this.#pending.delete(ask), "a question that is not over is among those that wait");
    settle(answer);
  }
}

/**
 * A batch's questions, and for each ask the position of its own. Asks for the keys of one lease share a question, so a
 * batch's answers hold no key twice.
 */
function questionsOf(asks: readonly PendingRequest[]): {
  questions: readonly Question[];
  positions: readonly number[];
} {
  const questions: Question[] = [];
  const listed = new Map<bigint, number>();
  const positions = asks.map(({ question }) => {
    if (!question.keys) return questions.push(question) - 1;
    const position = listed.get(question.id) ?? questions.push(question) - 1;
    listed.set(question.id, position);
    return position;
  });
  return { questions, positions };
}

/** Null for bytes that are no such message. */
function tryDecode<Message>(codec: MessageCodec<Message>, bytes: Uint8Array, fieldsMax: number): Message | null {
  try {
    return codec.decodeBounded(bytes, fieldsMax);
  } catch (error) {
    if (error instanceof CodecError) return null;
    throw error;
  }
}
