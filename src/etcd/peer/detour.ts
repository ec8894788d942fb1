/**
 * A second connection to a peer, for the time in which the first is jammed with entries. Without it heartbeats and votes wait behind
 * megabytes on a narrow line, and the leader is deposed before its append has arrived.
 */
import type { Clock } from "../../env/clock.ts";
import type { ByteStream } from "../../env/streams.ts";
import { GrpcConnection } from "../../grpc/connection.ts";
import { StatusCode } from "../../grpc/status.ts";
import type { Hello } from "../../proto/gen/peerpb.ts";
import { Peer } from "../../proto/gen/rpc.ts";
import type { Message } from "../model.ts";
import { toWire } from "./wire.ts";

/** Leadership rests on these. They are small, and raft takes them twice and in any order. */
const URGENT: ReadonlySet<Message["kind"]> = new Set([
  "heartbeat",
  "heartbeat-response",
  "pre-vote",
  "pre-vote-response",
  "vote",
  "vote-response",
]);
/** Beyond so many unanswered calls nothing is sent, or the detour would jam, too. */
const CALLS_MAX = 16;

export interface PriorityConnectionOptions {
  readonly dial: () => ByteStream;
  readonly hello: Hello;
  readonly clock: Clock;
  /** A connection that leaves a call unanswered for so long is given up. */
  readonly timeoutMs: number;
}

export class PriorityConnection {
  readonly #options: PriorityConnectionOptions;
  #connection: GrpcConnection | null = null;
  #isNeeded = false;

  constructor(options: PriorityConnectionOptions) {
    this.#options = options;
  }

  /** Called once a heartbeat interval, which also limits how often it dials. The connection stays for the next jam. */
  tick(isCongested: boolean): void {
    this.#isNeeded = isCongested;
    if (!isCongested || (this.#connection !== null && this.#connection.state !== "closed")) return;
    const { dial, clock } = this.#options;
    this.#connection = new GrpcConnection(dial(), { clock });
  }

  /** During a jam it sends copies of the urgent ones. The caller still sends all: a member of an older build knows no detour. */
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
