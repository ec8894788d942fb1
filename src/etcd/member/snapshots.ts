/**
 * Sends and receives snapshots (Raft, section 7), for followers that need entries which the leader has compacted.
 * Followers that need a snapshot at the same time share one copy of the store, and a member receives one snapshot at a
 * time.
 */
import { assert } from "../../base/assert.ts";
import { hex, type LogIndex, type MemberId } from "../../base/ids.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import type { Trace } from "../../env/trace.ts";
import type { ClusterTransport, SnapshotSink } from "../../env/transport.ts";
import { decodeBase } from "../backend/base-codec.ts";
import type { LogBase, Message, RaftInput } from "../model.ts";
import type { SnapshotRecord } from "../wal/record.ts";
import { type CopyReader, SnapshotCopies } from "./snapshot-copies.ts";
import type { MemberStorage, SnapshotReceiver } from "./storage.ts";

export interface SnapshotsOptions {
  readonly storage: MemberStorage;
  readonly transport: ClusterTransport<Message>;
  readonly clock: Clock;
  readonly trace: Trace;
  /** Delay between a failed transfer and the next attempt. */
  readonly retryMs: number;
  readonly log: LogMarks;
  /** Whether the store can be copied. False while an incoming snapshot is replacing it. */
  readonly hasState: () => boolean;
  readonly step: (input: RaftInput) => void;
}

/** The current indexes of this member's log. */
export interface LogMarks {
  /** The last compacted entry. */
  readonly baseIndex: LogIndex;
  readonly committed: LogIndex;
}

/** Maximum number of concurrent transfers. Each takes disk and network bandwidth away from client requests. */
const SENDING_MAX = 2;
/**
 * After a failed transfer, the copy of the store is kept for this many retry delays, long enough for a live follower to
 * need it again.
 */
const KEPT_RETRIES = 3;

interface Received {
  readonly record: SnapshotRecord;
  readonly receiver: SnapshotReceiver;
}

export class Snapshots {
  readonly #options: SnapshotsOptions;
  /** Peers with a transfer whose result has not been reported to the core yet. */
  readonly #sending = new Set<MemberId>();
  #waiting: MemberId[] = [];
  readonly #copies: SnapshotCopies;
  /** The copy from the last failed transfer, kept for the retry. */
  #kept: { readonly copy: CopyReader; readonly timer: Timer } | null = null;
  #isReceiving = false;
  #received: Received | null = null;
  #ended = false;

