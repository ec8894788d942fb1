/**
 * The ReadIndex protocol for linearizable reads (docs/internals/decisions.md, D4; Raft dissertation, section 6.4), on
 * both leader and follower.
 */
import { assert } from "../../base/assert.ts";
import { type LogIndex, type MemberId, NO_MEMBER } from "../../base/ids.ts";
import type { Message } from "../model.ts";
import type { RaftState } from "./state.ts";

type ReadRequest = Extract<Message, { readonly kind: "read-index" }>;
type ReadResponse = Extract<Message, { readonly kind: "read-index-response" }>;

/** A pending read: a local one if `origin` is this member, otherwise a follower's request. */
interface Reader {
  readonly origin: MemberId;
  readonly id: number;
}

interface Round {
  readonly number: number;
  /** The commit index when the round began: at or beyond every write acknowledged before it. */
  readonly index: LogIndex;
  readonly readers: readonly Reader[];
}

interface Forwarded {
  readonly id: number;
  readonly reads: readonly number[];
}

/**
 * Maximum number of ReadIndex rounds, or follower requests, in flight. At the limit, new reads wait about 1/16 of a
 * round trip and share the next round.
 */
const IN_FLIGHT_MAX = 16;

/**
 * Reads that arrive in one turn share a round. The leader notes its commit index; once a majority has acknowledged a
 * heartbeat with that round's number or a later one, it knows that it was still leader when the round began. Rounds
 * overlap, so a read takes one round trip regardless of earlier reads.
 *
 * A follower requests the index from its leader, at most once per turn. The request proves as much as a heartbeat
 * response: its sender had not voted for a later leader when the reads arrived. So if the two form a majority, the
 * leader responds at once.
 */
export class ReadIndex {
  readonly #state: RaftState;
  readonly #repeatTicks: number;
  #gathering: Reader[] = [];
  /** Rounds in flight, oldest first, like the requests in `#forwarded`. */
  #rounds: Round[] = [];
  #newestRound = 0;
  /** The newest round that each peer has acknowledged. */
  readonly #answered = new Map<MemberId, number>();
  #forwarded: Forwarded[] = [];
  /** Ticks spent waiting since the leader's last response. */
  #ticks = 0;
  #sequence: number;

  constructor(state: RaftState, repeatTicks: number, firstSequence: number) {
    assert(repeatTicks >= 1, "the resend interval is at least one tick", { repeatTicks });
    this.#state = state;
    this.#repeatTicks = repeatTicks;
    this.#sequence = firstSequence;
  }

  /** The round number for heartbeats to carry: the newest in flight, or 0 if there is none. */
  get roundInFlight(): number {
    return this.#rounds.at(-1)?.number ?? 0;
  }

