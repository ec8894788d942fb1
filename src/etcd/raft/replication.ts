/** The leader's side of log replication (Raft, sections 5.3 and 5.4). */
import { assert } from "../../base/assert.ts";
import type { LogIndex, MemberId, Term } from "../../base/ids.ts";
import type { Change, ChangeRefusal, Entry, Message } from "../model.ts";
import { applyChange, encodeConfigData } from "./configuration.ts";
import { plus } from "./log.ts";
import { Progress } from "./progress.ts";
import { isMajority, majorityIndex } from "./quorum.ts";
import type { RaftState } from "./state.ts";

type Kind<Name extends Message["kind"]> = Extract<Message, { readonly kind: Name }>;

const EMPTY = new Uint8Array(0);

/**
 * Replicates the leader's log. Nothing is sent while inputs are stepped: once per turn, `flush` sends what each peer's
 * progress allows, so that all new entries are batched (docs/internals/decisions.md, D2).
 */
export class Replication {
  readonly #state: RaftState;
  /**
   * Progress per peer, sorted by id. A removed member stays until it has been sent its committed removal, or stops
   * responding.
   */
  #progress: ReadonlyMap<MemberId, Progress> = new Map();
  /** Removed members that are still replicated to, with the index of the entry that removed them. */
  readonly #leaving = new Map<MemberId, LogIndex>();
  #uncommittedBytes = 0;

  constructor(state: RaftState) {
    this.#state = state;
  }

  /** Progress per peer, sorted by id. Empty unless this member is the leader. */
  get progress(): ReadonlyMap<MemberId, Progress> {
    return this.#progress;
  }

