/** A LeaseKeepAlive stream that reopens itself and reports the outcome of each keepalive. */
import type { Clock, Timer } from "../../env/clock.ts";
import type { ClientStream } from "../../grpc/connection.ts";
import type { GrpcError } from "../../grpc/status.ts";
import { LeaseKeepAliveRequest } from "../../proto/gen/etcdserverpb.ts";
import { Lease } from "../../proto/gen/rpc.ts";
import { DEADLINE_REASON, type LeaseRecord, LOAD_ENDED_REASON } from "../model/history.ts";
import { type Connection, Link, type LinkOptions } from "./link.ts";
import { outcomeOf, reasonOf } from "./outcomes.ts";

/** Delay before reopening a stream that ended while its connection stayed up. */
const REOPEN_MS = 100;

interface KeepAliveOptions {
  readonly link: Omit<LinkOptions, "opened">;
  readonly clock: Clock;
  readonly nowNs: () => number;
  /**
   * The timeout of a keepalive. When it passes, the stream is cancelled and all keepalives on it have an unknown
   * outcome.
   */
  readonly deadlineNs: number;
  /** Called when a keepalive has finished. */
  readonly ended: (lease: bigint, startNs: number, endNs: number, outcome: LeaseRecord["outcome"]) => void;
}

/**
 * One keepalive stream to one member, on a dedicated connection. The member responds in request order, so a keepalive
 * that waits for a leader blocks all later ones; the stream is therefore cancelled and reopened on a timeout.
 */
export class KeepAliveStream {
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

  /** Sends a keepalive, unless the lease already has one in flight. */
  keep(lease: bigint): void {
    if (this.#inFlight.has(lease)) return;
    const { nowNs, ended } = this.#options;
    const startNs = nowNs();
    const request = LeaseKeepAliveRequest.create({ id: lease });
    if (this.#link.connectionFor(Lease.LeaseKeepAlive, request) === null || this.#stream === null) {
      ended(lease, startNs, startNs, { kind: "failed", reason: "not connected" });
      return;
    }
    this.#inFlight.set(lease, startNs);
    this.#stream.send(request);
  }

  /** Whether the lease has a keepalive in flight. */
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
          if (this.#stream !== stream) return;
          if (error === null) this.#onStreamEnd({ kind: "unknown", reason: "ended by the member" });
          else this.#onStreamEnd({ kind: outcomeOf(error), reason: reasonOf(error) });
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
