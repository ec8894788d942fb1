/** The simulated API servers: when they list again, and how their lists are decoded. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { type Backoff, newBackoff } from "../../../../src/harness/load/kinds/kubernetes/backoff.ts";
import { ListClient, UNDECODED_MAX_BYTES } from "../../../../src/harness/load/kinds/kubernetes/list-client.ts";
import {
  DecodingTurns,
  KEYS_PER_SLICE,
  ListDecoder,
} from "../../../../src/harness/load/kinds/kubernetes/list-decoder.ts";
import { RELIST_PAUSE_MS, type RelistResult, Relists } from "../../../../src/harness/load/kinds/kubernetes/relists.ts";
import type { WatchEnd } from "../../../../src/harness/load/watch.ts";
import { isTimeout } from "../../../../src/harness/model/etcd-errors.ts";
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

/** Two API servers with a back-off and a list deadline, whose lists end when the test says so. */
async function storm(backoff: Backoff) {
  const clock = new ManualClock();
  const listers = [true, false].map((open) => {
    const lists: ((result: RelistResult) => void)[] = [];
    const listen = (listener: (end: WatchEnd) => void) =>
      listener({ reason: NO_LEADER, wasOpen: true, isCompacted: false });
    return { lists, backoff, watcher: { open, listen }, relist: () => new Promise((end) => lists.push(end)) };
  });
  const ends: object[] = [];
  const relists = new Relists(listers, {
    relistAfterMs: 0,
    outlastsPhases: true,
    clock,
    nowNs: () => clock.nowMs * 1e6,
    onEvent: ({ kind, atNs, ...facts }) => void (kind === "relist-ended" && ends.push(facts)),
  });
  const pass = async (ms: number): Promise<void> => {
    await nextTurn();
    for (let passedMs = 0; passedMs < ms; passedMs += STEP_MS) {
      clock.advance(STEP_MS);
      await nextTurn();
    }
  };
  const phase = new AbortController();
  const running = relists.run(phase.signal);
  const endPhase = (): Promise<void> => {
    phase.abort();
    return running;
  };
  await pass(RELIST_PAUSE_MS);
  return { relists, first: listers[0], late: listers[1], ends, pass, endPhase };
}

test("with a back-off, an API server joins a storm and retries while another still lists", async () => {
  const { first, late, ends, pass } = await storm(() => 500);
  late.watcher.open = true;
  await pass(STEP_MS);
  late.lists[0]("failed");
  await pass(500 - STEP_MS);
  assert.equal(late.lists.length, 1);
  await pass(STEP_MS);
  late.lists[1]("completed");
  first.lists[0]("completed");
  await pass(SETTLED_MS);
  assert.deepEqual(ends, [{ apiServers: 1, laterLists: 2, completed: 2 }]);
});

test("an API server whose member is gone does not keep a storm open, and lists when it is back", async () => {
  const { first, ends, pass } = await storm(() => 500);
  first.watcher.open = false;
  first.lists[0]("failed");
  await pass(500);
  assert.deepEqual(ends, [{ apiServers: 1, completed: 0 }]);
  first.watcher.open = true;
  await pass(SETTLED_MS);
  assert.equal(first.lists.length, 2);
});

test("a list with its own deadline holds up no phase, and completes only if another phase follows", async () => {
  for (const isLast of [false, true]) {
    const { relists, first, ends, pass, endPhase } = await storm(() => 500);
    await endPhase();
    first.lists[0]("completed");
    await pass(STEP_MS);
    if (isLast) relists.endStorm();
    else void relists.run(new AbortController().signal);
    const expected = isLast ? { completed: 0, stoppedNs: RELIST_PAUSE_MS * 1e6 } : { completed: 1 };
    assert.deepEqual(ends, [{ apiServers: 1, ...expected }]);
  }
});

test("client-go's back-off doubles up to its cap and starts over after two minutes, unlike kube-apiserver's", () => {
  const failuresMs = [0, 1, 2, 3, 4, 5, 6, 120_000, 120_001];
  const bases = [800, 1600, 3200, 6400, 12_800, 25_600, 30_000, 30_000, 800];
  assert.deepEqual(
    failuresMs.map(newBackoff("client-go", { float: () => 0.5 })),
    bases.map((ms) => 1.5 * ms),
  );
  assert.deepEqual(failuresMs.map(newBackoff("kube-apiserver", { float: () => 0.5 })), Array(9).fill(1000));
});

