/**
 * The event loop that drives the Raft core (docs/internals/decisions.md, D2, D3):
 *
 *   inputs   ticks, peer messages, proposals, reads and completed syncs are queued, and taken as one batch per turn
 *   turn     step the core with the batch -> one Ready -> send, append to the WAL without waiting, apply
 *
 * A snapshot from the leader is recorded in the WAL first. Once that is synced it replaces the state; nothing is read
 * or applied meanwhile. Pending requests learn of all progress through `LoopListener`.
 */
import type { LogIndex, MemberId, Term } from "../../base/ids.ts";
import type { MakeHeader } from "../apply/header.ts";
import { findConflict } from "../cluster/validate.ts";
import { KNOBS } from "../knobs.ts";
import type { Configuration, Leadership, LogBase, Message, RaftInput, Ready } from "../model.ts";
import { RaftCore } from "../raft/core.ts";
import { CORRECT_RAFT } from "../raft/mutation-points.ts";
import type { RaftStatus } from "../raft/status.ts";
import type { SnapshotRecord } from "../wal/record.ts";
import { type ApplyListener, ApplyLoop } from "./apply-loop.ts";
import { CommitCoalescer } from "./commit-coalescer.ts";
import { checkMessage } from "./message-validation.ts";
import { CORRECT_MEMBER } from "./mutation-points.ts";
import type { MemberOptions } from "./options.ts";
import { Peers } from "./peers.ts";
import { conflictLine, startLine } from "./raft-lines.ts";
import { ReadHedge } from "./read-hedge.ts";
import { Snapshots } from "./snapshots.ts";
import { WalSync } from "./wal-sync.ts";

export interface LoopListener extends ApplyListener {
  /**
   * Called after the turn's inputs were stepped. Returns the id of a ReadIndex round to start in this turn, or null.
   */
  readRound(): number | null;
  /** Called when the role, term or leader has changed, before further entries are applied. */
  leadershipChanged(leadership: Leadership): void;
  /**
   * Called last for each Ready, after its entries went to the apply loop, to handle confirmed reads and dropped
   * requests.
   */
  turnEnded(ready: Ready): void;
  unreachable(peer: MemberId): void;
  /** Called when a snapshot starts to replace the state. `restored` follows once the newer state is readable. */
  held(): void;
  restored(): void;
  request(from: MemberId, request: Uint8Array): Promise<Uint8Array | null>;
  /** Called when a peer reports that this member was removed from the cluster. */
  removed(): void;
  failed(error: Error): void;
}

const SNAPSHOT_COUNT = 10_000;
const CATCH_UP_ENTRIES = 5_000;
/** The most entries that are kept for a follower while it gets a snapshot. `LOG_BYTES` applies to them too. */
const RESTORE_ENTRIES = 250_000;
const LOG_BYTES = 64 * 1024 ** 2;
/** The log base of a joining member, which has neither entries nor a configuration yet. */
const EMPTY_BASE: LogBase = { index: 0 as LogIndex, term: 0 as Term, configuration: { voters: [], learners: [] } };
/**
 * Raft's flow-control limits, sized so that the unacknowledged appends to one peer fit into its connection's send
 * queue.
 */
const RAFT_LIMITS = { windowAppends: 64, uncommittedBytes: 64 * 1024 ** 2, waitingReads: 32 };

export class Loop {
  readonly applyLoop: ApplyLoop;
  readonly #options: MemberOptions;
  readonly #listener: LoopListener;
  readonly #core: RaftCore;
  readonly #coalescer: CommitCoalescer;
  readonly #hedge: ReadHedge;
  readonly #walSync: WalSync;
  readonly #snapshots: Snapshots;
  readonly #peers: Peers;
  #inputs: RaftInput[] = [];
  #turnDue = false;
  #ended = false;
  #stopped: Promise<void> = Promise.resolve();
  /** The snapshot to install once the Ready with this number is synced. */
  #installing: { readonly number: number; readonly record: SnapshotRecord } | null = null;
  /** The base of the log on disk. `#compactedAt` is the applied index at the last attempt to compact it. */
  #logBase: LogBase | null;
  #compactedAt: number;
  /** Entry bytes written since the last attempt to compact the log. */
  #bytesSinceCompaction = 0;

