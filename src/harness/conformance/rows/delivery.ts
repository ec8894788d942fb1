/** The rows for the guarantees of watches under concurrent load. */
import { setTimeout as delay } from "node:timers/promises";
import type { Input } from "../../../client/request.ts";
import { type WatchCreateRequest, WatchRequest, type WatchResponse } from "../../../proto/gen/etcdserverpb.ts";
import { Watch } from "../../../proto/gen/rpc.ts";
import { formatCount, plural } from "../../model/format.ts";
import { BackgroundLoad, type Write } from "../load.ts";
import { atLeast, firstDifference, Matcher } from "../pattern.ts";
import type { Probe } from "../probe.ts";
import { create } from "../requests.ts";
import { RowEnded } from "../result.ts";
import { KUBERNETES, type Row, type RowTraits, row } from "../row.ts";
import { Stream } from "../stream.ts";
import { wrongField } from "../symptoms.ts";
import { readPartOf } from "../unread.ts";
import {
  createRequest,
  deleteEvent,
  type ExpectedEvent,
  endsWatch,
  eventsUnlessRefused,
  isProgress,
  joined,
  PROGRESS_REQUEST,
  putEvent,
  type RawWatchStream,
  responsesUntil,
  revisionOfEvent,
  watch,
} from "../watcher.ts";

const LATE_WATCHERS = 8;
/** How many writes a late watcher has to catch up on, at most. */
const BACKLOG_WRITES = 100;
/** The events shown on each side of a difference. */
const CONTEXT_EVENTS = 2;
const PROGRESS_EVERY_MS = 2;
/** With few writers, watchers are often in sync, and only then does a store answer progress requests. */
const PROGRESS_WRITERS = 2;
const IDLE_PROGRESS_REQUESTS = 5;
const IDLE_PROGRESS_EVERY_MS = 100;

const PROGRESS: RowTraits = {
  ...KUBERNETES,
  bug: "15220",
  kubernetesAvoidsBug: true,
  symptom: wrongField("header.revision"),
};

interface Watcher {
  readonly stream: RawWatchStream;
  readonly startRevision: number;
}

function requestFrom(load: BackgroundLoad, startRevision: number): Input<WatchCreateRequest> {
  return { ...load.range, startRevision, prevKv: true, progressNotify: true };
}

async function open(t: Probe, load: BackgroundLoad, startRevision: number, via: number): Promise<Watcher> {
  return { stream: (await watch(t, requestFrom(load, startRevision), { via })).stream, startRevision };
}

async function openOnEachEndpoint(t: Probe, load: BackgroundLoad): Promise<Watcher[]> {
  const { modRevision } = await create(t, "start");
  const watchers: Watcher[] = [];
  for (const via of t.store.endpoints) watchers.push(await open(t, load, modRevision + 1, via));
  return watchers;
}

/** Opens watchers at past revisions while the load runs, and passes each to `opened`. */
async function openLate(t: Probe, load: BackgroundLoad, opened: (watcher: Watcher) => void): Promise<void> {
  for (let i = 0; i < LATE_WATCHERS; i++) {
    while (load.isRunning && load.writes.length < (i + 1) * (BACKLOG_WRITES / 4)) {
      t.throwIfStopped();
      await delay(5);
    }
    opened(await open(t, load, (load.writes.at(-BACKLOG_WRITES) ?? load.writes[0])?.revision ?? 0, i));
  }
}

/** Marks the end of the load for its watchers, twice in case one event is lost. Resolves with the first revision. */
async function markEnd(t: Probe): Promise<number> {
  const { modRevision } = await create(t, "load/end-1");
  await create(t, "load/end-2");
  return modRevision;
}

function eventOf({ key, revision, before, after }: Write): ExpectedEvent {
  return { ...(after === null ? deleteEvent(key, revision) : putEvent(after)), prevKv: before };
}

/** Each watcher must have received exactly the writes from its start revision on. Resolves with the end's revision. */
async function expectAllWrites(t: Probe, load: BackgroundLoad, watchers: readonly Watcher[]): Promise<number> {
  const end = await markEnd(t);
  for (const watcher of watchers) {
    const all = joined(await responsesUntil(watcher.stream, end));
    if (all.compactRevision > 0) throw new RowEnded("prerequisite", "the store compacted a watcher's revisions");
    expectWrites(load, watcher, all, end);
  }
  t.detail += `, ${plural(watchers.length, "watcher")}`;
  return end;
}

/**
 * A watcher from the load's first write must get them all. A store reads a backlog in batches, which in etcd have 1,000
 * revisions, and a late watcher's fits into one. A store that has compacted those revisions may refuse this watcher.
 */
