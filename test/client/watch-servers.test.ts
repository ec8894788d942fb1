/** Watches against scripted servers in logical time: servers that assign watch IDs, logins, and throwing handlers. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../src/base/prng.ts";
import { Etcd } from "../../src/client/app/etcd.ts";
import type { ClientOptions } from "../../src/client/client.ts";
import type { WatchError } from "../../src/client/errors.ts";
import { SILENT } from "../../src/env/trace.ts";
import { GrpcServer, type ServerStream } from "../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import {
  AuthenticateResponse,
  LeaseGrantResponse,
  LeaseRevokeResponse,
  PutResponse,
  RangeResponse,
  ResponseHeader,
  type WatchCreateRequest,
  type WatchRequest,
  WatchResponse,
} from "../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../src/proto/gen/mvccpb.ts";
import { Auth, KV, Lease, Watch } from "../../src/proto/gen/rpc.ts";
import { LogicalNetwork, LogicalTime, track } from "./logical-network.ts";

type Stream = ServerStream<WatchRequest, WatchResponse>;

const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

/** A store with Put, Range and Watch on single keys. It accepts proposed watch IDs unless `ids` says otherwise. */
class Store extends LogicalTime {
  readonly server = new GrpcServer({ trace: SILENT, clock: this.clock });
  readonly network = new LogicalNetwork(this.clock, new Map(["a", "b"].map((host) => [host, this.server])));
  readonly watches = new Set<{ readonly stream: Stream; readonly id: bigint; readonly request: WatchCreateRequest }>();
  readonly starts: number[] = [];
  log: KeyValue[] = [];
  ids: "accepted" | "refused" | "ignored" = "accepted";
  /** Returns the reason to refuse a watch with, or "". */
  refusal = (_: Stream): string => "";
  /** The revision with which watches are confirmed, if it is not the store's. */
  confirmed = (_: WatchCreateRequest): number | null => null;
  reads = 0;
  readError: GrpcError | null = null;
  #nextId = 0n;

