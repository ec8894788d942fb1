/** Sends keepalives to one member, and reports the outcome of each. */
import type { Clock, Timer } from "../../env/clock.ts";
import type { ClientStream } from "../../grpc/connection.ts";
import type { GrpcError } from "../../grpc/status.ts";
import { LeaseKeepAliveRequest } from "../../proto/gen/etcdserverpb.ts";
import { Lease } from "../../proto/gen/rpc.ts";
import { DEADLINE_REASON, type LeaseRecord, LOAD_ENDED_REASON, NOT_CONNECTED_REASON } from "../model/history.ts";
import type { Deviation } from "../model/store-traits.ts";
import { type Connection, Link, type LinkOptions } from "./link.ts";
import { outcomeOf, reasonOf } from "./outcomes.ts";

/** Delay before reopening a stream that ended while its connection stayed up. */
const REOPEN_MS = 100;
const NOT_CONNECTED = { kind: "failed", reason: NOT_CONNECTED_REASON } as const;

interface KeepAliveOptions {
  readonly link: Omit<LinkOptions, "opened">;
  readonly clock: Clock;
  readonly nowNs: () => number;
  /** What the target declares. Default: none. */
  readonly deviations?: readonly Deviation[] | undefined;
  /**
   * The timeout of a keepalive. When it passes, the stream is cancelled and all keepalives on it have an unknown
   * outcome.
   */
  readonly deadlineNs: number;
  /** Called when a keepalive has finished. */
  readonly ended: (lease: bigint, startNs: number, endNs: number, outcome: LeaseRecord["outcome"]) => void;
}

/** The keepalives to one member, on a dedicated connection. The creator must call `close`. */
export interface KeepAlives {
  /** Sends a keepalive, unless the lease already has one in flight. */
  keep(lease: bigint): void;
  /** Whether the lease has a keepalive in flight. */
  isInFlight(lease: bigint): boolean;
  /** Ends the keepalives that have timed out. The creator calls it regularly. */
  expire(): void;
  close(): void;
}

export function openKeepAlives(options: KeepAliveOptions): KeepAlives {
  return options.deviations?.includes("paced-keepalives") ? new SeparateStreams(options) : new SharedStream(options);
}

/**
 * One stream for all keepalives, as etcd's client has. The member responds in request order, so a keepalive that waits
 * for a leader blocks all later ones; the stream is therefore cancelled and reopened on a timeout.
 */
class SharedStream implements KeepAlives {
  readonly #options: KeepAliveOptions;
  readonly #link: Link;
  #stream: ClientStream<LeaseKeepAliveRequest> | null = null;
  #reopen: Timer | null = null;
  #closed = false;
  /**
   * The start time of each keepalive in flight, oldest first. At most one per lease, so responses can be matched by
   * lease id.
   */
  readonly #inFlight = new Map<bigint, number>();

  constructor(options: KeepAliveOptions) {
    this.#options = options;
    this.#link = new Link({ ...options.link, opened: (connection) => this.#open(connection) });
  }

  keep(lease: bigint): void {
    if (this.#inFlight.has(lease)) return;
    const { nowNs, ended } = this.#options;
    const startNs = nowNs();
    const request = LeaseKeepAliveRequest.create({ id: lease });
    if (this.#link.connectionFor(Lease.LeaseKeepAlive, request) === null || this.#stream === null) {
      ended(lease, startNs, startNs, NOT_CONNECTED);
      return;
    }
    this.#inFlight.set(lease, startNs);
    this.#stream.send(request);
  }

  isInFlight(lease: bigint): boolean {
    return this.#inFlight.has(lease);
  }

  /** Cancels the stream if its oldest keepalive has timed out. */
  expire(): void {
    const { nowNs, deadlineNs } = this.#options;
    const [oldestNs] = this.#inFlight.values();
    if (oldestNs !== undefined && nowNs() - oldestNs >= deadlineNs) this.#cancel(DEADLINE_REASON);
  }

  close(): void {
    this.#closed = true;
    this.#cancel(LOAD_ENDED_REASON);
    this.#reopen?.cancel();
    this.#link.close();
  }

  #open(connection: Connection): void {
    this.#reopen?.cancel();
    const stream = connection.stream(
      Lease.LeaseKeepAlive,
      {},
      {
        message: ({ id, ttl }) => {
          if (this.#stream === stream) this.#onResponse(id, ttl);
        },
        closed: (error: GrpcError | null) => {
          if (this.#stream === stream) this.#onStreamEnd(outcomeOfEnd(error));
        },
      },
    );
    this.#stream = stream;
  }

  #onResponse(lease: bigint, ttlSeconds: number): void {
    const startNs = this.#inFlight.get(lease);
    if (startNs === undefined) return;
    this.#inFlight.delete(lease);
    this.#options.ended(lease, startNs, this.#options.nowNs(), { kind: "ok", ttlSeconds });
  }

  #cancel(reason: string): void {
    const stream = this.#stream;
    this.#onStreamEnd({ kind: "unknown", reason });
    stream?.cancel();
  }

