/** How the responses on a stream with several watches are assigned to them and recorded. The test plays the member. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClientStreamHandler } from "../../../../../src/grpc/connection.ts";
import { Recorder } from "../../../../../src/harness/history/recorder.ts";
import { ApiSpace } from "../../../../../src/harness/load/kinds/api/space.ts";
import { WatchStream } from "../../../../../src/harness/load/kinds/api/watch-stream.ts";
import type { Connection } from "../../../../../src/harness/load/link.ts";
import { ResponseHeader, type WatchRequest, WatchResponse } from "../../../../../src/proto/gen/etcdserverpb.ts";
import { Event, KeyValue } from "../../../../../src/proto/gen/mvccpb.ts";

const SPEC = { key: "a", kinds: "all", prevKv: true, startRevision: 3 } as const;
const events = [Event.create({ kv: KeyValue.create({ key: Buffer.from("a"), modRevision: 7, version: 2 }) })];

/** A stream with two confirmed watches: watcher 1 from revision 3, and watcher 2 from now. */
function twoWatches() {
  const recorder = new Recorder({ members: ["n1"], clients: [], watchers: [0], phases: [], keyText: String });
  const sent: string[] = [];
  let handler: ClientStreamHandler<WatchResponse>;
  let nowNs = 0;
  const connection = {
    stream(_method: unknown, _options: unknown, given: typeof handler) {
      handler = given;
      return { send: ({ requestUnion }: WatchRequest) => sent.push(requestUnion?.kind ?? ""), cancel() {} };
    },
  } as unknown as Connection;
  const space = new ApiSpace("p/", 1, () => {});
  const stream = new WatchStream({ connection, member: "n1", number: 4, space, recorder, nowNs: () => nowNs++ });
  const respond = (fields: Partial<WatchResponse>): void =>
    handler.message(WatchResponse.create({ header: ResponseHeader.create({ revision: 9 }), ...fields }));
  stream.create(SPEC);
  stream.create({ ...SPEC, kinds: "puts", startRevision: 0 });
  assert.equal(stream.requestProgress(), false);
  for (const watchId of [0n, 1n]) respond({ created: true, watchId });
  const later = (): string[] =>
    recorder.watchers
      .slice(2)
      .map(({ watcher, what, revision, reason }) => `${watcher} ${what} ${revision} ${reason}`.trim());
  return { recorder, stream, respond, sent, later };
}

test("each watch is a watcher of its own, numbered after the plan's", () => {
  const { recorder, stream, respond, later } = twoWatches();
  const { atNs: _, ...opened } = recorder.watchers[1] ?? assert.fail();
  assert.deepEqual(opened, {
    type: "watcher",
    watcher: 2,
    member: "n1",
    what: "opened",
    revision: 10,
    reason: "",
    response: 1,
    selects: { from: "a", to: "a\0", kinds: "puts" },
    watchId: 1,
    stream: 4,
    fromNow: true,
  });
  respond({ watchId: 0n, events });
  const { watcher, key, revision, response, previous } = recorder.watchEvents.record(0);
  assert.deepEqual([watcher, key, revision, response, previous], [1, "a", 7, 2, null]);
  stream.close("done");
  assert.deepEqual(later(), ["1 closed 7 done", "2 closed 9 done"]);
});

test("progress speaks for the watches that are not being cancelled, and no watch is added before it", () => {
  const { stream, respond, later } = twoWatches();
  stream.requestProgress();
  assert.equal(stream.takesWatches, false);
  stream.cancel(1);
  respond({ watchId: -1n });
  assert.equal(stream.takesWatches, true);
  assert.deepEqual(later(), [
    "1 progress-requested 2",
    "2 progress-requested 9",
    "2 cancel-requested 9",
    "1 progress 9",
  ]);
});

test("a cancellation is recorded when it is sent, and an event must not follow its confirmation", () => {
  const { recorder, stream, respond, later } = twoWatches();
  stream.cancel(0);
  respond({ watchId: 0n, events });
  assert.equal(recorder.watchEvents.previous(0), null);
  respond({ watchId: 0n, canceled: true });
  respond({ watchId: 0n, events });
  assert.deepEqual(later(), [
    "1 cancel-requested 2",
    "1 closed 7 cancelled by the client",
    "1 unexpected 9 events after the cancellation",
  ]);
});

test("a compacted watch is closed once, and cancelled so that the stream can report progress again", () => {
  const { recorder, stream, respond, sent, later } = twoWatches();
  respond({ watchId: 0n, canceled: true, compactRevision: 20 });
  respond({ watchId: 0n, canceled: true });
  assert.deepEqual([later(), recorder.watchers[2]?.compactRevision], [["1 closed 2 canceled:"], 20]);
  assert.deepEqual([sent.at(-1), stream.resumeRevision, stream.active], ["cancelRequest", 20, 1]);
});

test("an unassigned or reused watch id is unexpected", () => {
  const { stream, respond, later } = twoWatches();
  respond({ watchId: 5n, events });
  stream.create(SPEC);
  respond({ watchId: 0n, created: true });
  assert.deepEqual(later(), [
    "2 unexpected 9 a response for watch id 5, which was never assigned",
    "1 unexpected 9 a second confirmation of the watch",
  ]);
});

test("a watch is requested only when the one before it has been confirmed or refused", () => {
  const { stream, respond, sent } = twoWatches();
  for (const key of ["b", "c", "d"]) stream.create({ ...SPEC, key });
  assert.equal(sent.length, 3);
  respond({ watchId: 0n, events });
  assert.equal(sent.length, 3);
  respond({ watchId: 2n, created: true });
  assert.equal(sent.length, 4);
  respond({ watchId: -1n, created: true, canceled: true });
  respond({ watchId: 3n, created: true });
  assert.deepEqual(sent, Array(5).fill("createRequest"));
});

test("a refused watch is recorded with the member's reason", () => {
  const { stream, respond, later } = twoWatches();
  stream.create(SPEC);
  respond({ watchId: -1n, created: true, canceled: true, cancelReason: "too many watches" });
  assert.deepEqual(later(), ["3 refused 3 canceled: too many watches"]);
});

test("a watch must reach the final state of its own member, or of another if that is unknown", () => {
  const { stream, respond } = twoWatches();
  respond({ watchId: 0n, events });
  const laggingAt = (revisions: Record<string, number>): string[] => {
    const states = Object.entries(revisions).map(([member, modRevision]) => [member, [{ key: "a", modRevision }]]);
    return stream.lagging(new Map(states)).map(({ reason }) => reason);
  };
  const missed = ["watcher 1 never received the put of a at revision 8"];
  assert.deepEqual(laggingAt({ n1: 7, n2: 8 }), []);
  assert.deepEqual(laggingAt({ n1: 8, n2: 7 }), missed);
  assert.deepEqual(laggingAt({ n2: 8 }), missed);
  assert.deepEqual(laggingAt({}), []);
});
