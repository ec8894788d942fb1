/**
 * The member's interface for requests. Every request waits here and completes exactly once, with a response or with one
 * of etcd's errors. loop.ts drives Raft and apply; options.ts lists what a member is started with.
 */
import { hex, type MemberId, NO_MEMBER, type Term } from "../../base/ids.ts";
import type { Outcome } from "../apply/applier.ts";
import type { MakeHeader } from "../apply/header.ts";
import { READ_MAX_BYTES } from "../apply/read-budget.ts";
import type { Users } from "../auth/users.ts";
import type { AlarmsView } from "../cluster/alarms.ts";
import { BOOTSTRAP_ENTRY } from "../cluster/bootstrap.ts";
import type { MembersView } from "../cluster/members.ts";
import { ETCD_ERRORS, type EtcdError } from "../errors.ts";
import { KNOBS, type Knobs } from "../knobs.ts";
import type { Leases } from "../lease/leases.ts";
import {
  type Change,
  type Configuration,
  ENTRY_MAX_BYTES,
  type Entry,
  type Leadership,
  type MemberStatus,
  type Ready,
} from "../model.ts";
import type { MvccStore } from "../mvcc/store.ts";
import type { V2Store } from "../v2/store.ts";
import { WatchHub } from "../watch/hub.ts";
import { ConfigChanges } from "./config-changes.ts";
import { LeaderHooks, type LeaderListener, type PeerRequestHandler } from "./leader-hooks.ts";
import { LeaderTransfers } from "./leader-transfer.ts";
import { LinearizableReads, type ReadKind } from "./linearizable-reads.ts";
import { Loop } from "./loop.ts";
import { Maintenance } from "./maintenance.ts";
import { CORRECT_MEMBER } from "./mutation-points.ts";
import type { MemberOptions } from "./options.ts";
import { type Command, Proposals } from "./proposals.ts";
import { Publisher } from "./publish.ts";
import { ReadyGate } from "./ready-gate.ts";
import { Ticker } from "./ticker.ts";

export type Result<Response> = Response | EtcdError;

/** A read that has been cleared to run. The caller invokes it when it can send the response. */
export type DeferredRead<Response> = () => Result<Response>;

/** etcd's base request timeout, to which two election timeouts are added. */
const REQUEST_TIMEOUT_MS = 5_000;
/** As in etcd, a removed member keeps running this long, so that its peers and clients learn of the removal. */
const REMOVED_LINGER_MS = 1_000;
/** As in etcd, proposals are rejected while the applied index trails the commit index by more than this. */
const APPLY_LAG_MAX = 5_000;
/** etcd's default interval between progress notifications to idle watchers. */
const WATCH_PROGRESS_MS = 600_000;

export class Member {
  /** The hub that watch streams attach to. */
  readonly watches: WatchHub;
  /**
   * Resolves once this member has applied an entry that it proposed since startup (docs/internals/decisions.md, D4). It
   * serves clients from then on.
   */
  readonly serving: Promise<void>;
  /** Builds the response header for a revision. */
  readonly makeHeader: MakeHeader;
  readonly maintenance: Maintenance;
  readonly #options: MemberOptions;
  readonly #loop: Loop;
  readonly #gate = new ReadyGate();
  readonly #proposals: Proposals;
  readonly #reads: LinearizableReads;
  readonly #changes = new ConfigChanges();
  readonly #transfers: LeaderTransfers;
  readonly #leaderHooks = new LeaderHooks();
  readonly #publisher: Publisher;
  readonly #timeoutMs: number;
  readonly #ticker: Ticker;
  readonly #watchProgressMs: number;
  #nextProgressMs: number;
  #leadership: Leadership;
  #ended = false;
  #isRemoved = false;
  #hasAdvancedElection = false;
  /** True after a removal has ended the member, until `stop` closes its storage and transport. */
  #awaitsStop = false;
  #leaderChangedMs = Number.NEGATIVE_INFINITY;
  #connectionLostMs = Number.NEGATIVE_INFINITY;
  #leaderChangesTotal = 0;
  #loggedDowngrade: string | null = null;
  /** While this member leads without any peer: the last index that a former member can have. Otherwise null. */
  #sharedIndex: number | null = null;

