/** Every method of the client library refuses an unknown option, before it sends anything. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Etcd, EtcdClient } from "../../src/client/node.ts";
import { compare, op } from "../../src/client/txn.ts";
import { LogicalCluster } from "./logical-cluster.ts";

const WATCH_HANDLER = { events() {}, closed() {} };
const LEADER = { name: "e", key: "e/1", rev: 1, lease: 1n };
const nothing = (): void => {};

/**
 * The arguments that precede a method's options, by its name or by `OBJECT.name`. The test finds the methods by
 * reflection, so a new one fails until it has a row here and refuses unknown options.
 */
const ARGUMENTS: readonly (readonly [names: string, ...values: unknown[]])[] = [
  ["close release resign requestProgress etcd.watch session enable disable status users roles hash defragment"],
  ["lease.list"],
  ["get entry list delete deletePrefix namespace mirror discover leader observe acquire tryAcquire unlock", "k"],
  ["deleteUser user addRole deleteRole role proclaim", "k"],
  ["put campaign register changePassword grantRole revokeRole", "k", "v"],
  ["transact onChange snapshot", nothing],
  ["session.lock", "k", nothing],
  ["range deleteRange txn compact kv.put op.put grant timeToLive memberList memberAdd addUser", {}],
  ["grantPermission revokePermission hashKv alarm downgrade", {}],
  ["revoke keepAliveOnce memberRemove memberPromote moveLeader", 1n],
  ["rangeStream", {}, nothing],
  ["memberUpdate", 1n, []],
  ["keepAlive", 1n, { lost() {} }],
  ["watch.watch", {}, WATCH_HANDLER],
  ["locks.lock", "k", 1n],
  ["elections.campaign", "k", 1n, "v"],
  ["elections.proclaim", LEADER, "v"],
  ["elections.resign", LEADER],
  ["elections.observe", "k", { leader() {}, closed() {} }],
  ["guard", null],
  ["compare", "k", { version: 0 }],
];

/** The methods of iterators and of `Map`, whose arguments JavaScript defines, and those that are not published. */
const EXEMPT =
  /^(\w+\.(constructor|next|return)|(mirror|service)\.(set|delete|clear|start)|tx\.commit|watch\.watchOverlapping|(watcher|observer)\.(closeOn|push|dropUnread|fail|drained|stop))$/;

function methodsOf(object: object): string[] {
  if (object === Object.prototype || object === Map.prototype) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(object));
  const names = own.filter(([, { value }]) => typeof value === "function").map(([name]) => name);
  return [...new Set([...names, ...methodsOf(Object.getPrototypeOf(object))])];
}

function argumentsOf(path: string): unknown[] {
  const rowOf = (name: string) => ARGUMENTS.find(([names]) => names.split(" ").includes(name));
  const [, ...values] = rowOf(path) ?? rowOf(path.replace(/.*\./, "")) ?? assert.fail(`${path} has no row`);
  return values;
}

test("every method refuses an unknown option, and sends nothing", async () => {
  const cluster = await LogicalCluster.start(1);
  let sent = 0;
  const counting = (_: unknown, next: () => Promise<unknown>): unknown => {
    sent++;
    return next();
  };
  const { etcd } = cluster.connect({ interceptors: [counting] });
  const session = await cluster.run(etcd.session());
  const { queues, ...services } = etcd.client;
  const objects = {
    ...services,
    etcd,
    client: etcd.client,
    session,
    lock: await cluster.run(session.acquire("l")),
    leadership: await cluster.run(session.campaign("e", "v")),
    held: await cluster.run(session.register("s", "a")),
    mirror: await cluster.run(etcd.mirror("m")),
    service: await cluster.run(etcd.discover("s")),
    watcher: etcd.watch({ key: "w" }),
    observer: etcd.observe("e"),
    op,
    builders: { compare },
  };
  await cluster.advance(100);
  const sentBefore = sent;
  const refused: string[] = [];
  const checking = etcd.transact(async (tx) => {
    for (const [owner, object] of Object.entries({ ...objects, tx }))
      for (const name of methodsOf(object)) {
        const path = `${owner}.${name}`;
        if (EXEMPT.test(path)) continue;
        const values = [...argumentsOf(path), { bogus: 1 }];
        const refusal = { name: "TypeError", message: /^[^\n]+: unknown option "bogus": [^\n]+$/ };
        await assert.rejects(async () => object[name](...values), refusal, path);
        refused.push(path);
      }
  });
  await cluster.run(checking);
  assert.equal(sent, sentBefore);
  assert.ok(refused.length > 90, refused.join());
  assert.equal(objects.lock.signal.aborted, false);
  await cluster.run(etcd.close());
});

