/**
 * Builds watch responses that share their encoding. Each event is encoded once, each list of events with its header
 * once, and each watch id when its watch is created. So an additional watcher costs no encoding and almost no memory:
 * its response is the id followed by the shared bytes.
 */

import { assert } from "../../base/assert.ts";
import type { Pieces } from "../../base/codec.ts";
import { concatInto, ownedConcat, ownedPieces, SHARED_PIECE_MIN_BYTES } from "../../base/owned-bytes.ts";
import { type ResponseHeader, WatchResponse } from "../../proto/gen/etcdserverpb.ts";
import { type Event, EventType } from "../../proto/gen/mvccpb.ts";
import type { StoredKeyValue } from "../model.ts";

/** A watch id with its protobuf encoding cached. */
export class WatchId {
  readonly value: bigint;
  readonly encoded: Uint8Array;

  constructor(value: bigint) {
    this.value = value;
    this.encoded = ownedConcat([WatchResponse.encode(WatchResponse.create({ watchId: value }))]);
  }
}

/**
 * A response in two forms, each of them complete: its fields, for consumers in this process, and its encoding in
 * `pieces`. Protobuf allows any field order, so the watch id goes first and the other pieces are shared by watchers.
 */
export interface OutgoingResponse extends WatchResponse, Pieces {}

export type PlainFields = Partial<Pick<WatchResponse, "created" | "canceled" | "compactRevision" | "cancelReason">>;

/** Builds a response without events: a create or cancel confirmation, or a progress notification. */
export function plainResponse(
  header: ResponseHeader,
  watchId: bigint,
  { created = false, canceled = false, compactRevision = 0, cancelReason = "" }: PlainFields,
): OutgoingResponse {
  // One literal, because spreading an object and adding fields to it costs V8 more than the rest of a cancellation.
  const response = {
    header,
    watchId,
    created,
    canceled,
    compactRevision,
    cancelReason,
    fragment: false,
    events: [],
    pieces: [NO_BYTES],
    length: 0,
    done: null,
  };
  // A waiter for a lock keeps the confirmation of its watch for as long as it waits.
  const encoded = ownedConcat([WatchResponse.encode(response)]);
  response.pieces[0] = encoded;
  response.length = encoded.length;
  return response;
}

/** Builds a response from parts that each hold whole encoded events. */
export function piecedResponse(
  head: EncodedHeader,
  watchId: WatchId,
  fragment: boolean,
  parts: readonly Uint8Array[],
): OutgoingResponse {
  const pieces = [watchId.encoded, fragment ? joined([head.encoded, FRAGMENT]) : head.encoded, ...parts];
  return new EncodedResponse(WatchResponse.create({ header: head.header, watchId: watchId.value, fragment }), pieces);
}

/** Returns a response that keeps only its own bytes in memory: no slab, nor the other events of its batch. */
export function selfContained(response: OutgoingResponse): OutgoingResponse {
  return new EncodedResponse(response, ownedPieces(response.pieces));
}

/** A response whose pieces each hold whole fields. */
class EncodedResponse implements OutgoingResponse {
  readonly header: ResponseHeader | null;
  readonly watchId: bigint;
  readonly created: boolean;
  readonly canceled: boolean;
  readonly compactRevision: number;
  readonly cancelReason: string;
  readonly fragment: boolean;
  readonly pieces: readonly Uint8Array[];
  readonly length: number;
  readonly done = null;

  constructor(fields: Omit<WatchResponse, "events">, pieces: readonly Uint8Array[]) {
    this.header = fields.header;
    this.watchId = fields.watchId;
    this.created = fields.created;
    this.canceled = fields.canceled;
    this.compactRevision = fields.compactRevision;
    this.cancelReason = fields.cancelReason;
    this.fragment = fields.fragment;
    this.pieces = pieces;
    this.length = pieces.reduce((sum, { length }) => sum + length, 0);
  }

  /** Decodes the events on every access. */
  get events(): readonly Event[] {
    return this.pieces.flatMap((piece) => WatchResponse.decode(piece).events);
  }
}

/** A response with events. One is created per watcher, so it holds only references to the shared parts. */
class EventResponse implements OutgoingResponse {
  readonly fragment: boolean;
  readonly pieces: readonly Uint8Array[];
  readonly length: number;
  readonly done = null;
  readonly #head: EncodedHeader;
  readonly #watchId: WatchId;
  readonly #list: EventList;

  constructor(head: EncodedHeader, watchId: WatchId, fragment: boolean, list: EventList) {
    this.fragment = fragment;
    const shared = list.encoded(head, fragment);
    this.pieces = [watchId.encoded, shared];
    this.length = watchId.encoded.length + shared.length;
    this.#head = head;
    this.#watchId = watchId;
    this.#list = list;
  }

  get header(): ResponseHeader {
    return this.#head.header;
  }

  get watchId(): bigint {
    return this.#watchId.value;
  }

  get created(): boolean {
    return false;
  }

  get canceled(): boolean {
    return false;
  }

  get compactRevision(): number {
    return 0;
  }

  get cancelReason(): string {
    return "";
  }

  get events(): readonly Event[] {
    return this.#list.events;
  }
}
const NO_BYTES: Uint8Array = new Uint8Array(0);
const FRAGMENT: Uint8Array = WatchResponse.encode(WatchResponse.create({ fragment: true }));

/** A response header with its encoding cached, shared by all responses of one flush or catch-up slice. */
export class EncodedHeader {
  readonly header: ResponseHeader;
  readonly encoded: Uint8Array;

