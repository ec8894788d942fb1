/** Tests the load driver with worker threads against a small in-memory store, over real sockets. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Worker } from "node:worker_threads";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { LoadDriver } from "../../../src/harness/load/driver.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type { OperationRecord } from "../../../src/harness/model/history.ts";
import type { Phase } from "../../../src/harness/model/plan.ts";
import { eventually } from "../../support/etcd-server.ts";
import { checkOne } from "../checks/check-one.ts";
import { TinyServer } from "./tiny-server.ts";

/** A time that no test reaches: a busy host can stall for seconds. */
const LONG_MS = 120_000;
const open: Phase = {
  name: "open",
  loop: { kind: "open", ratePerSecond: 2000, arrivals: "poisson" },
  durationMs: 200,
  mix: { "get-linearizable": 3, put: 3, delete: 1, range: 1, "look-back": 1 },
  measured: true,
};
const endless: Phase = { ...open, name: "endless", loop: { kind: "closed", concurrency: 9 }, durationMs: LONG_MS };
const puts: Phase = { ...endless, name: "puts", mix: { put: 1 } };

async function start(t: TestContext, workers: number, phases: readonly Phase[]) {
  const server = new TinyServer();
  t.after(() => server.close());
  const [abort, events, threads] = [new AbortController(), [] as RunEvent[], [] as Worker[]];
  const onWorker = (worker: Worker): number => threads.push(worker);
  process.on("worker", onWorker);
  const driver = await LoadDriver.open({
    members: await Promise.all(["n1", "n2", "n3"].map(async (name) => ({ name, address: await server.listen() }))),
    plan: {
      keys: { prefix: "k/", count: 20, distribution: "uniform", valueBytes: 64 },
      clients: { connectionsPerMember: 1, deadlineMs: LONG_MS, watchersPerMember: 1, workers },
      phases,
    },
    workloads: [],
    network: nodeStreams,
    clock: nodeClock,
    originMs: nodeClock.monotonicMs(),
    prng: new Prng(42),
    signal: abort.signal,
    onEvent: (event) => events.push(event),
    leader: async () => "n2",
    openMs: LONG_MS,
  }).finally(() => process.off("worker", onWorker));
  t.after(() => driver.close());
  const operations = (phase?: string): OperationRecord[] =>
    [...driver.recorder.records()].flatMap((record) =>
      record.type === "operation" && (phase ?? record.phase) === record.phase ? [record] : [],
    );
  const verdict = (): string => checkOne("linearizable", { operations: operations() }).verdict;
  return { server, driver, abort, events, threads, operations, verdict };
}

function distinct<Value>(values: readonly Value[]): Value[] {
  return [...new Set(values)].sort();
}

test("workers send the plan's load into one ordered, linearizable history", async (t) => {
  const toLeader: Phase = { ...open, name: "leader", durationMs: 20, via: "leader" };
  const phases = [open, toLeader, endless];
  const { driver, abort, events, threads, operations, verdict } = await start(t, 2, phases);
  assert.equal(threads.length, 2);
  const { startNs } = await driver.runPhase(open);
  await driver.runPhase(toLeader);
  assert.ok(driver.newestChange > 1 && (await driver.watchersCaughtUp(LONG_MS)));
  await driver.finalReads(LONG_MS);

  await t.test("an open loop has the schedule that one thread has", async (one) => {
    const single = await start(one, 1, phases);
    assert.equal(single.threads.length, 0);
    await single.driver.runPhase(open);
    const schedule = (all: readonly OperationRecord[]): string[] => {
      const sorted = all.toSorted((a, b) => a.intendedNs - b.intendedNs);
      const firstNs = sorted[0]?.intendedNs as number;
      // A range is recorded under a key that depends on its response.
      return sorted.map(({ request, intendedNs }) =>
        [intendedNs - firstNs, request.kind, ("form" in request && request.form) || request.key].join(),
      );
    };
    assert.deepEqual(schedule(operations("open")), schedule(single.operations("open")));
    assert.ok(operations("open").every((sent) => startNs <= sent.intendedNs && sent.intendedNs <= sent.startNs));
  });

  await t.test("every worker has its own connection to every member", () => {
    const clients = (phase: string): string[] => distinct(operations(phase).map((one) => `${one.client}${one.member}`));
    assert.deepEqual(clients("open"), ["0n1", "1n2", "2n3", "3n1", "4n2", "5n3"]);
    assert.deepEqual(clients("leader"), ["1n2", "4n2"]);
  });

  await t.test("large puts are recognized on every thread, and an abort ends a closed loop", async () => {
    const run = driver.runPhase(endless);
    for (let sent = 0; sent < 4; sent++) await eventually(() => driver.putLarge(), "the earlier large puts have ended");
    const { ok } = driver.progress();
    await eventually(() => driver.progress().ok > ok + 200, "the workers read the large values");
    abort.abort();
    const { busy, stopNs } = await run;
    assert.ok(busy > 0 && busy <= 1 && operations().every((one) => one.startNs <= stopNs));
  });

  const all = operations();
  assert.deepEqual([driver.progress().ok, driver.progress().inFlight], [all.length, 0]);
  assert.ok(all.every(({ id, startNs }, i) => id === i && startNs >= (all[i - 1]?.startNs ?? 0)));
  assert.doesNotMatch(JSON.stringify([...driver.recorder.records()]), /not written by this run|unexpected/);
  assert.equal(verdict(), "valid");
  assert.deepEqual(distinct(events.map(({ kind }) => kind)), ["phase-ended", "phase-started"]);
});

test("a worker's crash ends the phase, and the writes that were in flight stay in the history", async (t) => {
  const { server, driver, events, threads, operations, verdict } = await start(t, 2, [open, puts]);
  await driver.runPhase(open);
  const { revision } = server;
  let release = (): void => {};
  server.gate = new Promise((resolve) => (release = resolve));
  const held = t.mock.method(server.gate, "then").mock;
  const run = driver.runPhase(puts);
  await eventually(() => held.callCount() === 9, "the server holds a put of every lane");
  void threads[1]?.terminate();
  await run;
  assert.ok(driver.hasCrashed && threads.every(({ threadId }) => threadId === -1));
  assert.deepEqual(
    events.flatMap((event) => (event.kind === "harness-broke" ? [event.reason] : [])),
    ["load worker 2 crashed: exit code 1"],
  );
  assert.deepEqual(
    operations("puts")
      .map(({ member, outcome }) => `${member} ${outcome.kind}`)
      .sort(),
    ["n1", "n2", "n3"].flatMap((member) => Array(3).fill(`${member} unknown`)),
  );
  release();
  await eventually(() => server.revision === revision + 9, "the abandoned puts take effect");
  await driver.finalReads(LONG_MS);
  assert.equal(verdict(), "valid");
});