test("the error names the option and the accepted ones, also in nested options and in handlers", async () => {
  const cluster = await LogicalCluster.start(1);
  const { etcd, network } = cluster.connect();
  const { kv, lease, watch, elections } = etcd.client;
  const endpoints = ["127.0.0.1:1"];
  const cases: readonly (readonly [() => unknown, string | RegExp])[] = [
    [
      () => etcd.session({ ttlSeconds: 5 }),
      'session: unknown option "ttlSeconds": the options are ttl, timeoutMs, signal',
    ],
    [
      () => etcd.transact((tx) => tx.put("k", "v", { leaseId: 1n })),
      'tx.put: unknown option "leaseId": the only option is lease',
    ],
    [
      () => etcd.transact((tx) => tx.put("k", "v", { ttl: 1 })),
      /"ttl" \(a transaction cannot grant a lease\): the only/,
    ],
    [
      () => etcd.transact((tx) => tx.delete("k", { prefix: true })),
      'tx.delete: unknown option "prefix": no options are accepted in that position',
    ],
    [
      () => etcd.put("k", "v", { tll: 5 }),
      'put: unknown option "tll" (did you mean ttl?): the options are lease, ttl, timeoutMs, signal',
    ],
    [() => etcd.put("k", "v", { serializable: true }), /^put: unknown option "serializable"/],
    [() => etcd.get("k", { limit: 1 }), /^get: unknown option "limit"/],
    [() => etcd.delete("k", { createRevision: 1, modRevision: 1, version: 1 }), /^delete: unknown option/],
    [() => etcd.deletePrefix("k", { limit: 1 }), /^deletePrefix: unknown option "limit"/],
    [() => etcd.watch({ key: "k", startRevision: 2 }), /^watch: unknown option "startRevision"/],
    [() => etcd.watch({ key: "k" }, { previous: true }), /^watch: unknown option "previous": no options/],
    [() => etcd.session(5), "session: the options must be an object (got Number)"],
    [() => etcd.put("k", "v", 1n), "put: the options must be an object (got BigInt)"],
    [() => etcd.get("k", AbortSignal.abort()), /^get: unknown option "aborted"/],
    [() => kv.range({}, { timeout: 1 }), /Range: unknown option "timeout" .*: the options are timeoutMs, signal$/],
    [() => kv.rangeStream({}, nothing, { signal: AbortSignal.abort() }), /"signal": the only option is timeoutMs$/],
    [
      () => watch.watch({}, { ...WATCH_HANDLER, error() {} }),
      'watch: unknown callback "error": the callbacks are created, events, progress, closed',
    ],
    [() => lease.keepAlive(1n, { lost() {}, renew() {} }), /unknown callback "renew" \(did you mean renewed\?\)/],
    [() => elections.observe("e", nothing), "observe: the handler must be an object (got Function)"],
    [
      () => new Etcd({ endpoints, ssl: {} }),
      /^Etcd: unknown option "ssl".*: the options are endpoints, .*, messageLimits$/,
    ],
    [() => new Etcd({ endpoints }, { tls: {} }), /^Etcd: unknown option "tls": no options/],
    [
      () => new Etcd({ endpoints, tls: { cacert: "" } }),
      /^Etcd: tls: unknown option "cacert".*: the options are ca, cert, key$/,
    ],
    [
      () => new EtcdClient({ endpoints, user: { name: "u", password: "secret" } }),
      'EtcdClient: user: unknown option "name": the options are username, password, token',
    ],
    [
      () => new EtcdClient({ endpoints, messageLimits: { send: 1 } }),
      /^EtcdClient: messageLimits: unknown option "send"/,
    ],
  ];
  for (const [call, message] of cases) await assert.rejects(async () => call(), { name: "TypeError", message });
  assert.deepEqual(network.connected, []);
});

test("undefined options, the extra arguments of map, and the members of a handler's class are accepted", async () => {
  const cluster = await LogicalCluster.start(1);
  const { etcd } = cluster.connect();
  await cluster.run(etcd.put("k", "v", { ttl: 5, timeoutMs: 1000, limit: undefined }));
  assert.deepEqual([{ key: "k" }].map(op.range), [op.range({ key: "k" })]);
  class Counter {
    count = 0;
    events(): void {
      this.count++;
    }
    closed(): void {}
  }
  const counter = new Counter();
  etcd.client.watch.watch({ key: "k", startRevision: 1 }, counter);
  await cluster.until(() => counter.count === 1, "the event");
  await cluster.run(etcd.close(new Event("abort")));
  await new Etcd({ endpoints: ["127.0.0.1:1"], tls: "", user: undefined }).close();
});
