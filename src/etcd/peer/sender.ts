/**
 * Sends this member's messages to one peer, over connections that this member dials (docs/internals/decisions.md, D7).
 *
 *   idle -> dialling -> hello sent, messages follow -> broken -> backoff -> dialling ...
 *
 * Messages wait in a bounded queue, and only while a connection is up or being established. Overflow is dropped, since
 * Raft retransmits. A ping is sent every one or two heartbeat intervals, and a peer that receives bytes but no ping
 * sends a receipt unprompted. So no data for a whole election timeout means that the link is down, not merely slow,
 * whatever TCP reports.
 *
 * Over TLS, the link must carry one record (16 KB) per election timeout.
 */
import { hex, type MemberId } from "../../base/ids.ts";
import type { Prng } from "../../base/prng.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import type { ByteStream, StreamAddress, StreamNetwork } from "../../env/streams.ts";
import type { Trace } from "../../env/trace.ts";
import { type ClientStream, GrpcConnection } from "../../grpc/connection.ts";
import type { GrpcError } from "../../grpc/status.ts";
import { Frame, type Sighting } from "../../proto/gen/peerpb.ts";
import { Peer } from "../../proto/gen/rpc.ts";
import { KNOBS, type Knobs } from "../knobs.ts";
import type { Message } from "../model.ts";
import type { PeerCounts } from "./counts.ts";
import { isGoEtcdError, logGoEtcdPeer } from "./go-etcd-peer.ts";
import { type HelloSender, isRemovedReason, makeHello } from "./hello.ts";
import { PriorityConnection } from "./priority-connection.ts";
import { isNamed } from "./sightings.ts";
import { sizeOf, toWire } from "./wire.ts";

export interface PeerTiming {
  readonly heartbeatMs: number;
  readonly electionMs: number;
}

/** Smaller buffers than in production, so that the simulator's small messages fill them. */
export interface PeerLimits {
  /** Replaces `QUEUE_MAX_BYTES`. */
  readonly queueBytes: number;
  /** Unsent bytes above which a gRPC stream applies backpressure. */
  readonly streamQueueBytes: number;
  /** The flow-control window of an inbound stream. */
  readonly streamWindowBytes: number;
}

export interface SenderOptions extends PeerTiming, HelloSender {
  readonly knobs?: Knobs;
  readonly limits?: PeerLimits;
  readonly peer: MemberId;
  /** The peer's addresses, tried round-robin. At least one. */
  readonly addresses: readonly StreamAddress[];
  readonly network: StreamNetwork;
  readonly clock: Clock;
  readonly trace: Trace;
  readonly prng: Prng;
  /** Counters that the sender updates. */
  readonly counts: PeerCounts;
  readonly answered?: (peer: MemberId, seconds: number) => void;
  /** Called when recently sent messages may have been lost. */
  readonly unreachable: (peer: MemberId) => void;
  /** Called when the peer reports that this member was removed from the cluster. */
  readonly removed: () => void;
  /** Called with the addresses at which the peer sees the other members. */
  readonly sighted?: (sightings: readonly Sighting[]) => void;
}

/** Maximum bytes queued for a connection that is slow or not yet established. */
const QUEUE_MAX_BYTES = 64 * 1024 * 1024;
/** Maximum number of distinct failure reasons logged as warnings during one outage. */
const REASONS_MAX = 16;
/**
 * Maximum reconnect backoff as a fraction of the election timeout, so that a returning peer's elections and proposals
 * are not held up.
 */
const BACKOFF_MAX_SHARE = 1 / 4;

/**
 * Heartbeat intervals between the pings of an uncongested link. Pings cause most of an idle member's wake-ups, but
 * congestion must be noticed well within an election timeout.
 */
export function pingIntervals({ heartbeatMs, electionMs }: PeerTiming): number {
  return electionMs >= 10 * heartbeatMs ? 2 : 1;
}

export class PeerSender {
  readonly #options: SenderOptions;
  #link: Link | null = null;
  #backoffTimer: Timer | null = null;
  #failures = 0;
  #address: StreamAddress;
  /** The IP address at which the peer was last seen. It is good for one dial, after a failure. */
  #seenAt: string | null = null;
  #connectedSinceMs: number | null = null;
  #closed = false;
  /** The failure reasons already logged during the current outage. */
  readonly #loggedReasons = new Set<string>();
  /** Whether it was already logged that this peer runs Go etcd. */
  #isGoEtcdLogged = false;

  constructor(options: SenderOptions) {
    this.#options = options;
    this.#address = options.addresses[0] as StreamAddress;
    this.#dial();
  }

  /** The address in use. It rotates after each failure. */
  get address(): StreamAddress {
    return this.#address;
  }

  /** The monotonic time since which the peer has been connected without interruption, or null if it is disconnected. */
  get connectedSinceMs(): number | null {
    return this.#connectedSinceMs;
  }

