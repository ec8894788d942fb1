/**
 * Decodes list responses in short slices. The operation mix runs on the same thread, so decoding 150,000 keys at once
 * would delay its requests, and the delay would pass for the store's.
 */
import { setImmediate as nextTurn } from "node:timers/promises";
import { CodecError, type Method } from "../../../../base/codec.ts";
import { GrpcError, StatusCode } from "../../../../grpc/status.ts";
import { type RangeRequest, type RangeResponse, readResponseHeader } from "../../../../proto/gen/etcdserverpb.ts";
import { type KeyValue, readKeyValue } from "../../../../proto/gen/mvccpb.ts";
import { KV } from "../../../../proto/gen/rpc.ts";
import { Reader } from "../../../../proto/reader.ts";

/** A slice takes about 0.2 ms. A page of up to this many keys never waits. */
export const KEYS_PER_SLICE = 500;

/** The protobuf tags of `RangeResponse`, and of the one field of `RangeStreamResponse`. */
const TAGS = { header: 10, kvs: 18, more: 24, count: 32, rangeResponse: 10 } as const;

const UNDECODED = { encode: (bytes: Uint8Array) => bytes, decode: (bytes: Uint8Array) => bytes };

/** The methods, with responses that are left for `ListDecoder`. */
export const UNDECODED_RANGE: Method<RangeRequest, Uint8Array> = { ...KV.Range, response: UNDECODED };
export const UNDECODED_RANGE_STREAM: Method<RangeRequest, Uint8Array> = { ...KV.RangeStream, response: UNDECODED };

/** A response without its keys. */
export type ListSummary = Omit<RangeResponse, "kvs">;

/** All API servers share one, so that a turn of the event loop has one further slice however many of them list. */
export class DecodingTurns {
  /** Resolves in the turn of the latest slice that is waiting. */
  #latest: Promise<void> = Promise.resolve();

  next(): Promise<void> {
    this.#latest = this.#latest.then(() => nextTurn());
    return this.#latest;
  }
}

/** Decodes the messages of one response in order, and keeps none that it has decoded. */
export class ListDecoder {
  readonly #turns: DecodingTurns;
  readonly #isStream: boolean;
  readonly #onKey: (kv: KeyValue) => void;
  /** Resolves once the latest message is decoded. */
  #decoded: Promise<void> = Promise.resolve();
  #result: ListSummary | GrpcError | null = null;
  #keys = 0;

  constructor(turns: DecodingTurns, isStream: boolean, onKey: (kv: KeyValue) => void) {
    this.#turns = turns;
    this.#isStream = isStream;
    this.#onKey = onKey;
  }

  /** Resolves once `onKey` has had the message's keys. */
  add(message: Uint8Array): Promise<void> {
    this.#decoded = this.#decoded.then(() => this.#decode(message));
    return this.#decoded;
  }

  /** Of a stream, the last message has the header, the count and `more`. */
  async end(): Promise<ListSummary | GrpcError> {
    await this.#decoded;
    return this.#result ?? new GrpcError(StatusCode.INTERNAL, "the stream ended without a response");
  }

  async #decode(message: Uint8Array): Promise<void> {
    if (this.#result instanceof GrpcError) return;
    const reader = new Reader(message);
    const keys = this.#isStream ? keysOfChunk(reader) : keysOfRange(reader);
    try {
      let next = keys.next();
      for (; !next.done; next = keys.next()) {
        if (this.#keys > 0 && this.#keys % KEYS_PER_SLICE === 0) await this.#turns.next();
        this.#keys++;
        this.#onKey(next.value);
      }
      this.#result = next.value ?? this.#result;
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      this.#result = new GrpcError(StatusCode.INTERNAL, `malformed response: ${error.message}`);
    }
  }
}

function* keysOfChunk(reader: Reader): Generator<KeyValue, ListSummary | null> {
  let summary: ListSummary | null = null;
  while (reader.more()) {
    const tag = reader.tag();
    if (tag === TAGS.rangeResponse) summary = yield* keysOfRange(new Reader(reader.bytes()));
    else reader.skip(tag);
  }
  return summary;
}

function* keysOfRange(reader: Reader): Generator<KeyValue, ListSummary> {
  let header: ListSummary["header"] = null;
  let more = false;
  let count = 0;
  while (reader.more()) {
    const tag = reader.tag();
    if (tag === TAGS.kvs) yield subMessage(reader, readKeyValue);
    else if (tag === TAGS.header) header = subMessage(reader, readResponseHeader);
    else if (tag === TAGS.more) more = reader.bool();
    else if (tag === TAGS.count) count = reader.int64();
    else reader.skip(tag);
  }
  return { header, more, count };
}

function subMessage<Message>(reader: Reader, read: (reader: Reader) => Message): Message {
  const outer = reader.enter();
  const message = read(reader);
  reader.leave(outer);
  return message;
}
