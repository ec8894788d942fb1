/**
 * Property test with random watchers, writes, backpressure, compactions and installed snapshots. Each watcher must get
 * the events that the reference model predicts, or be cancelled because they were compacted.
 */

import assert from "node:assert/strict";
import { test } from "node:test";
import type { Revision } from "../../../src/base/ids.ts";
import { STALL_TIMEOUT_MS } from "../../../src/base/stall-timeout.ts";
import { KNOBS } from "../../../src/etcd/knobs.ts";
import type { StoredKeyValue, StoreEvent } from "../../../src/etcd/model.ts";
import { contains, keyName } from "../../../src/etcd/mvcc/key.ts";
import { WatchHub } from "../../../src/etcd/watch/hub.ts";
import { COMPACTION_DELAY_MAX_MS } from "../../../src/etcd/watch/shields.ts";
import type { WatchStream } from "../../../src/etcd/watch/stream.ts";
import { watchRange } from "../../../src/etcd/watch/watcher.ts";
import { FilterType, WatchCreateRequest, WatchResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import type { Event } from "../../../src/proto/gen/mvccpb.ts";
import fc from "../../support/fast-check.ts";
import { Past } from "./past.ts";

const bytes = (text: string): Uint8Array => Buffer.from(text, "latin1");
const nat = (max: number): fc.Arbitrary<number> => fc.nat(max);
const name = fc.constantFrom("a", "b", "ba", "c");
const STREAMS = 3;

const step = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({ put: fc.uniqueArray(name, { minLength: 1, maxLength: 3 }), flush: fc.boolean() }),
  },
  { weight: 2, arbitrary: fc.record({ remove: name, flush: fc.boolean() }) },
  {
    weight: 4,
    arbitrary: fc.record({
      watch: fc.record({
        key: fc.constantFrom("", "a", "b").map(bytes),
        rangeEnd: fc.constantFrom("", "\0", "c").map(bytes),
        startRevision: fc.oneof(fc.constant(0), fc.integer({ min: 0, max: 40 })),
        filters: fc.constantFrom([], [], [FilterType.NOPUT], [FilterType.NODELETE]),
        prevKv: fc.boolean(),
        progressNotify: fc.boolean(),
        fragment: fc.boolean(),
      }),
      stream: nat(STREAMS - 1),
    }),
  },
  { weight: 1, arbitrary: fc.record({ cancel: nat(4), stream: nat(STREAMS - 1) }) },
  { weight: 3, arbitrary: fc.record({ capacity: fc.integer({ min: 1, max: 4 }), stream: nat(STREAMS - 1) }) },
  { weight: 3, arbitrary: fc.constant({ work: true }) },
  { weight: 2, arbitrary: fc.record({ progress: nat(STREAMS - 1) }) },
  { weight: 1, arbitrary: fc.constant({ notify: true }) },
  { weight: 1, arbitrary: fc.record({ tickMs: fc.constantFrom(100, STALL_TIMEOUT_MS) }) },
  // `compact` is the number of revisions that the compaction keeps.
  { weight: 1, arbitrary: fc.record({ compact: nat(8) }) },
  { weight: 2, arbitrary: fc.record({ away: fc.constantFrom("gone", "held", "back") }) },
);
type Step = typeof step extends fc.Arbitrary<infer Value> ? Value : never;

/** The model's record of one watcher. */
interface ModelWatcher {
  readonly stream: Channel;
  readonly id: bigint;
  readonly request: WatchCreateRequest;
  readonly from: number;
  /** True if the watcher was never behind of its own accord, in which case no compaction may cancel it. */
  alwaysLive: boolean;
  state: "open" | "cancelled" | "compacted";
  /** The index of the watcher's first response in `received`. */
  readonly since: number;
}

interface Channel {
  stream: WatchStream;
  received: WatchResponse[];
  capacity: number;
}

class World {
  readonly past = new Past();
  readonly hub: WatchHub = new WatchHub({
    view: this.past,
    makeHeader: (revision) => ({ clusterId: 1n, memberId: 2n, revision, raftTerm: 3 }),
    onWork: () => assert.ok(!this.working, "onWork is not called from inside work"),
    // Small limits, so that each one is reached.
    knobs: {
      ...KNOBS,
      catchUp: { deliveries: 4, bytes: 100 },
      scan: { limit: 3, maxBytes: 60 },
      fragmentBytes: 60,
      gatheredBytes: 60,
    },
  });
  readonly channels: readonly Channel[] = [1, 3, 9].map((capacity) => this.#open(capacity));
  readonly watchers: ModelWatcher[] = [];
  working = false;
  isAway = false;
  #nowMs = 0;
  readonly #hasLargeRevisions: boolean;

  /** With `hasLargeRevisions`, the events of a revision with several changes are not held. */
  constructor(hasLargeRevisions: boolean) {
    this.#hasLargeRevisions = hasLargeRevisions;
  }

  #open(capacity: number): Channel {
    const channel: Channel = { received: [], capacity, stream: null as unknown as WatchStream };
    channel.stream = this.hub.openStream({
      send: (response) => {
        const received = WatchResponse.decode(Buffer.concat(response.pieces));
        assert.ok(channel.capacity > 0, "nothing is sent to a full stream");
        channel.received.push(received);
        channel.capacity--;
        return channel.capacity > 0;
      },
    });
    return channel;
  }

