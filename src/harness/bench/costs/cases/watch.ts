/** The cases of the Watch service. */
import type { Input } from "../../../../client/request.ts";
import { FilterType, type WatchCreateRequest } from "../../../../proto/gen/etcdserverpb.ts";
import { KV, Watch } from "../../../../proto/gen/rpc.ts";
import type { Capability } from "../../../model/capabilities.ts";
import type { WatchRequestName } from "../../../model/costs.ts";
import {
  check,
  createWatches,
  keyAt,
  keysUnder,
  prefixRange,
  receiveEvents,
  revisionOf,
  sendAll,
  type WatchStream,
} from "../requests.ts";
import { BATCHES, putAll } from "../store.ts";
import { PUTS } from "./kv.ts";
import { type Round, reading, type Send, type Work } from "./work.ts";

const WATCHERS = 100;
/** Several times the 128 responses that a stream of Go etcd buffers. */
const DROPPED_WATCHES = 500;
/** One transaction can write these values. Together with the previous ones, their events exceed one response. */
const FRAGMENTED = { keys: 4, valueBytes: 300_000 } as const;

/** Opens a stream that ends with the round. */
export function openStream({ connection, afterwards }: Round): WatchStream {
  const stream = connection.stream(Watch.Watch);
  afterwards(() => stream.cancel());
  return stream;
}

function watchKeys(stream: WatchStream, prefix: string, count: number): Promise<readonly bigint[]> {
  const requests = keysUnder(prefix, count).map((key) => ({ key }));
  return createWatches(stream, requests);
}

function sendCancel(stream: WatchStream, watchId: bigint): void {
  stream.send({ requestUnion: { kind: "cancelRequest", value: { watchId } } });
}

function create(round: Round, request: (key: string) => Input<WatchCreateRequest>): Send {
  const stream = openStream(round);
  return (index) => createWatches(stream, [request(keyAt(round.prefix, index))]);
}

async function cancel(round: Round): Promise<Send> {
  const stream = openStream(round);
  const ids = await watchKeys(stream, round.prefix, round.count);
  return async (index) => {
    sendCancel(stream, ids[index] as bigint);
    check("canceled", (await stream.next()).canceled, true);
  };
}

/** Opens a stream for one watch, waits for its first `events` if it has any, and ends the stream. */
async function watchOnce({ connection }: Round, request: Input<WatchCreateRequest>, events = 0): Promise<void> {
  const stream = connection.stream(Watch.Watch);
  await createWatches(stream, [request]);
  if (events > 0) await receiveEvents(stream, events);
  stream.cancel();
}

function watchOld(round: Round): Send {
  const { store } = round;
  return (index) =>
    watchOnce(round, { key: store.key(index), startRevision: store.firstRevision }, store.settings.versions);
}

/** As a client that shuts down: cancels all watches of a stream, and ends it before all are confirmed. */
async function drop(round: Round): Promise<Send> {
  const streams = Array.from({ length: round.count }, () => openStream(round));
  const ids = await sendAll(round.count, (i) => watchKeys(streams[i] as WatchStream, round.prefix, DROPPED_WATCHES));
  return async (index) => {
    const stream = streams[index] as WatchStream;
    for (const id of ids[index] ?? []) sendCancel(stream, id);
    check("canceled", (await stream.next()).canceled, true);
    stream.cancel();
  };
}

/** Go etcd ignores a progress request until the store has reached the start of every watch, so a put comes first. */
async function requestProgress(round: Round): Promise<Send> {
  const { store, connection, prefix } = round;
  const stream = openStream(round);
  await watchKeys(stream, prefix, WATCHERS);
  const revision = revisionOf(await connection.call(KV.Put, { key: keyAt(prefix, 0), value: store.value }));
  await receiveEvents(stream, 1);
  return async () => {
    stream.send({ requestUnion: { kind: "progressRequest", value: {} } });
    check("the revision", Math.min(revisionOf(await stream.next()), revision), revision);
  };
}

/** A put, until its last event. One watch never has a filter, so that there is an event to wait for. */
export function fanOut(
  requires: readonly Capability[],
  { prevKv = false, filters = [] }: Input<WatchCreateRequest>,
  watchers: number = WATCHERS,
): Work {
  const prepare = async (round: Round): Promise<Send> => {
    const { store, connection, prefix } = round;
    const put = async (): Promise<number> =>
      revisionOf(await connection.call(KV.Put, { key: keyAt(prefix, 0), value: store.value }));
    const watch = { ...prefixRange(prefix), prevKv };
    const stream = openStream(round);
    let revision: number | undefined;
    await createWatches(stream, [watch, ...Array.from({ length: watchers - 1 }, () => ({ ...watch, filters }))]);
    const send = async (): Promise<void> => {
      const previous = revision;
      revision = await put();
      const [event] = (await receiveEvents(stream, filters.length === 0 ? watchers : 1)).events;
      check("kv.mod_revision", event?.kv?.modRevision, revision);
      if (prevKv) check("prev_kv.mod_revision", event?.prevKv?.modRevision, previous);
    };
    // The key is created only now. Behind a proxy, a watch may start on a member that has not applied an earlier put.
    await send();
    return send;
  };
  return { requires: [...PUTS, "watch.prefix", ...requires], prepare };
}

async function fragment(round: Round): Promise<Send> {
  const { store, connection, prefix } = round;
  const value = store.randomValue(FRAGMENTED.valueBytes);
  const write = (): Promise<void> => putAll(connection, keysUnder(prefix, FRAGMENTED.keys), value);
  const stream = openStream(round);
  await write();
  await createWatches(stream, [{ ...prefixRange(prefix), prevKv: true, fragment: true }]);
  return async () => {
    await write();
    check("fragment, in the last response,", (await receiveEvents(stream, FRAGMENTED.keys)).fragment, false);
  };
}

export const WATCH_WORK: Readonly<Record<WatchRequestName, Work>> = {
  ...reading({
    watch: { requires: ["watch.key"], prepare: (round) => create(round, (key) => ({ key })) },
    "watch-range": { requires: ["watch.prefix"], prepare: (round) => create(round, (key) => prefixRange(`${key}/`)) },
    "watch-cancel": { requires: ["watch.key", "watch.cancel"], prepare: cancel },
    "watch-stream": {
      requires: ["watch.key"],
      prepare: (round) => (index) => watchOnce(round, { key: round.store.key(index) }),
    },
    "watch-drop": { requires: ["watch.key", "watch.cancel"], countMax: 30, prepare: drop },
    "watch-old": { requires: ["watch.key", "watch.history"], prepare: watchOld },
    "watch-progress": { requires: [...PUTS, "watch.key", "watch.progress-request"], prepare: requestProgress },
  }),
  "watch-event": fanOut([], {}),
  "watch-prev-kv": fanOut(["watch.prev-kv"], { prevKv: true }),
  "watch-filtered": fanOut(["watch.filters"], { filters: [FilterType.NOPUT] }),
  "watch-fragment": { requires: [...BATCHES, "watch.prev-kv", "watch.fragment"], countMax: 3, prepare: fragment },
};
