/** One watch stream of the `api` workload. It carries several watches, each recorded as a watcher of its own. */
import type { ClientStream } from "../../../../grpc/connection.ts";
import {
  FilterType,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from "../../../../proto/gen/etcdserverpb.ts";
import { type Event, EventType } from "../../../../proto/gen/mvccpb.ts";
import { Watch } from "../../../../proto/gen/rpc.ts";
import type { WatcherDetail } from "../../../history/recorder.ts";
import type { RecoveryFailure } from "../../../model/account.ts";
import type { KeyRange, RecordedKeyValue } from "../../../model/calls.ts";
import { CANCELED_PREFIX, type WatcherRecord, type WatchSelection } from "../../../model/history.ts";
import { bytesOfRange, recordedKeyValue } from "../../call-messages.ts";
import type { Connection } from "../../link.ts";
import { reasonOf } from "../../outcomes.ts";
import { NO_WATCH_ID, watchAnomaly, watchNumber } from "../../unexpected.ts";
import type { ApiContext } from "./client.ts";
import type { ApiSpace } from "./space.ts";

export interface WatchSpec extends KeyRange {
  readonly kinds: WatchSelection["kinds"];
  readonly prevKv: boolean;
  /** 0 to watch from now. */
  readonly startRevision: number;
}

interface WatchStreamOptions extends Pick<ApiContext, "recorder" | "nowNs" | "login"> {
  readonly connection: Connection;
  readonly member: string;
  /** The stream's number in the history. */
  readonly number: number;
  readonly space: ApiSpace;
}

interface ConfirmedWatch {
  readonly watcher: number;
  readonly watchId: bigint;
  readonly prevKv: boolean;
  readonly selects: WatchSelection;
  /** Everything up to this revision has been delivered. */
  revision: number;
  isCancelling: boolean;
  isClosed: boolean;
}

const FILTERS = { all: [], puts: [FilterType.NODELETE], deletes: [FilterType.NOPUT] } as const;
/** The limit on the watches that one stream ever has. Closed ones are remembered, to recognize late events. */
const WATCHES_MAX = 32;

/** The creator must call `close`. */
export class WatchStream {
  /** The number of watches that the member has confirmed. */
  confirmed = 0;
  /** The revision from which a new watch would continue the most advanced one; 0 before the first is confirmed. */
  resumeRevision = 0;
  readonly #options: WatchStreamOptions;
  readonly #stream: ClientStream<WatchRequest>;
  readonly #startNs: number;
  /**
   * The watches that are not yet confirmed. As in etcd's Go client, only the first has been sent: a confirmation does
   * not name its request, and grpc-proxy may confirm several out of order.
   */
  readonly #pending: WatchSpec[] = [];
  readonly #watches = new Map<bigint, ConfirmedWatch>();
  #requested = 0;
  #responses = 0;
  #progressRequests = 0;
  #progressResponses = 0;
  #isClosed = false;

  constructor(options: WatchStreamOptions) {
    const { connection, login, nowNs } = options;
    const token = login?.token;
    this.#options = options;
    this.#startNs = nowNs();
    this.#stream = connection.stream(
      Watch.Watch,
      {},
      {
        message: (response) => {
          if (this.#isClosed) return;
          // A member rejects a stale auth token by refusing the watch, and the stream keeps that token.
          if (!response.canceled || login?.isStale(response.cancelReason) !== true) return this.#received(response);
          login.forget(token);
          this.close(response.cancelReason);
        },
        closed: (error) => this.#ended(error === null ? "ended by the member" : reasonOf(error)),
      },
    );
  }

  /** The number of watches that are requested or open, and not being cancelled. */
  get active(): number {
    return this.#pending.length + this.#open().length;
  }

  /** The number of responses so far to progress requests. */
  get progressResponses(): number {
    return this.#progressResponses;
  }

  /**
   * Whether `create` may be called. It may not while a progress request is unanswered: the response could arrive after
   * the new watch's confirmation, although it does not speak for that watch.
   */
  get takesWatches(): boolean {
    return !this.#isClosed && this.#requested < WATCHES_MAX && this.#progressResponses >= this.#progressRequests;
  }

  create(spec: WatchSpec): void {
    this.#requested++;
    this.#pending.push(spec);
    if (this.#pending.length === 1) this.#sendFirstPending();
  }

  /** Cancels the open watch at `index`, modulo their number. Returns false if none is open. */
  cancel(index: number): boolean {
    const open = this.#open();
    const watch = open[index % open.length];
    if (watch === undefined) return false;
    this.#record(watch, this.#options.nowNs(), "cancel-requested", watch.revision);
    this.#cancel(watch);
    return true;
  }

  /** Sends a progress request. Returns false, and sends none, unless some watch is open and none is unconfirmed. */
  requestProgress(): boolean {
    const open = this.#open();
    if (open.length === 0 || this.#pending.length > 0) return false;
    const atNs = this.#options.nowNs();
    for (const watch of open) this.#record(watch, atNs, "progress-requested", watch.revision);
    this.#progressRequests++;
    this.#stream.send(WatchRequest.create({ requestUnion: { kind: "progressRequest", value: {} } }));
    return true;
  }

  /**
   * The open watches that have not yet delivered a put of their member's final state. A diverged member cannot send
   * the puts of another, so another member's state is used only if this one's final read failed.
   */
  lagging(finalStates: ReadonlyMap<string, readonly RecordedKeyValue[]>): RecoveryFailure[] {
    const { member } = this.#options;
    const kvs = finalStates.get(member) ?? [...finalStates.values()].at(-1) ?? [];
    return this.#open().flatMap(({ watcher, revision, selects: { from, to, kinds } }) => {
      const isSelected = (key: string): boolean => kinds !== "deletes" && key >= from && (to === null || key < to);
      const kv = kvs.find(({ key, modRevision }) => modRevision > revision && isSelected(key));
      if (kv === undefined) return [];
      const reason = `watcher ${watcher} never received the put of ${kv.key} at revision ${kv.modRevision}`;
      return [{ shape: "watch-event", member, reason }];
    });
  }

  close(reason: string): void {
    this.#ended(reason);
    this.#stream.cancel();
  }

  #open(): ConfirmedWatch[] {
    return [...this.#watches.values()].filter(({ isCancelling, isClosed }) => !isCancelling && !isClosed);
  }

  #sendFirstPending(): void {
    const [spec] = this.#pending;
    if (spec === undefined) return;
    const { kinds, prevKv, startRevision } = spec;
    const value = WatchCreateRequest.create({ ...bytesOfRange(spec), filters: FILTERS[kinds], prevKv, startRevision });
    this.#stream.send(WatchRequest.create({ requestUnion: { kind: "createRequest", value } }));
  }

  #cancel(watch: ConfirmedWatch): void {
    watch.isCancelling = true;
    const value = { watchId: watch.watchId };
    this.#stream.send(WatchRequest.create({ requestUnion: { kind: "cancelRequest", value } }));
  }

  #received(response: WatchResponse): void {
    const { recorder, member, nowNs } = this.#options;
    const { header, created, canceled, events, watchId } = response;
    const [atNs, revision, place] = [nowNs(), header?.revision ?? 0, { response: this.#responses++ }];
    if (header !== null) recorder.identity(member, header, this.#startNs, atNs);
    const spec = created ? this.#pending.shift() : undefined;
    if (created) this.#sendFirstPending();
    if (spec !== undefined && canceled) {
      this.#refused(spec, response, atNs);
      return;
    }
    const known = this.#watches.get(watchId);
    const isNew = spec !== undefined && (known === undefined || known.isClosed);
    const watch = isNew ? this.#confirm(spec, response, atNs, place) : known;
    const isBroadcast = watchId === NO_WATCH_ID && !created && !canceled && events.length === 0;
    const anomaly =
      (isBroadcast ? null : addresseeAnomaly(response, watch)) ??
      watchAnomaly(response, { watchId: isNew ? null : watchId, prevKv: watch?.prevKv ?? false });
    if (anomaly !== null) {
      const blamed = watch ?? [...this.#watches.values()].at(-1) ?? { watcher: recorder.addWatcher(member) };
      this.#record(blamed, atNs, "unexpected", revision, anomaly, place);
    }
    if (isBroadcast) {
      this.#progressResponses++;
      for (const each of this.#open()) this.#progress(each, atNs, revision, place);
    } else if (watch !== undefined && !watch.isClosed) {
      for (const event of events) this.#event(watch, atNs, event, place.response);
      if (canceled) this.#canceled(watch, response, atNs, place);
      else if (!created && events.length === 0) this.#progress(watch, atNs, revision, place);
    }
  }

  #refused({ startRevision }: WatchSpec, { cancelReason, compactRevision }: WatchResponse, atNs: number): void {
    const { recorder, member } = this.#options;
    const detail = compactRevision === 0 ? {} : { compactRevision };
    recorder.watcher(
      recorder.addWatcher(member),
      atNs,
      "refused",
      startRevision,
      CANCELED_PREFIX + cancelReason,
      detail,
    );
  }

  #confirm(spec: WatchSpec, { header, watchId }: WatchResponse, atNs: number, place: WatcherDetail): ConfirmedWatch {
    const { recorder, member, number } = this.#options;
    const { key, rangeEnd = `${key}\0`, kinds, prevKv, startRevision } = spec;
    const first = startRevision === 0 ? (header?.revision ?? 0) + 1 : startRevision;
    const watcher = recorder.addWatcher(member);
    const selects = { from: key, to: rangeEnd, kinds };
    const watch = { watcher, watchId, prevKv, selects, revision: 0, isCancelling: false, isClosed: false };
    this.#watches.set(watchId, watch);
    this.confirmed++;
    this.#advance(watch, first - 1);
    this.#record(watch, atNs, "opened", first, "", {
      ...place,
      selects,
      watchId: watchNumber(watchId),
      stream: number,
      ...(startRevision === 0 ? { fromNow: true } : {}),
    });
    return watch;
  }

  #event(watch: ConfirmedWatch, atNs: number, event: Event, response: number): void {
    if (event.kv === null) return;
    const { recorder, space } = this.#options;
    const kv = recordedKeyValue(event.kv);
    const { key, value, modRevision: revision, ...rest } = kv;
    const isDelete = event.type === EventType.DELETE;
    if (isDelete) space.seeDeletion(key, revision);
    else space.see(kv);
    const before = event.prevKv === null ? null : recordedKeyValue(event.prevKv);
    recorder.event(watch.watcher, atNs, {
      ...rest,
      kind: isDelete ? "delete" : "put",
      key: recorder.foreign(key),
      value: isDelete ? 0 : recorder.foreign(value),
      revision,
      response,
      ...(watch.prevKv ? { previous: before && { ...before, value: recorder.foreign(before.value) } } : {}),
    });
    this.#advance(watch, revision);
  }

  #progress(watch: ConfirmedWatch, atNs: number, revision: number, place: WatcherDetail): void {
    this.#record(watch, atNs, "progress", revision, "", place);
    this.#advance(watch, revision);
  }

  #canceled(watch: ConfirmedWatch, response: WatchResponse, atNs: number, place: WatcherDetail): void {
    const { compactRevision, cancelReason } = response;
    const isOwn = watch.isCancelling && compactRevision === 0;
    const detail = compactRevision === 0 ? place : { ...place, compactRevision };
    watch.isClosed = true;
    this.resumeRevision = Math.max(this.resumeRevision, compactRevision);
    this.#record(
      watch,
      atNs,
      "closed",
      watch.revision,
      isOwn ? "cancelled by the client" : CANCELED_PREFIX + cancelReason,
      detail,
    );
    // Until its client cancels it, Go etcd counts a compacted watch as lagging, and answers no progress request.
    if (!watch.isCancelling) this.#cancel(watch);
  }

  #advance(watch: ConfirmedWatch, revision: number): void {
    watch.revision = Math.max(watch.revision, revision);
    this.resumeRevision = Math.max(this.resumeRevision, revision + 1);
  }

  #ended(reason: string): void {
    const atNs = this.#options.nowNs();
    this.#isClosed = true;
    this.#pending.length = 0;
    for (const watch of this.#watches.values()) {
      if (!watch.isClosed) this.#record(watch, atNs, "closed", watch.revision, reason);
      watch.isClosed = true;
    }
  }

  #record(
    { watcher }: Pick<ConfirmedWatch, "watcher">,
    atNs: number,
    what: WatcherRecord["what"],
    revision: number,
    reason = "",
    detail: WatcherDetail = {},
  ): void {
    this.#options.recorder.watcher(watcher, atNs, what, revision, reason, detail);
  }
}

/** Describes a response for a watch that does not exist, or no longer does; null for any other. */
function addresseeAnomaly({ watchId, events }: WatchResponse, watch: ConfirmedWatch | undefined): string | null {
  if (watch === undefined) return `a response for watch id ${watchId}, which was never assigned`;
  return watch.isClosed && events.length > 0 ? "events after the cancellation" : null;
}
