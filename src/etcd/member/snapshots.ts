/**
 * Snapshots of the whole state on their way (Raft, section 7): to followers whose entries the log no longer has, and from a leader.
 * Either way one copy at a time: followers that need one at the same moment share a file, and a member takes in one at most.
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
  /** How long after a failed attempt the next may begin. */
  readonly retryMs: number;
  readonly log: LogMarks;
  /** False while the state is being replaced: there is nothing to copy. */
  readonly hasState: () => boolean;
  readonly step: (input: RaftInput) => void;
}

/** Of this member's log, now. */
export interface LogMarks {
  /** It begins behind this entry. */
  readonly baseIndex: LogIndex;
  readonly committed: LogIndex;
}

/** Each takes a share of the disk and of the network from what clients wait for. */
const SENDING_MAX = 2;
/** For so many times `retryMs` a copy stays whose way to a follower has failed: until then the follower has asked again, or is gone. */
const KEPT_RETRIES = 3;

interface Received {
  readonly record: SnapshotRecord;
  readonly receiver: SnapshotReceiver;
}

export class Snapshots {
  readonly #options: SnapshotsOptions;
  /** Each until its end was told. */
  readonly #sending = new Set<MemberId>();
  #waiting: MemberId[] = [];
  readonly #copies: SnapshotCopies;
  /** For who asks again. */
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

  // ------------------------------------------------------------------------------------------------------------ sending

  /** Comes to one `snapshot-sent` for each peer, at the latest when a transfer that is under way already has ended. */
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
    // What has just failed would fail again at once.
    if (index === null) this.#options.clock.after(this.#options.retryMs, report);
    else report();
  }

  /** What the peer has taken; null when nothing. */
  async #attempt(peer: MemberId): Promise<LogIndex | null> {
    const { transport, log, trace } = this.#options;
    try {
      // Whoever joins needs a copy that knows it: in an older one members may be missing that it must answer while it catches up.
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

  /** Resolves when no copy is being made: the store may be closed then. */
  whenNotCopying(): Promise<void> {
    return this.#copies.whenIdle();
  }

  // ------------------------------------------------------------------------------------------------------------- taking

  /** A leader offers a snapshot. Null: not now, or it is of no use. */
  async receive(header: Uint8Array, bytes: number): Promise<SnapshotSink | null> {
    const { log, step, storage, trace } = this.#options;
    if (this.#ended || this.#isReceiving) return null;
    const base = decodeBase(header);
    if (base.index <= log.committed) {
      // The core tells the leader, which does not know.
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

  /** Another may come when its file is gone. */
  async #discard(receiver: SnapshotReceiver): Promise<void> {
    await receiver.discard().finally(() => {
      this.#isReceiving = false;
    });
  }

  /** After the turn in which the core heard of what arrived: what is to be installed, null when that is nothing. */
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

  /** What was to be installed is the state: another may come. */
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
