/**
 * The election timer, and the granting and counting of votes (Raft, section 5.2; dissertation, sections 4.2.3 and 9.6).
 */
import { assert } from "../../base/assert.ts";
import { type MemberId, NO_MEMBER, type Term } from "../../base/ids.ts";
import type { Prng } from "../../base/prng.ts";
import type { Message } from "../model.ts";
import { type VoteResult, voteResult } from "./quorum.ts";
import type { RaftState } from "./state.ts";

export type VoteRequest = Extract<Message, { readonly kind: "vote" | "pre-vote" }>;
export type VoteResponse = Extract<Message, { readonly kind: "vote-response" | "pre-vote-response" }>;

/** As in etcd, an advance leaves this much of the minimum election timeout, for a leader's heartbeat to arrive. */
const TICKS_LEFT_BY_ADVANCE = 2;

export class Election {
  readonly #state: RaftState;
  readonly #electionTicks: number;
  readonly #prng: Prng;
  readonly #votes = new Map<MemberId, boolean>();
  #elapsed = 0;
  #timeout = 0;

  constructor(state: RaftState, electionTicks: number, prng: Prng) {
    assert(electionTicks >= 2, "an election takes at least two ticks", { electionTicks });
    this.#state = state;
    this.#electionTicks = electionTicks;
    this.#prng = prng;
    this.restart();
  }

  /** Resets the timer with a new random timeout, so that members rarely campaign at the same time. */
  restart(): void {
    this.#elapsed = 0;
    this.#timeout = this.#electionTicks + this.#prng.below(this.#electionTicks);
    this.#votes.clear();
  }

  /** Resets the timer on a message from the leader. */
  heardFromLeader(): void {
    assert(this.#state.leader !== NO_MEMBER, "only a known leader is heard");
    this.#elapsed = 0;
  }

  /** Advances a non-leader's timer. Returns true when the election timeout has elapsed. */
  tick(): boolean {
    this.#elapsed++;
    const { leader, mutationPoints } = this.#state;
    return mutationPoints.hasTimedOut(this.#elapsed, this.#timeout, leader);
  }

  /** Fast-forwards the timer, unless an election is under way or over. The timeout keeps its random part. */
  advance(): void {
    const { leader, vote } = this.#state;
    if (leader === NO_MEMBER && vote === NO_MEMBER) this.#elapsed += this.#electionTicks - TICKS_LEFT_BY_ADVANCE;
  }

  /** Advances a leader's timer. Returns true once per election timeout, when it must check its quorum (CheckQuorum). */
  tickLeader(): boolean {
    this.#elapsed++;
    if (this.#elapsed < this.#electionTicks) return false;
    this.#elapsed = 0;
    return true;
  }

  /**
   * Whether this member leads, or heard from a leader within the minimum election timeout. If so it ignores vote
   * requests.
   */
  get hasRecentLeader(): boolean {
    return this.#state.leader !== NO_MEMBER && this.#elapsed < this.#electionTicks;
  }

  /** Sends every voter a vote request for this term, or a pre-vote request for the next. */
  request(kind: VoteRequest["kind"], transfer: boolean): void {
    const { log, peers, outbox, term, mutationPoints } = this.#state;
    const campaignTerm = (kind === "pre-vote" ? term + 1 : term) as Term;
    for (const to of peers) {
      if (!mutationPoints.voteCounts(log.configuration, to)) continue;
      const address = { ...this.#state.address(to), term: campaignTerm };
      outbox.messagesAfterPersist.push({
        kind,
        ...address,
        lastIndex: log.lastIndex,
        lastTerm: log.lastTerm,
        transfer,
      });
    }
  }

  /** Records a vote and returns the tally's result. Repeated votes and those of non-voters are ignored. */
  record(voter: MemberId, granted: boolean): VoteResult {
    const { log, voters, mutationPoints } = this.#state;
    if (mutationPoints.voteCounts(log.configuration, voter) && !this.#votes.has(voter)) this.#votes.set(voter, granted);
    return voteResult(voters.length, this.#votes, mutationPoints.quorumOf);
  }

  isForCurrentCampaign(response: VoteResponse): boolean {
    const { role, term } = this.#state;
    if (response.kind === "vote-response") return role === "candidate" && response.term === term;
    // A granted pre-vote carries the requested term; a rejected one carries the voter's own.
    return role === "pre-candidate" && response.term === (response.granted ? plus1(term) : term);
  }

  /**
   * Whether this member may campaign. Voters may, and so may a voter whose removal is uncommitted, since it may be the
   * only one that can commit it (dissertation, section 4.2.2). Learners, non-members and removed members may not.
   */
  get mayCampaign(): boolean {
    const { log, id, isVoter } = this.#state;
    if (isVoter) return true;
    const isPending = log.configurationIndex > log.committed;
    return isPending && log.previousConfiguration?.voters.includes(id) === true;
  }

  /**
   * Responds to a vote request for the current term, or a pre-vote for it or a later one. Returns whether it was
   * granted.
   */
  answer(request: VoteRequest): boolean {
    const state = this.#state;
    assert(request.kind === "pre-vote" || request.term === state.term, "votes are cast in one's own term");
    const { vote, leader, mutationPoints } = state;
    const isFree = mutationPoints.mayVote({ vote, leader, candidate: request.from });
    const mayVote = isFree || (request.kind === "pre-vote" && request.term > state.term);
    const candidate = { index: request.lastIndex, term: request.lastTerm };
    const granted = mayVote && mutationPoints.logUpToDate(candidate, state.log.last);
    if (granted && request.kind === "vote") {
      assert(state.role !== "leader" && state.role !== "candidate", "a candidate or leader votes only for itself", {
        role: state.role,
      });
      state.vote = request.from;
      this.#elapsed = 0;
    }
    this.#respond(request, granted, granted ? request.term : state.term);
    return granted;
  }

  /** Rejects a request from an earlier term, which tells the candidate the current term (Raft, section 5.1). */
  rejectStale(request: VoteRequest): void {
    assert(request.term < this.#state.term, "a stale vote request has an earlier term");
    this.#respond(request, false, this.#state.term);
  }

  #respond(request: VoteRequest, granted: boolean, term: Term): void {
    const kind = request.kind === "vote" ? "vote-response" : "pre-vote-response";
    this.#state.outbox.messagesAfterPersist.push({ kind, ...this.#state.address(request.from), term, granted });
  }
}

function plus1(term: Term): Term {
  return (term + 1) as Term;
}
