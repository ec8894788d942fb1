/** The v2 API at its limits: requests, space, the history, waiters and slow clients. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { V2Event } from "../../../src/etcd/v2/model.ts";
import { V2Store } from "../../../src/etcd/v2/store.ts";
import { V2Waiters } from "../../../src/etcd/v2/waiters.ts";
import { V2Command } from "../../../src/proto/gen/v2pb.ts";
import { started } from "./support.ts";

function set(store: V2Store, key: string, value: Uint8Array = new Uint8Array(0)): V2Event {
  return store.apply(V2Command.create({ key: Buffer.from(key), value })) as V2Event;
}

test("a request at a limit is served, and one past it is refused with the cause", async () => {
  const { cluster, leader } = await started(1, { member: { requestMaxBytes: 8000 } });
  const cases: readonly (readonly [line: (n: number) => string, limit: number, code: number, cause: string])[] = [
    [(n) => `PUT /v2/keys/${"k".repeat(n - 1)}`, 4096, 209, "the key is longer than 4096 bytes"],
    [(n) => `POST /v2/keys/${"q".repeat(n - 22)}`, 4096, 209, "the key is longer than 4096 bytes"],
    [(n) => `PUT /v2/keys${"/d".repeat(n)}`, 128, 209, "the key is more than 128 levels deep"],
    [(n) => `POST /v2/keys${"/e".repeat(n - 1)}`, 128, 209, "the key is more than 128 levels deep"],
    [(n) => `PUT /v2/keys/t?ttl=${n}`, 9e9, 202, '"ttl" must be at most 9000000000'],
    [(n) => `PUT /v2/keys/p?${"a&".repeat(n - 1)}`, 1000, 210, "more than 1000 parameters"],
    [(n) => `PUT /v2/keys/v?value=${"v".repeat(1000 * n)}`, 7, 210, "etcdserver: request is too large"],
  ];
  for (const [line, limit, code, cause] of cases) {
    assert.equal((await cluster.send(leader, line(limit))).status, 201, cause);
    const { status, json } = await cluster.send(leader, line(limit + 1));
    assert.deepEqual([status, json.errorCode, json.cause], [400, code, cause]);
  }
  const huge = await cluster.send(leader, "PUT /v2/keys/v", "v".repeat(10 * 1024 ** 2 + 1));
  assert.equal(huge.json.cause, "http: POST too large");
});

test("a full tree refuses growth, including missing directories, and accepts everything else", async () => {
  const { cluster, leader } = await started(1, { treeMaxBytes: 2 * 515 });
  const statusOf = async (line: string) => (await cluster.send(leader, line.replace(" ", " /v2/keys"))).status;
  assert.equal(await statusOf("PUT /a/b/c"), 500);
  assert.deepEqual([await statusOf("PUT /a?value=1"), await statusOf("PUT /b?value=1")], [201, 201]);
  const { json } = await cluster.send(leader, "PUT /v2/keys/a?value=12");
  assert.equal(json.cause, "etcdserver: the v2 store is full (limit: 1030 bytes)");
  assert.deepEqual([await statusOf("POST /"), await statusOf("PUT /c?refresh=true&ttl=1&prevExist=false")], [500, 500]);
  for (const line of ["PUT /a?value=2", "PUT /a?refresh=true&ttl=9", "DELETE /a"])
    assert.equal(await statusOf(line), 200);
  assert.equal(await statusOf("PUT /c"), 201);
});

test("the event history, which nothing can free, does not count towards the quota", async () => {
  const { cluster, leader } = await started(1, { quotaBytes: 100_000 });
  for (let i = 0; i < 20; i++) {
    assert.ok((await cluster.send(leader, "PUT /v2/keys/a", `value=${"v".repeat(10_000)}`)).status < 300);
    await cluster.advance(200);
  }
  assert.ok(leader.member.store.sizeBytes > 300_000);
  assert.deepEqual([leader.member.alarms.raised, leader.member.v2.history.at(4)?.node.key], [[], "/a"]);
});

test("v2 nodes count towards the quota; under NOSPACE, they can still be refreshed, deleted and expired", async () => {
  const { cluster, leader } = await started(1, { quotaBytes: 10_000 });
  for (const key of ["a?ttl=1", "b"]) await cluster.send(leader, `PUT /v2/keys/${key}`, `value=${"v".repeat(6000)}`);
  await cluster.advance(200);
  const noSpace = "etcdserver: mvcc: database space exceeded";
  assert.equal((await cluster.send(leader, "PUT /v2/keys/c", `value=${"v".repeat(6000)}`)).json.cause, noSpace);
  assert.equal(leader.member.alarms.raised.length, 1);
  assert.equal((await cluster.send(leader, "PUT /v2/keys/small")).json.cause, noSpace);
  assert.equal((await cluster.send(leader, "PUT /v2/keys/b?refresh=true&ttl=9")).status, 200);
  assert.equal((await cluster.send(leader, "DELETE /v2/keys/b")).status, 200);
  await cluster.until(() => leader.member.v2.tree.bytes === 0, "the expiry");
});

test("the history keeps 1,000 events, or fewer if they exceed 64 MiB", () => {
  const store = new V2Store();
  for (let i = 0; i < 1500; i++) set(store, "/a");
  assert.equal(store.history.index - store.history.oldestIndex, 999);
  const value = Buffer.alloc(9 * 1024 ** 2);
  for (let i = 0; i < 5; i++) set(store, "/a", value);
  // Each of the last events holds the value and the previous one.
  assert.equal(store.history.index - store.history.oldestIndex, 2);
  assert.equal(store.history.at(store.history.oldestIndex - 1), null);
});

test("a wait ends rather than skip an event, if its client or its member falls behind the history", () => {
  for (const missed of [1000, 1001]) {
    const store = new V2Store();
    const waiters = new V2Waiters(store, () => true);
    const [slow, lagging] = [false, true].map((isReading) => {
      const client = { indexes: [] as number[], isEnded: false, isReading };
      const wait = waiters.add(
        { key: "/a", recursive: false, stream: true, fromIndex: 4, startIndex: 3 },
        {
          send: ({ node }) => client.indexes.push(node.modifiedIndex) > 0 && client.isReading,
          end: () => {
            client.isEnded = true;
          },
        },
      );
      return { client, wait };
    });
    assert.ok(slow !== undefined && lagging !== undefined);
    waiters.notify(set(store, "/a"), []);
    for (let i = 0; i < missed; i++) set(store, "/a");
    waiters.replaced();
    assert.deepEqual(slow.client.indexes, [4]);
    slow.client.isReading = true;
    slow.wait.resume();
    const expected = Array.from({ length: missed === 1000 ? 1001 : 1 }, (_, i) => 4 + i);
    for (const { client } of [slow, lagging])
      assert.deepEqual([client.indexes, client.isEnded], [expected, missed > 1000]);
  }
});

test("a stream replays the history and continues; a disconnect frees its place among 10,000 waiters", async () => {
  const { cluster, leader } = await started(1);
  for (const line of ["PUT /v2/keys/ab", "PUT /v2/keys/a?dir=true", "DELETE /v2/keys/a?dir=true", "PUT /v2/keys/ab"])
    await cluster.send(leader, line);
  const stream = await cluster.send(leader, "GET /v2/keys/ab?wait=true&stream=true&waitIndex=1");
  await cluster.send(leader, "DELETE /v2/keys/ab");
  assert.deepEqual(stream.events, ["set /ab", "set /ab", "delete /ab"]);
  const { waiters } = cluster.serve(leader).service;
  const request = { key: "/x", recursive: false, stream: false, fromIndex: 99, startIndex: 0 };
  while (waiters.size < 10_000) waiters.add(request, { send: () => true, end() {} });
  assert.equal((await cluster.send(leader, "GET /v2/keys/x?wait=true")).json.cause, "etcdserver: too many requests");
  stream.disconnect();
  assert.equal((await cluster.send(leader, "GET /v2/keys/x?wait=true")).status, 200);
});

test("a large listing is sorted and sent in slices, at the client's pace, as of the time of the request", async () => {
  const { cluster, leader } = await started(1);
  const keys = Array.from({ length: 5000 }, (_, i) => `/d/${(i * 7919) % 5000}`);
  // Bypass the log, which would take most of the test's time.
  for (const key of keys) set(leader.member.v2, key);
  leader.log.buffer.endUnloggedBatch();
  const listing = await cluster.responseTo(cluster.begin(leader, "GET /v2/keys?recursive=true&sorted=true"));
  listing.isReading = false;
  await cluster.advance(100);
  assert.ok(!listing.isEnded && listing.text.length > 0 && listing.text.length < 300_000);
  await cluster.send(leader, "DELETE /v2/keys/d?recursive=true");
  listing.read();
  await cluster.until(() => listing.isEnded, "the end of the listing");
  const listed = listing.json.node.nodes[0].nodes.map(({ key }: { key: string }) => key);
  assert.deepEqual(listed, keys.toSorted());
});
