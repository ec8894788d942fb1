/** The application API's keys, watches, mirrors and transactions, against real members in logical time. */
import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { OutcomeUnknown, TransactionConflict } from "../../src/client/app/errors.ts";
import type { MirrorChange } from "../../src/client/app/mirror.ts";
import type { Transaction } from "../../src/client/app/transaction.ts";
import { WatchError } from "../../src/client/errors.ts";
import { op } from "../../src/client/txn.ts";
import { StatusCode } from "../../src/grpc/status.ts";
import { slowTest } from "../support/effort.ts";
import { LogicalCluster } from "./logical-cluster.ts";
import { track } from "./logical-network.ts";

const increment = async (tx: Transaction): Promise<void> => tx.put("n", String(Number(await tx.get("n")) + 1));

slowTest("keys as strings and bytes, in namespaces, at revisions and with a TTL", async () => {
  const cluster = await LogicalCluster.start(1);
  const { etcd } = cluster.connect();
  const story = async (): Promise<void> => {
    assert.equal(await etcd.get("a"), null);
    const revision = await etcd.put("a", "\ufeffgrüß");
    await etcd.put("a", "");
    assert.deepEqual([await etcd.get("a"), await etcd.get("a", { revision })], ["", "\ufeffgrüß"]);
    const binary = Uint8Array.of(0xff, 0, 0xfe);
    const inner = etcd.namespace("t/").namespace(Uint8Array.of(0xff));
    await inner.put(binary, binary);
    await etcd.put("t0", "outside");
    const [entry, ...others] = await inner.bytes.list("");
    assert.deepEqual([entry?.keyBytes, entry?.value, others], [binary, binary, []]);
    assert.deepEqual(await etcd.bytes.get(Buffer.concat([Buffer.from("t/"), Uint8Array.of(0xff), binary])), binary);
    assert.equal(await inner.deletePrefix(""), 1);
    assert.deepEqual([await etcd.delete("a"), await etcd.delete("a")], [true, false]);
    await etcd.put("brief", "v", { ttl: 2 });
    assert.deepEqual(
      (await etcd.list("")).map(({ key }) => key),
      ["brief", "t0"],
    );
    await cluster.sleep(3000);
    assert.equal(await etcd.get("brief"), null);
  };
  await cluster.run(story());
});

slowTest("an invalid argument is a TypeError that names it, and nothing is sent", async () => {
  const cluster = await LogicalCluster.start(1);
  const { etcd, network } = cluster.connect();
  const wrong = (value: unknown): never => value as never;
  const cases: readonly (readonly [() => unknown, string])[] = [
    [() => etcd.put("k", wrong(1)), "put: value must be a string or a Uint8Array (got Number)"],
    [() => etcd.namespace("n/").get(""), "get: key must not be empty"],
    [() => etcd.put("k", "v", { ttl: 1, lease: 1n }), "put: give either a lease or a ttl"],
    [() => etcd.deletePrefix(""), "deletePrefix: prefix must not be empty"],
    [() => etcd.list("", { limit: 0 }), "list: limit must be a positive integer"],
    [() => etcd.watch(wrong("k")), "watch: give either a key or a prefix"],
    [() => etcd.watch({ key: "k", fromRevision: -1 }), "watch: fromRevision must be a revision"],
    [() => etcd.session({ ttl: 0.5 }), "session: ttl must be a positive number of whole seconds"],
    [() => etcd.transact(increment, { attempts: 0 }), "transact: attempts must be at least 1"],
    [() => cluster.connect({ interceptors: [wrong({})] }), "interceptors must be an array of functions"],
    [
      () => cluster.connect({ user: { token: "t\n" } }),
      "the token must be printable ASCII, without surrounding whitespace",
    ],
  ];
  for (const [call, message] of cases) await assert.rejects(async () => call(), { name: "TypeError", message });
  assert.deepEqual(network.connected, []);
});

slowTest("a long list is read in pages at one revision, and starts again after a compaction", async () => {
  const cluster = await LogicalCluster.start(1);
  const writer = cluster.connect().etcd;
  const keys = Array.from({ length: 100 }, (_, i) => `k/${String(i).padStart(2, "0")}`);
  const fill = (value: string): Promise<unknown> =>
    writer.client.kv.txn({ success: keys.map((key) => op.put({ key, value })) });
  let betweenPages = async (): Promise<unknown> => null;
  let pages = 0;
  const { etcd } = cluster.connect({
    interceptors: [async (_, next) => (++pages === 2 ? betweenPages().then(next) : next())],
  });
  const values = async (): Promise<unknown> => {
    pages = 0;
    const entries = await cluster.run(etcd.list("k/"));
    assert.deepEqual(
      entries.map(({ key }) => key),
      keys,
    );
    return [...new Set(entries.map(({ value }) => value))];
  };
  await cluster.run(fill("old"));
  betweenPages = () => fill("new");
  assert.deepEqual(await values(), ["old"]);
  betweenPages = async () =>
    fill("newest").then(async () => writer.client.kv.compact({ revision: await writer.put("x", "") }));
  assert.deepEqual(await values(), ["newest"]);
  assert.equal((await cluster.run(etcd.list("k/", { limit: 40 }))).length, 40);
});