  take(each: Step): void {
    if ("put" in each) this.#commit(() => each.put.map((key) => this.past.put(key)), each.flush);
    else if ("remove" in each) this.#commit(() => this.past.remove(each.remove), each.flush);
    else if ("watch" in each) this.#watch(this.channels[each.stream] as Channel, WatchCreateRequest.create(each.watch));
    else if ("cancel" in each) this.#cancel(this.channels[each.stream] as Channel, BigInt(each.cancel));
    else if ("capacity" in each) this.#addCapacity(this.channels[each.stream] as Channel, each.capacity);
    else if ("work" in each) this.work();
    else if ("progress" in each) this.channels[each.progress]?.stream.progress();
    else if ("compact" in each) this.past.compact(each.compact);
    else if ("tickMs" in each) this.#tick(each.tickMs);
    else if ("notify" in each) this.hub.notifyProgress();
    else if (each.away === "gone") this.isAway = true;
    else if (each.away === "held") this.#hold();
    else this.restore();
    this.#observe();
  }

  #tick(elapsedMs: number): void {
    this.#nowMs += elapsedMs;
    this.hub.tick(elapsedMs);
  }

  #commit(change: () => unknown, flush: boolean): void {
    change();
    const events = this.past.commit();
    if (events.length === 0 || this.isAway) return;
    this.past.follow();
    const keys = events.map(({ kv }) => keyName(kv.key)).sort();
    const isLarge = this.#hasLargeRevisions && keys.length > 1;
    this.hub.publish(isLarge ? { from: keys[0] as string, to: `${keys.at(-1)}\0` } : events, this.past.revision);
    if (flush) this.hub.flush();
  }

  #watch(channel: Channel, request: WatchCreateRequest): void {
    const { revision } = this.past;
    let since = channel.received.length;
    channel.stream.create(request);
    // The confirmation follows the flushed events, and may wait behind their fragments.
    while (channel.received[since]?.created !== true)
      if (since < channel.received.length) since++;
      else this.#addCapacity(channel, 1);
    const response = channel.received[since] as WatchResponse;
    assert.ok(response.created && response.header?.revision === revision);
    if (response.canceled) return;
    const from = request.startRevision === 0 ? revision + 1 : request.startRevision;
    const alwaysLive = from > revision;
    this.watchers.push({ stream: channel, id: response.watchId, request, from, alwaysLive, state: "open", since });
  }

  #cancel(channel: Channel, id: bigint): void {
    channel.stream.cancel(id);
    for (const one of this.#openOf(channel)) if (one.id === id) one.state = "cancelled";
  }

  #addCapacity(channel: Channel, capacity: number): void {
    this.#observe();
    channel.capacity = Math.max(channel.capacity, 0) + capacity;
    channel.stream.drained();
  }

  #openOf(channel: Channel): ModelWatcher[] {
    return this.watchers.filter((one) => one.stream === channel && one.state === "open");
  }

  work(): boolean {
    this.working = true;
    const more = this.hub.work();
    this.working = false;
    this.#observe();
    return more;
  }

  /** Starts installing the leader's snapshot. */
  #hold(): void {
    if (!this.isAway || this.past.isHeld) return;
    this.hub.suspend();
    this.past.isHeld = true;
  }

  /** Finishes installing the snapshot, which brings unpublished revisions and the cluster's compaction. */
  restore(): void {
    this.#hold();
    if (!this.isAway) return;
    this.isAway = false;
    this.past.isHeld = false;
    this.past.follow();
    this.hub.restored();
    for (const one of this.watchers) one.alwaysLive = false;
  }

  settle(): void {
    this.hub.flush();
    // Record the streams that this flush blocked, before they drain.
    this.#observe();
    this.restore();
    for (const channel of this.channels) this.#addCapacity(channel, Number.POSITIVE_INFINITY);
    while (this.work()) {}
  }

  /** Records which watchers have fallen behind, and which were cancelled as compacted. */
  #observe(): void {
    for (const channel of this.channels) {
      for (const one of this.#openOf(channel)) {
        if (channel.stream.stalledMs >= STALL_TIMEOUT_MS || this.#nowMs >= COMPACTION_DELAY_MAX_MS)
          one.alwaysLive = false;
        const end = channel.received.find((each, i) => i >= one.since && each.watchId === one.id && each.canceled);
        if (end === undefined) continue;
        assert.ok(!one.alwaysLive, "an up-to-date watcher is never cancelled");
        assert.equal(end.compactRevision, this.past.compactedRevision);
        assert.equal(end.header?.revision, 0);
        one.state = "compacted";
      }
    }
  }
}

