/**
 * The client's locks and elections when requests are lost, delayed or repeated, on etcd-ts and on Go etcd where it is
 * installed.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { Method } from "../../../src/base/codec.ts";
import { Prng } from "../../../src/base/prng.ts";
import type { EtcdClient } from "../../../src/client/client.ts";
import { parseEndpoint } from "../../../src/client/endpoints.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { GrpcChannel } from "../../../src/grpc/channel.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { TxnRequest, type TxnResponse } from "../../../src/proto/gen/etcdserverpb.ts";
import { Election, KV, Lock, Watch } from "../../../src/proto/gen/rpc.ts";
import { clientOf, startMember } from "../../client/member.ts";
import { eventually, freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { nightlyCases } from "../../support/nightly.ts";

const LOST = new GrpcError(StatusCode.UNAVAILABLE, "the connection was lost");
const text = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

type Intercept = (request: TxnRequest, forward: () => Promise<TxnResponse>) => Promise<TxnResponse>;

class Store {
  readonly client: EtcdClient;
  readonly #channel: GrpcChannel;

  constructor(context: TestContext, endpoint: string) {
    this.client = clientOf([endpoint]);
    const { address } = parseEndpoint(endpoint);
    this.#channel = new GrpcChannel({ network: nodeStreams, address, clock: nodeClock, prng: new Prng(1) });
    context.after(() => {
      this.client.close();
      this.#channel.close();
    });
  }

  call<Request, Response>(method: Method<Request, Response>, request: Request): Promise<Response> {
    return new Promise((resolve, reject) => {
      this.#channel.unary(method, request, {}, (error, response) =>
        error === null ? resolve(response as Response) : reject(error),
      );
    });
  }

  async lease(): Promise<bigint> {
    return (await this.client.lease.grant({ ttl: 600 })).id;
  }

  async length(name: string): Promise<number> {
    return (await this.client.kv.range({ key: `${name}/`, rangeEnd: `${name}0`, countOnly: true })).count;
  }

  queued(name: string, length: number): Promise<void> {
    return eventually(async () => (await this.length(name)) === length, `${length} keys are queued`);
  }

  /** Returns a client that connects through a proxy, which passes its transactions through `intercept`. */
  async proxied(context: TestContext, intercept: Intercept): Promise<EtcdClient> {
    const proxy = await startMember((server) => {
      server.unary(KV.Txn, (request) => {
        const copy = TxnRequest.decode(TxnRequest.encode(request));
        return intercept(copy, () => this.call(KV.Txn, copy));
      });
      server.streaming(Watch.Watch, (near) => {
        const far = this.#channel.stream(Watch.Watch, {}, { message: (each) => near.send(each), closed() {} });
        near.receive({ message: (each) => far.send(each), ended() {}, cancelled: () => far.cancel() });
      });
    });
    const client = clientOf([proxy.endpoint]);
    context.after(async () => {
      client.close();
      await proxy.close();
    });
    return client;
  }
}

function has(request: TxnRequest, kind: "requestPut" | "requestDeleteRange"): boolean {
  return [...request.success, ...request.failure].some(
    ({ request: each }) => each?.kind === kind || (each?.kind === "requestTxn" && has(each.value, kind)),
  );
}

