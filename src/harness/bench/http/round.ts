/**
 * One round of closed-loop reads through the JSON gateway, sent by autocannon. The requests are counted and timed here:
 * autocannon floors latencies to milliseconds, ignores a request whose connection closes, and abandons those in flight
 * when it stops. In a closed loop, a pause of the store delays only one request per connection, so the percentiles
 * understate it.
 */
import type { EventEmitter } from "node:events";
import type { ConnectionOptions, TLSSocket } from "node:tls";
import { renewedContext, type TlsOptions } from "../../../env/node/streams-tls.ts";
import { Tally } from "../../metrics/tally.ts";
import { DEADLINE_REASON } from "../../model/history.ts";

/** How often autocannon checks whether it should stop. */
const STOP_POLL_MS = 20;
/** autocannon reconnects without a pause, so a round ends early after this many connection errors. */
const CONNECTION_ERRORS_MAX = 1000;
const REASONS_MAX = 20;
const REASON_MAX_LENGTH = 200;
const TIMED_OUT = "timed out";

export interface RoundOptions {
  /** The members' client URLs. Connections are spread over them round-robin. */
  readonly endpoints: readonly string[];
  readonly tls: TlsOptions;
  /** The auth token; null if authentication is off. */
  readonly token: string | null;
  /** The key to read and the value that it must have, both in base64. */
  readonly key: string;
  readonly value: string;
  readonly serializable: boolean;
  readonly connections: number;
  readonly durationMs: number;
  /** The request timeout, at least one second. */
  readonly timeoutMs: number;
  /** Ends the round early. */
  readonly signal: AbortSignal;
}

/** The requests of one or more rounds. */
export class Reads {
  readonly tally: Tally = new Tally();
  /** The number of errors by reason. Reasons beyond the first twenty count as "other". */
  readonly reasons: Map<string, number> = new Map();
  /** From the start of the measurement to its last response. */
  elapsedMs = 0;
  /** The time for which the load generator's event loop was busy. */
  busyMs = 0;
  /** All responses, including those before and after the measurement. The server's CPU time covers them too. */
  responses = 0;

  /** Counts one request, which succeeded if `reason` is null. */
  add(reason: string | null, latencyNs: number): void {
    this.tally.add(reason === null ? "ok" : "failed", reason === TIMED_OUT ? DEADLINE_REASON : "", latencyNs);
    if (reason === null) {
      // A round lasts until its last response, so every success counts towards the throughput.
      this.tally.completed++;
      return;
    }
    const line = reason.replaceAll(/\s+/g, " ").trim().slice(0, REASON_MAX_LENGTH);
    const name = this.reasons.has(line) || this.reasons.size < REASONS_MAX ? line : "other";
    this.reasons.set(name, (this.reasons.get(name) ?? 0) + 1);
  }
}

/**
 * Adds one round to `reads`. The measurement starts once every connection is open and has finished one request; before
 * that, only errors count. Resolves when every request that started within `durationMs` has an outcome.
 */