slowTest("an abort rejects with its reason, unless the write was sent: then its outcome is unknown", async () => {
  const cluster = await LogicalCluster.start(1);
  const { etcd, network } = cluster.connect();
  const reason = new Error("stop");
  await assert.rejects(etcd.put("k", "v", { signal: AbortSignal.abort(reason) }), reason);
  const connecting = new AbortController();
  const unsent = etcd.put("k", "v", { signal: connecting.signal });
  connecting.abort(reason);
  await assert.rejects(unsent, reason);
  assert.equal(await cluster.run(etcd.get("k")), null);

  const controller = new AbortController();
  const { signal } = controller;
  await cluster.run(etcd.get("k", { signal }));
  assert.equal(getEventListeners(signal, "abort").length, 0);
  network.hold(["n1"], ["responses"]);
  const reads = Array.from({ length: 20 }, () => etcd.get("k", { signal }));
  const sent = etcd.put("k", "v", { signal });
  assert.equal(getEventListeners(signal, "abort").length, 1);
  await cluster.advance(50);
  controller.abort(reason);
  await Promise.all([
    assert.rejects(sent, { name: "OutcomeUnknown", cause: reason }),
    ...reads.map((read) => assert.rejects(read, reason)),
  ]);
  network.release();
  assert.equal(await cluster.run(etcd.get("k")), "v");
  await assert.rejects(cluster.run(etcd.put("k", "v", { lease: 7n })), {
    name: "GrpcError",
    code: StatusCode.NOT_FOUND,
  });
});

slowTest("a watch reports changes within its namespace, and ends quietly on abort, break and close", async () => {
  const cluster = await LogicalCluster.start(1);
  const { etcd } = cluster.connect();
  const app = etcd.namespace("app/");
  const controller = new AbortController();
  const watcher = app.watch({ prefix: "", previous: true, signal: controller.signal });
  await cluster.run(watcher.ready);
  const revision = await cluster.run(app.put("k", "1"));
  await cluster.run(etcd.put("other", "x").then(() => app.delete("k")));
  const keyBytes = new TextEncoder().encode("k");
  assert.deepEqual(
    [(await watcher.next()).value, (await cluster.run(watcher.next())).value],
    [
      { type: "put", key: "k", keyBytes, value: "1", previous: null, revision },
      { type: "delete", key: "k", keyBytes, value: null, previous: "1", revision: revision + 2 },
    ],
  );
  const waiting = [watcher.next(), watcher.next()];
  controller.abort();
  for (const each of [...waiting, app.watch({ key: "k", signal: controller.signal }).next()])
    assert.equal((await each).done, true);
  const replay = app.watch({ key: "k", fromRevision: revision });
  const first = async (): Promise<unknown> => {
    for await (const { value } of replay) return value;
    return null;
  };
  assert.equal(await cluster.run(first()), "1");
  assert.equal((await replay.next()).done, true);

  await cluster.run(etcd.client.kv.compact({ revision: revision + 2 }));
  const late = cluster.run(app.watch({ key: "k", fromRevision: revision }).next());
  await assert.rejects(late, (error) => error instanceof WatchError && error.compactRevision === revision + 2);
});

slowTest("a slow loop's watch is suspended, holds up no other, and loses nothing unless it is compacted", async () => {
  const cluster = await LogicalCluster.start(1);
  const { etcd } = cluster.connect();
  const [slow, overtaken, quick] = [0, 1, 2].map(() => etcd.bytes.watch({ key: "k" }));
  assert.ok(slow && overtaken && quick);
  await cluster.run(quick.ready);
  const revisions: number[] = [];
  const value = new Uint8Array(1024 * 1024);
  for (let i = 0; i < 12; i++) {
    revisions.push(await cluster.run(etcd.put("k", value)));
    assert.equal((await cluster.run(quick.next())).value?.revision, revisions.at(-1));
  }
  for (const revision of revisions) assert.equal((await cluster.run(slow.next())).value?.revision, revision);
  await cluster.run(etcd.client.kv.compact({ revision: revisions.at(-1) as number }));
  const buffered: number[] = [];
  const drain = async (): Promise<void> => {
    for await (const { revision } of overtaken) buffered.push(revision);
  };
  await assert.rejects(cluster.run(drain()), /compacted/);
  assert.deepEqual(buffered, revisions.slice(0, 4), "4 MiB were kept, and come before the error");
});