const CASES: Readonly<Record<string, (store: Store, context: TestContext) => Promise<void>>> = {
  async "the client and the Lock and Election RPCs share one queue"(store) {
    const { locks, elections } = store.client;
    const name = Buffer.from("shared");
    const first = await store.call(Lock.Lock, { name, lease: await store.lease() });
    await store.client.lease.grant({ id: -255n, ttl: 600 });
    const order: string[] = [];
    const second = locks.lock(name, -255n).finally(() => order.push("client"));
    await store.queued("shared", 2);
    const campaign = { name, lease: await store.lease(), value: Buffer.from("v") };
    const third = store.call(Election.Campaign, campaign).finally(() => order.push("rpc"));
    await store.queued("shared", 3);
    assert.deepEqual(order, []);
    await locks.unlock(first.key);
    assert.equal(text((await second).key), "shared/-ff");
    assert.equal(text((await store.call(Election.Leader, { name })).kv?.key), "shared/-ff");
    assert.deepEqual(order, ["client"]);
    await store.call(Lock.Unlock, { key: (await second).key });
    const { leader } = await third;
    assert.ok(leader !== null);
    await store.call(Election.Proclaim, { leader, value: Buffer.from("w") });
    assert.equal(text((await elections.leader(name)).kv?.value), "w");
    await store.call(Election.Resign, { leader });
    await assert.rejects(elections.proclaim(leader, "x"), /election: not leader/);
  },

  async "a create whose response is lost keeps its place"(store, context) {
    const held = await store.client.locks.lock("lost", await store.lease());
    let createdAt = 0;
    const client = await store.proxied(context, async (_, forward) => {
      const response = await forward();
      if (createdAt > 0) return response;
      createdAt = response.header?.revision ?? 0;
      throw LOST;
    });
    const campaign = client.elections.campaign("lost", await store.lease(), "v");
    await store.queued("lost", 2);
    await store.client.locks.unlock(held.key);
    assert.equal((await campaign).leader?.rev, createdAt);
    assert.equal(await store.length("lost"), 1);
  },

  async "a delayed withdrawal or unlock does not remove a later hold of the same lease"(store, context) {
    const delayed: (() => Promise<unknown>)[] = [];
    const client = await store.proxied(context, async (request, forward) => {
      if (!has(request, "requestDeleteRange")) return forward();
      delayed.push(forward);
      throw new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded");
    });
    const held = await store.client.locks.lock("delayed", await store.lease());
    const lease = await store.lease();
    await assert.rejects(client.locks.lock("delayed", lease, { timeoutMs: 20 }), /deadline/);
    await store.client.locks.unlock(held.key);
    const { key } = await client.locks.lock("delayed", lease);
    await assert.rejects(client.locks.unlock(key), /deadline/);
    await client.locks.lock("delayed", lease);
    assert.equal(delayed.length, 2);
    for (const deliver of delayed) await deliver();
    assert.equal(await store.length("delayed"), 1);
  },

  async "a call that is aborted as it gets the lock resolves with it"(store, context) {
    const held = await store.client.locks.lock("raced", await store.lease());
    const abort = new AbortController();
    const client = await store.proxied(context, async (request, forward) => {
      if (has(request, "requestDeleteRange")) await store.client.locks.unlock(held.key);
      abort.abort();
      return forward();
    });
    const { key } = await client.locks.lock("raced", await store.lease(), { signal: abort.signal });
    assert.equal(text((await store.client.elections.leader("raced")).kv?.key), text(key));
  },

  async "a waiter outlasts another call on its lease that gives up"(store) {
    const { locks } = store.client;
    const held = await locks.lock("twice", await store.lease());
    const [lease, abort] = [await store.lease(), new AbortController()];
    const leaving = locks.lock("twice", lease, { signal: abort.signal });
    const staying = locks.lock("twice", lease);
    await store.queued("twice", 2);
    abort.abort();
    await assert.rejects(leaving, { code: StatusCode.CANCELLED });
    await locks.unlock(held.key);
    const { key } = await staying;
    assert.equal(text((await store.client.elections.leader("twice")).kv?.key), text(key));
  },

  async "a waiter whose lease ends fails without waiting for the holder"(store) {
    const { locks, elections, lease: leases } = store.client;
    await locks.lock("expired", await store.lease());
    const lease = await store.lease();
    const refused = assert.rejects(elections.campaign("expired", lease, "v"), /session is expired/);
    await store.queued("expired", 2);
    await leases.revoke(lease);
    await refused;
    await assert.rejects(locks.lock("expired", lease), /requested lease not found/);
  },

  async "a waiter and an observer recover when the revision that they were about to watch is compacted"(
    store,
    context,
  ) {
    const { locks, kv } = store.client;
    const held = await locks.lock("compacted", await store.lease());
    let compacted: Promise<unknown> | null = null;
    let reads = 0;
    const client = await store.proxied(context, async (request, forward) => {
      const response = await forward();
      if (has(request, "requestPut") || ++reads > 2) return response;
      await eventually(() => reads >= 2, "both have read the queue");
      compacted ??= locks
        .unlock(held.key)
        .then(() => kv.put({ key: "other" }))
        .then(({ header }) => kv.compact({ revision: header?.revision ?? 0, physical: true }));
      await compacted;
      return response;
    });
    const seen: string[] = [];
    const ends: unknown[] = [];
    const observing = client.elections.observe("compacted", {
      leader: (response) => seen.push(text(response.kv?.value)),
      closed: (error) => ends.push(error),
    });
    await client.elections.campaign("compacted", await store.lease(), "next");
    await eventually(() => seen.length === 2, "the next leader is observed");
    observing.cancel();
    await eventually(() => ends.length > 0, "the observer is closed");
    assert.deepEqual([seen, ends], [["", "next"], [null]]);
  },

  async "a caller without a lease is granted one, and closing the client ends a wait"(store, context) {
    const { leader } = await store.client.elections.campaign("closed", 0n, "v");
    assert.equal((await store.client.lease.timeToLive({ id: leader?.lease ?? 0n })).grantedTtl, 60);
    const client = await store.proxied(context, (_, forward) => forward());
    const refused = assert.rejects(client.locks.lock("closed", await store.lease()), GrpcError);
    await store.queued("closed", 2);
    client.close();
    await refused;
  },
};

for (const kind of ["etcd-ts", ...nightlyCases("etcd")] as const satisfies readonly ServerKind[])
  test(`${kind}: the client's wait queue`, { skip: whyUnavailable(kind) ?? false }, async (context) => {
    const [clientPort] = (await freePorts(context, 1)) as [number];
    const server = new ServerProcess(context, { kind, clientPort });
    server.start();
    await server.ready();
    for (const [title, run] of Object.entries(CASES))
      await context.test(title, (each) => run(new Store(each, server.endpoint), each));
  });
