/**
 * The Raft state machine of one member (docs/internals/decisions.md, D1). It does no I/O: inputs go in, and Readys come
 * out.
 */
import { assert, unreachable } from "../../base/assert.ts";
import { type LogIndex, type MemberId, NO_MEMBER, type Term } from "../../base/ids.ts";
import type { Configuration, Leadership, LogBase, Message, RaftInput, Ready } from "../model.ts";
import { Election, type VoteRequest, type VoteResponse } from "./election.ts";
import { acknowledgeCommitted, handleAppend, handleHeartbeat, handleSnapshot, rejectStaleLeader } from "./follower.ts";
import { Intake } from "./intake.ts";
import { ForwardedProposals } from "./proposals.ts";
import type { VoteResult } from "./quorum.ts";
import { ReadIndex } from "./read-index.ts";
import { ReadyBuilder } from "./ready-builder.ts";
import { Replication } from "./replication.ts";
import { type RaftOptions, RaftState } from "./state.ts";
import { type RaftStatus, statusOf } from "./status.ts";
import { Transfer } from "./transfer.ts";

/**
 * The driver steps all pending inputs, calls `takeReady` once, and handles the Ready in the order of its fields.
 * PreVote and CheckQuorum are always on. Throws only on a violated invariant or with `LostEntriesError`; the member
 * must then stop.
 */
export class RaftCore {
  readonly #state: RaftState;
  readonly #election: Election;
  readonly #replication: Replication;
  readonly #reads: ReadIndex;
  readonly #proposals: ForwardedProposals;
  readonly #transfer: Transfer;
  readonly #intake: Intake;
  readonly #readyBuilder: ReadyBuilder;
  readonly #heartbeatTicks: number;
  #ticksSinceHeartbeat = 0;
  #heartbeatDue = false;

