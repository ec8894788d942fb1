/**
 * Manages all watches of a member. It only reads the store, and sets no timers: the member drives it.
 *
 *   hub.openStream(sink)            then stream.create, cancel, progress, drained, close
 *   hub.publish(changes, revision)  after each apply that made a revision, before the next apply
 *   hub.flush()                     sends the published revisions, batched into one response per watcher
 *   hub.work()                      one bounded slice of catch-up; returns true if more remains
 *   hub.tick(elapsedMs)             once per heartbeat interval
 *   hub.notifyProgress()            once per progress interval
 *   hub.suspend(), hub.restored()   before and after a snapshot replaces the store
 *
 * A watcher is in one of four states:
 * - live (etcd's "synced"): it gets each revision as it is published.
 * - lagging ("unsynced"): it reads history, because it started in the past, had to wait, or a snapshot skipped
 *   revisions.
 * - collecting: it waits for a large revision, which is read from history in slices.
 * - waiting ("victim"): its stream is blocked. Once the stream drains, the watcher is lagging.
 *
 * A response that has been built is never discarded. If its stream is blocked, it is queued there, and its watcher
 * waits. So nothing is read twice for one watcher, a stream's backlog is bounded by its watchers, and a slow client
 * delays no other. A watcher that stops being live in these ways is shielded from compaction (`Shields`).
 *
 * Lagging watchers that need the same revisions read them together. A watcher gets all events of a revision in one
 * response.
 */
import { assert } from "../../base/assert.ts";
import type { Revision } from "../../base/ids.ts";
import type { ResponseHeader } from "../../proto/gen/etcdserverpb.ts";
import { KNOBS, type Knobs } from "../knobs.ts";
import { heldEventsOf, type StoredKeyValue, type StoreEvent } from "../model.ts";
import { type KeyRange, keyName } from "../mvcc/key.ts";
import { isLargeRevision, type RevisionChanges, type SpanLimit } from "../mvcc/view.ts";
import { History, type WatchedStore } from "./history.ts";
import { LargeRevision } from "./large-revision.ts";
import { LiveWatchers } from "./live.ts";
import { RangeIndex } from "./range-index.ts";
import { EncodedHeader, EventList, type OutgoingResponse, plainResponse, SharedChange } from "./responses.ts";
import { Shields } from "./shields.ts";
import { type StreamOwner, type StreamWatcher, type WatchSink, WatchStream } from "./stream.ts";
import { isCurrent, type WatcherState, wants } from "./watcher.ts";

export interface WatchHubOptions {
  readonly view: WatchedStore;
  readonly makeHeader: (revision: Revision) => ResponseHeader;
  /** Called when catch-up work appears; the owner must then call `work`. Never called from inside `work`. */
  readonly onWork: () => void;
  readonly knobs?: Knobs;
}

/** The limits of one scan of history. */
function spanOf({ slice, scan }: Knobs): SpanLimit {
  const [changes, bytes] = [Math.min(slice.keys, scan.limit), Math.min(slice.bytes, scan.maxBytes)];
  return { changes, bytes, rest: heldEventsOf(slice) };
}

/** Every Nth catch-up slice serves the watcher that has waited longest, instead of the one furthest behind. */
const FAIR_EVERY = 4;

export class WatchHub {
  readonly #options: WatchHubOptions;
  readonly #knobs: Knobs;
  readonly #owner: StreamOwner;
  readonly #history: History;
  readonly #streams = new Set<WatchStream>();
  readonly #live = new LiveWatchers();
  readonly #lagging = new RangeIndex<StreamWatcher>();
  /** The lagging watchers, in order of how long they have waited. */
  readonly #queue = new Set<StreamWatcher>();
  /** The large revisions that are being delivered, in the order of their turns. A watcher waits for at most one. */
  readonly #large = new Map<Revision, LargeRevision>();
  readonly #shields: Shields;
  readonly #counts = { live: 0, lagging: 0, collecting: 0, waiting: 0, gone: 0 };
  /** The last published revision. Live watchers have everything up to it, except events that await `flush`. */
  #published: Revision;
  /** Whether published revisions await `flush`. */
  #hasGathered = false;
  #gatheredBytes = 0;
  #working = false;
  #suspended = false;
  #turn = 0;