  /**
   * Called on becoming leader. Appends a no-op entry, which lets it commit entries of earlier terms (Raft, sections
   * 5.4.2 and 8).
   */
  begin(): void {
    const { log } = this.#state;
    assert(this.#state.role === "leader", "only a leader replicates");
    this.end();
    this.#uncommittedBytes = log.bytesBetween(log.committed, log.lastIndex);
    this.#syncProgress();
    this.#append("normal", EMPTY);
  }

  end(): void {
    this.#progress = new Map();
    this.#leaving.clear();
  }

  /** Updates the progress map after a configuration change: adds new peers, and marks removed ones as leaving. */
  #syncProgress(): void {
    const { log, peers, limits } = this.#state;
    const before = this.#progress;
    const after = new Map(
      peers.map((peer) => [peer, before.get(peer) ?? new Progress(plus(log.lastIndex, 1), limits.windowAppends)]),
    );
    for (const peer of peers) this.#leaving.delete(peer);
    for (const [peer, progress] of before) {
      if (after.has(peer)) continue;
      after.set(peer, progress);
      if (!this.#leaving.has(peer)) this.#leaving.set(peer, log.configurationIndex);
    }
    this.#progress = new Map([...after].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  /** Appends a proposal. Returns false, appending nothing, if the limit on uncommitted bytes would be exceeded. */
  propose(data: Uint8Array): boolean {
    const bytes = this.#uncommittedBytes + data.length;
    if (this.#uncommittedBytes > 0 && bytes > this.#state.limits.uncommittedBytes) return false;
    this.#append("normal", data);
    return true;
  }

  #append(kind: Entry["kind"], data: Uint8Array): void {
    const { log, term } = this.#state;
    log.append({ term, index: plus(log.lastIndex, 1), kind, data });
    this.#uncommittedBytes += data.length;
  }

  /**
   * Appends a membership change, which takes effect immediately (dissertation, chapter 4), or returns why it cannot.
   * Only one may be uncommitted at a time, and none is allowed until an entry of this term is committed: before that,
   * the leader cannot know which change was the last.
   */
  change(change: Change, context: Uint8Array): ChangeRefusal | null {
    const { log, term, mutationPoints, validateChange } = this.#state;
    const committed = { index: log.committed, term: log.termAt(log.committed) as Term };
    if (!mutationPoints.mayChange(log.configurationIndex, committed, term)) return "change-pending";
    const configuration = applyChange(log.configuration, change);
    if (typeof configuration === "string") return configuration;
    if (change.kind === "promote" && !this.#hasCaughtUp(change.member)) return "learner-behind";
    const refusal = validateChange(change, context, log.configurationIndex);
    if (refusal !== null) return refusal;
    this.#append("config", encodeConfigData(configuration, context));
    this.#syncProgress();
    // Count a new member as active for one election timeout, so that CheckQuorum gives it time to respond.
    this.#progress.get(change.member)?.markActive();
    this.maybeCommit();
    return null;
  }

  /** Whether a peer is live and at most one append behind. */
  #hasCaughtUp(peer: MemberId): boolean {
    const { log, limits } = this.#state;
    const progress = this.#progress.get(peer);
    if (progress?.state !== "replicate" || !progress.isLive || progress.match < log.base.index) return false;
    return log.bytesBetween(progress.match, log.lastIndex) <= limits.appendBytes;
  }

  /**
   * Commits what a majority has persisted. Entries of earlier terms are committed only along with one of this term
   * (Raft, section 5.4.2, figure 8). The leader counts itself only up to its own synced index
   * (docs/internals/decisions.md, D3).
   */
  maybeCommit(): void {
    const { log, term, role, id, voters, mutationPoints } = this.#state;
    assert(role === "leader", "only a leader commits by counting");
    const reached = voters.map((voter) => (voter === id ? log.persisted : this.#matchOf(voter)));
    const index = Math.max(majorityIndex(reached, mutationPoints.quorumOf), this.#committedBySoleVoter()) as LogIndex;
    if (index <= log.committed || !mutationPoints.mayCommit(log.termAt(index) as Term, term)) return;
    this.#uncommittedBytes -= log.bytesBetween(log.committed, index);
    assert(this.#uncommittedBytes >= 0, "uncommitted bytes are never negative");
    log.commitTo(index);
  }

  /**
   * The index that a sole voter may commit without a quorum of two: that of the entry which adds a second voter. That
   * is safe, since no leader can be elected without its vote under either configuration. It is also necessary: the new
   * member cannot join until the entry is applied.
   */
  #committedBySoleVoter(): LogIndex {
    const { log, id } = this.#state;
    const before = log.previousConfiguration?.voters;
    const isAlone = before?.length === 1 && before[0] === id;
    return (isAlone ? Math.min(log.persisted, log.configurationIndex) : 0) as LogIndex;
  }

  #matchOf(peer: MemberId): LogIndex {
    const progress = this.#progress.get(peer);
    assert(progress !== undefined, "a leader knows all voters", { peer });
    return progress.match;
  }

  acknowledged(message: Kind<"append-response">): void {
    const { log } = this.#state;
    const progress = this.#progress.get(message.from);
    if (progress === undefined) return;
    if (message.rejected === null) {
      assert(message.index <= log.lastIndex, "a peer acknowledges what was sent", { index: message.index });
      progress.accepted(message.index);
      this.maybeCommit();
      return;
    }
    // Skip the leader's entries whose term is above the hint's: they cannot match the peer's log.
    const { hintIndex, hintTerm } = message.rejected;
    progress.rejected(message.index, log.findConflictByTerm(hintIndex, hintTerm).index);
  }

  heartbeatAcknowledged(peer: MemberId): void {
    this.#progress.get(peer)?.heartbeatAcknowledged();
  }

  /** Falls back to probing the peer, since messages in flight to it may be lost. */
  unreachable(peer: MemberId): void {
    this.#progress.get(peer)?.probe();
  }

  /** Records the end of a snapshot transfer: the index that the peer accepted, or null on failure. */
  snapshotEnded(peer: MemberId, index: LogIndex | null): void {
    assert(index === null || index <= this.#state.log.lastIndex, "a sent snapshot is within the log", { index });
    this.#progress.get(peer)?.snapshotEnded(index);
  }

  /** CheckQuorum: whether a majority, including this member if it is a voter, has responded since the last call. */
  takeQuorumActive(): boolean {
    const active = new Set([this.#state.id]);
    for (const [peer, progress] of this.#progress) if (progress.takeActive()) active.add(peer);
    for (const [peer, index] of this.#leaving)
      if (!active.has(peer) && index <= this.#state.log.committed) this.#forget(peer);
    return isMajority(this.#state.voters, active, this.#state.mutationPoints.quorumOf);
  }

  #forget(peer: MemberId): void {
    this.#leaving.delete(peer);
    this.#progress = new Map([...this.#progress].filter(([id]) => id !== peer));
  }

  heartbeatElapsed(): void {
    for (const progress of this.#progress.values()) progress.heartbeatElapsed();
  }

  /** Sends heartbeats. Each carries a commit index capped at the peer's match index. */
  sendHeartbeats(readRound: number): void {
    const { log, outbox } = this.#state;
    for (const [peer, progress] of this.#progress) {
      const commit = Math.min(log.committed, progress.match) as LogIndex;
      progress.commitSent = Math.max(progress.commitSent, commit) as LogIndex;
      const { from, to, term } = this.#state.address(peer);
      outbox.messages.push({ kind: "heartbeat", from, to, term, commit, readRound });
    }
  }

  /** Sends each peer its missing entries, as far as its window allows, and the commit index if it has advanced. */
  flush(): void {
    const { log } = this.#state;
    for (const [peer, progress] of this.#progress) {
      if (progress.next <= log.base.index) {
        this.#sendSnapshot(peer, progress);
        continue;
      }
      while (progress.maySend && (progress.next <= log.lastIndex || progress.mustSend))
        this.#send(peer, progress, true);
      if (progress.mustSend) this.#send(peer, progress, false);
      if (progress.state === "replicate" && progress.commitSent < log.committed) this.#send(peer, progress, false);
    }
    for (const [peer, index] of this.#leaving) {
      const progress = this.#progress.get(peer);
      if (progress !== undefined && progress.match >= index && progress.commitSent >= index) this.#forget(peer);
    }
  }

  /** Requests a snapshot, but only for a live peer: attempts to reach one that is down would fail repeatedly. */
  #sendSnapshot(peer: MemberId, progress: Progress): void {
    if (!(progress.maySend || progress.mustSend) || !progress.isLive) return;
    progress.snapshot(this.#state.log.base.index);
    this.#state.outbox.snapshotsToSend.push(peer);
  }

  #send(peer: MemberId, progress: Progress, withEntries: boolean): void {
    const { log, limits, outbox } = this.#state;
    const previousIndex = plus(progress.next, -1);
    const previousTerm = log.termAt(previousIndex);
    assert(previousTerm !== null, "a leader sends from inside its own log", { previousIndex, last: log.lastIndex });
    const entries = withEntries ? log.slice(progress.next, limits.appendBytes) : [];
    progress.sent(plus(previousIndex, entries.length));
    progress.commitSent = log.committed;
    const { from, to, term } = this.#state.address(peer);
    const { committed: commit } = log;
    outbox.messages.push({ kind: "append", from, to, term, previousIndex, previousTerm, commit, entries });
  }
}
