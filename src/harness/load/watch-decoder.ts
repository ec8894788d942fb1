/** Decodes the responses to many watchers, and each distinct event in them only once. */
import type { Method, ResponseCodec } from "../../base/codec.ts";
import {
  type ResponseHeader,
  readResponseHeader,
  type WatchRequest,
  WatchResponse,
} from "../../proto/gen/etcdserverpb.ts";
import { Event } from "../../proto/gen/mvccpb.ts";
import { Watch } from "../../proto/gen/rpc.ts";
import { Reader } from "../../proto/reader.ts";

const HEADER_TAG = 10;
const WATCH_ID_TAG = 16;
const EVENT_TAG = 90;
/** After the keys' prefix, this many bytes of an event cover the rest of its key and its revisions. */
const HASHED_BYTES = 40;
/** The decoder forgets all events at this size. Each counts with its bytes and an estimate for its objects. */
const KNOWN_MAX_BYTES = 16 * 2 ** 20;
const OBJECT_BYTES = 1000;

interface KnownEvent {
  readonly bytes: Uint8Array;
  readonly event: Event;
}

/** Events or responses are the same object only if all their bytes are equal. A hash only chooses what to compare. */
export class WatchDecoder {
  /** The method `Watch` with this decoder. */
  readonly method: Method<WatchRequest, WatchResponse>;
  readonly #recorded = new WeakMap<Event, number>();
  readonly #recordedWithPrevious = new WeakMap<Event, number>();
  readonly #prefixBytes: number;
  readonly #known = new Map<number, KnownEvent>();
  #knownBytes = 0;
  /** A member sends the same response on many streams in a row. */
  #latest: { readonly bytes: Buffer; readonly response: WatchResponse } | null = null;

  /** `prefixBytes` is the length of the prefix that the watched keys share. */
  constructor(prefixBytes: number) {
    this.#prefixBytes = prefixBytes;
    const response: ResponseCodec<WatchResponse> = {
      ...WatchResponse,
      decode: (bytes) => this.#response(bytes),
      recognize: (bytes, start, end) => this.#recognize(bytes, start, end),
    };
    this.method = { ...Watch.Watch, response };
  }

  /** What `Recorder.event` returned for each event. The record depends on whether the watch requested `prev_kv`. */
  recorded(prevKv: boolean): WeakMap<Event, number> {
    return prevKv ? this.#recordedWithPrevious : this.#recorded;
  }

  #recognize(bytes: Uint8Array, start: number, end: number): WatchResponse | null {
    const latest = this.#latest;
    if (latest === null || latest.bytes.length !== end - start) return null;
    return latest.bytes.compare(bytes, start, end) === 0 ? latest.response : null;
  }

  #response(received: Uint8Array): WatchResponse {
    const known = this.#recognize(received, 0, received.length);
    if (known !== null) return known;
    // The connection reuses its buffer.
    const bytes = Buffer.from(received);
    this.#latest = { bytes, response: this.#decode(bytes) };
    return this.#latest.response;
  }

  #decode(bytes: Uint8Array): WatchResponse {
    const reader = new Reader(bytes);
    const events: Event[] = [];
    let header: ResponseHeader | null = null;
    let watchId = 0n;
    while (reader.more()) {
      const tag = reader.tag();
      if (tag === EVENT_TAG) events.push(this.#event(reader.bytes()));
      else if (tag === WATCH_ID_TAG) watchId = reader.int64Id();
      else if (tag === HEADER_TAG) {
        const outer = reader.enter();
        header = readResponseHeader(reader);
        reader.leave(outer);
      } else return WatchResponse.decode(bytes);
    }
    return WatchResponse.create({ header, watchId, events });
  }

  #event(received: Uint8Array): Event {
    const hash = this.#hashOf(received);
    const known = this.#known.get(hash);
    if (known !== undefined && Buffer.compare(known.bytes, received) === 0) return known.event;
    // A view would keep the whole response in memory, which `#knownBytes` does not count.
    const bytes = received.slice();
    const event = Event.decode(bytes);
    if (this.#knownBytes >= KNOWN_MAX_BYTES) {
      this.#known.clear();
      this.#knownBytes = 0;
    }
    this.#known.set(hash, { bytes, event });
    this.#knownBytes += bytes.length + OBJECT_BYTES;
    return event;
  }

  #hashOf(bytes: Uint8Array): number {
    const end = Math.min(bytes.length, this.#prefixBytes + HASHED_BYTES);
    let hash = bytes.length;
    for (let at = this.#prefixBytes; at < end; at++) hash = Math.imul(hash ^ (bytes[at] as number), 0x01000193);
    return hash;
  }
}