export async function runRound(options: RoundOptions, reads: Reads): Promise<void> {
  const { default: autocannon } = await import("autocannon");
  const { endpoints, tls, token, key, value, serializable, connections, durationMs, timeoutMs, signal } = options;
  const secureContext = renewedContext(tls)();
  const elapsedBeforeMs = reads.elapsedMs;
  let [startMs, before] = [Infinity, performance.eventLoopUtilization()];
  let opening = connections;
  let inFlight = 0;
  let lastReason: string | null = null;
  let stop = (): void => undefined;
  const observer: Observer = {
    started() {
      const counts = !signal.aborted && performance.now() - startMs < durationMs;
      if (counts) inFlight++;
      else if (inFlight === 0) stop();
      return counts;
    },
    ended(reason, sentMs, isFirst) {
      const nowMs = performance.now();
      inFlight--;
      if (reason !== null || sentMs >= startMs) reads.add(reason, Math.round((nowMs - sentMs) * 1e6));
      if (isFirst && --opening === 0) [startMs, before] = [nowMs, performance.eventLoopUtilization()];
      reads.elapsedMs = elapsedBeforeMs + Math.max(0, nowMs - startMs);
    },
    responseError: () => lastReason,
  };
  await new Promise<void>((resolve, reject) => {
    const onResponse = (status: number, body: string): void => {
      reads.responses++;
      lastReason = whyNotRead(status, body, value);
    };
    const settings = {
      url: [...endpoints],
      connections,
      // Only a backstop: the observer stops the round.
      duration: (durationMs + 3 * timeoutMs) / 1000,
      timeout: timeoutMs / 1000,
      sampleInt: STOP_POLL_MS,
      bailout: CONNECTION_ERRORS_MAX,
      skipAggregateResult: true,
      headers: { "content-type": "application/json", ...(token === null ? {} : { authorization: token }) },
      requests: [{ method: "POST", path: "/v3/kv/range", body: JSON.stringify({ key, serializable }), onResponse }],
      setupClient(client: Client) {
        // One context for all connections, because creating it is slow. It is set here, after autocannon's deep copy.
        client.opts.tlsOptions = { secureContext };
        observe(client, observer, tls);
      },
    };
    // autocannon's type declarations lack a list of URLs and the client's internals.
    const instance = autocannon(settings as never, (error) => (error == null ? resolve() : reject(error)));
    stop = () => instance.stop();
  });
  const { utilization } = performance.eventLoopUtilization(before);
  reads.busyMs += utilization * (reads.elapsedMs - elapsedBeforeMs);
}

/** Returns null if the response is a successful read of `value`, and otherwise the error. */
export function whyNotRead(status: number, body: string, value: string): string | null {
  let parsed: { readonly error?: unknown; readonly message?: unknown; readonly kvs?: readonly { value?: unknown }[] };
  try {
    parsed = JSON.parse(body) ?? {};
  } catch {
    return status === 200 ? "the response is not JSON" : `HTTP ${status}: ${body}`;
  }
  const error = parsed.message ?? parsed.error;
  if (status !== 200 || error !== undefined)
    return `HTTP ${status}: ${typeof error === "string" ? error : JSON.stringify(error ?? parsed)}`;
  return parsed.kvs?.[0]?.value === value ? null : "the response lacks the key's value";
}

/** One of autocannon's connections. It has one request in flight, and replaces `conn` when that closes. */
interface Client extends EventEmitter {
  readonly conn: TLSSocket;
  readonly opts: { tlsOptions: ConnectionOptions };
}

interface Observer {
  /** Returns whether the request that is starting counts. */
  started(): boolean;
  ended(reason: string | null, sentMs: number, isFirst: boolean): void;
  /** What was wrong with the response that has just arrived; null if nothing. */
  responseError(): string | null;
}

function observe(client: Client, observer: Observer, tls: TlsOptions): void {
  let socket: TLSSocket | null = null;
  let sentMs: number | null = null;
  let isFirst = true;
  const end = (reason: string | null): void => {
    if (sentMs === null) return;
    observer.ended(reason, sentMs, isFirst);
    [sentMs, isFirst] = [null, false];
  };
  client.on("request", () => {
    // After a timeout autocannon destroys the socket and sends the next request, before it emits "timeout".
    const isTimeout = socket?.destroyed === true && !socket.readableEnded;
    end(isTimeout ? TIMED_OUT : "the connection was closed");
    if (client.conn !== socket && tls.verifyServer !== false) verifyServer(client.conn);
    socket = client.conn;
    if (observer.started()) sentMs = performance.now();
  });
  client.on("response", () => end(observer.responseError()));
  client.on("connError", ({ code, message }: NodeJS.ErrnoException) => end(code ?? message));
}

/** autocannon accepts any certificate. This ends an unverified connection before the request and its token are sent. */
function verifyServer(socket: TLSSocket): void {
  socket.once("secureConnect", () => {
    if (!socket.authorized) socket.destroy(new Error(`the certificate was rejected: ${socket.authorizationError}`));
  });
}
