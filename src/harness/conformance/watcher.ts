/** Watch streams for rows: creates watchers, and collects their events. */
import type { Input } from "../../client/request.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { type WatchCreateRequest, type WatchRequest, WatchResponse } from "../../proto/gen/etcdserverpb.ts";
import { type Event, EventType } from "../../proto/gen/mvccpb.ts";
import { Watch } from "../../proto/gen/rpc.ts";
import { isEndIgnored } from "../load/unexpected.ts";
import { UNSUPPORTED_TEXT } from "../model/etcd-errors.ts";
import { Matcher, NOT_ZERO, type Pattern } from "./pattern.ts";
import type { Probe } from "./probe.ts";
import type { Stored } from "./requests.ts";
import type { SendOptions } from "./store.ts";
import { Stream } from "./stream.ts";

export type RawWatchStream = Stream<WatchRequest, WatchResponse>;

/** An event as a row expects it. */
export interface ExpectedEvent {
  readonly type: EventType;
  readonly kv: Pick<Stored, "key" | "modRevision"> & Partial<Stored>;
  readonly prevKv?: Stored | null;
}

const A_REASON = new Matcher("a reason, without which Go's client waits for ever", (reason: string) => reason !== "");

export const PROGRESS_REQUEST: Input<WatchRequest> = { requestUnion: { kind: "progressRequest", value: {} } };

export function createRequest(value: Input<WatchCreateRequest>): Input<WatchRequest> {
  return { requestUnion: { kind: "createRequest", value } };
}

export function putEvent(kv: Stored): ExpectedEvent {
  return { type: EventType.PUT, kv };
}

export function deleteEvent(key: string, modRevision: number): ExpectedEvent {
  return { type: EventType.DELETE, kv: { key, modRevision } };
}

export function revisionOfEvent({ kv }: Event): number {
  return kv?.modRevision ?? 0;
}

export function isProgress(response: WatchResponse): boolean {
  return !response.created && !endsWatch(response) && response.events.length === 0;
}

/** Go's client also ends a watch at a compact_revision without a cancellation. */
export function endsWatch({ canceled, compactRevision }: WatchResponse): boolean {
  return canceled || compactRevision > 0;
}

/** Opens a stream with one watcher, and waits until the store has confirmed it. */
export async function watch(
  probe: Probe,
  request: Input<WatchCreateRequest>,
  options: SendOptions = {},
): Promise<{ readonly stream: RawWatchStream; readonly id: bigint }> {
  const stream = new Stream(probe, Watch.Watch, createRequest(request), options);
  const response = await stream.next();
  // A watcher is rejected in a response, not with a status.
  if (response.canceled && (UNSUPPORTED_TEXT.test(response.cancelReason) || /^rpc error/.test(response.cancelReason)))
    probe.check(Watch.Watch, createRequest(request), null, new GrpcError(StatusCode.OK, response.cancelReason));
  stream.check({ created: true, canceled: false, ...(request.watchId ? { watchId: request.watchId } : {}) }, response);
  return { stream, id: response.watchId };
}

/** The responses with events, up to the first event at or after `revision`, or up to a cancellation. */
export async function responsesUntil(stream: RawWatchStream, revision: number): Promise<readonly WatchResponse[]> {
  const responses: WatchResponse[] = [];
  for (;;) {
    const response = await stream.next((one) => !isProgress(one));
    responses.push(response);
    const isLast = !response.fragment && response.events.some((event) => revisionOfEvent(event) >= revision);
    if (isLast || endsWatch(response)) return responses;
  }
}

/**
 * For a new watch from a revision that may have been compacted: its responses up to `revision`, joined. Null if the
 * store ends the watch instead, in any way that makes kube-apiserver list again.
 */
export async function eventsUnlessRefused(stream: RawWatchStream, revision: number): Promise<WatchResponse | null> {
  const confirmation = await stream.next(({ created }) => created);
  if (isEndIgnored(confirmation))
    stream.check(confirmation.canceled ? { cancelReason: A_REASON } : { compactRevision: 0 }, confirmation);
  const all = endsWatch(confirmation) ? confirmation : joined(await responsesUntil(stream, revision));
  if (!endsWatch(all) || all.events.length > 0) return all;
  stream.checkUnread({ created: false, canceled: true, compactRevision: NOT_ZERO }, all);
  return null;
}

/** Joins responses into one, because etcd may batch the events of several revisions in any way. */
export function joined(responses: readonly WatchResponse[]): WatchResponse {
  return WatchResponse.create({ ...responses.at(-1), events: responses.flatMap(({ events }) => events) });
}

/** The stream must deliver exactly these events. The last one marks the end, so a missing one needs no timeout. */
export async function expectEvents(stream: RawWatchStream, events: readonly ExpectedEvent[]): Promise<void> {
  const responses = await responsesUntil(stream, events.at(-1)?.kv.modRevision ?? 0);
  stream.check({ canceled: false, events: events as readonly Pattern<Event>[] }, joined(responses));
}
