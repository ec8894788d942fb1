/** The workload `kubernetes` against a small server, with phases that the test ends. */

import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { type TestContext, test } from "node:test";
import { z } from "zod";
import { Prng } from "../../../../src/base/prng.ts";
import type { Clock } from "../../../../src/env/clock.ts";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../../src/env/node/streams.ts";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { LoadDriver } from "../../../../src/harness/load/driver.ts";
import type { WorkloadContext, WorkloadKind } from "../../../../src/harness/load/kind.ts";
import type { KubernetesPlan } from "../../../../src/harness/load/kinds/kubernetes/api-server.ts";
import { KUBERNETES } from "../../../../src/harness/load/kinds/kubernetes/kind.ts";
import { RELIST_PAUSE_MS } from "../../../../src/harness/load/kinds/kubernetes/relists.ts";
import type { WatchEnd } from "../../../../src/harness/load/watch.ts";
import { relistSpans } from "../../../../src/harness/metrics/intervals.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { LOAD_ENDED_REASON } from "../../../../src/harness/model/history.ts";
import { eventually } from "../../../support/etcd-server.ts";
import { TinyServer } from "../tiny-server.ts";

const LONG_MS = 60_000;
const SETTINGS = { apiServers: 1, pageKeys: 2, compactEveryMs: LONG_MS, keysPerLease: 100 };
const WITHOUT_RELIST_PAUSE: Clock = {
  ...nodeClock,
  after: (ms, action) => nodeClock.after(ms === RELIST_PAUSE_MS ? 0 : ms, action),
};

/** One API server. Its member has the first six keys, and the last once the API server has tried to compact. */
async function start(t: TestContext, count: number, settings: Partial<KubernetesPlan>, clock = WITHOUT_RELIST_PAUSE) {
  const server = new TinyServer();
  const contexts: WorkloadContext[] = [];
  const probe: WorkloadKind = {
    name: "probe",
    description: "Shows its context to the test.",
    settings: z.strictObject({}),
    async open(_, context) {
      contexts.push(context);
      return {};
    },
  };
  const interrupt = new AbortController();
  const driver = await LoadDriver.open({
    members: [{ name: "n1", address: await server.listen() }],
    plan: {
      keys: { prefix: "k/", count, distribution: "uniform", valueBytes: 16 },
      clients: { connectionsPerMember: 1, deadlineMs: LONG_MS, watchersPerMember: 0 },
      phases: ["first", "second", "third"].map((name) => ({ name, loop: { kind: "closed" }, durationMs: 1, mix: {} })),
      probe: {},
    },
    workloads: [probe],
    network: nodeStreams,
    clock: nodeClock,
    originMs: nodeClock.monotonicMs(),
    openMs: LONG_MS,
    prng: new Prng(1),
    signal: interrupt.signal,
    onEvent: () => {},
  });
  const context = contexts[0] as WorkloadContext;
  for (let key = 0; key < 6; key++) await context.client("n1").kv.put({ key: context.keys.text(key), value: "v" });
  const listeners: ((end: WatchEnd) => void)[] = [];
  const watcher = { open: true, listen: (listener: (end: WatchEnd) => void) => listeners.push(listener) };
  const events: RunEvent[] = [];
  const emitter = new EventEmitter();
  const workload = await KUBERNETES.open(
    { ...SETTINGS, ...settings },
    {
      ...context,
      clock,
      watchers: settings.relistAfterMs === undefined ? [] : [watcher],
      onEvent(event) {
        events.push(event);
        emitter.emit(event.kind);
      },
    },
  );
  t.after(async () => {
    workload.close?.();
    driver.close();
    await server.close();
  });
  /** Runs a phase until `isOver` holds for a range request, which the member then still answers. */
  const runUntil = async (phase: number, isOver: (key: string) => boolean): Promise<void> => {
    const ended = new AbortController();
    server.onRange = (request, response) => {
      if (isOver(Buffer.from(request.key).toString())) ended.abort();
      return response;
    };
    await workload.during?.(phase, ended.signal);
  };
  const cancelWatch = (): void => listeners[0]?.({ reason: "canceled: ", wasOpen: true, isCompacted: true });
  return { server, context, workload, events, emitter, runUntil, cancelWatch, interrupt };
}

test("a relist resumes in the next phase with its next page, at its first page's revision", async (t) => {
  const { context, workload, events, emitter, runUntil, cancelWatch } = await start(t, 7, { relistAfterMs: 0 });
  await runUntil(0, () => true);
  const earlier = context.recorder.lists().lists.length;
  cancelWatch();
  await runUntil(1, (key) => key === "k/0");
  await context.client("n1").kv.put({ key: "other", value: "v" });
  const third = new AbortController();
  const running = workload.during?.(2, third.signal);
  await once(emitter, "relist-ended");
  third.abort();
  await running;
  const [first, ...later] = context.recorder.lists().lists.slice(earlier);
  assert.ok(first?.outcome.kind === "ok");
  const { revision } = first.outcome;
  assert.deepEqual(
    later.map(({ request }) => [request.from, request.revision]),
    ["k/1\0", "k/3\0", "k/5\0"].map((from) => [from, revision]),
  );
  assert.deepEqual(
    events.map(({ atNs, ...event }) => event),
    [
      { kind: "relist-started", apiServers: 1 },
      { kind: "relist-ended", apiServers: 1, completed: 1 },
    ],
  );
});

