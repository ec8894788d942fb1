/** The `api` workload against one etcd-ts member: its records, its limit, interrupts, and what it leaves behind. */

import assert from "node:assert/strict";
import { after, before, type TestContext, test } from "node:test";
import { Prng } from "../../../../../src/base/prng.ts";
import { nodeClock } from "../../../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../../../src/env/node/streams.ts";
import { Findings } from "../../../../../src/harness/checks/findings.ts";
import { checkAttempts, NO_ATTEMPTS } from "../../../../../src/harness/checks/permissions/attempts.ts";
import { makeLogins } from "../../../../../src/harness/cluster/credentials.ts";
import { enableAuth } from "../../../../../src/harness/cluster/enable-auth.ts";
import type { LimitOptions } from "../../../../../src/harness/history/limits.ts";
import { Recorder } from "../../../../../src/harness/history/recorder.ts";
import { readRecord } from "../../../../../src/harness/history/records.ts";
import { Keys } from "../../../../../src/harness/load/keys.ts";
import { API } from "../../../../../src/harness/load/kinds/api/kind.ts";
import { REQUESTS_BY_RPC } from "../../../../../src/harness/load/kinds/api/permissions/rpcs.ts";
import { type DriverContext, Workloads } from "../../../../../src/harness/load/workloads.ts";
import type { RunEvent } from "../../../../../src/harness/model/events.ts";
import type { PermissionsEntry } from "../../../../../src/harness/model/permissions.ts";
import { eventually, freePorts, ServerProcess } from "../../../../support/etcd-server.ts";
import { Cleanups } from "../../../../support/owner.ts";

const nowNs = (): number => Math.round(nodeClock.monotonicMs() * 1e6);
const cleanups = new Cleanups();
let port = 0;
before(async () => {
  [port] = (await freePorts(cleanups, 1)) as [number];
  const server = new ServerProcess(cleanups, { clientPort: port });
  server.start();
  await server.ready();
});
after(() => cleanups.run());

async function open(
  t: TestContext,
  prefix: string,
  options?: LimitOptions,
  settings: object = {},
  given: Partial<DriverContext> = {},
) {
  const names = { members: ["n1"], clients: [0], watchers: [], phases: [], keyText: String };
  const recorder = new Recorder(names, options);
  const [notes, interrupt, workloads] = [[] as string[], new AbortController(), new Workloads()];
  t.after(() => workloads.close());
  const context: Partial<DriverContext> = {
    members: [{ name: "n1", address: { host: "127.0.0.1", port } }],
    network: nodeStreams,
    clock: nodeClock,
    nowNs,
    prng: new Prng(1),
    deadlineMs: 60_000,
    signal: interrupt.signal,
    keys: new Keys({ prefix, count: 1 }),
    recorder,
    onEvent: (event: RunEvent) => notes.push(event.kind === "note" ? event.text : event.kind),
    record: (name, data, startNs = nowNs()) => void recorder.custom(name, data, startNs, nowNs()),
    ...given,
  };
  await workloads.open(
    { api: API.settings.parse({ ratePerSecond: 2000, ...settings }) },
    [API],
    () => context as DriverContext,
  );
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

test("edge values reach the store, and the file keeps them", async (t) => {
  const settings = { edgeValues: true, mix: { put: 1, query: 3, historical: 3, txn: 3 } };
  const { recorder, workloads, interrupt } = await open(t, "edges/", undefined, settings);
  const running = workloads.during(0, new AbortController().signal);
  const edges = [
    /"limit":-1/,
    /"limit":9007199254740991/,
    /"revision":-1/,
    /"operand":-1/,
    /"key":("[^"]+"),"rangeEnd":\1/,
  ];
  const served = () => recorder.lists().calls.filter(({ outcome }) => outcome.kind === "ok");
  const hasAll = (text: string) => edges.every((edge) => edge.test(text));
  await eventually(() => hasAll(JSON.stringify(served().map(({ request }) => request))), "every edge value");
  interrupt.abort();
  await running;
  for (const record of served()) assert.deepEqual(readRecord(JSON.parse(JSON.stringify(record))), record);
});

// This test comes last, because it turns authentication on.
test("etcd-ts serves and denies what the model predicts, while rights change and for every RPC", async (t) => {
  const logins = makeLogins(1);
  await enableAuth({ members: [{ directClientEndpoint: `http://127.0.0.1:${port}` }] } as never, logins, new Prng(1));
  const users = { login: logins.clients[0], operator: logins.operator };
  const settings = { ratePerSecond: 1, permissions: "changing" };
  const { recorder, workloads } = await open(t, "rights/", undefined, settings, users);
  const phase = new AbortController();
  const running = workloads.during(0, phase.signal);
  const findings = new Findings();
  await eventually(() => {
    const { rights, served, denied } = checkAttempts(recorder.lists().custom, NO_ATTEMPTS, 0, findings);
    return findings.total > 0 || (rights.length > 5 && served > 10 && denied > 30);
  }, "attempts and a withdrawal");
  phase.abort();
  await running;
  await workloads.finish();
  const { unanswered, refused } = checkAttempts(recorder.lists().custom, NO_ATTEMPTS, 0, findings);
  assert.deepEqual([findings.foremost(), unanswered, refused], [[], undefined, undefined]);

  // The member's own counters show that each request of the table is sent with the RPC that it is listed under.
  const metrics = await (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
  const attempts = recorder.lists().custom.map(({ data }) => data as PermissionsEntry);
  for (const [service, methods] of Object.entries(REQUESTS_BY_RPC)) {
    for (const [method, kinds] of Object.entries<readonly string[]>(methods)) {
      const started = `^grpc_server_started_total\\{grpc_method="${method}",grpc_service="[\\w.]+\\.${service}".* [1-9]`;
      assert.ok(new RegExp(started, "m").test(metrics), `${service}.${method}`);
      for (const kind of kinds) {
        const callers = attempts.flatMap((one) =>
          one.kind === "attempt" && one.request.kind === kind ? one.caller : [],
        );
        assert.equal(new Set(callers).size, 2, kind);
      }
    }
  }
});
