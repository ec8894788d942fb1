/** Encodes the headers and trailers of a gRPC server's responses. */
import { owned } from "../base/owned-bytes.ts";
import type { HpackEncoder } from "./hpack.ts";
import { encodeMessage, type GrpcError, StatusCode } from "./status.ts";

/** An encoded header block that can be reused until the HPACK table changes. */
interface CachedBlock {
  block: Uint8Array;
  generation: number;
}

type Fields = readonly (readonly [name: string, value: string])[];

const HEAD: Fields = [
  [":status", "200"],
  ["content-type", "application/grpc"],
];
const OK_TRAILERS: Fields = [["grpc-status", "0"]];

/**
 * Caches the two common blocks, response headers and OK trailers. Each block must be sent before another is encoded.
 */
export class ResponseBlocks {
  readonly #encoder: HpackEncoder;
  readonly #head: CachedBlock = { block: Buffer.alloc(0), generation: -1 };
  readonly #ok: CachedBlock = { block: Buffer.alloc(0), generation: -1 };

  constructor(encoder: HpackEncoder) {
    this.#encoder = encoder;
  }

  head(): Uint8Array {
    return this.#cached(this.#head, HEAD);
  }

  /** Encodes the trailers, or a Trailers-Only response if no headers have been sent. */
  trailers(error: GrpcError | null, headSent: boolean): Uint8Array {
    if (error === null && headSent) return this.#cached(this.#ok, OK_TRAILERS);
    const encoder = this.#encoder;
    if (!headSent) for (const [name, value] of HEAD) encoder.field(name, value, "index");
    encoder.field("grpc-status", String(error?.code ?? StatusCode.OK), "index");
    if (error !== null && error.message !== "") encoder.field("grpc-message", encodeMessage(error.message), "plain");
    return encoder.finish();
  }

  #cached(cache: CachedBlock, fields: Fields): Uint8Array {
    const encoder = this.#encoder;
    if (cache.generation === encoder.generation) return cache.block;
    const generation = encoder.generation;
    for (const [name, value] of fields) encoder.field(name, value, "index");
    const block = encoder.finish();
    if (generation === encoder.generation) {
      cache.block = owned(block);
      cache.generation = generation;
    }
    return block;
  }
}
