/** Encodes the header blocks of a gRPC client's requests. */

import { assert } from "../base/assert.ts";
import type { Method } from "../base/codec.ts";
import { owned } from "../base/owned-bytes.ts";
import type { ClientRpc } from "./client-call.ts";
import { isMetadata } from "./heads.ts";
import type { HpackEncoder } from "./hpack.ts";
import { formatTimeout } from "./timeout.ts";

/**
 * Maximum number of distinct timeouts added to the HPACK table. Further ones are not indexed, so they evict nothing.
 */
const INDEXED_TIMEOUTS_MAX = 8;

interface CachedRequest {
  readonly timeoutMs: number;
  readonly block: Uint8Array;
  readonly generation: number;
}

/** Caches one header block per method until the HPACK table changes. Calls with metadata are not cached. */
export class RequestBlocks {
  readonly #encoder: HpackEncoder;
  readonly #scheme: "http" | "https";
  readonly #authority: string;
  readonly #blocks = new Map<Method<unknown, unknown>, CachedRequest>();
  readonly #timeouts = new Set<string>();

  constructor(encoder: HpackEncoder, scheme: "http" | "https", authority: string) {
    this.#encoder = encoder;
    this.#scheme = scheme;
    this.#authority = authority;
  }

  /** Returns the call's header block, which must be sent before another is encoded to keep HPACK in sync. */
  block(call: ClientRpc): Uint8Array {
    const timeoutMs = call.options.timeoutMs ?? -1;
    const plain = call.options.metadata === undefined;
    const cached = plain ? this.#blocks.get(call.method) : undefined;
    const generation = this.#encoder.generation;
    if (cached !== undefined && cached.generation === generation && cached.timeoutMs === timeoutMs) return cached.block;
    const block = this.#encode(call, timeoutMs);
    if (plain && generation === this.#encoder.generation) {
      this.#blocks.set(call.method, { timeoutMs, block: owned(block), generation });
    }
    return block;
  }

  #encode(call: ClientRpc, timeoutMs: number): Buffer {
    const encoder = this.#encoder;
    encoder.field(":method", "POST", "index");
    encoder.field(":scheme", this.#scheme, "index");
    encoder.field(":path", call.method.path, "index");
    encoder.field(":authority", this.#authority, "index");
    encoder.field("te", "trailers", "index");
    encoder.field("content-type", "application/grpc", "index");
    encoder.field("user-agent", "grpc-ts-faultline/0.1", "index");
    if (timeoutMs >= 0) {
      const text = formatTimeout(timeoutMs);
      const indexed = this.#timeouts.has(text) || this.#timeouts.size < INDEXED_TIMEOUTS_MAX;
      if (indexed) this.#timeouts.add(text);
      encoder.field("grpc-timeout", text, indexed ? "index" : "plain");
    }
    for (const [name, value] of call.options.metadata ?? []) {
      assert(isMetadata(name, value), "metadata names and values are valid in gRPC", { name });
      encoder.field(name, value, "plain");
    }
    return encoder.finish();
  }
}