  constructor(options: MemberOptions) {
    this.#options = options;
    const { identity, clock, storage, heartbeatMs, electionMs, requestMaxBytes, startNumber } = options;
    this.#publisher = new Publisher(options, (command) => this.#propose(command, null));
    this.serving = this.#publisher.done;
    void this.serving.then(() => this.#open());
    this.#leadership = { role: "follower", term: storage.hardState.term, leader: NO_MEMBER };
    this.makeHeader = (revision) => ({
      clusterId: identity.cluster,
      memberId: identity.member,
      revision,
      raftTerm: this.#leadership.term,
    });
    this.#loop = this.#makeLoop();
    this.#transfers = new LeaderTransfers(this.#loop, clock);
    this.maintenance = new Maintenance({
      storage,
      clock,
      electionMs,
      trace: options.trace,
      applyLoop: this.#loop.applyLoop,
      knobs: this.knobs,
      hasLeader: () => this.#leadership.leader !== NO_MEMBER,
      readBarrier: () => this.#readBarrier(),
      onCompactionAwaited: (revision) => this.watches.yieldToCompaction(revision),
    });
    const onWork = (): void => this.#loop.scheduleSlice(() => this.#syncWatchers());
    this.watches = new WatchHub({
      view: this.store,
      makeHeader: this.makeHeader,
      onWork,
      knobs: this.knobs,
    });
    this.#timeoutMs = REQUEST_TIMEOUT_MS + 2 * electionMs;
    const limits = { requestMaxBytes, timeoutMs: this.#timeoutMs };
    this.#proposals = new Proposals(identity.member, startNumber / 1000, limits);
    this.#reads = new LinearizableReads(this.#timeoutMs, options.memberMutationPoints ?? CORRECT_MEMBER);
    this.#watchProgressMs = options.watchProgressMs ?? WATCH_PROGRESS_MS;
    this.#nextProgressMs = clock.monotonicMs() + this.#watchProgressMs;
    this.#ticker = new Ticker(clock, heartbeatMs, (nowMs) => this.#tick(nowMs));
  }

  #makeLoop(): Loop {
    const { identity, clock } = this.#options;
    return new Loop(this.#options, this.makeHeader, {
      readRound: () => (this.#leadership.leader === NO_MEMBER ? null : this.#reads.begin()),
      leadershipChanged: (leadership) => this.#leadershipChanged(leadership),
      turnEnded: (ready) => this.#turnEnded(ready),
      published: (changes) => this.watches.publish(changes, this.store.revision),
      paused: () => this.watches.flush(),
      isAwaited: (id, data) => this.#proposals.isAwaited(id, data),
      outcome: (id, data, outcome) => this.#proposals.applied(id, data, outcome),
      changed: (change, context) => {
        this.#changes.applied(change, context);
        if (change.kind === "remove" && change.member === identity.member) this.#remove(REMOVED_LINGER_MS);
      },
      progressed: () => this.#progressed(),
      unreachable: (peer) => {
        this.#connectionLostMs = clock.monotonicMs();
        this.#transfers.unreachable(peer);
      },
      held: () => {
        this.#gate.close();
        this.watches.suspend();
      },
      restored: () => this.#restored(),
      request: (from, request) => this.#leaderHooks.handlePeerRequest(from, request),
      removed: () => this.#remove(0),
      failed: (error) => this.fail(error),
    });
  }

  /** Loads the state, then starts ticking and talking to peers. */
  start(): void {
    const started = this.#loop.start().then(() => {
      if (this.#ended) return;
      this.watches.restored();
      this.#ticker.start();
      if (this.members.removed.has(this.#options.identity.member)) this.#remove(0);
      this.#publish();
    });
    started.catch((error: unknown) => this.fail(error instanceof Error ? error : new Error(String(error))));
  }

  /** Fails pending requests with "server stopped", and closes the storage and the transport. */
  async stop(): Promise<void> {
    const isOpen = this.#end() || this.#awaitsStop;
    this.#awaitsStop = false;
    if (isOpen) await this.#loop.close();
  }

  /** Stops the member after a storage failure. Acknowledged data may be lost, so nothing more may be acknowledged. */
  fail(error: Error): void {
    if (!this.#end()) return;
    this.#options.trace.error("the storage failed", { error: error.message });
    this.#options.failed(error);
  }

  /** Whether a serializable read may run at once on `store`. */
  get isServing(): boolean {
    return this.#gate.isOpen;
  }

  get store(): MvccStore {
    return this.#loop.applyLoop.store;
  }

  get leases(): Leases {
    return this.#loop.applyLoop.leases;
  }

  get alarms(): AlarmsView {
    return this.#loop.applyLoop.alarms;
  }

  get users(): Users {
    return this.#loop.applyLoop.users;
  }

  get members(): MembersView {
    return this.#loop.applyLoop.members;
  }

  get v2(): V2Store {
    return this.#loop.applyLoop.v2;
  }

  /** A learner serves only serializable ranges and status requests. Others fail with `notSupportedForLearner`. */
  get isLearner(): boolean {
    return this.members.get(this.#options.identity.member)?.isLearner === true;
  }

  /** The current leader, or 0 if unknown. */
  get leader(): MemberId {
    return this.#leadership.leader;
  }

  /** The monotonic time at which the leader last changed; -Infinity before the first is known. */
  get leaderChangedMs(): number {
    return this.#leaderChangedMs;
  }

  get requestTimeoutMs(): number {
    return this.#timeoutMs;
  }

  /** Maximum number of bytes that one transaction may read. */
  get readMaxBytes(): number {
    return this.#options.readMaxBytes ?? READ_MAX_BYTES;
  }

  get knobs(): Knobs {
    return this.#options.knobs ?? KNOBS;
  }

  /** True while a large entry is partly applied. Readers see the state before it. */
  get isBetweenSlices(): boolean {
    return this.#loop.applyLoop.isBetweenSlices;
  }

  /** The committed entries that wait to be applied. */
  get backlog(): readonly Entry[] {
    return this.#loop.applyLoop.backlog;
  }

  /** Returns a new request id, unique across restarts and across members whose ids differ in the low 16 bits. */
  newId(): bigint {
    return this.#proposals.newId();
  }

  /** The latest Raft configuration in this member's log, committed or not. */
  get configuration(): Configuration {
    return this.#loop.configuration;
  }

  get status(): MemberStatus {
    const { role, term, leader } = this.#leadership;
    return {
      identity: this.#options.identity,
      role,
      term,
      leader,
      commitIndex: this.#loop.committed,
      appliedIndex: this.#loop.applyLoop.applied,
      revision: this.store.revision,
      compactedRevision: this.store.compactedRevision,
      sizeBytes: this.store.sizeBytes,
      sizeInUseBytes: this.store.sizeInUseBytes,
      alarms: this.alarms.raised,
      downgradeTarget: this.members.downgradeTarget,
      leaderChangesTotal: this.#leaderChangesTotal,
      proposalsPending: this.#proposals.size,
      proposalsFailedTotal: this.#proposals.failedTotal,
    };
  }

  /** Returns null if this member is serving. Otherwise waits for that, up to the request timeout. */
  whenServing(): EtcdError | null | Promise<EtcdError | null> {
    if (this.#gate.isOpen) return null;
    return this.#ended ? ETCD_ERRORS.stopped : this.#gate.wait(this.#deadlineMs());
  }

  /**
   * Resolves with `run` once it may read: at once if serializable, after a ReadIndex round if linearizable
   * (docs/internals/decisions.md, D4). The caller may delay running it until the response can be sent, since the state
   * only gets newer.
   */
  read<Response>(serializable: boolean, run: DeferredRead<Response>): Promise<EtcdError | DeferredRead<Response>> {
    // Not an async function: under load, each extra promise on this path costs as much as a step of the read itself.
    if (!this.#gate.isOpen) return this.#whenServingAsync().then((error) => error ?? this.read(serializable, run));
    if (serializable) return Promise.resolve(this.#deferRead(run));
    // A snapshot may be replacing the state, either right after the read barrier or when the read finally runs. `ready`
    // checks for the first case, `#deferRead` for the second.
    const ready = (): DeferredRead<Response> | Promise<EtcdError | DeferredRead<Response>> =>
      this.#gate.isOpen ? this.#deferRead(run) : this.read(true, run);
    return this.#readBarrier("client").then((error) => error ?? ready());
  }

  #deferRead<Response>(run: DeferredRead<Response>): DeferredRead<Response> {
    return () => {
      if (this.#ended) return ETCD_ERRORS.stopped;
      return this.#loop.applyLoop.isHeld ? ETCD_ERRORS.timeout : run();
    };
  }

  /** Proposes a command. Resolves with its outcome once it is applied locally, or with an error. */
  write(command: Command): Promise<Outcome> {
    if (this.#gate.isOpen) return this.#propose(command, null);
    return this.#whenServingAsync().then((error) =>
      error === null ? this.#propose(command, null) : { kind: "refused", error },
    );
  }

  async #whenServingAsync(): Promise<EtcdError | null> {
    return this.whenServing();
  }

  /**
   * Proposes a membership change; resolves with null once it is applied locally. `context` is the encoded
   * membershippb.Member for an add or update. The caller must validate the change first; the leader still rejects
   * conflicts that have arisen since.
   */
  async changeMembers(change: Change, context: Uint8Array): Promise<EtcdError | null> {
    if (context.length > ENTRY_MAX_BYTES) return ETCD_ERRORS.requestTooLarge;
    const error = await this.whenServing();
    if (error !== null) return error;
    const changed = this.#changes.add(change, context, this.#deadlineMs());
    this.#repropose();
    return changed;
  }

  /** Yields to the event loop between slices of long work. */
  pause(): Promise<void> {
    return this.#loop.applyLoop.pause();
  }

  /**
   * Transfers leadership to another voter (Raft dissertation, section 3.10). Resolves with null once `target` leads.
   * Fails on a non-leader.
   */
  async moveLeader(target: MemberId): Promise<EtcdError | null> {
    if (this.#ended) return ETCD_ERRORS.stopped;
    const { role, leader } = this.#leadership;
    if (role !== "leader") return ETCD_ERRORS.notLeader;
    if (this.members.get(target)?.isLearner !== false) return ETCD_ERRORS.badTransferee;
    return target === leader ? null : this.#transfers.begin(target, this.#timeoutMs, false);
  }

  /**
   * Call before `stop`. A leader transfers leadership, to spare the cluster an election timeout; it waits at most that
   * long.
   */
  async prepareShutdown(): Promise<void> {
    this.maintenance.cancelWaiters();
    if (!this.#ended) await this.#transfers.beforeShutdown(this.#options.electionMs);
  }

  /** Registers the component that runs on the leader (the lessor), and its handler for peers' requests. */
  registerLeaderHooks(listener: LeaderListener, handler: PeerRequestHandler): void {
    this.#leaderHooks.register(listener, handler);
  }

  /**
   * Resolves with the term in which a quorum confirmed this member's leadership after the call, or null if none did.
   * Everything committed before the call is then applied or, if it is of this term, in `backlog`.
   */
  async confirmLeadership(): Promise<Term | null> {
    const { role, term } = this.#leadership;
    if (this.#ended || role !== "leader") return null;
    const error = await this.#readBarrier("leadership");
    // A member that loses leadership never regains it in the same term, so it confirmed this round as the leader
    // itself.
    const isLeader = this.#leadership.role === "leader" && this.#leadership.term === term;
    return error === null && isLeader ? term : null;
  }

  /** Proposes a command only if this member is the leader of `term`. It is never forwarded. */
  proposeAsLeader(command: Command, term: Term): Promise<Outcome> {
    return this.#propose(command, term);
  }

  /** Sends a request to another member. Resolves with null if there is no response in time. */
  async requestPeer(to: MemberId, request: Uint8Array, timeoutMs: number): Promise<Uint8Array | null> {
    return this.#ended ? null : this.#options.transport.request(to, request, timeoutMs);
  }

  #deadlineMs(): number {
    return this.#options.clock.monotonicMs() + this.#timeoutMs;
  }

  #readBarrier(kind: ReadKind = "barrier"): Promise<EtcdError | null> {
    if (this.#ended) return Promise.resolve(ETCD_ERRORS.stopped);
    return new Promise((resolve) => {
      this.#reads.add(this.#options.clock.monotonicMs(), resolve, kind);
      this.#loop.wake();
    });
  }

  /** With a `term`, only this member may append the command, as leader of that term. With null, any leader may. */
  #propose(command: Command, term: Term | null): Promise<Outcome> {
    if (this.#ended) return Promise.resolve({ kind: "refused", error: ETCD_ERRORS.stopped });
    if (this.#loop.committed > this.#loop.applyLoop.applied + APPLY_LAG_MAX)
      return Promise.resolve({ kind: "refused", error: ETCD_ERRORS.tooManyRequests });
    return new Promise((resolve) => {
      const proposal = this.#proposals.add(command, this.#options.clock.monotonicMs(), resolve, term);
      if (proposal !== null) this.#loop.step({ kind: "propose", id: proposal.id, data: proposal.data, term });
    });
  }

  #repropose(): void {
    if (this.#leadership.leader === NO_MEMBER) return;
    for (const { id, data } of this.#proposals.takeWaiting()) this.#loop.step({ kind: "propose", id, data });
    for (const { id, change, context } of this.#changes.takeWaiting())
      this.#loop.step({ kind: "change", id, change, context });
  }

  #publish(): void {
    void this.#publisher.publish(() => this.#ended);
  }

  #open(): void {
    if (this.#publisher.isDone && !this.#ended && !this.#loop.applyLoop.isHeld) this.#gate.open();
  }

  /** Called once a snapshot from the leader has replaced the state. */
  #restored(): void {
    this.watches.restored();
    this.#open();
    // The entry that publishes this member's name and URLs may be covered by the snapshot, in which case it is never
    // applied here. Propose it again.
    if (!this.#publisher.isDone) this.#publish();
    if (this.members.removed.has(this.#options.identity.member)) this.#remove(0);
  }

  /** Only before the cluster's first election. After a restart or a join, there is probably a leader to wait for. */
  #advanceElection(): void {
    const { electionAdvance, identity, trace } = this.#options;
    if (electionAdvance === undefined || this.#hasAdvancedElection) return;
    if (this.#leadership.term > BOOTSTRAP_ENTRY.term) return;
    const peers = this.configuration.voters.filter((voter) => voter !== identity.member);
    if (peers.length === 0 || !peers.every((peer) => electionAdvance.isConnected(peer))) return;
    this.#hasAdvancedElection = true;
    trace.info("connected to all peers; advancing the first election", { "local-member-id": hex(identity.member) });
    this.#loop.step({ kind: "advance-election" });
  }

  #tick(nowMs: number): void {
    this.#advanceElection();
    this.#loop.step({ kind: "tick" });
    this.#reads.retry();
    this.#reads.expire(nowMs);
    this.#transfers.expire(nowMs);
    const disruptions = { leaderChangedMs: this.#leaderChangedMs, connectionLostMs: this.#connectionLostMs };
    this.#proposals.expire(nowMs, disruptions, this.#loop.applyLoop.unfinishedRequest);
    this.#changes.expire(nowMs);
    this.#gate.expire(nowMs);
    this.#repropose();
    this.watches.tick(this.#options.heartbeatMs);
    if (nowMs >= this.#nextProgressMs) {
      this.#nextProgressMs = nowMs + this.#watchProgressMs;
      this.watches.notifyProgress();
    }
    this.#leaderHooks.tick(nowMs);
  }

  #progressed(): void {
    const { applyLoop } = this.#loop;
    this.#reads.applied(applyLoop.applied);
    // A linearizable read must normally wait for a large committed entry, which another member may have applied and
    // acknowledged already. If there is no other member, no client has seen the entry, so the read can precede it.
    if (this.#appliesAlone() && applyLoop.isBetweenSlices) this.#reads.release("client");
    // Keepalives must not wait for large writes, which can take longer than a TTL.
    const queued = applyLoop.backlog.at(-1);
    if (queued !== undefined && applyLoop.appliedTerm === this.#leadership.term)
      this.#reads.release("leadership", queued.index);
  }

  /**
   * Whether no other member has the entries that are yet to be applied. Being the only member is not enough: one that
   * was just removed may have applied and acknowledged entries after its removal.
   */
  #appliesAlone(): boolean {
    const { applyLoop } = this.#loop;
    if (!applyLoop.isSoleMember || this.#leadership.role !== "leader") this.#sharedIndex = null;
    else if (this.#sharedIndex === null) {
      const { peers, lastIndex } = this.#loop.status;
      if (peers.length === 0) this.#sharedIndex = lastIndex;
    }
    return this.#sharedIndex !== null && applyLoop.applied >= this.#sharedIndex;
  }

  #turnEnded(ready: Ready): void {
    for (const { id, index } of ready.readStates) this.#reads.confirmed(id, index);
    this.#progressed();
    this.#logDowngrade();
    for (const { id, reason } of ready.droppedProposals) this.#proposals.dropped(id, reason);
    for (const id of ready.droppedReads) this.#reads.dropped(id);
    for (const { id, reason } of ready.refusedChanges) this.#changes.refused(id, reason);
    // Start a round for reads that queued up while the limit on rounds in flight was reached.
    if (ready.readStates.length > 0 && this.#reads.size > 0) this.#loop.wake();
  }

  /** Logs etcd's own message, which tooling waits for before it starts the older etcd version. */
  #logDowngrade(): void {
    const { downgradeTarget } = this.members;
    if (downgradeTarget === this.#loggedDowngrade) return;
    this.#loggedDowngrade = downgradeTarget;
    if (downgradeTarget !== null)
      this.#options.trace.info("The server is ready to downgrade", { "cluster-version": downgradeTarget });
  }

  #leadershipChanged(leadership: Leadership): void {
    const { trace, clock, identity } = this.#options;
    const before = this.#leadership;
    this.#leadership = leadership;
    const { role, term, leader } = leadership;
    this.#leaderHooks.leadershipChanged(before, leadership, clock.monotonicMs());
    if (leader === before.leader && role === before.role) return;
    const details = { "local-member-id": hex(identity.member), role, term, leader: hex(leader) };
    trace.info("raft state changed", details);
    if (leader === before.leader) return;
    this.#transfers.leaderChanged(leader);
    this.#leaderChangedMs = clock.monotonicMs();
    if (leader === NO_MEMBER) return;
    this.#leaderChangesTotal++;
    this.#reads.retry();
    this.#repropose();
    this.#loop.wake();
  }

  /** Catches up unsynced watchers from history, in slices, so that requests are served in between. */
  #syncWatchers(): void {
    if (!this.#ended && this.watches.work()) this.#loop.scheduleSlice(() => this.#syncWatchers());
  }

  /** Handles this member's removal from the cluster: stops it after `lingerMs`. */
  #remove(lingerMs: number): void {
    if (this.#ended || this.#isRemoved) return;
    this.#isRemoved = true;
    const { trace, clock, identity, removed } = this.#options;
    trace.warn("the member has been permanently removed from the cluster", { "local-member-id": hex(identity.member) });
    clock.after(lingerMs, () => {
      if (!this.#end()) return;
      this.#awaitsStop = true;
      removed();
    });
  }

  /** Stops all components and fails their pending requests. Returns false if the member had already stopped. */
  #end(): boolean {
    if (this.#ended) return false;
    this.#ended = true;
    this.#ticker.stop();
    this.#loop.end();
    this.#gate.stop();
    this.#reads.stop();
    this.#proposals.stop();
    this.#changes.stop();
    this.#transfers.stop();
    this.maintenance.stop();
    this.#leaderHooks.stop();
    return true;
  }
}
