/** The interfaces for communication between members, implemented by etcd/peer and by the simulator. */
import type { MemberId } from "../base/ids.ts";

/**
 * Carries Raft messages, which must be immutable. Guarantees neither order nor delivery, and never blocks: messages
 * that cannot be sent are dropped, since Raft retransmits.
 */
export interface Transport<Message> {
  /**
   * Call once per event loop turn and peer, so that the batch goes out in one write (docs/internals/decisions.md, D2).
   */
  send(to: MemberId, messages: readonly Message[]): void;
  /** Registers the handler. Call once, before sending anything. */
  receive(handler: TransportHandler<Message>): void;
  close(): Promise<void>;
}

export interface TransportHandler<Message> {
  messages(from: MemberId, messages: readonly Message[]): void;
  /** Recent messages to this peer may have been lost: its connection broke, or its queue was full. */
  unreachable(peer: MemberId): void;
}

/** A snapshot file being sent to a peer. */
export interface SnapshotSource {
  /** Metadata that the receiver gets before the file's content; opaque to the transport. */
  readonly header: Uint8Array;
  readonly bytes: number;
  /** Returns fewer than `length` bytes only at the end of the file. */
  read(offset: number, length: number): Promise<Uint8Array>;
  /** Called exactly once, whether or not the transfer succeeded. */
  close(): Promise<void>;
}

/** Receives a snapshot file: `write` for each chunk, then exactly one of `finish` and `discard`. */
export interface SnapshotSink {
  write(bytes: Uint8Array): Promise<void>;
  /** Called after the last chunk. Resolves to true once the snapshot is durable and accepted. */
  finish(): Promise<boolean>;
  /** Called if the transfer fails. */
  discard(): Promise<void>;
}

/** Adds peer management, snapshot transfer and request/response calls to `Transport`. */
export interface ClusterTransport<Message> extends Transport<Message> {
  receive(handler: ClusterTransportHandler<Message>): void;
  /**
   * Sets the other members and their peer URLs: dials new ones and disconnects those no longer listed. Messages from
   * `removed` members are rejected.
   */
  setPeers(peers: ReadonlyMap<MemberId, readonly string[]>, removed: ReadonlySet<MemberId>): void;
  /** Resolves to whether the peer accepted the snapshot; never rejects. Aborts a stalled transfer. Closes `source`. */
  sendSnapshot(to: MemberId, source: SnapshotSource): Promise<boolean>;
  /**
   * Sends a request (such as a lease renewal) at most once. Resolves to the response, or null if none arrives in time.
   */
  request(to: MemberId, request: Uint8Array, timeoutMs: number): Promise<Uint8Array | null>;
}

export interface ClusterTransportHandler<Message> extends TransportHandler<Message> {
  /** A peer offers a snapshot of `bytes` bytes. Return null to decline it. */
  snapshot(from: MemberId, header: Uint8Array, bytes: number): Promise<SnapshotSink | null>;
  /** Handles a peer's request. Return null if there is no response. */
  request(from: MemberId, request: Uint8Array): Promise<Uint8Array | null>;
  /** A peer reports that this member has been removed from the cluster. */
  removed(): void;
}
