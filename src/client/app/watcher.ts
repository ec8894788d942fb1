/** `etcd.watch`: the changes of a key or prefix as an async iterator, in bounded memory. */

import { type Event, EventType } from "../../proto/gen/mvccpb.ts";
import { isObject, Known } from "../options.ts";
import type { Bytes } from "../request.ts";
import type { Watching } from "../watch.ts";
import type { WatchEvent } from "./entries.ts";
import { Feed } from "./feed.ts";
import { asBytes, asText, type KeyRange, type Scope } from "./scope.ts";

/** What to watch: one key, or all keys with a prefix. */
export type WatchOptions = (
  | { readonly key: Bytes; readonly prefix?: undefined }
  | { readonly prefix: Bytes; readonly key?: undefined }
) & {
  /** The first revision to report. Default: the next one. */
  readonly fromRevision?: number | undefined;
  /** Include each key's previous value. Default: false. */
  readonly previous?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
};

/** A watch would start at the wrong revision if it ignored another option, such as the raw client's `startRevision`. */
const OPTIONS = new Known<WatchOptions>({ key: true, prefix: true, fromRevision: true, previous: true, signal: true });
/** Above this many bytes of unread events, the watch is suspended. One more response may already have arrived. */
const UNREAD_BYTES_MAX = 4 * 1024 * 1024;
/** The approximate size of an event's objects, without key and value. */
const EVENT_BYTES = 300;

/**
 * Yields every change once and in order, across reconnects. The loop throws WatchError if the server refuses the watch,
 * has compacted revisions that were not delivered yet, or was restored to an earlier revision.
 *
 * A slow loop does not fill memory or hold up the other watches on the stream: its watch is cancelled, and created
 * again at the next revision when the loop has caught up.
 */
export class Watcher<Value = string> extends Feed<WatchEvent<Value>> {
  /**
   * Resolves when the server has created the watch, so that every later write is reported, or when it is closed.
   * Rejects with WatchError if the server refuses it.
   */
  readonly ready: Promise<void>;
  readonly #scope: Scope<Value>;
  readonly #range: KeyRange;
  readonly #previous: boolean;
  #settle: (error: unknown) => void = () => {};
  #watching: Watching | null = null;
  #nextRevision: number;
  /** The revision of the last event, which a watch that was suspended must still know. */
  #seenRevision = 0;
  #unreadBytes = 0;

  /** @internal */
  constructor(scope: Scope<Value>, options: WatchOptions) {
    super(scope.root);
    const { key, prefix, fromRevision = 0, previous = false, signal } = options ?? {};
    if (isObject(options)) OPTIONS.check(options, "watch");
    if ((key === undefined) === (prefix === undefined)) throw new TypeError("watch: give either a key or a prefix");
    if (!Number.isSafeInteger(fromRevision) || fromRevision < 0)
      throw new TypeError("watch: fromRevision must be a revision");
    this.#scope = scope;
    this.#range =
      key === undefined
        ? scope.range(prefix, "watch")
        : { key: asBytes(scope.key(key, "watch")), rangeEnd: new Uint8Array() };
    this.#previous = previous;
    this.#nextRevision = fromRevision;
    this.ready = new Promise((resolve, reject) => {
      this.#settle = (error) => (error === null ? resolve() : reject(error));
    });
    // The loop throws the same error, so `ready` need not be awaited.
    this.ready.catch(() => {});
    scope.own(this);
    if (this.closeOn(signal)) this.#start();
  }

  /** @internal */
  protected override drained(): void {
    this.#unreadBytes = 0;
    if (this.#watching === null) this.#start();
  }

  /** @internal */
  protected override stop(error: unknown): void {
    this.#suspend();
    this.#settle(error);
  }

  #start(): void {
    // Progress notifications keep the resume revision of a quiet watch ahead of compactions.
    const request = { ...this.#range, startRevision: this.#nextRevision, prevKv: this.#previous, progressNotify: true };
    const watching = this.#scope.root.client.watch.watch(request, {
      seenRevision: this.#seenRevision,
      created: () => this.#settle(null),
      events: (events) => this.#receive(events),
      closed: (error) => {
        if (error !== null) this.fail(error);
        // The raw client was closed.
        else if (this.#watching === watching) this.close();
      },
    });
    this.#watching = watching;
  }

  #suspend(): void {
    const watching = this.#watching;
    this.#watching = null;
    watching?.cancel();
  }

  #receive(events: readonly Event[]): void {
    const scope = this.#scope;
    for (const { type, kv, prevKv } of events) {
      if (kv === null) continue;
      const keyBytes = asBytes(scope.local(kv.key));
      const [key, revision] = [asText(keyBytes), kv.modRevision];
      // kine sends the previous value without being asked.
      const previous = this.#previous && prevKv !== null ? scope.decode(prevKv.value) : null;
      if (type === EventType.DELETE) this.push({ type: "delete", key, keyBytes, value: null, previous, revision });
      else this.push({ type: "put", key, keyBytes, value: scope.decode(kv.value), previous, revision });
      this.#nextRevision = revision + 1;
      this.#seenRevision = revision;
      if (this.unread > 0)
        this.#unreadBytes += EVENT_BYTES + 2 * kv.key.length + kv.value.length + (prevKv?.value.length ?? 0);
    }
    if (this.#unreadBytes > UNREAD_BYTES_MAX) this.#suspend();
  }
}