test("each watcher gets its events once, in order and in whole revisions, or is cancelled as compacted", async () => {
  const seen = { compacted: 0, whole: 0 };
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 100 }), fc.boolean(), (steps, hasLargeRevisions) => {
      const world = new World(hasLargeRevisions);
      for (const each of steps) world.take(each);
      world.settle();
      for (const one of world.watchers) {
        checkWatcher(world, one);
        if (one.state === "compacted") seen.compacted++;
        if (one.state === "open") seen.whole++;
      }
      assert.equal(world.hub.watcherCount, world.watchers.filter(({ state }) => state === "open").length);
      assert.deepEqual([world.hub.behindCount, world.past.pins], [0, 0]);
    }),
    { numRuns: 600 },
  );
  assert.ok(seen.compacted > 50 && seen.whole > 500, JSON.stringify(seen));
});

function checkWatcher({ past }: World, { stream, id, request, from, state, since, alwaysLive }: ModelWatcher): void {
  const end = stream.received.findIndex((each, i) => i >= since && each.watchId === id && each.canceled);
  const own = stream.received.slice(since, end < 0 ? undefined : end);
  let last = 0;
  let progressRevision = 0;
  let isRest = false;
  const events: Event[] = [];
  for (const { watchId, events: sent, header, fragment, created } of own) {
    const isNotice = watchId === id && request.progressNotify;
    if (sent.length === 0 && !created && (watchId === -1n || isNotice))
      progressRevision = Math.max(progressRevision, header?.revision ?? 0);
    if (watchId !== id || sent.length === 0) continue;
    const revisions = sent.map(({ kv }) => kv?.modRevision ?? 0);
    assert.ok(isRest || (revisions[0] as number) > last, "a revision is in one response only");
    assert.ok((revisions[0] as number) > progressRevision, "no event after the progress that covers it");
    last = revisions.at(-1) as number;
    assert.ok((header?.revision ?? 0) >= last);
    assert.ok(!fragment || request.fragment);
    isRest = fragment;
    events.push(...sent);
  }
  const all = expected(past, request, from);
  // A cancelled watcher must have received a prefix of its events.
  const due = state === "open" ? all : all.slice(0, events.length);
  assert.deepEqual(
    events.map(({ kv }) => plain(kv)),
    due.map(({ kv }) => plain(kv)),
  );
  for (const [i, { prevKv }] of events.entries()) {
    const { previous } = due[i] as StoreEvent;
    const mayBeGone = !alwaysLive && past.compactedRevision >= (due[i] as StoreEvent).kv.modRevision;
    if (!request.prevKv) assert.equal(prevKv, null);
    else if (prevKv !== null || !mayBeGone) assert.deepEqual(plain(prevKv), plain(previous?.read() ?? null));
  }
}

function expected(past: Past, request: WatchCreateRequest, from: number): readonly StoreEvent[] {
  return past.events.filter(({ kind, kv }) => {
    if (kv.modRevision < from || kv.modRevision > past.revision) return false;
    if (!contains(watchRange(request), keyName(kv.key))) return false;
    return !request.filters.includes(kind === "delete" ? FilterType.NODELETE : FilterType.NOPUT);
  });
}

const plain = (
  kv: (Omit<StoredKeyValue, "modRevision" | "createRevision"> & { modRevision: number }) | null,
): unknown => kv && [keyName(kv.key), keyName(kv.value), kv.modRevision, kv.version];

test("a thousand watchers with the same start revision share one pass over history", () => {
  const past = new Past();
  for (let i = 0; i < 5000; i++) {
    past.put("a");
    past.commit();
  }
  past.follow();
  const { hub, received } = counting(past);
  for (let i = 0; i < 1000; i++)
    hub.stream(i % 10).create(WatchCreateRequest.create({ key: bytes("a"), startRevision: 2 }));
  while (hub.hub.work()) {}
  assert.equal(received.events, 5_000_000);
  assert.equal(past.scans, 5, "each scan reads a thousand revisions");
});

test("watchers with scattered start revisions converge, so history is read at most three times", () => {
  const past = new Past();
  for (let i = 0; i < 5000; i++) {
    past.put("a");
    past.commit();
  }
  past.follow();
  const { hub, received } = counting(past);
  let due = 0;
  for (let i = 0; i < 200; i++) {
    const startRevision = 2 + ((i * 1847) % 5000);
    due += 5002 - startRevision;
    hub.stream(i % 10).create(WatchCreateRequest.create({ key: bytes("a"), startRevision }));
  }
  while (hub.hub.work()) {}
  assert.equal(received.events, due);
  assert.ok(past.scanned <= 15_000, `${past.scanned} changes read in ${past.scans} scans`);
});

/** A hub with ten streams that only count their events. */
function counting(past: Past) {
  const received = { events: 0 };
  const hub = new WatchHub({
    view: past,
    makeHeader: (revision: Revision) => ({ clusterId: 1n, memberId: 2n, revision, raftTerm: 3 }),
    onWork: () => undefined,
    knobs: { ...KNOBS, scan: { limit: 1000, maxBytes: 1024 * 1024 } },
  });
  const streams = Array.from({ length: 10 }, () =>
    hub.openStream({
      send({ events }) {
        received.events += events.length;
        return true;
      },
    }),
  );
  return { hub: { hub, stream: (i: number) => streams[i] as WatchStream }, received };
}
