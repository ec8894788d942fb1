/**
 * A second connection to a peer, used while the main one is congested with entries. Without it, heartbeats and votes
 * queue behind megabytes on a low-bandwidth link, and the leader is deposed before its append arrives.
 */
import type { Clock } from "../../env/clock.ts";
import type { ByteStream } from "../../env/streams.ts";
import { GrpcConnection } from "../../grpc/connection.ts";
import { StatusCode } from "../../grpc/status.ts";
import type { Hello } from "../../proto/gen/peerpb.ts";
import { Peer } from "../../proto/gen/rpc.ts";
import type { Message } from "../model.ts";
import { toWire } from "./wire.ts";

/** The messages that leadership depends on. They are small, and Raft tolerates their duplication and reordering. */
const URGENT: ReadonlySet<Message["kind"]> = new Set([
  "heartbeat",
  "heartbeat-response",
  "pre-vote",
  "pre-vote-response",
  "vote",
  "vote-response",
]);
/** Maximum number of calls in flight. Further messages are dropped, so that this connection does not congest too. */
const CALLS_MAX = 16;

export interface PriorityConnectionOptions {
  readonly dial: () => ByteStream;
  readonly hello: Hello;
  readonly clock: Clock;
  /** The connection is closed if a call takes longer than this. */
  readonly timeoutMs: number;
}

export class PriorityConnection {
  readonly #options: PriorityConnectionOptions;
  #connection: GrpcConnection | null = null;
  #isNeeded = false;

  constructor(options: PriorityConnectionOptions) {
    this.#options = options;
  }

  /**
   * Call with each ping, which also limits the dial rate. The connection stays open after congestion ends.
   */
  tick(isCongested: boolean): void {
    this.#isNeeded = isCongested;
    if (!isCongested || (this.#connection !== null && this.#connection.state !== "closed")) return;
    const { dial, clock } = this.#options;
    this.#connection = new GrpcConnection(dial(), { clock });
  }

  /**
   * During congestion, sends copies of the urgent messages. The caller must still send them all, since older builds
   * lack this RPC.
   */
  offer(messages: readonly Message[]): void {
    const connection = this.#connection;
    if (!this.#isNeeded || connection === null || connection.activeCalls >= CALLS_MAX) return;
    const urgent = messages.filter(({ kind }) => URGENT.has(kind));
    if (urgent.length === 0) return;
    const { hello, timeoutMs } = this.#options;
    connection.unary(Peer.Overtake, { hello, messages: urgent.map(toWire) }, { timeoutMs }, (error) => {
      if (error?.code === StatusCode.DEADLINE_EXCEEDED) connection.close();
    });
  }

  close(): void {
    this.#connection?.close();
  }
}