  constructor(options: MemberOptions, makeHeader: MakeHeader, listener: LoopListener) {
    this.#options = options;
    this.#listener = listener;
    const { storage, transport, electionMs, memberMutationPoints = CORRECT_MEMBER } = options;
    const soon = (slice: () => void): void => this.scheduleSlice(slice);
    this.applyLoop = new ApplyLoop({ ...options, soon, makeHeader, mutationPoints: memberMutationPoints, listener });
    this.#coalescer = new CommitCoalescer(options.clock, (messages) => this.#send(messages));
    this.#hedge = new ReadHedge(options.clock, (messages) => this.#send(messages));
    this.#walSync = new WalSync(storage, (number, error) => this.#persisted(number, error));
    this.#core = makeCore(options, this.applyLoop);
    options.trace.info(startLine(options, this.#core, this.applyLoop.resumesAt));
    this.#snapshots = new Snapshots({
      ...options,
      retryMs: electionMs,
      log: this.#core,
      hasState: () => !this.applyLoop.isHeld,
      step: (input) => this.step(input),
    });
    this.#peers = new Peers(transport, this.applyLoop.members);
    this.#peers.appended(storage.entries);
    this.#logBase = storage.base;
    this.#compactedAt = this.applyLoop.resumesAt;
  }

  get status(): RaftStatus {
    return this.#core.status;
  }

  get configuration(): Configuration {
    return this.#core.configuration;
  }

  get committed(): LogIndex {
    return this.#core.committed;
  }

