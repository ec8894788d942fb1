/** Shared by the processes of `bench/grpc`: the benchmarked method, its codecs, and the IPC messages. */
import type { Codec, Method } from "../../../src/base/codec.ts";

/** Approximates an etcd Range response: a revision, the 32-byte key and a 256-byte value. */
export interface RangeResult {
  readonly revision: number;
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export const KEY_BYTES = 32;
const VALUE_BYTES = 256;
export const KEY: Buffer = Buffer.alloc(KEY_BYTES, "k");
export const VALUE: Buffer = Buffer.alloc(VALUE_BYTES, "v");

const REQUEST: Codec<Uint8Array> = { encode: (message) => message, decode: (bytes) => bytes };

const RESPONSE: Codec<RangeResult> = {
  encode(message) {
    const bytes = Buffer.allocUnsafe(4 + KEY_BYTES + VALUE_BYTES);
    bytes.writeUInt32BE(message.revision, 0);
    bytes.set(message.key, 4);
    bytes.set(message.value, 4 + KEY_BYTES);
    return bytes;
  },
  decode(bytes) {
    return {
      revision: ((bytes[0]! << 24) | (bytes[1]! << 16) | (bytes[2]! << 8) | bytes[3]!) >>> 0,
      key: bytes.subarray(4, 4 + KEY_BYTES),
      value: bytes.subarray(4 + KEY_BYTES),
    };
  },
};

export const RANGE: Method<Uint8Array, RangeResult> = {
  path: "/bench.KV/Range",
  requestStream: false,
  responseStream: false,
  request: REQUEST,
  response: RESPONSE,
};

export const KINDS = ["faultline", "node:http2", "grpc-js"] as const;
export type Kind = (typeof KINDS)[number];

/** An IPC message from the benchmark's main process to a child, which responds with a `Reply`. */
export type Command =
  | { readonly action: "listen"; readonly kind: Kind }
  | { readonly action: "cpu" }
  | { readonly action: "connect"; readonly kind: Kind; readonly port: number; readonly connections: number }
  | { readonly action: "load"; readonly inFlight: number; readonly durationMs: number }
  | { readonly action: "disconnect" };

export interface Reply {
  readonly port?: number;
  readonly cpuMicros?: number;
  readonly calls?: number;
}

/** Adds gRPC's length prefix to a message, for the node:http2 client and server. */
export function frame(message: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(5 + message.length);
  bytes[0] = 0;
  bytes.writeUInt32BE(message.length, 1);
  bytes.set(message, 5);
  return bytes;
}