async function expectReplay(t: Probe, load: BackgroundLoad, end: number): Promise<void> {
  const startRevision = load.writes[0]?.revision ?? end;
  const stream = new Stream(t, Watch.Watch, createRequest(requestFrom(load, startRevision)));
  const all = await eventsUnlessRefused(stream, end);
  if (all !== null && all.compactRevision === 0) expectWrites(load, { stream, startRevision }, all, end);
}

/** `all` has the watcher's events up to the revision `end`. */
function expectWrites(load: BackgroundLoad, { stream, startRevision }: Watcher, all: WatchResponse, end: number): void {
  const actual = all.events.filter((event) => revisionOfEvent(event) < end);
  const expected = load.writes.filter(({ revision }) => revision >= startRevision).map(eventOf);
  const differs = (event: ExpectedEvent, i: number, isOnlyRead: boolean): boolean => {
    const response = { ...all, events: actual.slice(i, i + 1) };
    const whole = { method: Watch.Watch, request: WatchRequest.create(), expected: { events: [event] } };
    const { expected: pattern } = isOnlyRead ? readPartOf(whole, response) : whole;
    return firstDifference(Watch.Watch.response, pattern, response) !== null;
  };
  const first = expected.findIndex((event, i) => differs(event, i, false));
  const harmful = first < 0 ? -1 : expected.findIndex((event, i) => differs(event, i, true));
  // An event too many at the end is more harmful than an unread field before it.
  const found = harmful >= 0 || actual.length > expected.length ? harmful : first;
  const at = found < 0 ? expected.length : found;
  const [from, to] = [Math.max(0, at - CONTEXT_EVENTS), at + CONTEXT_EVENTS + 1];
  stream.check({ canceled: false, events: expected.slice(from, to) }, { ...all, events: actual.slice(from, to) });
}

/** Requests progress notifications during and after a load, and passes each stream's responses to `check`. */
async function withProgress(
  t: Probe,
  check: (stream: RawWatchStream, responses: readonly WatchResponse[]) => void,
): Promise<void> {
  const load = new BackgroundLoad(t);
  const watchers = await openOnEachEndpoint(t, load);
  const request = async (waitMs: number): Promise<void> => {
    t.throwIfStopped();
    for (const { stream } of watchers) stream.send(PROGRESS_REQUEST);
    await delay(waitMs);
  };
  const requestAll = async (): Promise<void> => {
    while (load.isRunning) await request(PROGRESS_EVERY_MS);
  };
  const opened = (watcher: Watcher): void => {
    watcher.stream.send(PROGRESS_REQUEST);
    watchers.push(watcher);
  };
  await load.run([requestAll, () => openLate(t, load, opened)], PROGRESS_WRITERS);
  for (let i = 0; i < IDLE_PROGRESS_REQUESTS; i++) await request(IDLE_PROGRESS_EVERY_MS);
  const end = await markEnd(t);
  let notifications = 0;
  for (const { stream } of watchers) {
    const responses: WatchResponse[] = [];
    await stream.next((response) => {
      responses.push(response);
      return endsWatch(response) || response.events.some((event) => revisionOfEvent(event) >= end);
    });
    notifications += responses.filter(isProgress).length;
    check(stream, responses);
  }
  if (notifications === 0) throw new RowEnded("prerequisite", "the store sent no progress notification");
  t.detail += `, ${formatCount(notifications)} notifications`;
}

export const DELIVERY_ROWS: readonly Row[] = [
  row("delivery.complete", "A watcher gets every write once, in revision order", KUBERNETES, async (t) => {
    const load = new BackgroundLoad(t);
    const watchers = await openOnEachEndpoint(t, load);
    await load.run();
    await expectAllWrites(t, load, watchers);
  }),
  row("delivery.catch-up", "A watcher from a past revision catches up without a gap", KUBERNETES, async (t) => {
    const [load, watchers] = [new BackgroundLoad(t), [] as Watcher[]];
    await load.run([() => openLate(t, load, (watcher) => watchers.push(watcher))]);
    await expectReplay(t, load, await expectAllWrites(t, load, watchers));
  }),
  row("delivery.progress-not-ahead", "No event follows a progress notification that covers it", PROGRESS, (t) =>
    withProgress(t, (stream, responses) => {
      let next = Number.POSITIVE_INFINITY;
      for (const response of responses.toReversed()) {
        const [event] = response.events;
        if (event !== undefined) next = revisionOfEvent(event);
        if (!isProgress(response)) continue;
        const revision = new Matcher(`below ${next}, the next event's`, (found: number) => found < next);
        stream.check({ header: { revision } }, response);
      }
    }),
  ),
  row("delivery.progress-not-behind", "A progress notification covers the events before it", PROGRESS, (t) =>
    withProgress(t, (stream, responses) => {
      let last = 0;
      for (const response of responses) {
        last = Math.max(last, ...response.events.map(revisionOfEvent));
        if (isProgress(response)) stream.check({ header: { revision: atLeast(last) } }, response);
      }
    }),
  ),
];