  /** Loads the state, then starts to receive from peers. Rejects if the state cannot be loaded. */
  async start(): Promise<void> {
    await this.applyLoop.load();
    if (this.#ended) return;
    this.#peers.update(this.#core.configuration);
    this.#options.transport.receive({
      messages: (_, messages) => {
        // A malformed message throws here, which makes the transport end that peer's stream.
        for (const message of messages) checkMessage(message);
        for (const message of messages) {
          if (message.kind === "propose") this.#coalescer.forwarded(message.from);
          else if (message.kind === "heartbeat-response") this.#hedge.answered(message);
          this.#inputs.push({ kind: "message", message });
        }
        this.wake();
      },
      unreachable: (peer) => {
        this.#listener.unreachable(peer);
        this.step({ kind: "unreachable", peer });
      },
      snapshot: (_, header, bytes) => this.#snapshots.receive(header, bytes),
      request: (from, request) => this.#listener.request(from, request),
      removed: () => this.#listener.removed(),
    });
    this.wake();
  }

  step(input: RaftInput): void {
    this.#inputs.push(input);
    this.wake();
  }

  /** Schedules a turn, unless one is already scheduled. */
  wake(): void {
    if (this.#turnDue || this.#ended) return;
    this.#turnDue = true;
    this.#options.soon(() => this.#turn());
  }

  /**
   * Schedules a slice of long work. Inputs that arrive until then get their turn before it. They would otherwise queue
   * behind it, and a quorum round would wait for one more slice at each of its three hops. The slice is not postponed.
   */
  scheduleSlice(slice: () => void): void {
    this.#options.soon(() => this.#turn());
    this.#options.soon(slice);
  }

  /** Stops the loop: no further turn runs. */
  end(): void {
    this.#ended = true;
    this.#stopped = this.applyLoop.stop();
    this.#snapshots.stop();
    this.#coalescer.stop();
    this.#hedge.stop();
  }

  async close(): Promise<void> {
    await this.#options.transport.close();
    await Promise.all([this.#stopped, this.#snapshots.whenNotCopying()]);
    await this.#walSync.close();
  }

  #turn(): void {
    if (!this.#turnDue || this.#ended) return;
    this.#turnDue = false;
    const inputs = this.#inputs;
    this.#inputs = [];
    let isTick = false;
    for (const input of inputs) {
      isTick ||= input.kind === "tick";
      this.#core.step(input);
    }
    const round = this.#listener.readRound();
    if (round !== null) this.#core.step({ kind: "read-index", id: round });
    const ready = this.#core.takeReady();
    const received = this.#snapshots.takeReceived(ready?.snapshot ?? null);
    if (ready !== null) this.#handleReady(ready, received, isTick);
  }

  /** Carries out a Ready, in the order of its fields. */
  #handleReady(ready: Ready, received: SnapshotRecord | null, isTick: boolean): void {
    if (ready.conflict !== null) this.#options.trace.info(conflictLine(ready.conflict));
    this.#peers.appended(ready.entriesToPersist);
    for (const { data } of ready.entriesToPersist) this.#bytesSinceCompaction += data.length;
    const { configuration } = this.#core;
    this.#peers.update(configuration);
    if (ready.messages.length > 0)
      this.#send(this.#coalescer.hold(this.#hedge.hold(ready.messages, configuration, isTick), configuration));
    this.#walSync.persist(ready, received);
    if (received !== null) this.#hold(ready.number, received);
    this.#send(this.#walSync.takeSendable());
    this.#snapshots.send(ready.snapshotsToSend);
    if (ready.leadership !== null) this.#listener.leadershipChanged(ready.leadership);
    this.applyLoop.enqueue(ready.entriesToApply);
    this.#peers.update(this.#core.configuration);
    this.#listener.turnEnded(ready);
    this.#compactLog();
  }

  #persisted(number: number, error: Error | null): void {
    if (this.#ended) return;
    if (error !== null) {
      this.#listener.failed(error);
      return;
    }
    // Send now rather than in the next turn: a client is waiting for this acknowledgement.
    this.#send(this.#walSync.takeSendable());
    if (this.#installing?.number === number) void this.#install(this.#installing.record);
    this.step({ kind: "persisted", number });
  }

  /** Sends the messages as one batch per peer. */
  #send(messages: readonly Message[]): void {
    const first = messages[0];
    if (first === undefined) return;
    if (messages.length === 1) {
      this.#options.transport.send(first.to, messages);
      return;
    }
    const batches = new Map<MemberId, Message[]>();
    for (const message of messages) {
      const batch = batches.get(message.to);
      if (batch === undefined) batches.set(message.to, [message]);
      else batch.push(message);
    }
    for (const [to, batch] of batches) this.#options.transport.send(to, batch);
  }

  #hold(number: number, record: SnapshotRecord): void {
    this.#installing = { number, record };
    this.#logBase = record.base;
    this.applyLoop.hold();
    this.#listener.held();
  }

  async #install(record: SnapshotRecord): Promise<void> {
    this.#installing = null;
    const { trace } = this.#options;
    const restored = (): void => {
      if (this.#ended) return;
      trace.info("applied snapshot", { "snapshot-index": record.base.index });
      this.#compactedAt = record.base.index;
      this.#snapshots.installed();
      this.#listener.restored();
    };
    try {
      await this.#snapshots.whenNotCopying();
      if (this.#ended) return;
      await this.applyLoop.install(record, restored);
    } catch (error) {
      if (!this.#ended) this.#listener.failed(error instanceof Error ? error : new Error(String(error)));
      return;
    }
    this.wake();
  }

  /**
   * Compacts the log up to the store's durable index (docs/internals/decisions.md, D5) once enough entries or bytes
   * have accumulated. Some older entries stay in memory for lagging followers.
   */
  #compactLog(): void {
    const { storage, trace, snapshotCount = SNAPSHOT_COUNT, catchUpEntries = CATCH_UP_ENTRIES } = this.#options;
    const { logBytes = LOG_BYTES } = this.#options;
    const { applied, isHeld } = this.applyLoop;
    if ((applied - this.#compactedAt < snapshotCount && this.#bytesSinceCompaction < logBytes) || isHeld) return;
    this.#compactedAt = applied;
    this.#bytesSinceCompaction = 0;
    const base = storage.compact(this.#logBase, (error) => {
      if (error !== null && !this.#ended) this.#listener.failed(error);
    });
    if (base === null) return;
    this.#logBase = base;
    trace.info("saved snapshot", { "snapshot-index": base.index });
    // Without the entries that follow its snapshot, a follower would need another, and under load would never catch up.
    const kept = Math.max(catchUpEntries, Math.min(base.index - this.#core.restoresFrom, RESTORE_ENTRIES));
    const index = Math.max(base.index - kept, this.#core.startWithin(base.index, logBytes)) as LogIndex;
    if (index > this.#core.baseIndex) this.step({ kind: "compact", index });
  }
}

function makeCore(options: MemberOptions, applyLoop: ApplyLoop): RaftCore {
  const { identity, storage, electionMs, heartbeatMs, prng, startNumber, raftLimits } = options;
  const { raftMutationPoints = CORRECT_RAFT, learnersMax = Number.POSITIVE_INFINITY } = options;
  return new RaftCore({
    id: identity.member,
    base: storage.base ?? EMPTY_BASE,
    electionTicks: Math.ceil(electionMs / heartbeatMs),
    heartbeatTicks: 1,
    prng,
    hardState: storage.hardState,
    entries: storage.entries,
    appliedIndex: applyLoop.resumesAt,
    firstSequence: startNumber,
    limits: { ...RAFT_LIMITS, appendBytes: (options.knobs ?? KNOBS).appendBytes, ...raftLimits },
    mutationPoints: raftMutationPoints,
    // A change can only be validated once the previous one is applied. Until then the proposer retries.
    validateChange: (change, context, since) =>
      applyLoop.applied < since ? "change-pending" : findConflict(applyLoop.members, change, context, learnersMax),
  });
}