  /** Queues a local read. Drops it if there is no leader or too many are waiting. */
  read(id: number): void {
    const { leader, limits, outbox, id: self } = this.#state;
    if (leader === NO_MEMBER || this.#gathering.length >= limits.waitingReads) outbox.droppedReads.push(id);
    else this.#gathering.push({ origin: self, id });
  }

  /**
   * Handles a follower's request. The response to its newest request covers the earlier ones, so only that one is
   * queued.
   */
  request({ from, id }: ReadRequest): void {
    const reader: Reader = { origin: from, id };
    const { role, log, id: self } = this.#state;
    if (role !== "leader") {
      this.#answer(reader, null);
      return;
    }
    if (this.#mayConfirm() && this.#isMajority(new Set<MemberId>().add(self).add(from))) {
      this.#answer(reader, log.committed);
      return;
    }
    const same = (other: Reader): boolean => other.origin === from && other.id === id;
    if (this.#rounds.some(({ readers }) => readers.some(same))) return;
    this.#gathering = this.#gathering.filter(({ origin }) => origin !== from);
    this.#gathering.push(reader);
  }

  /** Drops all pending reads on a change of role, term or leader, since they can no longer be confirmed. */
  reset(): void {
    for (const reader of [...this.#rounds.flatMap(({ readers }) => readers), ...this.#gathering])
      this.#answer(reader, null);
    this.#state.outbox.droppedReads.push(...this.#forwarded.flatMap(({ reads }) => reads));
    this.#rounds = [];
    this.#answered.clear();
    this.#gathering = [];
    this.#forwarded = [];
    this.#ticks = 0;
  }

  /**
   * Called on the leader at the end of a turn. Returns true if a round began, whose heartbeats must be sent at once.
   */
  startRound(): boolean {
    const { log, role } = this.#state;
    assert(role === "leader", "only a leader confirms reads");
    // After a membership change, the acknowledgements so far may already form a majority.
    this.#finish();
    if (this.#rounds.length >= IN_FLIGHT_MAX || this.#gathering.length === 0 || !this.#mayConfirm()) return false;
    this.#newestRound++;
    const round = { number: this.#newestRound, index: log.committed, readers: this.#gathering };
    this.#rounds.push(round);
    this.#gathering = [];
    this.#finish();
    return this.#rounds.length > 0;
  }

  /**
   * False until the leader commits an entry of its own term: its commit index may trail what an earlier leader
   * acknowledged.
   */
  #mayConfirm(): boolean {
    const { log, term } = this.#state;
    return log.termAt(log.committed) === term;
  }

  /**
   * Records on the leader that a peer acknowledged a heartbeat with this round, which also confirms all earlier rounds.
   */
  confirm(peer: MemberId, round: number): void {
    assert(round <= this.#newestRound, "peers answer rounds that were begun", { round, newest: this.#newestRound });
    if (round <= (this.#answered.get(peer) ?? 0)) return;
    this.#answered.set(peer, round);
    this.#finish();
  }

  /** Completes the rounds that a majority has acknowledged, oldest first. */
  #finish(): void {
    let finished = 0;
    for (const { number, index, readers } of this.#rounds) {
      const answered = new Set<MemberId>().add(this.#state.id);
      for (const [peer, newest] of this.#answered) if (newest >= number) answered.add(peer);
      if (!this.#isMajority(answered)) break;
      for (const reader of readers) this.#answer(reader, index);
      finished++;
    }
    if (finished > 0) this.#rounds = this.#rounds.slice(finished);
  }

  #isMajority(answered: ReadonlySet<MemberId>): boolean {
    return this.#state.mutationPoints.readConfirmed(this.#state.voters, answered);
  }

  #answer(reader: Reader, index: LogIndex | null): void {
    const { outbox, id: self } = this.#state;
    if (reader.origin !== self) {
      const { from, to, term } = this.#state.address(reader.origin);
      outbox.messages.push({ kind: "read-index-response", from, to, term, id: reader.id, index });
    } else if (index === null) outbox.droppedReads.push(reader.id);
    else outbox.readStates.push({ id: reader.id, index });
  }

  /** Called on a follower at the end of a turn: sends the queued reads to the leader as one request. */
  forward(): void {
    if (this.#gathering.length === 0 || this.#forwarded.length >= IN_FLIGHT_MAX) return;
    this.#sequence++;
    const request = { id: this.#sequence, reads: this.#gathering.map(({ id }) => id) };
    this.#forwarded.push(request);
    this.#gathering = [];
    this.#send(request);
  }

  /**
   * On a follower, periodically resends the newest request, which covers all earlier ones, in case a message was lost.
   */
  tick(): void {
    const newest = this.#forwarded.at(-1);
    if (newest === undefined) return;
    this.#ticks++;
    if (this.#ticks % this.#repeatTicks === 0) this.#send(newest);
  }

  #send({ id }: Forwarded): void {
    const { from, to, term } = this.#state.address(this.#state.leader);
    this.#state.outbox.messages.push({ kind: "read-index", from, to, term, id });
  }

  /**
   * Handles the leader's response on a follower. It also completes earlier requests, whose reads had arrived by then.
   */
  answered({ from, id, index }: ReadResponse): void {
    if (from !== this.#state.leader) return;
    for (let oldest = this.#forwarded[0]; oldest !== undefined && oldest.id <= id; oldest = this.#forwarded[0]) {
      for (const read of oldest.reads) this.#answer({ origin: this.#state.id, id: read }, index);
      this.#forwarded.shift();
      this.#ticks = 0;
    }
  }
}
