/** A watcher that records every event and progress notification it receives, and resumes after a disconnect. */

import type { Login } from "../../client/login.ts";
import { REQUIRE_LEADER } from "../../client/route.ts";
import type { Clock, Timer } from "../../env/clock.ts";
import type { ClientStream, ClientStreamHandler } from "../../grpc/connection.ts";
import type { GrpcError } from "../../grpc/status.ts";
import { WatchCreateRequest, WatchRequest, type WatchResponse } from "../../proto/gen/etcdserverpb.ts";
import { type Event, EventType, type KeyValue } from "../../proto/gen/mvccpb.ts";
import { Watch } from "../../proto/gen/rpc.ts";
import type { Recorder, WatcherDetail } from "../history/recorder.ts";
import type { DeliveredEvent, Delivery } from "../history/watch-events.ts";
import { CANCELED_PREFIX, type WatchSelection } from "../model/history.ts";
import type { WatchStart } from "../model/plan.ts";
import type { Profile } from "../model/store-traits.ts";
import type { Keys } from "./keys.ts";
import { type KvWorkload, withLeaseOf } from "./kv.ts";
import { type Connection, Link, type LinkOptions } from "./link.ts";
import { reasonOf } from "./outcomes.ts";
import { watchAnomaly, watchNumber } from "./unexpected.ts";
import type { WatchDecoder } from "./watch-decoder.ts";

/** A contiguous range of keys, by index. */
export interface WatchedKeys {
  readonly first: number;
  readonly count: number;
}

/** A watch that its member or its connection has ended or refused. */
export interface WatchEnd {
  readonly reason: string;
  /** False if the watch was refused. */
  readonly wasOpen: boolean;
  readonly isCompacted: boolean;
}

/** Delay before recreating a watch that ended while its connection stayed up. */
const REOPEN_MS = 100;
const EMPTY = new Uint8Array(0);
const utf8 = new TextDecoder();

export interface WatcherOptions {
  readonly watcher: number;
  /** The member to which `link` currently leads. */
  readonly member: { readonly name: string };
  readonly link: Omit<LinkOptions, "opened">;
  readonly clock: Clock;
  readonly nowNs: () => number;
  readonly keys: Keys;
  readonly workload: KvWorkload;
  readonly recorder: Recorder;
  /** Shared by many watchers, so that they decode and record each event once. Default: each does so on its own. */
  readonly decoder?: WatchDecoder | undefined;
  /** The run's first revision. */
  readonly fromRevision: number;
  /** The revision at which each of the watcher's watches starts. */
  readonly start: WatchStart;
  /** The keys to watch: all of the run's keys, their second half, or a given range. */
  readonly range: "all" | "half" | WatchedKeys;
  /** Whether to request each event's previous key-value pair. */
  readonly prevKv: boolean;
  /** With `kubernetes`, the watch asks for periodic progress notifications, as kube-apiserver does. Default: etcd. */
  readonly profile?: Profile | undefined;
  /** Whether a member without a leader should refuse or end the watch, as kube-apiserver asks. Default: no. */
  readonly requiresLeader?: boolean;
  /** Interval between progress requests, or null for none. */
  readonly progressEveryMs: number | null;
  /** Interval after which the watch is cancelled and recreated, or null for never. */
  readonly rewatchEveryMs: number | null;
}

/**
 * One watch on one member, on a stream of its own. After a disconnect it resumes after the last revision it
 * received, unless the plan sets another start; this is safe because a member sends all events of a revision in one
 * message. If the plan enables progress requests, their responses are checked too, and they show that a watch on idle
 * keys is alive.
 */
export class Watcher {
  // With thousands of watchers, each cache line that a response touches is a miss. Its fields therefore come first, and
  // include copies of the options that it needs.
  readonly #number: number;
  readonly #member: WatcherOptions["member"];
  readonly #nowNs: () => number;
  readonly #prevKv: boolean;
  readonly #profile: Profile | undefined;
  readonly #recorded: WeakMap<Event, number> | undefined;
  /** Null once the watcher has left the history. */
  #recorder: Recorder | null;
  #onDelivery: ((delivery: Delivery) => void) | null = null;
  #stream: ClientStream<WatchRequest> | null = null;
  /** The number of responses on the current stream, recorded as `response` in the history. */
  #responses = 0;
  /** The id that the member gave to the current watch; null until it has. */
  #watchId: bigint | null = null;
  #nextRevision: number;
  #closed = false;
  #streamStartNs = 0;