  /**
   * Finishes all keepalives in flight with `outcome` and schedules a new stream. If the connection broke too, the link
   * redials.
   */
  #onStreamEnd(outcome: LeaseRecord["outcome"]): void {
    const { clock, nowNs, ended } = this.#options;
    this.#stream = null;
    const lost = [...this.#inFlight];
    this.#inFlight.clear();
    const endNs = nowNs();
    for (const [lease, startNs] of lost) ended(lease, startNs, endNs, outcome);
    this.#reopen?.cancel();
    if (this.#closed) return;
    this.#reopen = clock.after(REOPEN_MS, () => {
      const { connection } = this.#link;
      if (connection !== null && this.#stream === null) this.#open(connection);
    });
  }
}

/**
 * A stream for each keepalive. After the first keepalive on a stream, `etcd grpc-proxy` renews that lease itself, every
 * third of the TTL, and holds back its responses until then. On a shared stream, most of them would time out.
 */
class SeparateStreams implements KeepAlives {
  readonly #options: KeepAliveOptions;
  readonly #link: Link;
  readonly #inFlight = new Map<bigint, { readonly startNs: number; end(outcome: LeaseRecord["outcome"]): void }>();

  constructor(options: KeepAliveOptions) {
    this.#options = options;
    this.#link = new Link(options.link);
  }

  keep(lease: bigint): void {
    if (this.#inFlight.has(lease)) return;
    const { nowNs, ended } = this.#options;
    const startNs = nowNs();
    const request = LeaseKeepAliveRequest.create({ id: lease });
    const connection = this.#link.connectionFor(Lease.LeaseKeepAlive, request);
    if (connection === null) {
      ended(lease, startNs, startNs, NOT_CONNECTED);
      return;
    }
    const end = (outcome: LeaseRecord["outcome"]): void => {
      if (this.#inFlight.get(lease)?.end !== end) return;
      this.#inFlight.delete(lease);
      ended(lease, startNs, nowNs(), outcome);
      stream.cancel();
    };
    const stream = connection.stream(
      Lease.LeaseKeepAlive,
      {},
      { message: ({ ttl }) => end({ kind: "ok", ttlSeconds: ttl }), closed: (error) => end(outcomeOfEnd(error)) },
    );
    this.#inFlight.set(lease, { startNs, end });
    stream.send(request);
  }

  isInFlight(lease: bigint): boolean {
    return this.#inFlight.has(lease);
  }

  expire(): void {
    const { nowNs, deadlineNs } = this.#options;
    for (const { startNs, end } of this.#inFlight.values())
      if (nowNs() - startNs >= deadlineNs) end({ kind: "unknown", reason: DEADLINE_REASON });
  }

  close(): void {
    for (const { end } of this.#inFlight.values()) end({ kind: "unknown", reason: LOAD_ENDED_REASON });
    this.#link.close();
  }
}

/** The outcome of a keepalive whose stream has ended before the response. */
function outcomeOfEnd(error: GrpcError | null): LeaseRecord["outcome"] {
  return error === null
    ? { kind: "unknown", reason: "ended by the member" }
    : { kind: outcomeOf(error), reason: reasonOf(error) };
}