  constructor() {
    super();
    this.server.unary(KV.Put, ({ key, value }) => {
      const kv = KeyValue.create({ key: key.slice(), value: value.slice(), modRevision: this.log.length + 2 });
      this.log.push(kv);
      for (const watch of this.watches) this.#send(watch, [kv]);
      return PutResponse.create({ header: this.#header });
    });
    this.server.unary(KV.Range, ({ key }) => {
      this.reads++;
      if (this.readError !== null) throw this.readError;
      const kvs = this.log.filter((kv) => text(kv.key) === text(key)).slice(-1);
      return RangeResponse.create({ header: this.#header, kvs });
    });
    this.server.streaming(Watch.Watch, (stream) => {
      const remove = (id?: bigint): void => {
        for (const each of this.watches)
          if (each.stream === stream && (id ?? each.id) === each.id) this.watches.delete(each);
      };
      stream.receive({
        message: ({ requestUnion: union }) => {
          if (union?.kind === "createRequest") this.#create(stream, union.value);
          if (union?.kind === "cancelRequest") remove(union.value.watchId);
        },
        ended() {},
        cancelled: () => remove(),
      });
    });
  }

  connect(options: Partial<ClientOptions> = {}): Etcd {
    return new Etcd({ endpoints: ["a"], network: this.network, clock: this.clock, prng: new Prng(1), ...options });
  }

  get #header(): ResponseHeader {
    return ResponseHeader.create({ revision: this.log.length + 1 });
  }

  #create(stream: Stream, request: WatchCreateRequest): void {
    const isRefused = this.ids === "refused" && request.watchId !== 0n;
    const cancelReason = isRefused
      ? "rpc error: code = InvalidArgument desc = etcdserver: unsupported options in watch request"
      : this.refusal(stream);
    if (cancelReason !== "") {
      stream.send(WatchResponse.create({ watchId: -1n, created: true, canceled: true, cancelReason }));
      return;
    }
    const watch = { stream, request, id: this.ids === "accepted" ? request.watchId : this.#nextId++ };
    // etcd's gRPC proxy confirms each watch when its upstream watch exists, which can be out of order.
    this.clock.after(this.ids === "ignored" && text(request.key) === "k0" ? 5 : 0, () => {
      if (stream.finished) return;
      this.starts.push(request.startRevision);
      this.watches.add(watch);
      const header = { ...this.#header, revision: this.confirmed(request) ?? this.#header.revision };
      stream.send(WatchResponse.create({ header, watchId: watch.id, created: true }));
      if (request.startRevision > 0) this.#send(watch, this.log.slice(Math.max(0, request.startRevision - 2)));
    });
  }

  #send({ stream, id, request }: typeof this.watches extends Set<infer Each> ? Each : never, kvs: KeyValue[]): void {
    const events = kvs
      .filter(({ key }) => text(key) === text(request.key))
      .map((kv) => ({ type: 0 as const, kv, prevKv: null }));
    if (events.length > 0) stream.send(WatchResponse.create({ header: this.#header, watchId: id, events }));
  }
}

for (const ids of ["refused", "ignored"] as const)
  test(`get, put and watch work on a server by which proposed watch IDs are ${ids}`, async () => {
    const store = new Store();
    store.ids = ids;
    const etcd = store.connect({ endpoints: ["a", "b"] });
    const keys = ["k0", "k1", "k2"];
    const watchers = keys.map((key) => etcd.watch({ key }));
    await store.run(Promise.all(watchers.map(({ ready }) => ready)));
    etcd.watch({ key: "closed before it is confirmed" }).close();
    for (const value of ["before", "after the reconnect"]) {
      for (const key of keys) await store.run(etcd.put(key, `${key} ${value}`));
      const events = await store.run(Promise.all(watchers.map((watcher) => watcher.next())));
      assert.deepEqual(
        events.map((event) => event.value?.value),
        keys.map((key) => `${key} ${value}`),
      );
      if (value !== "before") break;
      assert.equal(store.watches.size, 3);
      store.network.reset();
      await store.advance(5);
    }
    assert.equal(await store.run(etcd.get("k1")), "k1 after the reconnect");
  });

test("a handler that throws ends its own watch with that cause, and no other", async () => {
  const store = new Store();
  const etcd = store.connect();
  const cause = new Error("a bug");
  const errors: (WatchError | null)[] = [];
  const events = (): never => {
    throw cause;
  };
  etcd.client.watch.watch({ key: "k" }, { events, closed: (error) => errors.push(error) });
  const other = etcd.watch({ key: "k" });
  await store.run(other.ready);
  for (const value of ["1", "2"]) {
    await store.run(etcd.put("k", value));
    assert.equal((await store.run(other.next())).value?.value, value);
  }
  assert.deepEqual(
    errors.map((error) => error?.cause),
    [cause],
  );
  assert.deepEqual([store.watches.size, store.starts.length], [1, 2]);
});

test("a watch survives a token that expires during an outage, but not a password that has changed", async () => {
  const store = new Store();
  let token = "t1";
  let login: GrpcError | "hangs" | null = null;
  store.server.unary(Auth.Authenticate, () => {
    if (login instanceof GrpcError) throw login;
    return login === "hangs" ? new Promise<never>(() => {}) : AuthenticateResponse.create({ token });
  });
  store.refusal = ({ metadata }) => (metadata.get("token") === token ? "" : "etcdserver: invalid auth token");
  const watcher = store.connect({ user: { username: "u", password: "p" } }).watch({ key: "k" });
  await store.run(watcher.ready);
  token = "t2";
  store.network.reset();
  const event = track(watcher.next());
  for (login of ["hangs", new GrpcError(StatusCode.UNKNOWN, "context deadline exceeded")] as const)
    await store.advance(12_000);
  await store.run(store.connect().put("k", "v"));
  login = null;
  await store.until(() => event.state !== "pending", "the event");
  assert.equal(event.value?.value?.value, "v");

  token = "t3";
  login = new GrpcError(StatusCode.INVALID_ARGUMENT, "etcdserver: authentication failed, invalid user ID or password");
  store.network.reset();
  await assert.rejects(store.run(watcher.next()), { name: "WatchError", message: login.message });
});

test("a mirror overlaps its last revision, lists again after a restore, and reports a refusal", async () => {
  const store = new Store();
  const etcd = store.connect();
  for (const value of ["1", "2", "3"]) await store.run(etcd.put("k", value));
  const mirror = await store.run(etcd.mirror("k"));
  await store.until(() => store.starts.length > 0, "the watch");
  assert.deepEqual(store.starts, [mirror.revision]);
  store.log = store.log.slice(0, 1);
  store.network.reset();
  await store.until(() => mirror.get("k") === "1", "the mirror has the restored value");
  store.refusal = () => "etcdserver: permission denied";
  store.network.reset();
  await store.until(() => mirror.signal.aborted, "the mirror ends");
  assert.equal(mirror.signal.reason.message, "etcdserver: permission denied");
});

test("a mirror of a quiet key notices a restore to below its last progress notification", async () => {
  const store = new Store();
  const etcd = store.connect();
  await store.run(etcd.put("k", "backup"));
  const mirror = await store.run(etcd.mirror("k"));
  await store.until(() => store.watches.size > 0, "the watch");
  for (const value of ["1", "2", "3", "4"]) await store.run(etcd.put("other", value));
  for (const { stream, id } of store.watches)
    stream.send(WatchResponse.create({ header: ResponseHeader.create({ revision: 6 }), watchId: id }));
  await store.run(etcd.get("k"));
  store.log = [store.log[0]!, KeyValue.create({ ...store.log[0]!, value: Buffer.from("new"), modRevision: 3 })];
  store.network.reset();
  await store.until(() => mirror.get("k") === "new", "the mirror has the value that was put after the restore");
});

/** Starts raw watches at revision 4, and returns the errors with which they have ended. */
async function watchAfterWrites(store: Store, requests: readonly object[]) {
  const etcd = store.connect();
  for (const value of ["1", "2", "3"]) await store.run(etcd.put("k", value));
  const errors: (WatchError | null)[] = [];
  let confirmations = 0;
  const handler = { created: () => confirmations++, events() {}, closed: (error) => errors.push(error) };
  for (const request of requests) etcd.client.watch.watch({ key: "k", ...request }, handler);
  const confirmed = () => store.until(() => confirmations === requests.length, "the watches");
  await confirmed();
  const reconnect = async (): Promise<void> => {
    confirmations = 0;
    store.network.reset();
    await confirmed();
  };
  const pause = (ms: number) => store.run(new Promise<void>((resolve) => store.clock.after(ms, resolve)));
  return { etcd, errors, reconnect, pause };
}

test("a member that only lags ends no watch, and its watches share their reads", async () => {
  const store = new Store();
  const { errors, reconnect, pause } = await watchAfterWrites(store, [...Array(50).fill({}), { startRevision: 99 }]);
  await reconnect();
  assert.equal(store.reads, 0);
  store.confirmed = () => 2;
  await reconnect();
  await pause(3000);
  assert.deepEqual(errors, []);
  assert.ok(store.reads >= 1 && store.reads <= 2, `${store.reads} reads`);
});

test("a failed read proves no restore, and is repeated until one succeeds", async () => {
  const store = new Store();
  const { errors, reconnect, pause } = await watchAfterWrites(store, [{}, { key: "quiet" }]);
  store.log = [];
  store.readError = new GrpcError(StatusCode.UNKNOWN, "etcdserver: too many requests");
  await reconnect();
  await pause(3000);
  assert.deepEqual(errors, []);
  store.readError = null;
  await store.until(() => errors.length === 2, "the end of both watches");
  assert.ok(errors.every((error) => error?.restored));
});

test("a proxy that confirms a watch with its start revision is not taken for a restore", async () => {
  const store = new Store();
  store.ids = "ignored";
  store.confirmed = ({ startRevision }) => startRevision;
  const { errors, reconnect, pause } = await watchAfterWrites(store, [{ startRevision: 99 }]);
  store.confirmed = () => null;
  await reconnect();
  await pause(3000);
  assert.deepEqual(errors, []);
});

test("a watch that was suspended during a restore notices it", async () => {
  const store = new Store();
  const etcd = store.connect();
  const watcher = etcd.watch({ key: "k" });
  await store.run(watcher.ready);
  for (let i = 0; i < 5; i++) await store.run(etcd.put("k", "v".repeat(2 ** 20)));
  await store.until(() => store.watches.size === 0, "the suspension");
  store.log = [];
  const drain = async (): Promise<void> => {
    for await (const _ of watcher);
  };
  await assert.rejects(store.run(drain()), { name: "WatchError", restored: true });
});

test("closing a session repeats a revocation that a rate limit refused", async () => {
  const store = new Store();
  let revocations = 0;
  store.server.unary(Lease.LeaseGrant, ({ ttl }) => LeaseGrantResponse.create({ id: 7n, ttl }));
  store.server.streaming(Lease.LeaseKeepAlive, (stream) =>
    stream.receive({ message() {}, ended() {}, cancelled() {} }),
  );
  store.server.unary(Lease.LeaseRevoke, () => {
    if (++revocations <= 8) throw new GrpcError(StatusCode.RESOURCE_EXHAUSTED, "etcdserver: too many requests");
    return LeaseRevokeResponse.create({});
  });
  const session = await store.run(store.connect().session({ ttl: 60 }));
  await store.run(session.close());
  assert.equal(revocations, 9);
});

/** Ends the watch streams with the code that a client also gives a reset by ENHANCE_YOUR_CALM. */
function overflow(store: Store): void {
  for (const { stream } of [...store.watches]) stream.abort(new GrpcError(StatusCode.RESOURCE_EXHAUSTED, "overflow"));
}

test("watches and mirrors resume after their stream has overflowed, also again and again over time", async () => {
  const store = new Store();
  const etcd = store.connect();
  const [mirror, watcher] = [await store.run(etcd.mirror("k")), etcd.watch({ key: "k" })];
  for (const value of ["1", "2", "3", "4"]) {
    await store.until(() => store.watches.size === 2, "both watches");
    overflow(store);
    await store.run(etcd.put("k", value));
    assert.equal((await store.run(watcher.next())).value?.value, value);
    await store.until(() => mirror.get("k") === value, "the mirror follows");
    await store.advance(61_000);
  }
});

test("if every stream overflows, a watch ends with the cause, and a mirror lists again", async () => {
  const store = new Store();
  const etcd = store.connect();
  const mirror = await store.run(etcd.mirror("k"));
  const next = etcd.watch({ key: "k" }).next();
  const ended = assert.rejects(next, { name: "WatchError", message: "overflow" });
  for (let round = 0; round < 3; round++) {
    await store.until(() => store.watches.size === 2, "both watches");
    overflow(store);
  }
  await store.run(ended);
  await store.run(etcd.put("k", "v"));
  await store.until(() => mirror.get("k") === "v", "the mirror follows");
});
