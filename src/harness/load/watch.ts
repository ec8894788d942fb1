import type { Clock, Timer } from "../../env/clock.ts";
import type { ClientStream } from "../../grpc/connection.ts";
import type { GrpcError } from "../../grpc/status.ts";
import { WatchCreateRequest, WatchRequest, type WatchResponse } from "../../proto/gen/etcdserverpb.ts";
import { type Event, EventType, type KeyValue } from "../../proto/gen/mvccpb.ts";
import { Watch } from "../../proto/gen/rpc.ts";
import type { Recorder } from "../history/recorder.ts";
import type { DeliveredEvent } from "../history/watch-events.ts";
import type { WatchSelection } from "../model/history.ts";
import type { WatchStart } from "../model/plan.ts";
import type { Keys } from "./keys.ts";
import type { KvWorkload } from "./kv.ts";
import { type Connection, Link, type LinkOptions } from "./link.ts";
import { reasonOf } from "./outcomes.ts";

/** Keys that a watcher watches, one after the other, by the index of the first. */
export interface WatchedKeys {
  readonly first: number;
  readonly count: number;
}

/** A watch that ends while its connection lives is asked for again after this. */
const REOPEN_MS = 100;
const EMPTY = new Uint8Array(0);
const decoder = new TextDecoder();

export interface WatcherOptions {
  readonly watcher: number;
  readonly link: Omit<LinkOptions, "opened">;
  readonly clock: Clock;
  readonly nowNs: () => number;
  readonly keys: Keys;
  readonly workload: KvWorkload;
  readonly recorder: Recorder;
  /** The run's first revision. */
  readonly fromRevision: number;
  /** Where each of its watches begins. */
  readonly start: WatchStart;
  /** All keys of the run, only the second half of them, or some. */
  readonly range: "all" | "half" | WatchedKeys;
  /** Asks for what each key held before. */
  readonly prevKv: boolean;
  /** How often it asks how far it is; null: never. */
  readonly progressEveryMs: number | null;
  /** How often it gives its watch up and begins another; null: never. */
  readonly againEveryMs: number | null;
}

/**
 * The workload of watching: one watch on one member, on a connection of its own. After a break it goes on behind the last revision
 * it has seen, unless the plan has it begin elsewhere: a member sends all changes of a revision in one message, so what has arrived is
 * whole. Where the plan wants it, it asks for progress: then also the answers to that are judged, and a watcher of idle keys is known to
 * be there.
 */
export class Watcher {
  readonly #options: WatcherOptions;
  readonly #link: Link;
  #stream: ClientStream<WatchRequest> | null = null;
  #reopen: Timer | null = null;
  #asking: Timer | null = null;
  #again: Timer | null = null;
  /** Responses of the open stream so far: what the history calls `response`. */
  #responses = 0;
  #nextRevision: number;
  /** As far as it was told: what was before is compacted. */
  #oldestRevision: number;
  #open = false;
  /** Its watch is over, and the next, which has to make good what that one owed, or begins all over, is not confirmed yet. */
  #isBetween = false;
  #stays = false;
  #closed = false;

  constructor(options: WatcherOptions) {
    this.#options = options;
    this.#nextRevision = options.fromRevision;
    this.#oldestRevision = options.fromRevision;
    this.#link = new Link({ ...options.link, opened: (connection) => this.#watch(connection) });
  }

  /** The member has confirmed the watch, and it has not ended since. */
  get open(): boolean {
    return this.#open;
  }