function decode(
  { messages, isStream }: { readonly messages: readonly Uint8Array[]; readonly isStream: boolean },
  onKey: (kv: KeyValue) => void,
  turns = new DecodingTurns(),
) {
  const decoder = new ListDecoder(turns, isStream, onKey);
  for (const message of messages) void decoder.add(message);
  return decoder.end();
}

function page(keys: number, revision = 7): RangeResponse {
  const kvs = Array.from({ length: keys }, (_, i) => KeyValue.create({ key: Buffer.from(`k${i}`), modRevision: i }));
  return RangeResponse.create({ header: ResponseHeader.create({ revision }), kvs, more: true, count: keys + 1 });
}

test("lists that are decoded at the same time share the turns of the event loop, and lose no key", async () => {
  const message = RangeResponse.encode(page(10 * KEYS_PER_SLICE));
  const turns = new DecodingTurns();
  const lists: KeyValue[][] = [[], [], []];
  const decoded = (): number => lists.reduce((sum, { length }) => sum + length, 0);
  const done = Promise.all(
    lists.map((kvs) => decode({ messages: [message], isStream: false }, (kv) => kvs.push(kv), turns)),
  );
  await Promise.resolve();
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
  const summary = await decode({ messages, isStream: true }, (kv) => revisions.push(kv.modRevision));
  assert.deepEqual(revisions, [0, 1, 0, 1, 2]);
  assert.deepEqual(summary, { header: page(3, 9).header, more: true, count: 4 });
});

test("a truncated response and an empty stream are errors", async () => {
  const chunk = RangeStreamResponse.encode({ rangeResponse: page(3) });
  const truncated = { messages: [RangeResponse.encode(page(3)).subarray(0, 8)], isStream: false };
  for (const [list, message] of [
    [truncated, /^malformed response/],
    [{ messages: [chunk.subarray(0, 8), chunk], isStream: true }, /^malformed response/],
    [{ messages: [], isStream: true }, /without a response/],
  ] as const) {
    const result = await decode(list, () => {});
    assert.ok(result instanceof GrpcError);
    assert.match(result.message, message);
  }
});

test("a stream is decoded before it ends, and is paused while too much of it waits", async () => {
  let decoded = 0;
  let isPaused = false;
  let handler: { message(chunk: Uint8Array): void };
  const stream = {
    send() {},
    end() {},
    pause() {
      isPaused = true;
    },
    resume() {
      isPaused = false;
    },
  };
  const connection = {
    stream(_method, _options, given) {
      handler = given;
      return stream;
    },
  };
  const client = new ListClient({
    nowNs: () => 0,
    keys: { rangeEnd: () => Buffer.from("l") },
    listedKeys: { add: () => decoded++ },
    turns: new DecodingTurns(),
  });
  void client.stream(connection, { from: "k", limit: 0, revision: 0, countOnly: false });
  const kvs = [KeyValue.create({ value: new Uint8Array(UNDECODED_MAX_BYTES / 2) })];
  const chunk = RangeStreamResponse.encode({ rangeResponse: RangeResponse.create({ kvs }) });
  handler.message(chunk);
  assert.equal(isPaused, false);
  handler.message(chunk);
  assert.equal(isPaused, true);
  await nextTurn();
  assert.deepEqual({ decoded, isPaused }, { decoded: 2, isPaused: false });
});

test("a stream is timed to its end, and as a timeout if the member gives up at the deadline", async () => {
  const givenUp = new GrpcError(StatusCode.CANCELLED, "context canceled");
  for (const [endMs, error, timeouts] of [
    [99, null, 0],
    [50, givenUp, 0],
    [99, givenUp, 1],
  ]) {
    let nowMs = 0;
    const stream = (_method, _options, { message, closed }) => ({
      send: () => message(RangeStreamResponse.encode({ rangeResponse: page(0) })),
      resume() {},
      end() {
        nowMs = endMs;
        closed(error);
      },
    });
    const tally = { timeouts: 0 };
    const client = new ListClient({
      nowNs: () => nowMs * 1e6,
      listDeadlineMs: 100,
      keys: { rangeEnd: () => Buffer.from("l") },
      recorder: { list: async (_arrived, decoded) => (await decoded()).outcome, identity() {} },
      tally,
    });
    const timed = [];
    await client.stream({ stream }, { from: "k", limit: 0 }, { add: (request) => timed.push(request) });
    const [{ startNs, endNs, outcome }] = timed;
    assert.equal(endNs - startNs, endMs * 1e6);
    assert.equal(tally.timeouts, timeouts);
    assert.equal(isTimeout(outcome.reason ?? ""), timeouts > 0);
  }
});
