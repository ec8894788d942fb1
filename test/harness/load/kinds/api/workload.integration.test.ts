/** The `api` workload against one etcd-ts member: its records, its limit, interrupts, and what it leaves behind. */

import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import { Prng } from "../../../../../src/base/prng.ts";
import { nodeClock } from "../../../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../../../src/env/node/streams.ts";
import type { LimitOptions } from "../../../../../src/harness/history/limits.ts";
import { Recorder } from "../../../../../src/harness/history/recorder.ts";
import { readRecord } from "../../../../../src/harness/history/records.ts";
import { Keys } from "../../../../../src/harness/load/keys.ts";
import { API } from "../../../../../src/harness/load/kinds/api/kind.ts";
import { type DriverContext, Workloads } from "../../../../../src/harness/load/workloads.ts";
import type { RunEvent } from "../../../../../src/harness/model/events.ts";
import { eventually, freePorts, ServerProcess } from "../../../../support/etcd-server.ts";
import { Cleanups } from "../../../../support/owner.ts";

const cleanups = new Cleanups();
let port = 0;
before(async () => {
  [port] = (await freePorts(cleanups, 1)) as [number];
  const server = new ServerProcess(cleanups, { clientPort: port });
  server.start();
  await server.ready();
});
after(() => cleanups.run());

async function open(t: TestContext, prefix: string, options?: LimitOptions) {
  const names = { members: ["n1"], clients: [0], watchers: [], phases: [], keyText: String };
  const recorder = new Recorder(names, options);
  const [notes, interrupt, workloads] = [[] as string[], new AbortController(), new Workloads()];
  t.after(() => workloads.close());
  const context: Partial<DriverContext> = {
    members: [{ name: "n1", address: { host: "127.0.0.1", port } }],
    network: nodeStreams,
    clock: nodeClock,
    nowNs: () => Math.round(nodeClock.monotonicMs() * 1e6),
    prng: new Prng(1),
    deadlineMs: 60_000,
    signal: interrupt.signal,
    keys: new Keys({ prefix, count: 1 }),
    recorder,
    onEvent: (event: RunEvent) => notes.push(event.kind === "note" ? event.text : event.kind),
  };
  await workloads.open({ api: API.settings.parse({ ratePerSecond: 2000 }) }, [API], () => context as DriverContext);
  return { recorder, workloads, notes, interrupt };
}

test("at its end the workload revokes its leases and reads its keys; the file loses nothing", async (t) => {
  const ended = new AbortController();
  const options = { limits: { callBytes: 480_000 }, onLimit: () => ended.abort() };
  const { recorder, workloads, notes } = await open(t, "full/", options);
  await workloads.during(0, ended.signal);
  await workloads.finish();
  workloads.close();
  assert.match(notes.join("\n"), /^api: requests: \d+ ok, \d+ failed, 0 unknown; watches: \d+$/);
  const records = [...recorder.records()];
  assert.deepEqual(
    records.map((record) => readRecord(JSON.parse(JSON.stringify(record)))),
    records,
  );
  const { calls, leases, watchers, identities } = recorder.lists();
  for (const { outcome } of calls)
    if (outcome.kind !== "ok") assert.match(outcome.reason, /key not found|lease not found|future revision/);
  assert.deepEqual(
    [calls.at(-2)?.request, calls.at(-2)?.outcome.kind],
    [{ kind: "range", key: "~api/full/", rangeEnd: "~api/full0" }, "ok"],
  );
  const leasesWith = (has: (record: (typeof leases)[number]) => boolean) =>
    new Set(leases.filter(has).map(({ lease }) => lease));
  assert.deepEqual(
    leasesWith(({ action, outcome }) => action === "revoke" || (outcome.kind === "ok" && outcome.ttlSeconds < 0)),
    leasesWith(({ action }) => action === "grant"),
  );
  const ids = (what: string): number[] => watchers.flatMap((one) => (one.what === what ? [one.watcher] : [])).sort();
  assert.deepEqual([ids("closed"), ids("unexpected"), identities.length], [ids("opened"), [], 1]);
  assert.ok(ids("opened").length > 1 && calls.every(({ client }) => client >= 1));
});

test("an interrupt leaves no call unrecorded, and the cleanup empties the prefix unseen by any watch", async (t) => {
  const { recorder, workloads, interrupt } = await open(t, "cut/");
  const running = workloads.during(0, new AbortController().signal);
  await eventually(() => recorder.watchEvents.length > 20, "events");
  interrupt.abort();
  await running;
  assert.ok(recorder.reserved.every(({ record }) => record !== null));
  await assert.rejects(open(t, "cut/"), /keys already exist under ~api\/cut\//);
  const cleaning = workloads.cleanUp();
  const events = recorder.watchEvents.length;
  assert.deepEqual(await cleaning, []);
  await open(t, "cut/");
  assert.equal(recorder.watchEvents.length, events);
});

test("time-to-live requests record the lease's keys, in a form that the file keeps", async (t) => {
  const { recorder, workloads, interrupt } = await open(t, "keys/");
  const running = workloads.during(0, new AbortController().signal);
  const listed = () => recorder.leases.find(({ outcome }) => outcome.kind === "ok" && outcome.keys?.length);
  await eventually(() => listed() !== undefined, "a lease with keys");
  interrupt.abort();
  await running;
  assert.match(JSON.stringify(listed()), /"time-to-live".*"keys":\["~api\/keys\//);
  assert.deepEqual(readRecord(JSON.parse(JSON.stringify(listed()))), listed());
});