  constructor(options: SnapshotsOptions) {
    this.#options = options;
    this.#copies = new SnapshotCopies(async () => {
      if (this.#ended || !options.hasState()) throw new Error("the state is being replaced");
      return options.storage.copyStore();
    });
  }

  /**
   * Queues a snapshot for each peer. The core gets one `snapshot-sent` per peer; a transfer already in progress counts.
   */
  send(peers: readonly MemberId[]): void {
    for (const peer of peers) if (!this.#sending.has(peer) && !this.#waiting.includes(peer)) this.#waiting.push(peer);
    this.#sendWaiting();
  }

  #sendWaiting(): void {
    while (!this.#ended && this.#sending.size < SENDING_MAX) {
      const peer = this.#waiting.shift();
      if (peer === undefined) return;
      this.#sending.add(peer);
      void this.#send(peer);
    }
  }

  async #send(peer: MemberId): Promise<void> {
    const index = await this.#attempt(peer);
    if (this.#ended) return;
    const report = (): void => {
      this.#sending.delete(peer);
      this.#options.step({ kind: "snapshot-sent", peer, index });
      this.#sendWaiting();
    };
    // Delay the report of a failure, since an immediate retry would fail too.
    if (index === null) this.#options.clock.after(this.#options.retryMs, report);
    else report();
  }

  /** Sends one snapshot. Returns its index if the peer accepted it, otherwise null. */
  async #attempt(peer: MemberId): Promise<LogIndex | null> {
    const { transport, log, trace } = this.#options;
    try {
      // A joining member needs a copy that includes it. An older one may lack members that it must talk to while
      // catching up.
      const copy = await this.#copies.reuseOrFresh((base) => base.index >= log.baseIndex && includesMember(base, peer));
      const { index } = copy.base;
      if (this.#ended) {
        await copy.close();
        return null;
      }
      const details = { to: hex(peer), "snapshot-index": index, bytes: copy.bytes };
      trace.info("sending database snapshot", details);
      const isTaken = await transport.sendSnapshot(peer, copy.share());
      if (isTaken) trace.info("sent database snapshot", details);
      else trace.warn("failed to send database snapshot", details);
      if (isTaken || this.#ended) await copy.close();
      else this.#keep(copy);
      return isTaken ? index : null;
    } catch (error) {
      trace.warn("failed to make a database snapshot", {
        error: error instanceof Error ? error.message : String(error),
      });
      return null;
    }
  }

  #keep(copy: CopyReader): void {
    this.#dropKept();
    const { clock, retryMs } = this.#options;
    this.#kept = { copy, timer: clock.after(KEPT_RETRIES * retryMs, () => this.#dropKept()) };
  }

  #dropKept(): void {
    this.#kept?.timer.cancel();
    void this.#kept?.copy.close().catch(() => {});
    this.#kept = null;
  }

  /** Resolves when no copy is being made, so that the store can be closed. */
  whenNotCopying(): Promise<void> {
    return this.#copies.whenIdle();
  }

  /**
   * Handles a leader's snapshot offer. Returns null if another is being received, or if its index is already committed
   * here.
   */
  async receive(header: Uint8Array, bytes: number): Promise<SnapshotSink | null> {
    const { log, step, storage, trace } = this.#options;
    if (this.#ended || this.#isReceiving) return null;
    const base = decodeBase(header);
    if (base.index <= log.committed) {
      // The snapshot is not needed, but the leader does not know that. This input makes the Raft core report its commit
      // index to the leader.
      step({ kind: "snapshot-received", snapshot: base });
      return null;
    }
    this.#isReceiving = true;
    try {
      const receiver = await storage.receiveSnapshot(base, bytes);
      trace.info("receiving database snapshot", { "snapshot-index": base.index });
      return this.#sink(receiver);
    } catch (error) {
      this.#isReceiving = false;
      throw error;
    }
  }

  #sink(receiver: SnapshotReceiver): SnapshotSink {
    return {
      write: (bytes) => receiver.write(bytes),
      finish: async () => {
        const record = await receiver.finish().catch((error: unknown) => {
          this.#isReceiving = false;
          throw error;
        });
        if (this.#ended) {
          await receiver.discard();
          return false;
        }
        this.#received = { record, receiver };
        this.#options.step({ kind: "snapshot-received", snapshot: record.base });
        return true;
      },
      discard: () => this.#discard(receiver),
    };
  }

  /** Deletes a received file. The next snapshot is accepted only after that. */
  async #discard(receiver: SnapshotReceiver): Promise<void> {
    await receiver.discard().finally(() => {
      this.#isReceiving = false;
    });
  }

  /**
   * Call after each turn with the Ready's snapshot. Returns the received snapshot to install, or discards it and
   * returns null.
   */
  takeReceived(snapshot: LogBase | null): SnapshotRecord | null {
    const received = this.#received;
    this.#received = null;
    if (snapshot === null) {
      if (received !== null) void this.#discard(received.receiver).catch(() => {});
      return null;
    }
    assert(received?.record.base.index === snapshot.index, "a snapshot that is installed has just arrived", {
      index: snapshot.index,
    });
    return received.record;
  }

  /** Called once the received snapshot is installed, so that another can be accepted. */
  installed(): void {
    this.#isReceiving = false;
  }

  stop(): void {
    this.#ended = true;
    this.#dropKept();
  }
}

function includesMember({ configuration: { voters, learners } }: LogBase, peer: MemberId): boolean {
  return voters.includes(peer) || learners.includes(peer);
}
