/** Collects what the watchers on one stream receive: rejections, and all events up to the current revision. */
import type { GrpcChannel } from "../../../src/grpc/channel.ts";
import type { ClientStream } from "../../../src/grpc/connection.ts";
import { GrpcError } from "../../../src/grpc/status.ts";
import type { WatchCreateRequest, WatchRequest, WatchResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { Watch } from "../../../src/proto/gen/rpc.ts";
import type { Reply } from "./reply.ts";

const PROGRESS_INTERVAL_MS = 5;
const STREAM_TIMEOUT_MS = 20_000;

interface Received {
  /** The relevant fields of the watcher's "created" and "canceled" responses. */
  readonly control: object[];
  readonly events: object[];
}

/**
 * Reads until a progress response arrives, which a server sends only when all watchers on the stream have caught up.
 * etcd before 3.4.25 and 3.5.8 sends it too early (`isEager`), and no etcd sends it after cancelling one of the
 * watchers. In those cases, reads until it has as many responses and events as `expected`.
 */
export function readHistory(
  channel: GrpcChannel,
  creates: readonly WatchCreateRequest[],
  expected: Reply | null,
  isEager: boolean,
): Promise<object> {
  const received = new Map<bigint, Received>();
  const rejected: object[] = [];
  let createdCount = 0;
  let progressTimer: NodeJS.Timeout | null = null;
  return new Promise((done, failed) => {
    const finish = (): void => {
      if (progressTimer !== null) clearInterval(progressTimer);
      done({ rejected, received: [...received].sort(([a], [b]) => Number(a - b)) });
      stream.cancel();
    };
    const endsByCount = (): boolean => isEager || [...received.values()].some(({ control }) => control.length > 1);
    const isComplete = (): boolean =>
      createdCount >= creates.length && expected !== null && endsByCount() && countOf(received) >= countIn(expected);
    const stream: ClientStream<WatchRequest> = channel.stream(
      Watch.Watch,
      { timeoutMs: STREAM_TIMEOUT_MS },
      {
        message: (response) => {
          if (response.created) createdCount++;
          if (isProgress(response)) {
            if (!isEager) finish();
            return;
          }
          record(response, received, rejected);
          if (isComplete()) finish();
        },
        closed: (error) => {
          if (progressTimer !== null) clearInterval(progressTimer);
          failed(error ?? new GrpcError(0, "the watch stream ended"));
        },
      },
    );
    for (const create of creates) stream.send({ requestUnion: { kind: "createRequest", value: create } });
    // Request progress, or finish if no watcher is left, because then no progress response would come.
    const requestProgress = (): void => {
      if (createdCount < creates.length) return;
      if (received.size === 0 || [...received.values()].every(({ control }) => control.length > 1)) finish();
      else stream.send({ requestUnion: { kind: "progressRequest", value: {} } });
    };
    progressTimer = setInterval(requestProgress, PROGRESS_INTERVAL_MS);
  });
}

function isProgress({ watchId, created, canceled, events }: WatchResponse): boolean {
  return BigInt.asIntN(64, watchId) === -1n && !created && !canceled && events.length === 0;
}

function record(response: WatchResponse, received: Map<bigint, Received>, rejected: object[]): void {
  const { watchId, created, canceled, cancelReason, compactRevision, events, header } = response;
  const control = { created, canceled, cancelReason, compactRevision, revision: header?.revision };
  if (created && canceled) {
    rejected.push(control);
    return;
  }
  let watcher = received.get(watchId);
  if (watcher === undefined) {
    watcher = { control: [], events: [] };
    received.set(watchId, watcher);
  }
  if (created || canceled) watcher.control.push(control);
  watcher.events.push(...events);
}

function countOf(received: ReadonlyMap<bigint, Received>): number {
  let count = 0;
  for (const { control, events } of received.values()) count += events.length + control.length;
  return count;
}

function countIn({ response }: Reply): number {
  const received = (response as { received?: readonly (readonly [bigint, Received])[] } | null)?.received ?? [];
  return countOf(new Map(received));
}