  constructor(options: RaftOptions) {
    assert(options.heartbeatTicks >= 1, "the heartbeat interval is at least one tick", {
      heartbeatTicks: options.heartbeatTicks,
    });
    assert(options.electionTicks > options.heartbeatTicks, "the election timeout exceeds the heartbeat interval");
    this.#state = new RaftState(options);
    this.#election = new Election(this.#state, options.electionTicks, options.prng);
    this.#replication = new Replication(this.#state);
    this.#reads = new ReadIndex(this.#state, options.heartbeatTicks, options.firstSequence);
    this.#proposals = new ForwardedProposals(this.#state, options.firstSequence);
    this.#transfer = new Transfer(this.#state, this.#replication, options.electionTicks);
    this.#intake = new Intake(this.#state, this.#replication, this.#transfer, this.#proposals);
    this.#readyBuilder = new ReadyBuilder(this.#state, options.hardState);
    this.#heartbeatTicks = options.heartbeatTicks;
    // A sole voter need not wait for an election timeout.
    if (this.#state.isVoter && this.#state.voters.length === 1) this.#campaign();
  }

  /** The commit index. Cheaper than reading `status`. */
  get committed(): LogIndex {
    return this.#state.log.committed;
  }

  get baseIndex(): LogIndex {
    return this.#state.log.base.index;
  }

  /** The latest configuration. Returns the same object until it changes. */
  get configuration(): Configuration {
    return this.#state.log.configuration;
  }

  get status(): RaftStatus {
    return statusOf(this.#state, this.#replication.progress, this.#transfer.target);
  }

  /** The snapshot metadata (term and configuration) for an applied index, or null if that index is compacted. */
  baseAt(index: LogIndex): LogBase | null {
    assert(index <= this.#state.log.applied, "a snapshot covers only applied entries", { index });
    return this.#state.log.baseAt(index);
  }

  /** The lowest index such that the entries after it, up to `to`, hold at most `maxBytes` of data. */
  startWithin(to: LogIndex, maxBytes: number): LogIndex {
    return this.#state.log.startWithin(to, maxBytes);
  }

  /** The lowest index after which a follower that gets a snapshot needs the entries, or Infinity. */
  get restoresFrom(): number {
    return Math.min(...this.#replication.progress.values().map(({ restoresFrom }) => restoresFrom ?? Infinity));
  }

  step(input: RaftInput): void {
    switch (input.kind) {
      case "tick":
        this.#tick();
        break;
      case "advance-election":
        this.#election.advance();
        break;
      case "message":
        this.#receive(input.message);
        break;
      case "propose":
        this.#intake.propose(input);
        break;
      case "read-index":
        this.#reads.read(input.id);
        break;
      case "persisted":
        this.#persisted(input.number);
        break;
      case "unreachable":
        this.#replication.unreachable(input.peer);
        break;
      case "change":
        this.#intake.change(input);
        break;
      case "transfer":
        if (this.#state.role === "leader") this.#transfer.begin(input.target);
        break;
      case "compact":
        this.#state.log.compact(input.index);
        break;
      case "snapshot-received":
        this.#snapshotReceived(input.snapshot);
        break;
      case "snapshot-sent":
        this.#replication.snapshotEnded(input.peer, input.index);
        break;
      default:
        unreachable(input);
    }
  }

  /**
   * Returns all work that has accumulated since the last call, or null if there is none. The caller owns the result.
   */
  takeReady(): Ready | null {
    this.#flush();
    return this.#readyBuilder.take();
  }

  #tick(): void {
    if (this.#state.role !== "leader") {
      this.#reads.tick();
      if (!this.#election.tick()) return;
      if (this.#election.mayCampaign) this.#campaign();
      else this.#becomeFollower(this.#state.term, NO_MEMBER);
      return;
    }
    this.#transfer.tick();
    if (this.#election.tickLeader() && !this.#replication.takeQuorumActive()) {
      this.#becomeFollower(this.#state.term, NO_MEMBER);
      return;
    }
    this.#ticksSinceHeartbeat++;
    if (this.#ticksSinceHeartbeat < this.#heartbeatTicks) return;
    this.#ticksSinceHeartbeat = 0;
    this.#heartbeatDue = true;
    this.#replication.heartbeatElapsed();
  }

  /**
   * A snapshot at or below the commit index is only acknowledged. A leader ignores one of its term or older: it has all
   * committed entries.
   */
  #snapshotReceived(snapshot: LogBase): void {
    const { log, role, term } = this.#state;
    if (snapshot.index <= log.committed) {
      acknowledgeCommitted(this.#state);
      return;
    }
    if (snapshot.term > term) this.#becomeFollower(snapshot.term, NO_MEMBER);
    else if (role === "leader") return;
    else if (role !== "follower") this.#becomeFollower(term, NO_MEMBER);
    if (!handleSnapshot(this.#state, snapshot)) return;
    this.#readyBuilder.install(snapshot);
  }

  #persisted(number: number): void {
    const batch = this.#readyBuilder.persisted(number);
    if (batch === null) return;
    const { log, term, role, id } = this.#state;
    log.persistedTo(batch.index);
    if (role === "leader") this.#replication.maybeCommit();
    // A candidate's own vote counts only once it is durable, like any other vote.
    if (role === "candidate" && batch.term === term && batch.vote === id) this.#count(id, true);
  }

  #receive(message: Message): void {
    const { id, term } = this.#state;
    assert(message.to === id, "a message is addressed to this member", { to: message.to, id });
    // Accept messages from non-members too: the sender's configuration may be newer or older (dissertation, section
    // 4.1).
    if (message.from === id) return;
    if ((message.kind === "vote" || message.kind === "pre-vote") && !message.transfer) {
      if (message.term > term && this.#election.hasRecentLeader) return;
    }
    if (message.term > term && !isAboutNextTerm(message)) {
      const fromLeader = message.kind === "append" || message.kind === "heartbeat";
      this.#becomeFollower(message.term, fromLeader ? message.from : NO_MEMBER);
    }
    if (message.term < term) this.#handleStale(message);
    else this.#dispatch(message);
  }

  #dispatch(message: Message): void {
    const leads = this.#state.role === "leader";
    switch (message.kind) {
      case "append":
      case "heartbeat":
        this.#handleLeaderMessage(message);
        break;
      case "append-response":
        if (leads) this.#replication.acknowledged(message);
        break;
      case "heartbeat-response":
        if (!leads) break;
        this.#replication.heartbeatAcknowledged(message.from);
        this.#reads.confirm(message.from, message.readRound);
        break;
      case "vote":
      case "pre-vote":
        this.#handleVoteRequest(message);
        break;
      case "vote-response":
      case "pre-vote-response":
        this.#countResponse(message);
        break;
      case "propose":
        this.#intake.handleForwarded(message);
        break;
      case "propose-change":
        this.#intake.handleForwardedChange(message);
        break;
      case "propose-refused":
        this.#proposals.refused(message);
        break;
      case "change-refused":
        this.#proposals.changeRefused(message);
        break;
      case "timeout-now":
        this.#campaignForTransfer(message.from);
        break;
      case "read-index":
        this.#reads.request(message);
        break;
      case "read-index-response":
        this.#reads.answered(message);
        break;
      default:
        unreachable(message);
    }
  }

  /**
   * Handles a message from an earlier term. Stale leaders and candidates get a response with the current term.
   * Forwarded proposals and their rejections are still handled, since their outcome holds in any term. The rest is
   * dropped.
   */
  #handleStale(message: Message): void {
    if (message.kind === "append" || message.kind === "heartbeat") rejectStaleLeader(this.#state, message);
    if (message.kind === "vote" || message.kind === "pre-vote") this.#election.rejectStale(message);
    if (message.kind === "propose" || message.kind === "propose-change") this.#dispatch(message);
    if (message.kind === "propose-refused" || message.kind === "change-refused") this.#dispatch(message);
  }

  #handleLeaderMessage(message: Extract<Message, { readonly kind: "append" | "heartbeat" }>): void {
    const { role, leader, term } = this.#state;
    assert(role !== "leader", "a term has one leader", { term, other: message.from });
    assert(leader === NO_MEMBER || leader === message.from, "a term has one leader", {
      term,
      other: message.from,
      leader,
    });
    if (leader === NO_MEMBER) this.#becomeFollower(term, message.from);
    this.#election.heardFromLeader();
    if (message.kind === "heartbeat") handleHeartbeat(this.#state, message);
    else handleAppend(this.#state, message);
    this.#readyBuilder.truncated();
  }

  #handleVoteRequest(request: VoteRequest): void {
    const granted = this.#election.answer(request);
    // Abandon any pre-vote campaign, which would only disturb the candidate that just got this vote.
    if (granted && request.kind === "vote") this.#becomeFollower(this.#state.term, NO_MEMBER);
  }

  #countResponse(response: VoteResponse): void {
    if (this.#election.isForCurrentCampaign(response)) this.#count(response.from, response.granted);
  }

  #count(voter: MemberId, granted: boolean): void {
    const { role } = this.#state;
    assert(role === "candidate" || role === "pre-candidate", "only a campaign counts votes", { role });
    this.#conclude(this.#election.record(voter, granted));
  }

  #conclude(result: VoteResult): void {
    if (result === "pending") return;
    if (result === "lost") this.#becomeFollower(this.#state.term, NO_MEMBER);
    else if (this.#state.role === "pre-candidate") this.#becomeCandidate(false);
    else this.#becomeLeader();
  }

  /**
   * Starts a pre-vote, which tests whether an election could be won without disrupting the cluster (dissertation,
   * section 9.6).
   */
  #campaign(): void {
    const state = this.#state;
    assert(state.role !== "leader", "a leader does not campaign");
    this.#changeRole("pre-candidate", NO_MEMBER);
    this.#election.request("pre-vote", false);
    this.#count(state.id, true);
  }

  /**
   * Handles TimeoutNow: campaigns without a pre-vote, since the leader has brought this log up to date (dissertation,
   * section 3.10).
   */
  #campaignForTransfer(leader: MemberId): void {
    if (this.#state.role === "follower" && this.#state.leader === leader && this.#state.isVoter)
      this.#becomeCandidate(true);
  }

  #becomeCandidate(transfer: boolean): void {
    const state = this.#state;
    assert(state.role === "pre-candidate" || transfer, "an election follows a pre-vote", { role: state.role });
    state.term = (state.term + 1) as Term;
    state.vote = state.id;
    this.#changeRole("candidate", NO_MEMBER);
    this.#election.request("vote", transfer);
  }

  #becomeLeader(): void {
    assert(this.#state.role === "candidate" && this.#state.vote === this.#state.id, "a leader was elected");
    this.#changeRole("leader", this.#state.id);
    this.#ticksSinceHeartbeat = 0;
    this.#proposals.begin();
    this.#replication.begin();
  }

  #becomeFollower(term: Term, leader: MemberId): void {
    const state = this.#state;
    assert(term >= state.term, "terms never go back", { term, own: state.term });
    if (term > state.term) {
      state.term = term;
      state.vote = NO_MEMBER;
    }
    this.#changeRole("follower", leader);
  }

  /** Switches role, and drops the reads and unsent proposals that were waiting on the previous leader. */
  #changeRole(role: Leadership["role"], leader: MemberId): void {
    const state = this.#state;
    assert((role === "leader") === (leader === state.id), "a member is its own leader exactly in the leader role", {
      role,
      leader,
    });
    this.#reads.reset();
    this.#proposals.reset();
    this.#replication.end();
    this.#transfer.end();
    this.#heartbeatDue = false;
    state.role = role;
    state.leader = leader;
    this.#election.restart();
  }

  #flush(): void {
    if (this.#state.role === "leader") {
      const roundBegan = this.#reads.startRound();
      if (roundBegan || this.#heartbeatDue) this.#replication.sendHeartbeats(this.#reads.roundInFlight);
      this.#heartbeatDue = false;
      this.#replication.flush();
      this.#transfer.flush();
      this.#leaveIfRemoved();
    } else if (this.#state.leader !== NO_MEMBER) {
      this.#proposals.flush();
      this.#reads.forward();
    }
  }

  /**
   * A leader that removed itself steps down once the removal is committed and broadcast (dissertation, section 4.2.2).
   */
  #leaveIfRemoved(): void {
    const { log, isVoter, term } = this.#state;
    if (isVoter || log.configurationIndex > log.committed) return;
    this.#transfer.leave();
    this.#becomeFollower(term, NO_MEMBER);
  }
}

/**
 * Whether the message's term is only prospective, as in a pre-vote or its grant, and so must not advance this member's
 * term.
 */
function isAboutNextTerm(message: Message): boolean {
  return message.kind === "pre-vote" || (message.kind === "pre-vote-response" && message.granted);
}
