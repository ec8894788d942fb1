/** A watch whose consumer falls behind holds a limited backlog, and neither loses nor repeats an event. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { WatchError } from "../../src/client/errors.ts";
import type { WatchClient } from "../../src/client/watch.ts";
import { BACKLOG_MAX_BYTES, pacedWatch } from "../../src/etcdctl/paced-watch.ts";
import { WatchCreateRequest, WatchResponse } from "../../src/proto/gen/etcdserverpb.ts";
import { Event, KeyValue } from "../../src/proto/gen/mvccpb.ts";

const value = new Uint8Array(BACKLOG_MAX_BYTES / 4);

test("a full backlog suspends the watch, and an error comes after the events before it", async () => {
  const starts: number[] = [];
  /** Sends revisions up to 14 all at once, and then ends the watch. */
  const watch: WatchClient["watch"] = ({ startRevision = 0 }, handler) => {
    let isOpen = true;
    const close = (error: WatchError | null): void => {
      if (isOpen) handler.closed(error);
      isOpen = false;
    };
    starts.push(startRevision);
    queueMicrotask(() => {
      for (let modRevision = startRevision || 5; isOpen && modRevision <= 14; modRevision++)
        handler.events([Event.create({ kv: KeyValue.create({ modRevision, value }) })], WatchResponse.create());
      close(new WatchError("compacted"));
    });
    return { cancel: () => close(null) };
  };
  const seen: unknown[] = [];
  await assert.rejects(async () => {
    for await (const { events } of pacedWatch({ watch }, WatchCreateRequest.create()))
      seen.push(events[0]?.kv?.modRevision);
  }, /compacted/);
  assert.deepEqual(seen, [5, 6, 7, 8, 9, 10, 11, 12, 13, 14]);
  assert.deepEqual(starts, [0, 9, 13]);
});
