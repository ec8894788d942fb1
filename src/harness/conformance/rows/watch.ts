/** The rows for Watch. */
import { op } from "../../../client/txn.ts";
import { FilterType, type WatchResponse } from "../../../proto/gen/etcdserverpb.ts";
import { KV, Watch } from "../../../proto/gen/rpc.ts";
import { atLeast, Matcher } from "../pattern.ts";
import type { Probe } from "../probe.ts";
import { afterPut, create, createThree, remove, revisionOf, type Stored, update } from "../requests.ts";
import { CLUSTER_WIDE, KUBERNETES, type Row, row } from "../row.ts";
import { Stream } from "../stream.ts";
import {
  createRequest,
  deleteEvent,
  expectEvents,
  isProgress,
  joined,
  PROGRESS_REQUEST,
  putEvent,
  type RawWatchStream,
  responsesUntil,
  watch,
} from "../watcher.ts";

/** The watch ID of a response that concerns no single watcher. */
const NO_WATCHER = -1n;
const PROGRESS_ATTEMPTS = 20;
const PROGRESS_EVERY_MS = 100;
/** Three such values exceed the size at which etcd splits a response. */
const FRAGMENT_VALUE_BYTES = 1_000_000;

/**
 * Requests a progress notification at or after `revision` for an idle stream with the watchers `ids`. Like
 * kube-apiserver it repeats the request, because etcd ignores one while a watcher catches up. A store that then still
 * delivers an event has ignored the requests; one that does not has merely stopped responding.
 */
async function expectProgress(
  t: Probe,
  stream: RawWatchStream,
  ids: readonly bigint[],
  revision: number,
): Promise<void> {
  const header = { revision: atLeast(revision) };
  const expected = { header, watchId: NO_WATCHER, events: [] };
  const latest = new Map<bigint, WatchResponse>();
  const isCurrent = (): boolean => revisionOf(latest.get(NO_WATCHER) ?? { header: null }) >= revision;
  const note = (response: WatchResponse): void => {
    if (isProgress(response)) latest.set(response.watchId, response);
  };
  for (let i = 0; i < PROGRESS_ATTEMPTS && !isCurrent(); i++) {
    stream.send(PROGRESS_REQUEST);
    await stream.within(PROGRESS_EVERY_MS, (response) => {
      note(response);
      return isCurrent();
    });
  }
  if (!isCurrent()) {
    const { modRevision } = await create(t, "watched/after-progress");
    await stream.next((response) => {
      note(response);
      return response.events.some(({ kv }) => kv?.modRevision === modRevision);
    });
  }
  const forAll = latest.get(NO_WATCHER);
  if (forAll !== undefined) return stream.check(expected, forAll);
  // Go's client passes one notification without an ID to all watchers, and so cannot tell it from one for each.
  for (const id of ids) {
    const own = latest.get(id);
    const whom = latest.size === 0 ? "" : ` for watcher ${id}`;
    if (own === undefined)
      throw stream.ignored(
        expected,
        `no response${whom} to ${PROGRESS_ATTEMPTS} progress requests, although events arrive`,
      );
    stream.check({ header }, own);
    stream.checkUnread(expected, own);
  }
}

