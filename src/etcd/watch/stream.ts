/**
 * One client's watch stream: its watchers by id, and its backpressure state. While the sink is full, responses wait
 * here in order, and the sink pulls them as it drains. The hub builds no more for a watcher whose response waits.
 */
import type { Revision } from "../../base/ids.ts";
import { Queue } from "../../base/queue.ts";
import type { ResponseHeader, WatchCreateRequest } from "../../proto/gen/etcdserverpb.ts";
import { WATCH_CANCEL_REASONS } from "../errors.ts";
import type { BufferAccount } from "../model.ts";
import { isEmptyRange } from "../mvcc/key.ts";
import { type EventList, type OutgoingResponse, type PlainFields, plainResponse, selfContained } from "./responses.ts";
import { isCurrent, makeWatcher, type Watcher, type WatchFilter, watchRange } from "./watcher.ts";

/** The destination of a stream's responses, usually a gRPC stream. */
export interface WatchSink {
  /**
   * Always accepts the response. Returns false if the queue is over its limit; the sink then calls `drained` once it is
   * empty.
   */
  send(response: OutgoingResponse): boolean;
  /** The size of the queue. It shows that a client is reading a large response, long before `drained` does. */
  queuedBytes?(): number;
  /** Counts the responses that wait in the stream. */
  readonly account?: BufferAccount;
}

/** The hub's operations that a stream uses. */
export interface StreamOwner {
  readonly revision: Revision;
  /** Sends pending events. A stream calls this before it handles a request, to keep responses in order. */
  flush(): void;
  header(revision: Revision): ResponseHeader;
  /** Registers a new watcher according to its state. */
  added(watcher: StreamWatcher): void;
  removed(watcher: StreamWatcher): void;
  /** Called with a stream's watchers when its send queue has drained, so that those that fell behind catch up. */
  unblocked(watchers: Iterable<StreamWatcher>): void;
  closed(stream: WatchStream): void;
}

export type StreamWatcher = Watcher<WatchStream, LiveGroup>;

/** Live watchers with the same range and options. */
export interface LiveGroup {
  readonly name: string;
  readonly filter: WatchFilter;
  readonly watchers: Set<StreamWatcher>;
  /** The events that await the next flush. */
  pending: EventList | null;
}

/** The watch id in stream-wide progress responses and in rejected creates. */
const NO_WATCHER = -1n;

export class WatchStream {
  readonly #owner: StreamOwner;
  readonly #sink: WatchSink;
  readonly #watchers = new Map<bigint, StreamWatcher>();
  /** Empty unless the stream is blocked. */
  #unsent = new Queue<OutgoingResponse>();
  #nextId = 0n;
  #blocked = false;
  #closed = false;
  #stalledMs = 0;
  /** The size of the sink's queue at the last tick. */
  #queuedBytes = 0;

  constructor(owner: StreamOwner, sink: WatchSink) {
    this.#owner = owner;
    this.#sink = sink;
  }

  get watchers(): Iterable<StreamWatcher> {
    return this.#watchers.values();
  }

  /**
   * Whether the sink is over its limit. Requests are still answered, so the caller must stop reading them meanwhile.
   */
  get blocked(): boolean {
    return this.#blocked;
  }

  /** How long the stream has been blocked without its client reading anything. */
  get stalledMs(): number {
    return this.#stalledMs;
  }

  tick(elapsedMs: number): void {
    if (!this.#blocked) return;
    const queuedBytes = this.#sink.queuedBytes?.() ?? 0;
    this.#stalledMs = queuedBytes < this.#queuedBytes ? 0 : this.#stalledMs + elapsedMs;
    this.#queuedBytes = queuedBytes;
  }

  create(request: WatchCreateRequest): void {
    // Requests may still arrive after the stream has closed.
    if (this.#closed) return;
    this.#owner.flush();
    const reason = this.#whyInvalid(request);
    if (reason !== null) {
      this.refuse(reason);
      return;
    }
    const id = request.watchId === 0n ? this.#takeId() : request.watchId;
    const { revision } = this.#owner;
    const watcher = makeWatcher<WatchStream, LiveGroup>(this, id, request, revision);
    this.#watchers.set(id, watcher);
    this.#owner.added(watcher);
    this.#respond(id, { created: true });
  }

  /** Rejects a create request. The API layer also calls this when permission is denied. */
  refuse(cancelReason: string): void {
    this.#respond(NO_WATCHER, { created: true, canceled: true, cancelReason });
  }

  /** Cancels a watch. An unknown id is ignored, as in etcd. */
  cancel(id: bigint): void {
    this.#owner.flush();
    const watcher = this.#watchers.get(id);
    if (watcher === undefined) return;
    this.#remove(watcher);
    this.#respond(id, { canceled: true });
  }

  /** Cancels a watcher because the revision that it needs was compacted. */
  cancelCompacted(watcher: StreamWatcher, compactRevision: Revision): void {
    this.#remove(watcher);
    const header = this.#owner.header(0 as Revision);
    this.send(plainResponse(header, watcher.id.value, { canceled: true, compactRevision }));
  }

  /** Handles a progress request. Sends nothing unless all watchers are up to date; clients then ask again. */
  progress(): void {
    this.#owner.flush();
    const { revision } = this.#owner;
    if (this.#watchers.size === 0) return;
    for (const watcher of this.#watchers.values()) if (!isCurrent(watcher, revision)) return;
    this.#respond(NO_WATCHER, {});
  }

  send(message: OutgoingResponse): void {
    // A sink may close the stream from inside `send`.
    if (this.#closed) return;
    if (this.#blocked) {
      const unsent = selfContained(message);
      this.#unsent.push(unsent);
      for (const piece of unsent.pieces) this.#sink.account?.hold(piece);
    } else if (!this.#sink.send(message)) this.#blocked = true;
  }

  /** Call this when the sink's queue has emptied. */
  drained(): void {
    if (this.#closed) return;
    this.#stalledMs = 0;
    for (let next = this.#unsent.shift(); next !== undefined; next = this.#unsent.shift()) {
      for (const piece of next.pieces) this.#sink.account?.release(piece);
      if (!this.#sink.send(next)) return;
    }
    this.#blocked = false;
    this.#owner.unblocked(this.#watchers.values());
  }

  /** Removes all watchers without sending cancel responses. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#unsent = new Queue();
    for (const watcher of [...this.#watchers.values()]) this.#remove(watcher);
    this.#owner.closed(this);
  }

  #respond(id: bigint, fields: PlainFields): void {
    this.send(plainResponse(this.#owner.header(this.#owner.revision), id, fields));
  }

  #whyInvalid(request: WatchCreateRequest): string | null {
    if (request.startRevision < 0) return WATCH_CANCEL_REASONS.compacted;
    if (isEmptyRange(watchRange(request))) return WATCH_CANCEL_REASONS.emptyRange;
    return request.watchId !== 0n && this.#watchers.has(request.watchId) ? WATCH_CANCEL_REASONS.duplicateId : null;
  }

  #remove(watcher: StreamWatcher): void {
    this.#watchers.delete(watcher.id.value);
    this.#owner.removed(watcher);
  }

  #takeId(): bigint {
    while (this.#watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }
}