  constructor(options: WatchHubOptions) {
    this.#options = options;
    this.#knobs = options.knobs ?? KNOBS;
    this.#owner = this.#makeOwner();
    this.#history = new History(options.view, spanOf(this.#knobs));
    this.#shields = new Shields(options.view, this.#history);
    this.#published = options.view.revision;
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  get watcherCount(): number {
    return this.#counts.live + this.behindCount;
  }

  /** Number of watchers that are not live. */
  get behindCount(): number {
    return this.#counts.lagging + this.#counts.collecting + this.#counts.waiting;
  }

  openStream(sink: WatchSink): WatchStream {
    const stream = new WatchStream(this.#owner, sink);
    this.#streams.add(stream);
    return stream;
  }

  /** Publishes the changes of `revision`, which the store has just committed. */
  publish(changes: RevisionChanges, revision: Revision): void {
    assert(revision === this.#options.view.revision, "each revision is published as it is committed", { revision });
    assert(!this.#suspended, "nothing is published while the store is being replaced", { revision });
    if (isLargeRevision(changes)) this.#publishLarge(changes, revision);
    else this.#publishEvents(changes, revision);
  }

  #publishEvents(events: readonly StoreEvent[], revision: Revision): void {
    assert(events.length > 0, "a revision has events");
    let bytes = 0;
    for (const { kv, previous } of events) bytes += sizeOf(kv) + (previous?.bytes ?? 0);
    if (this.#gatheredBytes + bytes > this.#knobs.gatheredBytes) this.flush();
    this.#published = revision;
    if (this.#counts.live === 0) return;
    this.#hasGathered = true;
    this.#gatheredBytes += bytes;
    for (const { kv, previous } of events) this.#live.gather(new SharedChange(kv, () => previous?.read() ?? null));
  }

  #publishLarge(keys: KeyRange, revision: Revision): void {
    this.flush();
    this.#published = revision;
    const watchers = this.#live.overlapping(keys, revision);
    if (watchers.length === 0) return;
    const wasIdle = !this.#hasWork();
    for (const watcher of watchers) this.#shields.add(watcher);
    this.#collect(revision, watchers);
    if (wasIdle) this.#options.onWork();
  }

  /** Starts to deliver a large revision to watchers that have all earlier ones. */
  #collect(revision: Revision, watchers: readonly StreamWatcher[]): void {
    const { view, makeHeader } = this.#options;
    for (const watcher of watchers) {
      watcher.next = revision;
      this.#move(watcher, "collecting");
    }
    const delivery =
      this.#large.get(revision) ??
      new LargeRevision({
        revision,
        read: () => this.#history.view.readRevision(revision),
        slice: spanOf(this.#knobs),
        fragmentBytes: this.#knobs.fragmentBytes,
        header: () => new EncodedHeader(makeHeader(view.revision)),
        deliver: (watcher, responses) => this.#deliver(watcher, responses, (revision + 1) as Revision),
      });
    delivery.add(watchers);
    this.#large.set(revision, delivery);
  }

  #hasWork(): boolean {
    return this.#queue.size > 0 || this.#large.size > 0;
  }

  /** Sends the events published since the last flush. */
  flush(): void {
    if (!this.#hasGathered) return;
    this.#hasGathered = false;
    this.#gatheredBytes = 0;
    const groups = this.#live.take();
    if (groups.length === 0) return;
    const head = new EncodedHeader(this.#options.makeHeader(this.#published));
    const next = (this.#published + 1) as Revision;
    for (const group of groups) {
      const list = group.pending as EventList;
      group.pending = null;
      // A send may close a stream, whose watchers are then removed from `group.watchers`, so this loop skips them.
      for (const watcher of group.watchers) this.#deliver(watcher, this.#responses(watcher, head, list), next);
    }
  }

  /** Runs one slice of catch-up for lagging watchers. Returns true if more work remains. */
  work(): boolean {
    if (this.#suspended) return false;
    this.flush();
    this.#working = true;
    this.#stepLarge();
    const watcher = this.#pick();
    if (watcher !== null) this.#catchUp(watcher.next);
    this.#working = false;
    if (this.#queue.size === 0) this.#history.forget();
    this.#shields.releaseHistory();
    return this.#hasWork();
  }

  /** Runs one slice of the large revision whose turn it is. */
  #stepLarge(): void {
    const [first] = this.#large;
    if (first === undefined) return;
    const [revision, delivery] = first;
    this.#large.delete(revision);
    if (delivery.step()) this.#large.set(revision, delivery);
  }

  /** Advances the hub's time. Pass the nominal interval, so that a pause of this process is not blamed on clients. */
  tick(elapsedMs: number): void {
    if (this.#suspended) return;
    for (const stream of this.#streams) stream.tick(elapsedMs);
    this.#shields.tick(elapsedMs);
  }

  /** Gives up the history that delays the applied compaction at `revision`, because a request waits for its end. */
  yieldToCompaction(revision: number): void {
    this.#shields.yieldTo(revision);
  }

  /** Sends a progress notification to each watcher that requested them and has been idle since the last call. */
  notifyProgress(): void {
    if (this.#suspended) return;
    this.flush();
    const { revision } = this.#options.view;
    const header = this.#options.makeHeader(revision);
    for (const stream of this.#streams) {
      for (const watcher of [...stream.watchers]) {
        if (!watcher.progressNotify) continue;
        const isDue = watcher.quiet && isCurrent(watcher, revision);
        if (isDue && !stream.blocked) stream.send(plainResponse(header, watcher.id.value, {}));
        watcher.quiet = true;
      }
    }
  }

  /** Call this before the store is replaced. Until `restored`, the hub reads only the store's revision. */
  suspend(): void {
    this.flush();
    this.#suspended = true;
    for (const delivery of this.#large.values())
      for (const watcher of delivery.abandon()) this.#move(watcher, "lagging");
    this.#large.clear();
    this.#shields.clear();
  }

  /**
   * Call this after a snapshot is installed. Its revisions were never published, so watchers that need them become
   * lagging.
   */
  restored(): void {
    const { view } = this.#options;
    assert(!this.#hasGathered, "published events are flushed before the store is replaced");
    assert(view.revision >= this.#published, "a store is never replaced by an older one", {
      published: this.#published,
    });
    this.#suspended = true;
    this.#history.forget();
    const from = (this.#published + 1) as Revision;
    this.#published = view.revision;
    for (const stream of this.#streams) {
      for (const watcher of stream.watchers) {
        if (watcher.state !== "live") continue;
        if (watcher.next < from) watcher.next = from;
        if (watcher.next <= view.revision) this.#move(watcher, "lagging");
      }
    }
    this.#suspended = false;
    if (this.#queue.size > 0) this.#options.onWork();
  }

  /**
   * Picks the next watcher to catch up, after removing blocked, up-to-date and compacted ones from the queue. Usually
   * that is the one furthest behind, so that scattered watchers converge, and sometimes the one that waited longest, to
   * prevent starvation.
   */
  #pick(): StreamWatcher | null {
    const { revision, compactedRevision } = this.#options.view;
    let furthest: StreamWatcher | null = null;
    let first: StreamWatcher | null = null;
    for (const watcher of this.#queue) {
      if (watcher.stream.blocked) this.#move(watcher, "waiting");
      else if (watcher.next > revision) this.#move(watcher, "live");
      else if (watcher.next < compactedRevision && !this.#shields.has(watcher))
        watcher.stream.cancelCompacted(watcher, compactedRevision);
      else {
        first ??= watcher;
        if (furthest === null || watcher.next < furthest.next) furthest = watcher;
      }
    }
    return this.#turn++ % FAIR_EVERY === 0 ? first : furthest;
  }

  /**
   * Reads one span of history from revision `from`, and sends it to each lagging watcher whose next revision is in it.
   */
  #catchUp(from: Revision): void {
    const { view, makeHeader } = this.#options;
    const { deliveries, bytes } = this.#knobs.catchUp;
    const span = this.#history.read(from);
    if (span === null) {
      const watchers = [...this.#queue].filter((watcher) => watcher.next === from);
      this.#collect(from, watchers);
      return;
    }
    const batch = new Batch();
    let { next } = span;
    let revision = from;
    for (const change of span.changes) {
      const { kv } = change;
      if (kv.modRevision > revision && (batch.deliveries >= deliveries || batch.bytes >= bytes)) {
        next = kv.modRevision;
        break;
      }
      revision = kv.modRevision;
      this.#lagging.each(keyName(kv.key), (watcher) => {
        if (watcher.next >= from) batch.offer(watcher, change);
      });
    }
    const head = new EncodedHeader(makeHeader(view.revision));
    for (const watcher of [...this.#queue]) {
      const list = take(watcher);
      if (watcher.state !== "lagging" || watcher.next < from || watcher.next >= next) continue;
      this.#deliver(watcher, list === null ? [] : this.#responses(watcher, head, list), next);
      if (this.#queue.delete(watcher)) this.#queue.add(watcher);
    }
  }

  #responses({ id, fragment }: StreamWatcher, head: EncodedHeader, list: EventList): readonly OutgoingResponse[] {
    return fragment ? list.fragments(head, id, this.#knobs.fragmentBytes) : [list.response(head, id)];
  }

  /** Sends a watcher the responses with all its events below the revision `next`, and decides its new state. */
  #deliver(watcher: StreamWatcher, responses: readonly OutgoingResponse[], next: Revision): void {
    const { stream } = watcher;
    const mustWait = stream.blocked && responses.length > 0;
    for (const response of responses) {
      watcher.quiet = false;
      stream.send(response);
    }
    // A sink may close its stream from inside `send`.
    if (watcher.state === "gone") return;
    watcher.next = next;
    if (mustWait) {
      if (watcher.state === "live") this.#shields.add(watcher);
      this.#move(watcher, "waiting");
    } else if (watcher.state !== "live") this.#move(watcher, next > this.#options.view.revision ? "live" : "lagging");
  }

  #move(watcher: StreamWatcher, to: WatcherState): void {
    if (watcher.state === to) return;
    this.#leave(watcher);
    watcher.state = to;
    if (to === "live" || to === "gone") this.#shields.remove(watcher);
    this.#enter(watcher);
  }

  #leave(watcher: StreamWatcher): void {
    this.#counts[watcher.state]--;
    if (watcher.state === "live") this.#live.remove(watcher);
    if (watcher.state !== "lagging") return;
    this.#lagging.remove(watcher.range, watcher);
    this.#queue.delete(watcher);
  }

  #enter(watcher: StreamWatcher): void {
    this.#counts[watcher.state]++;
    if (watcher.state === "live") this.#live.add(watcher, this.#published);
    if (watcher.state !== "lagging") return;
    this.#lagging.add(watcher.range, watcher);
    this.#queue.add(watcher);
    const wasIdle = this.#queue.size === 1 && this.#large.size === 0;
    if (wasIdle && !this.#working && !this.#suspended) this.#options.onWork();
  }

  #makeOwner(): StreamOwner {
    const { view, makeHeader } = this.#options;
    // The store reaches a snapshot's revision before `restored`, when live watchers still lack its events.
    const watchedRevision = (): Revision => (this.#suspended ? this.#published : view.revision);
    return {
      get revision() {
        return watchedRevision();
      },
      flush: () => this.flush(),
      header: makeHeader,
      added: (watcher) => this.#enter(watcher),
      removed: (watcher) => this.#move(watcher, "gone"),
      unblocked: (watchers) => {
        for (const watcher of watchers) if (watcher.state === "waiting") this.#move(watcher, "lagging");
      },
      closed: (stream) => {
        this.#streams.delete(stream);
      },
    };
  }
}

/** Collects the events of one catch-up slice for the lagging watchers, and tracks its size. */
class Batch {
  deliveries = 0;
  bytes = 0;
  readonly #start = EventList.empty();

  offer(watcher: StreamWatcher, change: SharedChange): void {
    if (!wants(watcher, change.kv)) return;
    const encoded = change.event(watcher.prevKv);
    watcher.pending = (watcher.pending ?? this.#start).with(encoded);
    this.deliveries++;
    this.bytes += sizeOf(change.kv) + sizeOf(encoded.event.prevKv);
  }
}

function sizeOf(kv: Pick<StoredKeyValue, "key" | "value"> | null): number {
  return kv === null ? 0 : kv.key.length + kv.value.length;
}

/** Returns and clears a watcher's pending events. */
function take(watcher: StreamWatcher): EventList | null {
  const list = watcher.pending;
  watcher.pending = null;
  return list;
}
