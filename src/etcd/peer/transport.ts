/**
 * Implements `ClusterTransport` over gRPC: one `PeerSender` per peer, and the server that receives peers' messages.
 *
 * As in etcd, a member accepts messages from any peer that presents its cluster ID, and learns that peer's address from
 * the connection. Otherwise a member that was down while another joined could not catch up from the new one.
 */
import { assert } from "../../base/assert.ts";
import { CodecError, type Method } from "../../base/codec.ts";
import { hex, type MemberId } from "../../base/ids.ts";
import type { Prng } from "../../base/prng.ts";
import type { Clock } from "../../env/clock.ts";
import type { StreamAddress, StreamNetwork } from "../../env/streams.ts";
import type { Trace } from "../../env/trace.ts";
import type { ClusterTransport, ClusterTransportHandler, SnapshotSource } from "../../env/transport.ts";
import { GrpcServer, type ServerStream } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import {
  Frame,
  type Hello,
  Question,
  type Reply,
  type Sighting,
  SnapshotPart,
  Welcome,
} from "../../proto/gen/peerpb.ts";
import { Peer } from "../../proto/gen/rpc.ts";
import type { MessageCodec } from "../../proto/wire.ts";
import type { Knobs } from "../knobs.ts";
import type { Message, V2Support } from "../model.ts";
import { PeerCounts } from "./counts.ts";
import { type HelloSender, initialStateMismatch, makeHello, OLDEST_NESTING_MAX, whyRejected } from "./hello.ts";
import { type PeerLimits, PeerSender, type PeerTiming, pingIntervals } from "./sender.ts";
import { ipOf, isIp } from "./sightings.ts";
import { SnapshotReceiver } from "./snapshot-receiver.ts";
import { SnapshotSender } from "./snapshot-sender.ts";
import { fromWire } from "./wire.ts";

export interface PeerTransportOptions extends PeerTiming, HelloSender {
  readonly knobs?: Knobs;
  readonly limits?: PeerLimits;
  /** Resolves a peer's URLs to addresses to dial. An empty list means that it cannot be dialled. */
  readonly addressesOf: (peer: MemberId, peerUrls: readonly string[]) => readonly StreamAddress[];
  /** Whether a peer whose host name fails may be dialled at the IP address that it connects from. Default: false. */
  readonly followsPeers?: boolean;
  readonly network: StreamNetwork;
  readonly clock: Clock;
  readonly trace: Trace;
  readonly prng: Prng;
  /** Called with the reason when a peer is rejected because its initial state differs from this member's. */
  readonly mismatched?: (reason: string) => void;
  /** Called with the round-trip time of each ping. */
  readonly answered?: (peer: MemberId, seconds: number) => void;
}

/** Maximum number of connected peers that are not in the member list, such as those added while this member lagged. */
const UNLISTED_PEERS_MAX = 16;
/** Maximum size of a peer frame: enough for the largest entry (`ENTRY_MAX_BYTES`) with its envelope. */
const FRAME_MAX_BYTES = 64 * 1024 * 1024;
/**
 * Field limit per frame (half a million entries). Frames are decoded before the sender is known, and 64 MiB of empty
 * messages would take gigabytes.
 */
const FRAME_FIELDS_MAX = 2_000_000;

type MessageStream = ServerStream<Frame, Welcome>;

interface PeerState {
  readonly peerUrls: readonly string[];
  readonly counts: PeerCounts;
  /** The sender to this peer. Null until `receive` is called, and for a peer that cannot be dialled. */
  sender: PeerSender | null;
}

export class PeerTransport implements ClusterTransport<Message> {
  readonly #options: PeerTransportOptions;
  readonly #peers = new Map<MemberId, PeerState>();
  /**
   * Peers that claim to be in this cluster but are not in the member list yet. One may be the leader, which needs
   * responses in order to replicate the entry that adds it. Each is forgotten when its inbound stream ends.
   */
  readonly #unlisted = new Map<MemberId, PeerState>();
  #removed: ReadonlySet<MemberId> = new Set();
  /** Each peer's inbound stream. A new stream replaces the previous one, which a partition may have left half-open. */
  readonly #incoming = new Map<MemberId, MessageStream>();
  /**
   * What each peer can apply, from its latest hello. Kept while the peer is down, so that deeply nested transactions
   * need not wait for it.
   */
  readonly #abilities = new Map<MemberId, Pick<Hello, "nestingMax" | "appliesV2">>();
  readonly #snapshots = new Set<SnapshotSender>();
  readonly #receiver: SnapshotReceiver;
  #handler: ClusterTransportHandler<Message> | null = null;
  #isRemovalReported = false;
  #closed = false;