slowTest("a mirror applies whole revisions, and catches up past a compaction with the net changes", async () => {
  const cluster = await LogicalCluster.start(1);
  const writer = cluster.connect().etcd;
  const { etcd, network } = cluster.connect();
  await cluster.run(Promise.all(["same", "changed", "deleted"].map((key) => writer.put(`c/${key}`, "1"))));
  const mirror = await cluster.run(etcd.mirror("c/"));
  assert.ok(mirror instanceof Map);
  assert.deepEqual([...mirror.keys()], ["c/changed", "c/deleted", "c/same"]);
  assert.throws(() => mirror.set(), /read-only/);
  const updates: (readonly MirrorChange[])[] = [];
  const sizes: number[] = [];
  mirror.onChange((changes) => updates.push(changes) && sizes.push(mirror.size));
  await cluster.run(writer.client.kv.txn({ success: ["c/x", "c/y"].map((key) => op.put({ key, value: "1" })) }));
  await cluster.advance(10);
  assert.deepEqual(sizes, [5]);

  network.hold(["n1"]);
  network.reset();
  const meanwhile = async (): Promise<number> => {
    await writer.put("c/changed", "2");
    await writer.put("c/brief", "1");
    await Promise.all([writer.delete("c/deleted"), writer.delete("c/brief")]);
    const revision = await writer.put("c/new", "1");
    await writer.client.kv.compact({ revision });
    return revision;
  };
  const revision = await cluster.run(meanwhile());
  await cluster.advance(20_000);
  assert.equal(mirror.get("c/changed"), "1");
  network.release();
  await cluster.until(() => mirror.revision === revision, "the mirror has caught up");
  assert.deepEqual(updates.slice(1), [
    [
      { key: "c/deleted", value: null, previous: "1" },
      { key: "c/changed", value: "2", previous: "1" },
      { key: "c/new", value: "1", previous: null },
    ],
  ]);

  // A reconnect without a compaction repeats no change.
  await cluster.run(writer.put("c/new", "2"));
  await cluster.advance(10);
  network.reset();
  await cluster.run(writer.delete("c/new"));
  await cluster.until(() => !mirror.has("c/new"), "the mirror follows again");
  assert.deepEqual(
    updates.slice(2).map((changes) => changes.map(({ value }) => value)),
    [["2"], [null]],
  );
  mirror.close();
  await cluster.run(writer.put("c/late", "1"));
  await cluster.advance(100);
  assert.deepEqual([mirror.signal.aborted, mirror.has("c/late"), mirror.size], [true, false, 4]);
});

slowTest("concurrent transactions lose no update, and each sees one snapshot and its own writes", async () => {
  const cluster = await LogicalCluster.start();
  const clients = [0, 1, 2].map(() => cluster.connect().etcd);
  const [etcd, other] = clients;
  assert.ok(etcd && other);
  await cluster.run(Promise.all(clients.flatMap((each) => [0, 1, 2, 3].map(() => each.transact(increment)))));
  assert.equal(await cluster.run(etcd.get("n")), "12");

  const seen: unknown[] = [];
  const body = async (tx: Transaction): Promise<unknown> => {
    const n = await tx.get("n");
    if (seen.length === 0) await other.put("absent", "now present");
    seen.push(await tx.get("absent"));
    tx.put("copy", `${n}`);
    tx.delete("n");
    return [await tx.get("copy"), await tx.get("n")];
  };
  assert.deepEqual(await cluster.run(etcd.transact(body)), ["12", null]);
  assert.deepEqual(seen, [null, "now present"], "the absence of a key is part of the snapshot, and is validated");
});

test("a transaction runs again after a compaction, writes nothing if it throws, and gives up in the end", async () => {
  const cluster = await LogicalCluster.start(1);
  const { etcd } = cluster.connect();
  let runs = 0;
  const overtaken = async (tx: Transaction): Promise<void> => {
    await tx.get("a");
    if (++runs === 1) await etcd.client.kv.compact({ revision: await etcd.put("b", "1") });
    tx.put("result", (await tx.get("b").catch(() => "swallowed")) ?? "");
  };
  await cluster.run(etcd.transact(overtaken));
  assert.deepEqual([runs, await cluster.run(etcd.get("result"))], [2, "1"]);

  let leaked: Transaction | undefined;
  const throwing = (tx: Transaction): never => {
    leaked = tx;
    tx.put("n", "thrown");
    throw new RangeError("no");
  };
  await assert.rejects(etcd.transact(throwing), RangeError);
  assert.throws(() => leaked?.put("n", "late"), /the transaction has ended/);
  const conflicting = (tx: Transaction): Promise<unknown> =>
    tx
      .get("b")
      .then(() => etcd.put("b", "2"))
      .then(() => tx.put("n", "x"));
  await assert.rejects(cluster.run(etcd.transact(conflicting, { attempts: 3 })), TransactionConflict);
  assert.equal(await cluster.run(etcd.get("n")), null);
});

slowTest("a commit whose response is lost is reported as unknown, and the transaction does not run again", async () => {
  const cluster = await LogicalCluster.start();
  for (const [i, ending] of ["timeout", "reset"].entries()) {
    const { etcd, network } = cluster.connect();
    let runs = 0;
    const committing = track(
      etcd.transact(async (tx) => {
        await increment(tx);
        if (++runs === 1) network.hold(cluster.hosts, ["responses"]);
      }),
    );
    await cluster.advance(100);
    if (ending === "reset") {
      network.reset();
      network.release();
    }
    await cluster.until(() => committing.state !== "pending", "the commit ends");
    assert.ok(committing.error instanceof OutcomeUnknown, ending);
    network.release();
    assert.deepEqual([runs, await cluster.run(etcd.get("n"))], [1, String(i + 1)]);
  }
});