  constructor(header: ResponseHeader) {
    this.header = header;
    this.encoded = WatchResponse.encode(WatchResponse.create({ header }));
  }
}

/** One event, with or without `prevKv`, and its lazily cached encoding. */
class EncodedEvent {
  readonly event: Event;
  #bytes: Uint8Array | null = null;

  constructor(event: Event) {
    this.event = event;
  }

  /** The event as a field of a WatchResponse, including tag and length. */
  get bytes(): Uint8Array {
    this.#bytes ??= WatchResponse.encode(WatchResponse.create({ events: [this.event] }));
    return this.#bytes;
  }
}

/** One store change, shared by all watchers that receive it. */
export class SharedChange {
  readonly kv: StoredKeyValue;
  readonly #previousOf: () => StoredKeyValue | null;
  #bare: EncodedEvent | null = null;
  #full: EncodedEvent | null = null;

  /** `previousOf` is called at most once, and only if a watcher requests `prevKv`. */
  constructor(kv: StoredKeyValue, previousOf: () => StoredKeyValue | null) {
    this.kv = kv;
    this.#previousOf = previousOf;
  }

  event(withPrevious: boolean): EncodedEvent {
    const type = this.kv.version === 0 ? EventType.DELETE : EventType.PUT;
    if (withPrevious) {
      this.#full ??= new EncodedEvent({ type, kv: this.kv, prevKv: this.#previousOf() });
      return this.#full;
    }
    this.#bare ??= new EncodedEvent({ type, kv: this.kv, prevKv: null });
    return this.#bare;
  }
}

/**
 * An immutable list of events, stored as a node in a trie. Lists with a common prefix share it, and watchers that
 * receive the same events end at the same node. `EventList.empty()` is the root.
 */
export class EventList {
  readonly #before: EventList | null;
  readonly #last: EncodedEvent | null;
  /** The first child is stored inline, because most nodes have only one. Further children are in `#others`. */
  #next: EventList | null = null;
  #others: Map<EncodedEvent, EventList> | null = null;
  #links: readonly EncodedEvent[] | null = null;
  #events: readonly Event[] | null = null;
  #encoded: Uint8Array | null = null;
  #head: EncodedHeader | null = null;
  /** The list split into fragments. It is cached because all watchers use the same fragment size. */
  #pieces: readonly EventList[] | null = null;

  private constructor(before: EventList | null, last: EncodedEvent | null) {
    this.#before = before;
    this.#last = last;
  }

  static empty(): EventList {
    return new EventList(null, null);
  }

  /** Returns this list extended by one event. */
  with(event: EncodedEvent): EventList {
    const next = this.#next;
    if (next === null) {
      this.#next = new EventList(this, event);
      return this.#next;
    }
    if (next.#last === event) return next;
    this.#others ??= new Map();
    let other = this.#others.get(event);
    if (other === undefined) {
      other = new EventList(this, event);
      this.#others.set(event, other);
    }
    return other;
  }

  get events(): readonly Event[] {
    this.#events ??= this.#chain().map((each) => each.event);
    return this.#events;
  }

  /**
   * Encodes header, fragment flag and events. The result is cached, so a list must always be sent with the same header.
   */
  encoded(head: EncodedHeader, fragment: boolean): Uint8Array {
    if (this.#encoded === null) {
      const mark = fragment ? FRAGMENT : NO_BYTES;
      this.#encoded = joined([head.encoded, mark, ...this.#chain().map(({ bytes }) => bytes)]);
      this.#head = head;
    }
    assert(this.#head === head, "a list of events is sent under one header");
    return this.#encoded;
  }

  /** Returns the response that sends these events to one watch. */
  response(head: EncodedHeader, watchId: WatchId): OutgoingResponse {
    return new EventResponse(head, watchId, false, this);
  }

  /**
   * Splits the events into responses of about `fragmentBytes`, each with at least one event. All but the last set
   * `fragment`.
   */
  fragments(head: EncodedHeader, watchId: WatchId, fragmentBytes: number): readonly OutgoingResponse[] {
    this.#pieces ??= this.#cut(fragmentBytes);
    const last = this.#pieces.length - 1;
    return this.#pieces.map((piece, i) => new EventResponse(head, watchId, i < last, piece));
  }

  #cut(fragmentBytes: number): readonly EventList[] {
    const pieces: EventList[] = [];
    let piece = EventList.empty();
    let bytes = 0;
    for (const each of this.#chain()) {
      if (bytes > 0 && bytes + each.bytes.length > fragmentBytes) {
        pieces.push(piece);
        piece = EventList.empty();
        bytes = 0;
      }
      piece = piece.with(each);
      bytes += each.bytes.length;
    }
    return pieces.length === 0 ? [this] : [...pieces, piece];
  }

  #chain(): readonly EncodedEvent[] {
    if (this.#links === null) {
      const links: EncodedEvent[] = [];
      for (let at: EventList = this; at.#before !== null; at = at.#before) links.push(at.#last as EncodedEvent);
      this.#links = links.reverse();
    }
    return this.#links;
  }
}

/** A small result is in Node's pool, and each queue copies it. A large one is shared by the queues that hold it. */
function joined(parts: readonly Uint8Array[]): Uint8Array {
  return concatInto(allocate, parts);
}

function allocate(length: number): Uint8Array {
  return length < SHARED_PIECE_MIN_BYTES ? Buffer.allocUnsafe(length) : Buffer.allocUnsafeSlow(length);
}