export const WATCH_ROWS: readonly Row[] = [
  row("watch.key", "A watcher of one key gets its later changes, and no others", KUBERNETES, async (t) => {
    const first = await create(t, "a");
    const { stream } = await watch(t, { key: first.key, startRevision: first.modRevision + 1 });
    await create(t, "ab");
    await expectEvents(stream, [putEvent(await update(t, first, "2"))]);
  }),
  row("watch.prefix", "A watcher of a prefix gets puts and deletes in order", KUBERNETES, async (t) => {
    const startRevision = (await create(t, "p")).modRevision;
    const { stream } = await watch(t, { key: t.key("p/"), rangeEnd: t.key("p0"), startRevision });
    const a = await create(t, "p/a");
    await create(t, "p0");
    const updated = await update(t, a, "2");
    const events = [putEvent(a), putEvent(updated), deleteEvent(a.key, await remove(t, updated))];
    await expectEvents(stream, [...events, putEvent(await create(t, "p/b"))]);
  }),
  row("watch.now", "Without a start revision, a watcher gets the changes after its creation", {}, async (t) => {
    const first = await create(t, "a");
    const { stream } = await watch(t, t.all);
    await expectEvents(stream, [putEvent(await update(t, first, "2"))]);
  }),
  row("watch.history", "A past start revision replays the changes from that revision on", KUBERNETES, async (t) => {
    const [a, b, c] = await createThree(t);
    const deletedAt = await remove(t, a);
    const { stream } = await watch(t, { ...t.all, startRevision: b.modRevision });
    const events = [putEvent(b), putEvent(c), deleteEvent(a.key, deletedAt)];
    await expectEvents(stream, [...events, putEvent(await create(t, "d"))]);
  }),
  row("watch.future", "A future start revision skips the changes before it", {}, async (t) => {
    let kv = await create(t, "a");
    const startRevision = kv.modRevision + 3;
    const { stream } = await watch(t, { ...t.all, startRevision });
    while (kv.modRevision < startRevision) kv = await update(t, kv, `after ${kv.modRevision}`);
    await expectEvents(stream, [putEvent(kv)]);
  }),
  row("watch.prev-kv", "prev_kv adds the previous pair to updates and deletes", KUBERNETES, async (t) => {
    const startRevision = (await create(t, "start")).modRevision + 1;
    const { stream } = await watch(t, { ...t.all, startRevision, prevKv: true });
    const first = await create(t, "a");
    const second = await update(t, first, "2");
    await expectEvents(stream, [
      { ...putEvent(first), prevKv: null },
      { ...putEvent(second), prevKv: first },
      { ...deleteEvent(first.key, await remove(t, second)), prevKv: second },
      { ...putEvent(await create(t, "a", "3")), prevKv: null },
    ]);
  }),
  row("watch.no-prev-kv", "Without prev_kv, events have no previous pair", {}, async (t) => {
    const first = await create(t, "a");
    const { stream } = await watch(t, { ...t.all, startRevision: first.modRevision + 1 });
    await expectEvents(stream, [{ ...putEvent(await update(t, first, "2")), prevKv: null }]);
  }),
  row("watch.filters", "NOPUT and NODELETE drop their kind of event", {}, async (t) => {
    const a = await create(t, "a");
    const range = { ...t.all, startRevision: a.modRevision };
    const noPut = await watch(t, { ...range, filters: [FilterType.NOPUT] });
    const noDelete = await watch(t, { ...range, filters: [FilterType.NODELETE] });
    const [deletedAt, b] = [await remove(t, a), await create(t, "b")];
    await expectEvents(noDelete.stream, [putEvent(a), putEvent(b)]);
    await expectEvents(noPut.stream, [deleteEvent(a.key, deletedAt)]);
  }),
  row("watch.transaction", "The events of one revision arrive in one response", {}, async (t) => {
    const { stream } = await t.given(watch(t, { ...t.all, startRevision: (await create(t, "z")).modRevision + 1 }));
    const keys = [t.key("b"), t.key("a")];
    const revision = revisionOf(await t.given(t.call(KV.Txn, { success: keys.map((key) => op.put({ key })) })));
    const events = keys.map((key) => putEvent(afterPut(key, "", revision, null)));
    stream.check({ events }, await stream.next((response) => !isProgress(response)));
  }),
  row("watch.cancel", "Watchers share a stream, and a cancelled one gets no more events", KUBERNETES, async (t) => {
    const [a, b, c] = await createThree(t);
    const startRevision = c.modRevision + 1;
    const { stream, id } = await watch(t, { key: a.key, startRevision });
    const next = (): Promise<WatchResponse> => stream.next((response) => !isProgress(response));
    stream.send(createRequest({ key: b.key, startRevision }));
    const second = await next();
    stream.check({ created: true, watchId: new Matcher(`not ${id}`, (other: bigint) => other !== id) }, second);
    stream.send({ requestUnion: { kind: "cancelRequest", value: { watchId: id } } });
    // Go's client does not wait for the confirmation, and drops what else arrives for a watcher that it has cancelled.
    const confirmation = await stream.within(t.store.timeoutMs, (response) => !isProgress(response));
    await update(t, a, "2");
    const events = [putEvent(await update(t, b, "2"))];
    const cancelled = { watchId: id, canceled: true };
    const forSecond = { watchId: second.watchId, events };
    if (confirmation?.watchId === id) stream.checkUnread(cancelled, confirmation);
    else if (confirmation !== null) stream.check(cancelled, confirmation);
    const response = await stream.next((one) => {
      if (one.watchId === id && !isProgress(one)) stream.checkUnread(forSecond, one);
      return one.watchId !== id && !isProgress(one);
    });
    stream.check(forSecond, response);
    if (confirmation === null)
      t.noteUnread(stream.ignored(cancelled, "no response to a cancellation, although events arrive"));
  }),
  row("watch.chosen-id", "The client may choose a watch ID that is not in use", {}, async (t) => {
    const request = { ...t.all, watchId: 7n };
    const { stream } = await watch(t, request);
    stream.send(createRequest(request));
    stream.check({ watchId: NO_WATCHER, created: true, canceled: true }, await stream.next());
  }),
  row("watch.empty-range", "A watcher of an empty range is rejected", {}, async (t) => {
    const stream = new Stream(t, Watch.Watch, createRequest({ key: t.key("b"), rangeEnd: t.key("a") }));
    stream.check({ created: true, canceled: true }, await stream.next());
  }),
  row("watch.fragment", "fragment splits a large response", CLUSTER_WIDE, async (t) => {
    const kvs: Stored[] = [];
    for (const name of ["a", "b", "c"]) kvs.push(await create(t, name, name.repeat(FRAGMENT_VALUE_BYTES)));
    const startRevision = (kvs.at(-1)?.modRevision ?? 0) + 1;
    const { stream } = await watch(t, { ...t.all, startRevision, prevKv: true, fragment: true });
    const revision = revisionOf(await t.given(t.call(KV.DeleteRange, t.all)));
    const responses = await responsesUntil(stream, revision);
    stream.check({ fragment: true }, responses[0] as WatchResponse);
    stream.check({ events: kvs.map((kv) => ({ ...deleteEvent(kv.key, revision), prevKv: kv })) }, joined(responses));
  }),
  row("watch.progress-request", "A progress request is answered with the current revision", KUBERNETES, async (t) => {
    const kv = await create(t, "watched/a");
    const range = { key: t.key("watched/"), rangeEnd: t.key("watched0") };
    const { stream, id } = await watch(t, { ...range, startRevision: kv.modRevision, progressNotify: true });
    await t.given(expectEvents(stream, [putEvent(kv)]));
    // With a second watcher, a response under the default ID 0 cannot pass for one to each watcher.
    stream.send(createRequest({ ...range, startRevision: kv.modRevision + 1, progressNotify: true }));
    const { watchId } = await t.given(stream.next(({ created }) => created));
    await expectProgress(t, stream, [id, watchId], (await create(t, "elsewhere")).modRevision);
  }),
];