test("a relist that the load cuts short ends with its last page, however late that is reported", async (t) => {
  const { context, workload, events, runUntil, cancelWatch } = await start(t, 7, { relistAfterMs: 0 });
  await runUntil(0, () => true);
  cancelWatch();
  await runUntil(1, (key) => key === "k/0");
  const loadEndNs = context.nowNs();
  await workload.finish?.();
  const [{ endNs }] = relistSpans(events, Number.POSITIVE_INFINITY);
  assert.ok(context.recorder.lists().lists.at(-1).endNs <= endNs && endNs <= loadEndNs);
});

for (const [keys, reported] of [
  [5000, 0],
  [5001, 1],
])
  test(`of a page, a whole list and a count of ${keys} keys without a response, ${reported} is reported`, async (t) => {
    const { server, workload, events } = await start(t, keys, { listEveryMs: LONG_MS });
    const ended = new AbortController();
    server.onRange = ({ countOnly }) => {
      if (countOnly) ended.abort();
      throw new GrpcError(StatusCode.DEADLINE_EXCEEDED, "context deadline exceeded");
    };
    await workload.during?.(0, ended.signal);
    assert.equal(events.filter(({ kind }) => kind === "list-unanswered").length, reported);
  });

test("paced lists keep their schedule on a slow store, and catch up after a stall", async (t) => {
  let nowMs = 0;
  const clock = { ...nodeClock, monotonicMs: () => nowMs };
  const { server, workload } = await start(t, 7, { listEveryMs: 1000, paceLists: true }, clock);
  const ended = new AbortController();
  t.after(() => ended.abort());
  const roundsMs = [1000, 3000, 0, 0, 400, 0];
  const startsMs: number[] = [];
  server.onRange = ({ countOnly }, response) => {
    if (!countOnly) return response;
    startsMs.push(nowMs);
    nowMs += roundsMs.shift() ?? 0;
    return response;
  };
  const running = workload.during?.(0, ended.signal);
  nowMs = 500;
  await eventually(() => startsMs.length >= 5, "five rounds");
  nowMs = 5500;
  await eventually(() => startsMs.length >= 6, "the sixth round");
  ended.abort();
  await running;
  assert.deepEqual(startsMs, [500, 1500, 4500, 4500, 4500, 5500]);
});

test("a store without RangeStream is listed in pages, not in one response", async (t) => {
  const { context, events, runUntil } = await start(t, 7, { relistAfterMs: 0, streamRelists: true });
  await runUntil(0, () => true);
  const { lists } = context.recorder.lists();
  assert.ok(lists.length >= 3 && lists.every(({ request }) => request.limit === 2 && !request.stream));
  assert.deepEqual(
    events.map(({ kind }) => kind),
    ["note"],
  );
});

/** Runs a phase until a periodic list has reached the member, which never responds. */
async function hangingList(t: TestContext, listDeadlineMs: number) {
  const started = await start(t, 7, { listEveryMs: 50, listDeadlineMs });
  const ended = new AbortController();
  started.server.onRange = () => new Promise(() => ended.abort());
  await started.workload.during?.(0, ended.signal);
  return started;
}

test("a list ends at its own deadline, and is reported", async (t) => {
  const { context, workload, events } = await hangingList(t, 200);
  await workload.finish?.();
  const { lists } = context.recorder.lists();
  assert.ok(lists.every(({ startNs, endNs }) => endNs - startNs < LONG_MS * 0.9e6));
  assert.ok(events.some((event) => event.kind === "lists-timed-out" && event.timeouts === event.lists));
});

test("neither the end of a phase nor an interrupt waits for a list's own deadline", async (t) => {
  const { context, workload, events, interrupt } = await hangingList(t, LONG_MS);
  assert.deepEqual(context.recorder.lists().lists, []);
  interrupt.abort();
  await workload.finish?.();
  assert.deepEqual(
    context.recorder.lists().lists.map(({ outcome }) => outcome.reason),
    ["cancelled: cancelled by the caller"],
  );
  assert.deepEqual(events, []);
});

test("with a list deadline, a new phase does not bring a compaction forward", async (t) => {
  for (const listDeadlineMs of [undefined, LONG_MS]) {
    const { server, runUntil, cancelWatch } = await start(t, 7, { relistAfterMs: 0, listDeadlineMs });
    await runUntil(0, () => true);
    cancelWatch();
    await runUntil(1, () => true);
    assert.equal(server.compacted > 0, listDeadlineMs === undefined);
  }
});

test("a list or a relist that the load ends between two pages is timed as unfinished", async (t) => {
  for (const settings of [{ listEveryMs: LONG_MS }, { relistAfterMs: 0 }]) {
    const { context, workload, runUntil, cancelWatch } = await start(t, 7, settings);
    await runUntil(0, () => true);
    context.recorder.takeTimings(Number.POSITIVE_INFINITY);
    cancelWatch();
    await runUntil(1, () => true);
    await workload.finish?.();
    const lists = context.recorder.timings.filter(({ subject }) => subject === "list");
    assert.deepEqual(
      lists.map(({ outcome }) => outcome.reason),
      [LOAD_ENDED_REASON],
    );
  }
});
