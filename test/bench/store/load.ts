/**
 * A closed-loop generator of unary calls with minimal client overhead: requests are pre-encoded, and responses are not
 * decoded.
 */
import type { Codec, Method } from "../../../src/base/codec.ts";
import { Histogram } from "../../../src/base/histogram.ts";
import type { GrpcConnection } from "../../../src/grpc/connection.ts";
import type { BenchMember } from "./servers.ts";

const BYTES: Codec<Uint8Array> = { encode: (bytes) => bytes, decode: (bytes) => bytes };

/** Returns `method` with codecs that pass requests and responses through as bytes. */
export function rawMethod<Request, Response>(method: Method<Request, Response>): Method<Uint8Array, Uint8Array> {
  return { ...method, request: BYTES, response: BYTES };
}

export interface Calls {
  readonly method: Method<Uint8Array, Uint8Array>;
  /** Returns the encoded request for the next call. */
  readonly next: () => Uint8Array;
}

export interface LoadResult {
  readonly calls: number;
  readonly seconds: number;
  readonly latency: Histogram;
}

/** Opens `count` connections to one member. The caller closes them. */
export function connectAll(member: BenchMember, count: number): Promise<readonly GrpcConnection[]> {
  return Promise.all(Array.from({ length: count }, () => member.connect()));
}

/**
 * Keeps `inFlight` calls open on each connection until `durationMs` has passed or `callsMax` calls have started.
 * Resolves when all have completed; rejects with the first error.
 */
export function load(
  connections: readonly GrpcConnection[],
  inFlight: number,
  calls: Calls,
  until: { readonly durationMs: number; readonly callsMax?: number },
): Promise<LoadResult> {
  const { method, next } = calls;
  const latency = new Histogram();
  const startMs = performance.now();
  const endMs = startMs + until.durationMs;
  const callsMax = until.callsMax ?? Number.POSITIVE_INFINITY;
  let started = 0;
  let open = 0;
  return new Promise((resolve, reject) => {
    const begin = (connection: GrpcConnection, nowMs: number): void => {
      if (nowMs >= endMs || started >= callsMax) {
        if (open === 0) resolve({ calls: latency.count, seconds: (nowMs - startMs) / 1000, latency });
        return;
      }
      started++;
      open++;
      connection.unary(method, next(), {}, (error) => {
        open--;
        if (error !== null) return reject(error);
        const doneMs = performance.now();
        latency.record((doneMs - nowMs) * 1e6);
        begin(connection, doneMs);
      });
    };
    for (const connection of connections) for (let lane = 0; lane < inFlight; lane++) begin(connection, startMs);
  });
}

/** Makes one unary call and resolves with its response. */
export function call<Request, Response>(
  connection: GrpcConnection,
  method: Method<Request, Response>,
  request: Request,
): Promise<Response> {
  return new Promise((resolve, reject) => {
    connection.unary(method, request, {}, (error, response) =>
      error === null ? resolve(response as Response) : reject(error),
    );
  });
}
