import { assert } from "../../base/assert.ts";
import { type LogIndex, type MemberId, NO_MEMBER } from "../../base/ids.ts";
import type { Message } from "../model.ts";
import type { RaftState } from "./state.ts";

type ReadRequest = Extract<Message, { readonly kind: "read-index" }>;
type ReadResponse = Extract<Message, { readonly kind: "read-index-response" }>;

/** Who waits: a client of this member, or a follower's request of that id. */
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

/** Rounds, or requests of a follower, in flight. When there are as many, reads wait for about a sixteenth of a round trip to share the next. */
const IN_FLIGHT_MAX = 16;

/**
 * Linearizable reads (D4; Raft dissertation, section 6.4). What comes in one turn shares a round: the leader notes its commit index and,
 * once a majority has answered a heartbeat that carries the round's number or a later one, it knows that it still led when the round began.
 * Rounds overlap, so that a read takes one round trip, whatever came before it.
 *
 * A follower asks its leader for the index, in one request a turn. That request tells as much as an answer to a heartbeat: who sent it
 * had voted for no later leader when its clients asked. So where the two are a majority, the leader answers at once.
 */
export class ReadIndex {
  readonly #state: RaftState;
  readonly #repeatTicks: number;
  #gathering: Reader[] = [];
  /** Ascending, as are the requests. */
  #rounds: readonly Round[] = [];
  #newestRound = 0;
  /** The newest round that each peer has answered. */
  readonly #answered = new Map<MemberId, number>();
  #forwarded: readonly Forwarded[] = [];
  /** Since an answer came. */
  #ticks = 0;
  #sequence: number;

  constructor(state: RaftState, repeatTicks: number, firstSequence: number) {
    assert(repeatTicks >= 1, "a lost request is repeated after a while", { repeatTicks });
    this.#state = state;
    this.#repeatTicks = repeatTicks;
    this.#sequence = firstSequence;
  }

  /** What heartbeats carry: the newest round in flight, 0 when there is none. */
  get roundInFlight(): number {
    return this.#rounds.at(-1)?.number ?? 0;
  }

  /** A client of this member wants to read. */
  read(id: number): void {
    const { leader, limits, outbox, id: self } = this.#state;
    if (leader === NO_MEMBER || this.#gathering.length >= limits.waitingReads) outbox.droppedReads.push(id);
    else this.#gathering.push({ origin: self, id });
  }

  /** A follower asks. The answer to its newest request holds for the earlier ones, so that only this one waits for a round. */
  request({ from, id }: ReadRequest): void {
    const reader: Reader = { origin: from, id };
    const { role, log, id: self } = this.#state;
    if (role !== "leader") {
      this.#answer(reader, null);
      return;
    }
    if (this.#mayConfirm && this.#isMajority(new Set([self, from]))) {
      this.#answer(reader, log.committed);
      return;
    }
    const same = (other: Reader): boolean => other.origin === from && other.id === id;
    if (this.#rounds.some(({ readers }) => readers.some(same))) return;
    this.#gathering = this.#gathering.filter(({ origin }) => origin !== from);
    this.#gathering.push(reader);
  }

  /** Role, term or leader change: nobody can confirm any more what waits here. */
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

  /** As leader, at the end of a turn. True when a round began, whose heartbeats must go at once. */
  startRound(): boolean {
    const { log, role } = this.#state;
    assert(role === "leader", "only a leader confirms reads");
    // A change of the members may have left a majority that has answered already.
    this.#finish();
    if (this.#rounds.length >= IN_FLIGHT_MAX || this.#gathering.length === 0 || !this.#mayConfirm) return false;
    this.#newestRound++;
    const round = { number: this.#newestRound, index: log.committed, readers: this.#gathering };
    this.#rounds = [...this.#rounds, round];
    this.#gathering = [];
    this.#finish();
    return this.#rounds.length > 0;
  }

  /** Before the first commit of the leader's term its commit index may lie behind what an earlier leader acknowledged. */
  get #mayConfirm(): boolean {
    const { log, term } = this.#state;
    return log.termAt(log.committed) === term;
  }

  /** As leader: a peer answered a heartbeat that carried this round, and so was asked after all earlier ones had begun. */
  confirm(peer: MemberId, round: number): void {
    assert(round <= this.#newestRound, "peers answer rounds that were begun", { round, newest: this.#newestRound });
    if (round <= (this.#answered.get(peer) ?? 0)) return;
    this.#answered.set(peer, round);
    this.#finish();
  }

  /** Answers the rounds that are confirmed: whoever has answered one has answered those before it. */
  #finish(): void {
    let finished = 0;
    for (const { number, index, readers } of this.#rounds) {
      const answered = [...this.#answered].filter(([, newest]) => newest >= number).map(([peer]) => peer);
      if (!this.#isMajority(new Set([this.#state.id, ...answered]))) break;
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
      outbox.messages.push({
        kind: "read-index-response",
        ...this.#state.address(reader.origin),
        id: reader.id,
        index,
      });
    } else if (index === null) outbox.droppedReads.push(reader.id);
    else outbox.readStates.push({ id: reader.id, index });
  }

  /** As follower, at the end of a turn: what has gathered goes to the leader in one request. */
  forward(): void {
    if (this.#gathering.length === 0 || this.#forwarded.length >= IN_FLIGHT_MAX) return;
    this.#sequence++;
    const request = { id: this.#sequence, reads: this.#gathering.map(({ id }) => id) };
    this.#forwarded = [...this.#forwarded, request];
    this.#gathering = [];
    this.#send(request);
  }

  /** As follower: a request unanswered for a while may be lost, or its answer. The newest is repeated, for all of them. */
  tick(): void {
    const newest = this.#forwarded.at(-1);
    if (newest === undefined) return;
    this.#ticks++;
    if (this.#ticks % this.#repeatTicks === 0) this.#send(newest);
  }

  #send({ id }: Forwarded): void {
    const address = this.#state.address(this.#state.leader);
    this.#state.outbox.messages.push({ kind: "read-index", ...address, id });
  }

  /** As follower: the leader's answer, to this request and to those before it, whose clients had asked by then, too. */
  answered({ from, id, index }: ReadResponse): void {
    if (from !== this.#state.leader) return;
    const answered = this.#forwarded.filter((request) => request.id <= id);
    for (const read of answered.flatMap(({ reads }) => reads))
      this.#answer({ origin: this.#state.id, id: read }, index);
    this.#forwarded = this.#forwarded.slice(answered.length);
    if (answered.length > 0) this.#ticks = 0;
  }
}
