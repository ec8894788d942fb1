/** A watch for a consumer that may be slower than the events arrive, with a limit on the memory that they take. */
import { Queue } from "../base/queue.ts";
import type { WatchError } from "../client/errors.ts";
import type { WatchClient, Watching } from "../client/watch.ts";
import type { WatchCreateRequest, WatchResponse } from "../proto/gen/etcdserverpb.ts";
import type { KeyValue } from "../proto/gen/mvccpb.ts";

export const BACKLOG_MAX_BYTES: number = 16 * 1024 * 1024;
/** An estimate of the memory that a decoded response or key takes, apart from its bytes. */
const OBJECT_BYTES = 256;

/**
 * Yields the responses of a watch in order; one without events is a progress notification. When the backlog reaches its
 * limit, the watch is cancelled, and created again at the next revision once the backlog is consumed, so the server's
 * history is the buffer. Throws WatchError after the last response if the server ends the watch, as it does when that
 * history has been compacted, or if the store was restored to an earlier revision. Returns when the client is closed.
 * `seenRevision` is one that the store is known to have had.
 */
export async function* pacedWatch(
  client: Pick<WatchClient, "watch">,
  request: WatchCreateRequest,
  seenRevision = 0,
): AsyncGenerator<WatchResponse> {
  let seen = seenRevision;
  for (let startRevision = request.startRevision; ;) {
    const backlog = new Queue<WatchResponse>();
    let bytes = 0;
    let isFull = false;
    let end = null as { readonly error: WatchError | null } | null;
    let wake = (): void => {};
    const receive = (response: WatchResponse, revision: number): void => {
      backlog.push(response);
      bytes += sizeOf(response);
      startRevision = Math.max(startRevision, revision + 1);
      seen = Math.max(seen, revision);
      isFull = bytes >= BACKLOG_MAX_BYTES;
      if (isFull) watching.cancel();
      wake();
    };
    const watching: Watching = client.watch(
      { ...request, startRevision },
      {
        seenRevision: seen,
        events: (events, response) => receive({ ...response, events }, events.at(-1)?.kv?.modRevision ?? 0),
        progress: (revision, response) => receive(response, revision),
        closed(error) {
          end = { error };
          wake();
        },
      },
    );
    try {
      while (end === null || backlog.length > 0) {
        const response = backlog.shift();
        if (response === undefined) await new Promise<void>((resolve) => (wake = resolve));
        else {
          bytes -= sizeOf(response);
          yield response;
        }
      }
    } finally {
      watching.cancel();
    }
    if (end.error !== null) throw end.error;
    if (!isFull) return;
  }
}

function sizeOf({ events }: WatchResponse): number {
  const size = (kv: KeyValue | null): number => (kv === null ? 0 : OBJECT_BYTES + kv.key.length + kv.value.length);
  return events.reduce((sum, { kv, prevKv }) => sum + size(kv) + size(prevKv), OBJECT_BYTES);
}