  /** It has been sent the newest change of its keys that any answer showed. */
  get hasCaughtUp(): boolean {
    const { range, workload } = this.#options;
    if (this.#isBetween) return false;
    if (range === "all") return this.seenRevision >= workload.newestChange;
    if (range === "half") return this.seenRevision >= workload.newestInHalf;
    return this.seenRevision >= workload.newestChangeOf(range.first, range.count);
  }

  /** The index of the first key that it watches. */
  get firstKey(): number {
    const { range, keys } = this.#options;
    if (range === "all") return 0;
    return range === "half" ? keys.count >> 1 : range.first;
  }

  /** Everything up to this revision has been delivered. */
  get seenRevision(): number {
    return this.#nextRevision - 1;
  }

  /** Asks how far it is, if the plan wants that at all; the answer comes as any other progress does. */
  requestProgress(): void {
    if (this.#open && this.#options.progressEveryMs !== null)
      this.#stream?.send(WatchRequest.create({ requestUnion: { kind: "progressRequest", value: {} } }));
  }

  /** From now on it stays with its watch: somebody waits until it has caught up. */
  stay(): void {
    this.#again?.cancel();
    this.#again = null;
    this.#stays = true;
  }

  close(): void {
    this.#closed = true;
    this.#reopen?.cancel();
    this.#asking?.cancel();
    this.#again?.cancel();
    this.#ended("the run is over");
    this.#link.close();
  }

  #watch(connection: Connection): void {
    const { prevKv, start, link } = this.#options;
    const startRevision = this.#startRevision();
    const token = link.login?.token;
    if (start !== "next") this.#isBetween = true;
    const stream = connection.stream(
      Watch.Watch,
      {},
      {
        message: (response) => {
          // A member that does not know the login any more ends the watch, and not its stream.
          if (response.canceled && link.login?.isStale(response.cancelReason)) link.login.forget(token);
          this.#received(stream, startRevision, response);
        },
        closed: (error: GrpcError | null) => {
          if (this.#stream === stream) this.#broken(error === null ? "ended by the member" : reasonOf(error));
        },
      },
    );
    this.#stream = stream;
    this.#responses = 0;
    const value = WatchCreateRequest.create({ ...this.#range(), startRevision, prevKv });
    stream.send(WatchRequest.create({ requestUnion: { kind: "createRequest", value } }));
    this.#keepAsking(stream);
    this.#endIn(stream);
  }

  #startRevision(): number {
    const { start, workload, fromRevision } = this.#options;
    if (start === "next") return this.#nextRevision;
    if (start === "oldest") return this.#oldestRevision;
    return Math.max(workload.newestChange + 1, fromRevision) + start;
  }

  #range(): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
    const { keys, range } = this.#options;
    if (range === "all") return { key: keys.prefixBytes, rangeEnd: keys.rangeEnd() };
    if (range === "half") return { key: keys.bytes(keys.count >> 1), rangeEnd: keys.rangeEnd() };
    const end = range.first + range.count;
    return { key: keys.bytes(range.first), rangeEnd: end === keys.count ? keys.rangeEnd() : keys.bytes(end) };
  }

  /** Gives the watch up when its time has come, and begins another at once. */
  #endIn(stream: ClientStream<WatchRequest>): void {
    const { clock, againEveryMs } = this.#options;
    this.#again?.cancel();
    if (againEveryMs === null || this.#stays) return;
    this.#again = clock.after(againEveryMs, () => {
      if (this.#stream !== stream) return;
      this.#stream = null;
      this.#ended("given up for another");
      stream.cancel();
      const { connection } = this.#link;
      if (connection !== null) this.#watch(connection);
    });
  }

  #keepAsking(stream: ClientStream<WatchRequest>): void {
    const { clock, progressEveryMs } = this.#options;
    this.#asking?.cancel();
    if (progressEveryMs === null) return;
    this.#asking = clock.after(progressEveryMs, () => {
      if (this.#stream !== stream) return;
      this.requestProgress();
      this.#keepAsking(stream);
    });
  }

  #received(stream: ClientStream<WatchRequest>, startRevision: number, response: WatchResponse): void {
    if (this.#closed || this.#stream !== stream) return;
    const { recorder, watcher, nowNs } = this.#options;
    const atNs = nowNs();
    const revision = response.header?.revision ?? 0;
    const place = { response: this.#responses++ };
    if (response.created && !response.canceled) {
      this.#open = true;
      this.#nextRevision = startRevision;
      this.#isBetween = false;
      recorder.watcher(watcher, atNs, "opened", this.#nextRevision, "", { ...place, selects: this.#selects() });
    }
    for (const [i, event] of response.events.entries()) {
      const [before, after] = [response.events[i - 1], response.events[i + 1]];
      // A transaction may delete a key and put it again: that is one change.
      if (event.kv === null || (after !== undefined && isRewrite(event, after))) continue;
      const deletion = before !== undefined && isRewrite(before, event) ? before : null;
      this.#event(atNs, event, event.kv, place.response, deletion);
    }
    if (response.canceled) {
      // What is compacted cannot be seen any more: the gap shows in the history, because the next watch opens behind it.
      this.#isBetween = true;
      this.#nextRevision = Math.max(this.#nextRevision, response.compactRevision);
      this.#oldestRevision = Math.max(this.#oldestRevision, response.compactRevision);
      this.#broken(`canceled: ${response.cancelReason}`);
      stream.cancel();
    } else if (!response.created && response.events.length === 0) {
      recorder.watcher(watcher, atNs, "progress", revision, "", place);
      this.#nextRevision = Math.max(this.#nextRevision, revision + 1);
    }
  }

  /** `deleted`: the same revision's deletion of the key that it puts. */
  #event(atNs: number, { type, prevKv }: Event, kv: KeyValue, response: number, deleted: Event | null): void {
    const { recorder, watcher, workload } = this.#options;
    const deletion = type === EventType.DELETE;
    const event = {
      kind: deletion ? "delete" : "put",
      key: workload.keyCode(kv.key),
      value: deletion ? 0 : workload.valueCode(kv.value),
      revision: kv.modRevision,
      version: kv.version,
      createRevision: kv.createRevision,
      response,
    } as const;
    const whole = deleted === null ? event : ({ ...event, anew: true } as const);
    const shown = deleted?.prevKv ?? prevKv;
    const { prevKv: asked } = this.#options;
    recorder.event(watcher, atNs, asked ? { ...whole, previous: shown && this.#previous(shown) } : whole);
    this.#nextRevision = Math.max(this.#nextRevision, kv.modRevision + 1);
  }

  #previous({ value, createRevision, modRevision, version }: KeyValue): NonNullable<DeliveredEvent["previous"]> {
    return { value: this.#options.workload.valueCode(value), createRevision, modRevision, version };
  }

  #selects(): WatchSelection {
    const { key, rangeEnd } = this.#range();
    const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
    return { from: decoder.decode(key), to: isOpen ? null : decoder.decode(rangeEnd), kinds: "all" };
  }

  /** The stream is over; the link dials again by itself if the connection is gone, too. */
  #broken(reason: string): void {
    this.#stream = null;
    this.#ended(reason);
    if (this.#closed) return;
    this.#reopen?.cancel();
    this.#reopen = this.#options.clock.after(REOPEN_MS, () => {
      const { connection } = this.#link;
      if (connection !== null && this.#stream === null) this.#watch(connection);
    });
  }

  #ended(reason: string): void {
    if (!this.#open) return;
    this.#open = false;
    const { recorder, watcher, nowNs } = this.#options;
    recorder.watcher(watcher, nowNs(), "closed", this.seenRevision, reason);
  }
}

/** Of one revision and one key: the first deleted it, the second put it. */
function isRewrite(first: Event, second: Event): boolean {
  return (
    first.type === EventType.DELETE &&
    second.type === EventType.PUT &&
    first.kv?.modRevision === second.kv?.modRevision &&
    Buffer.compare(first.kv?.key ?? EMPTY, second.kv?.key ?? EMPTY) === 0
  );
}