  send(messages: readonly Message[]): void {
    this.#link?.send(messages);
  }

  /**
   * Sends a request, without retries. Resolves with null if there is no connection, it times out, or the peer has no
   * response.
   */
  request(question: Uint8Array, timeoutMs: number): Promise<Uint8Array | null> {
    return this.#link?.request(question, timeoutMs) ?? Promise.resolve(null);
  }

  /**
   * Skips the backoff, since the peer just dialled us. Called once per inbound connection, so a one-way partition
   * causes no dial storm. `ip` is where the peer dialled from, if it may be dialled there.
   */
  peerDialled(ip: string | null = null): void {
    if (this.#closed) return;
    if (ip !== null && this.#options.addresses.some(isNamed)) this.#seen(ip);
    if (this.#backoffTimer === null) return;
    this.#backoffTimer.cancel();
    this.#redial();
  }

  /** Takes another member's report of the peer's address, unless the peer is connected. */
  peerSighted(ip: string): void {
    if (this.#connectedSinceMs === null) this.peerDialled(ip);
  }

  close(): void {
    this.#closed = true;
    this.#backoffTimer?.cancel();
    this.#link?.close();
    this.#link = null;
  }

  #seen(ip: string): void {
    this.#seenAt = ip;
    const failures = this.#failures;
    // A link to the configured address is never given up for a sighting, nor is the first attempt to make one.
    if (ip === this.#address.ip || (this.#address.ip === undefined && failures === 0)) return;
    this.#link?.break("the peer was seen at another address");
    // If the link was up, two hosts claim to be the peer. Without a failure, the configured address is dialled first.
    this.#failures = failures;
  }

  #dial(): void {
    const address = this.#nextAddress();
    this.#address = address;
    this.#link = new Link(this.#options, address, {
      welcomed: (sightings) => {
        this.#options.trace.info("established connection to peer", this.#fields(address));
        this.#failures = 0;
        this.#loggedReasons.clear();
        this.#connectedSinceMs = this.#options.clock.monotonicMs();
        this.#seenAt = address.ip ?? null;
        this.#options.sighted?.(sightings);
      },
      broken: (reason) => this.#broken(address, reason),
    });
  }

  #nextAddress(): StreamAddress {
    const { addresses } = this.#options;
    const address = addresses[this.#failures % addresses.length] as StreamAddress;
    const ip = this.#seenAt;
    if (ip === null || this.#failures === 0 || !isNamed(address)) return address;
    this.#seenAt = null;
    return { ...address, ip };
  }

  #broken(address: StreamAddress, reason: string): void {
    if (this.#closed) return;
    const { trace, clock, prng, heartbeatMs, electionMs, unreachable, peer, counts } = this.#options;
    this.#link = null;
    counts.sendFailures++;
    this.#connectedSinceMs = null;
    const fields = { ...this.#fields(address), error: reason };
    if (!this.#isGoEtcdLogged && isGoEtcdError(reason)) {
      this.#isGoEtcdLogged = true;
      logGoEtcdPeer(trace, fields);
    }
    // Warn once per distinct reason; log repeats at debug level.
    if (!this.#loggedReasons.has(reason) && this.#loggedReasons.size < REASONS_MAX) {
      this.#loggedReasons.add(reason);
      trace.warn("lost connection to peer", fields);
    } else trace.debug("failed to connect to peer", fields);
    // Exponential backoff with jitter, starting at the heartbeat interval.
    const delayMs =
      Math.min(heartbeatMs * 2 ** Math.min(this.#failures, 10), electionMs * BACKOFF_MAX_SHARE) *
      (0.5 + prng.float() / 2);
    this.#failures++;
    this.#backoffTimer = clock.after(delayMs, () => this.#redial());
    unreachable(peer);
    if (isRemovedReason(reason)) this.#options.removed();
  }

  #redial(): void {
    this.#backoffTimer = null;
    this.#dial();
  }

  #fields({ host, port, ip }: StreamAddress): Record<string, unknown> {
    return { "remote-peer-id": hex(this.#options.peer), address: `${host}:${port}`, ...(ip !== undefined && { ip }) };
  }
}

interface LinkEvents {
  welcomed(sightings: readonly Sighting[]): void;
  /** Called exactly once, unless the link is closed first. */
  broken(reason: string): void;
}

/** One connection to the peer, from dialling until it breaks. */
class Link {
  readonly #options: SenderOptions;
  readonly #events: LinkEvents;
  readonly #connection: GrpcConnection;
  readonly #stream: ClientStream<Frame>;
  readonly #priority: PriorityConnection;
  #waiting: Message[] = [];
  #waitingBytes = 0;
  #blocked = false;
  #isClosed = false;
  #timer: Timer | null = null;
  /**
   * Heartbeat intervals since the peer's last byte. Counted rather than timed, so that a local pause is not blamed on
   * the peer.
   */
  #silentIntervals = 0;
  /** Whether a ping was sent since the last acknowledgement. */
  #awaitsAck = false;

  constructor(options: SenderOptions, address: StreamAddress, events: LinkEvents) {
    this.#options = options;
    this.#events = events;
    const { network, clock, peer, electionMs } = options;
    const hello = makeHello(options, peer);
    const dial = (): ByteStream => network.connect(address);
    this.#priority = new PriorityConnection({ dial, hello, clock, timeoutMs: electionMs });
    this.#connection = new GrpcConnection(dial(), { clock, streamQueueBytes: options.limits?.streamQueueBytes });
    this.#connection.onClosed((error) => this.break(error?.message ?? "closed by peer"));
    this.#stream = this.#connection.stream(
      Peer.Messages,
      {},
      {
        message: ({ sightings }) => events.welcomed(sightings),
        drained: () => this.#drained(),
        closed: (error: GrpcError | null) => this.break(error?.message ?? "stream ended by peer"),
      },
    );
    this.#write(Frame.create({ hello }));
    this.#schedulePing();
  }

  send(messages: readonly Message[]): void {
    if (this.#isClosed) return;
    this.#priority.offer(messages);
    if (!this.#blocked) {
      this.#writeBatch(messages);
      return;
    }
    let dropped = false;
    for (const message of messages) {
      const bytes = sizeOf(message);
      if (this.#waitingBytes + bytes > (this.#options.limits?.queueBytes ?? QUEUE_MAX_BYTES)) {
        dropped = true;
        continue;
      }
      this.#waiting.push(message);
      this.#waitingBytes += bytes;
    }
    if (!dropped) return;
    this.#options.counts.sendFailures++;
    this.#options.unreachable(this.#options.peer);
  }

  request(question: Uint8Array, timeoutMs: number): Promise<Uint8Array | null> {
    const hello = makeHello(this.#options, this.#options.peer);
    return new Promise((resolve) => {
      this.#connection.unary(Peer.Ask, { hello, question }, { timeoutMs }, (_, reply) =>
        resolve(reply?.answered ? reply.answer.slice() : null),
      );
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    this.#priority.close();
    this.#connection.close();
  }

  #writeBatch(messages: readonly Message[]): void {
    this.#connection.cork();
    let frame: Message[] = [];
    let frameBytes = 0;
    for (const message of messages) {
      const bytes = sizeOf(message);
      if (frame.length > 0 && frameBytes + bytes > (this.#options.knobs ?? KNOBS).peerFrameBytes) {
        this.#write(Frame.create({ messages: frame.map(toWire) }));
        frame = [];
        frameBytes = 0;
      }
      frame.push(message);
      frameBytes += bytes;
    }
    this.#write(Frame.create({ messages: frame.map(toWire) }));
    // Flush now, so that the peer writes to its disk while this member finishes its turn.
    this.#connection.uncork();
  }

  #write(frame: Frame): void {
    const bytes = Frame.encode(frame);
    this.#options.counts.sentBytes += bytes.length;
    if (!this.#stream.sendEncoded(bytes)) this.#blocked = true;
  }

  #drained(): void {
    this.#blocked = false;
    if (this.#isClosed || this.#waiting.length === 0) return;
    const messages = this.#waiting;
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#writeBatch(messages);
  }

  /** Pings the peer and breaks an unresponsive link. This also times out the dial, since a partition drops SYNs too. */
  #schedulePing(): void {
    const { clock, heartbeatMs, electionMs } = this.#options;
    const isReady = this.#connection.state === "ready";
    // Pings bypass HTTP/2 flow control, so data queued on the stream also counts as congestion.
    const isCongested = this.#awaitsAck || this.#stream.queuedBytes > 0;
    const intervals = isReady && !isCongested ? pingIntervals(this.#options) : 1;
    this.#timer = clock.after(intervals * heartbeatMs, () => {
      this.#silentIntervals = this.#connection.takeReceived() ? 1 : this.#silentIntervals + intervals;
      if (this.#silentIntervals * heartbeatMs > electionMs) this.break("ping unanswered");
      else this.#schedulePing();
    });
    if (!isReady) return;
    this.#priority.tick(isCongested);
    this.#awaitsAck = true;
    const { answered, peer } = this.#options;
    const sentMs = clock.monotonicMs();
    this.#connection.ping((error) => {
      if (error !== null) return;
      this.#awaitsAck = false;
      answered?.(peer, (clock.monotonicMs() - sentMs) / 1000);
    });
  }

  break(reason: string): void {
    if (this.#isClosed) return;
    this.close();
    this.#events.broken(reason);
  }
}