  constructor(options: PeerTransportOptions) {
    this.#options = options;
    this.#receiver = new SnapshotReceiver({
      ...options,
      whyRejected: ({ hello }) => this.#whyRejected(hello),
      open: async (from, header, bytes) => this.#handler?.snapshot(from, header, bytes) ?? null,
      ended: (from, taken) => {
        const counts = this.#peers.get(from)?.counts;
        if (counts === undefined) return;
        if (taken) counts.snapshotsReceived++;
        else counts.snapshotReceiveFailures++;
      },
    });
  }

  /** Creates the gRPC server for the peer port. The caller feeds it connections and closes it. */
  makeServer(): GrpcServer {
    const { trace, clock, heartbeatMs } = this.#options;
    const receiptEveryMs = (pingIntervals(this.#options) + 1) * heartbeatMs;
    const server = new GrpcServer({
      trace,
      clock,
      maxRequestBytes: FRAME_MAX_BYTES,
      pingWhileReceivingMs: receiptEveryMs,
      streamWindowBytes: this.#options.limits?.streamWindowBytes,
    });
    server.streaming(bounded(Peer.Messages, Frame), (stream) => this.#accept(stream));
    server.unary(bounded(Peer.Overtake, Frame), (frame) => this.#receivePriority(frame));
    server.streaming(bounded(Peer.Snapshot, SnapshotPart), (stream) => this.#receiver.accept(stream));
    server.unary(bounded(Peer.Ask, Question), (question) => this.#handleRequest(question));
    return server;
  }

  receive(handler: ClusterTransportHandler<Message>): void {
    assert(this.#handler === null, "a transport has one handler");
    this.#handler = handler;
    // A leader that this member does not list may have connected while the store was loading.
    for (const [peer, known] of [...this.#peers, ...this.#unlisted]) known.sender = this.#dial(peer, known);
  }

  setPeers(peers: ReadonlyMap<MemberId, readonly string[]>, removed: ReadonlySet<MemberId>): void {
    if (this.#closed) return;
    this.#removed = new Set(removed);
    for (const [peer, known] of this.#peers) {
      const peerUrls = peers.get(peer);
      if (peerUrls !== undefined && isSame(peerUrls, known.peerUrls)) continue;
      known.sender?.close();
      this.#peers.delete(peer);
      for (const snapshot of this.#snapshots) if (snapshot.peer === peer) snapshot.close();
    }
    for (const [peer, peerUrls] of peers) {
      if (peer === this.#options.identity.member || this.#peers.has(peer)) continue;
      this.#forgetUnlisted(peer);
      this.#peers.set(peer, this.#makePeer(peer, peerUrls));
    }
    for (const [peer, stream] of this.#incoming) {
      const reason = this.#whyMemberRejected(peer);
      if (reason !== null) this.#reject(stream, reason);
    }
  }

  /** The other members and their peer URLs, as last set by `setPeers`. */
  get peers(): ReadonlyMap<MemberId, readonly string[]> {
    return new Map([...this.#peers].map(([peer, { peerUrls }]) => [peer, peerUrls]));
  }

  /**
   * Whether every peer can decode a log entry that nests this deeply. One not heard from yet counts as the oldest
   * release.
   */
  allDecode(nesting: number): boolean {
    if (nesting <= OLDEST_NESTING_MAX) return true;
    return [...this.#peers.keys()].every((peer) => nesting <= (this.#abilities.get(peer)?.nestingMax ?? 0));
  }

  /** Whether each peer applies v2 entries. */
  get v2Support(): ReadonlyMap<MemberId, V2Support> {
    const supportOf = (peer: MemberId): V2Support => {
      if (this.#abilities.get(peer)?.appliesV2 === false) return "no";
      return this.#incoming.has(peer) && this.connectedSinceMs(peer) !== null ? "yes" : "unknown";
    };
    return new Map([...this.#peers.keys()].map((peer) => [peer, supportOf(peer)]));
  }

  /** Traffic counters per peer, for metrics. */
  get counts(): ReadonlyMap<MemberId, Readonly<PeerCounts>> {
    return new Map([...this.#peers].map(([peer, { counts }]) => [peer, counts]));
  }

  /** The monotonic time since which `peer` has been connected without interruption, or null if it is disconnected. */
  connectedSinceMs(peer: MemberId): number | null {
    return this.#peers.get(peer)?.sender?.connectedSinceMs ?? null;
  }

  send(to: MemberId, messages: readonly Message[]): void {
    this.#known(to)?.sender?.send(messages);
  }

  async sendSnapshot(to: MemberId, source: SnapshotSource): Promise<boolean> {
    const known = this.#peers.get(to);
    const address = known?.sender?.address;
    if (known === undefined || address === undefined) {
      await source.close().catch(() => {});
      return false;
    }
    const sender = new SnapshotSender({ ...this.#options, peer: to, address }, source);
    this.#snapshots.add(sender);
    known.counts.snapshotsInFlight++;
    const taken = await sender.run();
    known.counts.snapshotsInFlight--;
    if (taken) known.counts.snapshotsSent++;
    else known.counts.snapshotSendFailures++;
    this.#snapshots.delete(sender);
    return taken;
  }

  async request(to: MemberId, request: Uint8Array, timeoutMs: number): Promise<Uint8Array | null> {
    return this.#known(to)?.sender?.request(request, timeoutMs) ?? null;
  }

  async close(): Promise<void> {
    this.#closed = true;
    for (const known of [this.#peers, this.#unlisted]) {
      for (const { sender } of known.values()) sender?.close();
      known.clear();
    }
    for (const snapshot of this.#snapshots) snapshot.close();
    await this.#receiver.close();
  }

  #known(peer: MemberId): PeerState | undefined {
    return this.#peers.get(peer) ?? this.#unlisted.get(peer);
  }

  #forgetUnlisted(peer: MemberId): void {
    this.#unlisted.get(peer)?.sender?.close();
    this.#unlisted.delete(peer);
  }

  #makePeer(peer: MemberId, peerUrls: readonly string[]): PeerState {
    const known: PeerState = { peerUrls, counts: new PeerCounts(), sender: null };
    known.sender = this.#dial(peer, known);
    return known;
  }

  /** Creates the sender for a peer. Returns null before `receive` is called, or if the peer has no address. */
  #dial(peer: MemberId, { peerUrls, counts }: PeerState): PeerSender | null {
    const handler = this.#handler;
    if (handler === null) return null;
    const addresses = this.#options.addressesOf(peer, peerUrls);
    if (addresses.length === 0) {
      this.#options.trace.warn("peer cannot be dialled", { "remote-peer-id": hex(peer), "peer-urls": peerUrls });
      return null;
    }
    return new PeerSender({
      ...this.#options,
      peer,
      addresses,
      counts,
      prng: this.#options.prng.fork(),
      unreachable: () => handler.unreachable(peer),
      removed: () => {
        if (!this.#isRemovalReported) handler.removed();
        this.#isRemovalReported = true;
      },
      sighted: (sightings) => this.#sighted(sightings),
    });
  }

  #sighted(sightings: readonly Sighting[]): void {
    if (this.#options.followsPeers !== true) return;
    for (const [peer, { sender }] of this.#peers) {
      const ip = sightings.find(({ member }) => member === peer)?.ip ?? "";
      if (isIp(ip)) sender?.peerSighted(ip);
    }
  }

  /** Where the connected members other than `except` have dialled from. */
  #sightings(except: MemberId): Sighting[] {
    return [...this.#incoming].flatMap(([member, stream]) => {
      const ip = this.#sourceOf(stream);
      return ip === null || member === except || this.connectedSinceMs(member) === null ? [] : [{ member, ip }];
    });
  }

  #sourceOf({ remote }: MessageStream): string | null {
    return this.#options.followsPeers === true ? ipOf(remote) : null;
  }

  /**
   * Handles an inbound message stream. Its first frame must be an acceptable hello, or the stream ends with the reason.
   */
  #accept(stream: MessageStream): void {
    let from: MemberId | null = null;
    let countedBytes = 0;
    const forget = (): void => {
      if (from === null || this.#incoming.get(from) !== stream) return;
      this.#incoming.delete(from);
      this.#forgetUnlisted(from);
    };
    stream.receive({
      message: (frame) => {
        if (from === null) {
          const reason = this.#whyRejected(frame.hello);
          if (reason !== null) return this.#reject(stream, reason);
          from = frame.hello?.from as MemberId;
          this.#welcome(from, frame.hello as Hello, stream);
        }
        const counts = this.#known(from)?.counts;
        if (counts !== undefined) counts.receivedBytes += stream.receivedBytes - countedBytes;
        countedBytes = stream.receivedBytes;
        // Drop frames that still arrive on a stream that was replaced or rejected.
        if (frame.messages.length > 0 && this.#incoming.get(from) === stream) this.#deliver(from, frame, stream);
      },
      ended: () => {
        forget();
        stream.end();
      },
      cancelled: forget,
    });
  }

  #welcome(from: MemberId, { peerUrls, nestingMax, appliesV2 }: Hello, stream: MessageStream): void {
    const before = this.#incoming.get(from);
    this.#incoming.set(from, stream);
    before?.end(new GrpcError(StatusCode.ABORTED, "the peer has dialled again"));
    stream.send({ sightings: this.#sightings(from) });
    if (!this.#peers.has(from)) {
      this.#forgetUnlisted(from);
      this.#unlisted.set(from, this.#makePeer(from, peerUrls));
    }
    this.#abilities.set(from, { nestingMax, appliesV2 });
    for (const peer of this.#abilities.keys()) if (this.#known(peer) === undefined) this.#abilities.delete(peer);
    this.#known(from)?.sender?.peerDialled(this.#sourceOf(stream));
  }

  /**
   * Handles messages from a peer's priority connection. They are dropped unless the peer also has an inbound stream.
   */
  #receivePriority(frame: Frame): Welcome {
    const from = this.#admit(frame.hello);
    const stream = this.#incoming.get(from);
    if (stream !== undefined) this.#deliver(from, frame, stream);
    return Welcome.create();
  }

  /** Returns the calling peer's id. Throws a `GrpcError` if its hello is rejected. */
  #admit(hello: Hello | null): MemberId {
    const reason = this.#whyRejected(hello);
    if (reason !== null) throw new GrpcError(StatusCode.FAILED_PRECONDITION, reason);
    return hello?.from as MemberId;
  }

  #deliver(from: MemberId, frame: Frame, stream: MessageStream): void {
    const { member } = this.#options.identity;
    try {
      this.#handler?.messages(
        from,
        frame.messages.map((message) => fromWire(message, from, member)),
      );
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.#reject(stream, error.message);
    }
  }

  async #handleRequest({ hello, question }: Question): Promise<Reply> {
    const from = this.#admit(hello);
    const answer = (await this.#handler?.request(from, question.slice())) ?? null;
    return { answered: answer !== null, answer: answer ?? new Uint8Array() };
  }

  #reject(stream: MessageStream, reason: string): void {
    for (const [peer, incoming] of this.#incoming) {
      if (incoming !== stream) continue;
      this.#incoming.delete(peer);
      this.#forgetUnlisted(peer);
    }
    this.#options.trace.warn("rejected connection on peer endpoint", { "remote-addr": stream.remote, error: reason });
    stream.end(new GrpcError(StatusCode.FAILED_PRECONDITION, reason));
  }

  #whyRejected(hello: Hello | null): string | null {
    const reason = whyRejected(hello, {
      identity: this.#options.identity,
      isAllowed: (id) => this.#known(id) !== undefined || (hello !== null && this.#admitsUnlisted(hello)),
      isRemoved: (id) => this.#removed.has(id),
    });
    if (reason !== null || hello === null) return reason;
    const mismatch = initialStateMismatch(hello, this.#options.initialState);
    if (mismatch !== null) this.#options.mismatched?.(mismatch);
    return mismatch;
  }

  /**
   * Whether to admit a peer that is not in the member list: it must give URLs to dial back, and `UNLISTED_PEERS_MAX`
   * must not be reached.
   */
  #admitsUnlisted({ peerUrls }: Hello): boolean {
    return peerUrls.length > 0 && this.#unlisted.size < UNLISTED_PEERS_MAX;
  }

  /** Returns why a connected peer would be rejected if it sent its hello now, or null. */
  #whyMemberRejected(from: MemberId): string | null {
    const identity = { cluster: this.#options.identity.cluster, member: from };
    return this.#whyRejected(makeHello({ identity, peerUrls: [] }, this.#options.identity.member));
  }
}

/** Returns the method with a limit on the number of fields decoded per request. */
function bounded<Request, Response>(
  method: Method<Request, Response>,
  codec: MessageCodec<Request>,
): Method<Request, Response> {
  return {
    ...method,
    request: { encode: codec.encode, decode: (bytes) => codec.decodeBounded(bytes, FRAME_FIELDS_MAX) },
  };
}

function isSame(some: readonly string[], others: readonly string[]): boolean {
  return some.length === others.length && some.every((text, i) => text === others[i]);
}