  readonly #options: WatcherOptions;
  readonly #link: Link;
  readonly #listeners: ((end: WatchEnd) => void)[] = [];
  /** The open watchers that use the link. The last one closes it. */
  readonly #sharers: Set<Watcher>;
  #reopen: Timer | null = null;
  #progressTimer: Timer | null = null;
  #rewatchTimer: Timer | null = null;
  /** The first revision of the current history. */
  #fromRevision: number;
  /** The oldest revision that is not known to be compacted. */
  #oldestRevision: number;
  #open = false;
  /**
   * Set while the member has not yet confirmed a new watch that must replay earlier revisions (after a cancellation, or
   * because of `watchFrom`).
   */
  #isRestarting = false;
  /** The kinds of refusal that have been recorded since the last confirmed watch. */
  readonly #refusals = new Set<"canceled" | "broken">();
  #keepsWatch = false;
  /** The start revision of the current watch. */
  #watchedFrom = 0;
  #notifiedNs = 0;

  /** With `host`, which must have the same `link` and not have connected yet, the watcher shares its connection. */
  constructor(options: WatcherOptions, host?: Watcher) {
    this.#options = options;
    this.#number = options.watcher;
    this.#member = options.member;
    this.#nowNs = options.nowNs;
    this.#prevKv = options.prevKv;
    this.#profile = options.profile;
    this.#recorded = options.decoder?.recorded(options.prevKv);
    this.#recorder = options.recorder;
    this.#fromRevision = options.fromRevision;
    this.#nextRevision = options.fromRevision;
    this.#oldestRevision = options.fromRevision;
    this.#sharers = host === undefined ? new Set() : host.#sharers;
    this.#sharers.add(this);
    const opened = (connection: Connection): void => {
      for (const watcher of this.#sharers) watcher.#watch(connection);
    };
    this.#link = host === undefined ? new Link({ ...options.link, opened }) : host.#link;
  }

  get member(): string {
    return this.#member.name;
  }

  /** The member has confirmed the watch, and it has not ended since. */
  get open(): boolean {
    return this.#open;
  }

  /** Whether the watcher has received the latest observed change of its keys. */
  get hasCaughtUp(): boolean {
    const { range, workload } = this.#options;
    if (this.#isRestarting) return false;
    if (range === "all") return this.seenRevision >= workload.newestChange;
    if (range === "half") return this.seenRevision >= workload.newestInHalf;
    return this.seenRevision >= workload.newestChangeOf(range.first, range.count);
  }

  /** The index of the first watched key. */
  get firstKey(): number {
    const { range, keys } = this.#options;
    if (range === "all") return 0;
    return range === "half" ? keys.count >> 1 : range.first;
  }

  /** Everything up to this revision has been delivered. */
  get seenRevision(): number {
    return this.#nextRevision - 1;
  }

  /** Calls `listener` for each watch that ends against the watcher's will, retries included. */
  listen(listener: (end: WatchEnd) => void): void {
    this.#listeners.push(listener);
  }

  /** Sends a progress request, if the plan enables them. The response is handled like any progress notification. */
  requestProgress(): void {
    const { watcher, nowNs, progressEveryMs } = this.#options;
    if (!this.#open || progressEveryMs === null || this.#recorder === null) return;
    this.#recorder.watcher(watcher, nowNs(), "progress-requested", this.seenRevision, "");
    this.#stream?.send(WatchRequest.create({ requestUnion: { kind: "progressRequest", value: {} } }));
  }

  /**
   * Whether the member owes a response to a progress request and has sent none since `sinceNs`. etcd sends one only if
   * the watch has caught up, and the store has reached its start revision.
   */
  lacksProgress(sinceNs: number): boolean {
    const { progressEveryMs, workload } = this.#options;
    const isOwed =
      progressEveryMs !== null && this.#open && this.hasCaughtUp && this.#watchedFrom <= workload.newestChange;
    return isOwed && this.#notifiedNs < sinceNs;
  }

  /** Makes the next watch start after `revision`, at which the cluster has been restored. */
  restartAt(revision: number): void {
    this.#fromRevision = revision + 1;
    this.#nextRevision = revision + 1;
    this.#oldestRevision = revision + 1;
    this.#isRestarting = true;
  }

  /** Stops the periodic recreation of the watch, so that it can catch up at the end of the run. */
  stopRewatching(): void {
    this.#rewatchTimer?.cancel();
    this.#rewatchTimer = null;
    this.#keepsWatch = true;
  }

  /**
   * Ends the watch in the history, but keeps its stream, whose events go to `onDelivery` from now on. The watchers that
   * share its connection are closed.
   */
  divert(onDelivery: (delivery: Delivery) => void): void {
    this.stopRewatching();
    this.#ended("the run ended");
    this.#recorder = null;
    this.#options.link.accountant?.watchStreams.end();
    this.#onDelivery = onDelivery;
    for (const other of this.#sharers) {
      if (other === this) continue;
      other.close();
      other.#stream?.cancel();
    }
  }

  close(): void {
    this.#closed = true;
    this.#reopen?.cancel();
    this.#progressTimer?.cancel();
    this.#rewatchTimer?.cancel();
    this.#ended("the run ended");
    this.#sharers.delete(this);
    if (this.#sharers.size === 0) this.#link.close();
  }

  #watch(connection: Connection): void {
    const { prevKv, start, link, profile, watcher } = this.#options;
    this.#recorder?.placeWatcher(watcher, this.member);
    const startRevision = this.#startRevision();
    if (start !== "next") this.#isRestarting = true;
    const method = this.#options.decoder?.method ?? Watch.Watch;
    const handler = new WatchHandler(this, startRevision, link.login?.token);
    const callOptions = this.#options.requiresLeader ? { metadata: REQUIRE_LEADER } : {};
    const stream = connection.stream(method, callOptions, handler);
    handler.stream = stream;
    this.#stream = stream;
    this.#responses = 0;
    this.#watchId = null;
    this.#streamStartNs = this.#options.nowNs();
    const value = WatchCreateRequest.create({
      ...this.#range(),
      startRevision,
      prevKv,
      progressNotify: profile === "kubernetes",
    });
    stream.send(WatchRequest.create({ requestUnion: { kind: "createRequest", value } }));
    this.#scheduleProgress(stream);
    this.#scheduleRewatch(stream);
  }

  #startRevision(): number {
    const { start, workload } = this.#options;
    if (start === "next") return this.#nextRevision;
    if (start === "oldest") return this.#oldestRevision;
    return Math.max(workload.newestChange + 1, this.#fromRevision) + start;
  }

  #range(): { readonly key: Uint8Array; readonly rangeEnd: Uint8Array } {
    const { keys, range } = this.#options;
    if (range === "all") return { key: keys.prefixBytes, rangeEnd: keys.rangeEnd() };
    if (range === "half") return { key: keys.bytes(keys.count >> 1), rangeEnd: keys.rangeEnd() };
    const end = range.first + range.count;
    return { key: keys.bytes(range.first), rangeEnd: end === keys.count ? keys.rangeEnd() : keys.bytes(end) };
  }

  /** Schedules cancelling the watch and creating a new one, if the plan sets `rewatchEvery`. */
  #scheduleRewatch(stream: ClientStream<WatchRequest>): void {
    const { clock, rewatchEveryMs } = this.#options;
    this.#rewatchTimer?.cancel();
    if (rewatchEveryMs === null || this.#keepsWatch) return;
    this.#rewatchTimer = clock.after(rewatchEveryMs, () => {
      if (this.#stream !== stream) return;
      this.#stream = null;
      this.#ended("cancelled to start a new watch");
      stream.cancel();
      const { connection } = this.#link;
      if (connection !== null) this.#watch(connection);
    });
  }

  #scheduleProgress(stream: ClientStream<WatchRequest>): void {
    const { clock, progressEveryMs } = this.#options;
    this.#progressTimer?.cancel();
    if (progressEveryMs === null) return;
    this.#progressTimer = clock.after(progressEveryMs, () => {
      if (this.#stream !== stream) return;
      this.requestProgress();
      this.#scheduleProgress(stream);
    });
  }

  /** @internal */
  streamClosed({ stream, startRevision }: WatchHandler, error: GrpcError | null): void {
    if (stream !== null && this.#stream === stream)
      this.#broken(startRevision, error === null ? "ended by the member" : reasonOf(error));
  }

  /** @internal */
  received({ stream, startRevision, token }: WatchHandler, response: WatchResponse): void {
    // A member rejects a stale auth token by cancelling the watch, not the stream.
    const login = response.canceled ? this.#options.link.login : undefined;
    if (login?.isStale(response.cancelReason)) login.forget(token);
    if (this.#closed || stream === null || this.#stream !== stream) return;
    const watcher = this.#number;
    const { member } = this;
    const atNs = this.#nowNs();
    const revision = response.header?.revision ?? 0;
    const place = { response: this.#responses++ };
    const anomaly = watchAnomaly(response, { watchId: this.#watchId, prevKv: this.#prevKv, profile: this.#profile });
    if (response.header !== null) this.#recorder?.identity(member, response.header, this.#streamStartNs, atNs);
    // Go's client also ends a watch at a compact_revision without a cancellation.
    const hasEnded = response.canceled || response.compactRevision !== 0;
    if (response.created && !hasEnded && this.#watchId === null) {
      this.#watchId = response.watchId;
      this.#open = true;
      this.#refusals.clear();
      this.#nextRevision = startRevision;
      this.#watchedFrom = startRevision;
      this.#isRestarting = false;
      const detail = { ...place, selects: this.#selects(), watchId: watchNumber(response.watchId) };
      this.#recorder?.watcher(watcher, atNs, "opened", this.#nextRevision, "", detail);
    }
    if (anomaly !== null) this.#recorder?.watcher(watcher, atNs, "unexpected", revision, anomaly, place);
    const { events } = response;
    for (let i = 0; i < events.length; i++) {
      const event = events[i] as Event;
      const before = i > 0 ? events[i - 1] : undefined;
      const after = i + 1 < events.length ? events[i + 1] : undefined;
      // A transaction may delete a key and put it again; the pair is recorded as one change.
      if (event.kv === null || (after !== undefined && isRewrite(event, after))) continue;
      const deletion = before !== undefined && isRewrite(before, event) ? before : null;
      if (this.#onDelivery === null) this.#event(atNs, event, event.kv, place.response, deletion);
      else this.#onDelivery({ member, revision: event.kv.modRevision, atNs });
      this.#nextRevision = Math.max(this.#nextRevision, event.kv.modRevision + 1);
    }
    if (hasEnded) {
      const { compactRevision, cancelReason } = response;
      const detail = compactRevision === 0 ? place : { ...place, compactRevision };
      const reason = this.#options.link.login?.isStale(cancelReason) ? cancelReason : CANCELED_PREFIX + cancelReason;
      this.#broken(startRevision, reason, detail);
      // Compacted revisions cannot be watched. The next watch starts after them, so the gap shows in the history.
      this.#isRestarting = true;
      this.#nextRevision = Math.max(this.#nextRevision, compactRevision);
      this.#oldestRevision = Math.max(this.#oldestRevision, compactRevision);
      stream.cancel();
    } else if (!response.created && response.events.length === 0) {
      this.#recorder?.watcher(watcher, atNs, "progress", revision, "", place);
      this.#notifiedNs = atNs;
      this.#nextRevision = Math.max(this.#nextRevision, revision + 1);
    }
  }

  /** Records an event. `deleted` is the deletion of the same key in the same revision, if a put follows one. */
  #event(atNs: number, event: Event, kv: KeyValue, response: number, deleted: Event | null): void {
    const recorder = this.#recorder;
    if (recorder === null) return;
    const watcher = this.#number;
    // The record of a rewrite depends on two events, so it is not shared.
    const recorded = deleted === null ? this.#recorded : undefined;
    const content = recorded?.get(event);
    if (content !== undefined && recorder.repeatEvent(watcher, atNs, response, content)) return;
    const added = recorder.event(watcher, atNs, this.#coded(event, kv, response, deleted));
    recorded?.set(event, added);
  }

  #coded({ type, prevKv }: Event, kv: KeyValue, response: number, deleted: Event | null): DeliveredEvent {
    const { workload } = this.#options;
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
    const whole = withLeaseOf(kv, deleted === null ? event : ({ ...event, anew: true } as const));
    const shown = deleted?.prevKv ?? prevKv;
    return this.#prevKv ? { ...whole, previous: shown && this.#previous(shown) } : whole;
  }

  #previous(kv: KeyValue): NonNullable<DeliveredEvent["previous"]> {
    const { value, createRevision, modRevision, version } = kv;
    return withLeaseOf(kv, { value: this.#options.workload.valueCode(value), createRevision, modRevision, version });
  }

  #selects(): WatchSelection {
    const { key, rangeEnd } = this.#range();
    const isOpen = rangeEnd.length === 1 && rangeEnd[0] === 0;
    return { from: utf8.decode(key), to: isOpen ? null : utf8.decode(rangeEnd), kinds: "all" };
  }

  /** Records the end of the watch and schedules a new one. If the connection broke too, the link redials. */
  #broken(startRevision: number, reason: string, detail: WatcherDetail = {}): void {
    this.#stream = null;
    if (this.#closed) return;
    const isCompacted = detail.compactRevision !== undefined;
    for (const listener of this.#listeners) listener({ reason, wasOpen: this.#open, isCompacted });
    if (this.#open) this.#ended(reason, detail);
    else this.#refused(startRevision, reason, detail);
    this.#reopen?.cancel();
    this.#reopen = this.#options.clock.after(REOPEN_MS, () => {
      const { connection } = this.#link;
      if (connection !== null && this.#stream === null) this.#watch(connection);
    });
  }

  /**
   * Of consecutive refusals, records only the first cancellation and the first broken stream, since the retries would
   * fill the history and the account has them all. One that claims a compaction makes the next watch skip revisions, so
   * it is always recorded.
   */
  #refused(startRevision: number, reason: string, detail: WatcherDetail): void {
    const { watcher, nowNs } = this.#options;
    const isCompacted = detail.compactRevision !== undefined;
    const kind = reason.startsWith(CANCELED_PREFIX) ? "canceled" : "broken";
    if (isCompacted || !this.#refusals.has(kind))
      this.#recorder?.watcher(watcher, nowNs(), "refused", startRevision, reason, detail);
    if (isCompacted) this.#refusals.clear();
    else this.#refusals.add(kind);
  }

  #ended(reason: string, detail: WatcherDetail = {}): void {
    if (!this.#open) return;
    this.#open = false;
    const { watcher, nowNs } = this.#options;
    this.#recorder?.watcher(watcher, nowNs(), "closed", this.seenRevision, reason, detail);
  }
}

/** Passes the callbacks of one stream to its watcher. Closures would add two cache misses to each response. */
class WatchHandler implements ClientStreamHandler<WatchResponse> {
  readonly #watcher: Watcher;
  stream: ClientStream<WatchRequest> | null = null;
  readonly startRevision: number;
  /** The auth token with which the stream was opened. */
  readonly token: Login["token"] | undefined;

  constructor(watcher: Watcher, startRevision: number, token: Login["token"] | undefined) {
    this.#watcher = watcher;
    this.startRevision = startRevision;
    this.token = token;
  }

  message(response: WatchResponse): void {
    this.#watcher.received(this, response);
  }

  closed(error: GrpcError | null): void {
    this.#watcher.streamClosed(this, error);
  }
}

/** Whether `first` deletes a key and `second` puts it again in the same revision. */
function isRewrite(first: Event, second: Event): boolean {
  return (
    first.type === EventType.DELETE &&
    second.type === EventType.PUT &&
    first.kv?.modRevision === second.kv?.modRevision &&
    Buffer.compare(first.kv?.key ?? EMPTY, second.kv?.key ?? EMPTY) === 0
  );
}
