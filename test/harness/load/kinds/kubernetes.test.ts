/** The simulated API servers: when they list again, and how their lists are decoded. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { GrpcError } from "../../../../src/grpc/status.ts";
import { KEYS_PER_SLICE, ListDecoder } from "../../../../src/harness/load/kinds/kubernetes/list-decoder.ts";
import { RELIST_PAUSE_MS, type RelistResult, Relists } from "../../../../src/harness/load/kinds/kubernetes/relists.ts";
import type { WatchEnd } from "../../../../src/harness/load/watch.ts";
import { RangeResponse, RangeStreamResponse, ResponseHeader } from "../../../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../../../src/proto/gen/mvccpb.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const NO_LEADER = "unavailable: etcdserver: no leader";
const STEP_MS = 20;
const SETTLED_MS = 3 * RELIST_PAUSE_MS;

/** One API server, whose lists end with `results` in turn and then succeed. A pause ends the phase. */
function apiServer(relistAfterMs: number, results: RelistResult[] = []) {
  const clock = new ManualClock();
  const listeners: ((end: WatchEnd) => void)[] = [];
  const watcher = { open: true, listen: (listener: (end: WatchEnd) => void) => void listeners.push(listener) };
  const completed: number[] = [];
  const firstPhase = new AbortController();
  const relist = async (): Promise<RelistResult> => {
    if (results[0] === "paused") firstPhase.abort();
    return results.shift() ?? "completed";
  };
  const relists = new Relists([{ watcher, relist }], {
    relistAfterMs,
    clock,
    nowNs: () => clock.nowMs * 1e6,
    onEvent: (event) => void (event.kind === "relist-ended" && completed.push(event.completed)),
  });
  void relists.run(firstPhase.signal);
  const pass = async (ms: number): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      clock.advance(STEP_MS);
      await nextTurn();
    }
  };
  const end = (reason: string, isCompacted = false): void => {
    for (const listener of listeners) listener({ reason, wasOpen: watcher.open, isCompacted });
    watcher.open = false;
  };
  const reopen = (): Promise<void> => {
    watcher.open = true;
    return pass(SETTLED_MS);
  };
  return { relists, completed, pass, end, reopen };
}

test("an API server lists once after a cancellation, and only when its member accepts the watch again", async () => {
  const { completed, pass, end, reopen } = apiServer(0);
  end(NO_LEADER);
  await pass(SETTLED_MS);
  assert.deepEqual(completed, []);
  await reopen();
  assert.deepEqual(completed, [1]);
});

test("a broken connection causes no relist, and a compacted revision causes one without waiting", async () => {
  const broken = apiServer(0);
  broken.end("unavailable: the connection was closed");
  await broken.reopen();
  assert.deepEqual(broken.completed, []);
  const compacted = apiServer(30_000);
  compacted.end("canceled: ", true);
  await compacted.reopen();
  assert.deepEqual(compacted.completed, [1]);
});

test("only one period without a leader counts towards relistAfter", async () => {
  const { completed, pass, end, reopen } = apiServer(1000);
  for (const leaderlessMs of [980, 980, 1000]) {
    assert.deepEqual(completed, []);
    end(NO_LEADER);
    await pass(leaderlessMs);
    end(NO_LEADER);
    await reopen();
  }
  assert.deepEqual(completed, [1]);
});

test("a failed list is repeated", async () => {
  const { completed, end, reopen } = apiServer(0, ["failed"]);
  end(NO_LEADER);
  await reopen();
  assert.deepEqual(completed, [0, 1]);
});

test("a relist goes on in the next phase at once, and is reported once", async () => {
  const { relists, completed, pass, end, reopen } = apiServer(0, ["paused"]);
  end(NO_LEADER);
  await reopen();
  assert.deepEqual(completed, []);
  void relists.run(new AbortController().signal);
  await nextTurn();
  assert.deepEqual(completed, [1]);
  await pass(SETTLED_MS);
  relists.endStorm();
  assert.deepEqual(completed, [1]);
});

test("a relist that the last phase leaves unfinished is reported once", async () => {
  const { relists, completed, end, reopen } = apiServer(0, ["paused"]);
  end(NO_LEADER);
  await reopen();
  relists.endStorm();
  relists.endStorm();
  assert.deepEqual(completed, [0]);
});

function page(keys: number, revision = 7): RangeResponse {
  const kvs = Array.from({ length: keys }, (_, i) => KeyValue.create({ key: Buffer.from(`k${i}`), modRevision: i }));
  return RangeResponse.create({ header: ResponseHeader.create({ revision }), kvs, more: true, count: keys + 1 });
}

test("lists that are decoded at the same time share the turns of the event loop, and lose no key", async () => {
  const message = RangeResponse.encode(page(10 * KEYS_PER_SLICE));
  const decoder = new ListDecoder();
  const lists: KeyValue[][] = [[], [], []];
  const decoded = (): number => lists.reduce((sum, { length }) => sum + length, 0);
  const done = Promise.all(
    lists.map((kvs) => decoder.decode({ messages: [message], isStream: false }, (kv) => kvs.push(kv))),
  );
  assert.equal(decoded(), 3 * KEYS_PER_SLICE);
  while (decoded() < 30 * KEYS_PER_SLICE) {
    const before = decoded();
    await nextTurn();
    assert.ok(decoded() - before <= KEYS_PER_SLICE, `${decoded() - before} keys in one turn`);
  }
  const results = (await done).map((summary, i) => ({ ...summary, kvs: lists[i] }));
  assert.deepEqual(results, Array(3).fill(RangeResponse.decode(message)));
});

test("a stream has the keys of all its messages, and the rest from the last one", async () => {
  const messages = [page(2, 1), page(3, 9)].map((rangeResponse) => RangeStreamResponse.encode({ rangeResponse }));
  const revisions: number[] = [];
  const summary = await new ListDecoder().decode({ messages, isStream: true }, (kv) => revisions.push(kv.modRevision));
  assert.deepEqual(revisions, [0, 1, 0, 1, 2]);
  assert.deepEqual(summary, { header: page(3, 9).header, more: true, count: 4 });
});

test("a truncated response and an empty stream are errors", async () => {
  const truncated = { messages: [RangeResponse.encode(page(3)).subarray(0, 8)], isStream: false };
  for (const [list, message] of [
    [truncated, /^malformed response/],
    [{ messages: [], isStream: true }, /without a response/],
  ] as const) {
    const result = await new ListDecoder().decode(list, () => {});
    assert.ok(result instanceof GrpcError);
    assert.match(result.message, message);
  }
});
