/** Every consumer of a revision gets all of a large one: watches over gRPC, locks, campaigns and observers. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { SILENT } from "../../../src/env/trace.ts";
import { serveElection } from "../../../src/etcd/api/election.ts";
import { serveLock } from "../../../src/etcd/api/lock.ts";
import { WatchApi } from "../../../src/etcd/api/watch.ts";
import { KNOBS } from "../../../src/etcd/knobs.ts";
import { LeaseService } from "../../../src/etcd/service/lease.ts";
import { GrpcConnection } from "../../../src/grpc/connection.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import {
  DeleteRangeRequest,
  PutRequest,
  WatchCreateRequest,
  type WatchResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { Election, Lock, Watch } from "../../../src/proto/gen/rpc.ts";
import { ALLOW_ALL } from "../../support/callers.ts";
import { ELECTION_MS, MemberCluster } from "../../support/members.ts";
import { MemoryStream } from "../../support/memory-stream.ts";
import { bytes } from "../apply/arbitraries.ts";
import { EVERYTHING } from "../apply/txns.ts";

const QUEUE_BYTES = 100_000;

/** One member behind a gRPC connection. A revision with more than two changes is large. */
async function served(context: TestContext) {
  const knobs = { ...KNOBS, slice: { ...KNOBS.slice, keys: 2 }, fragmentBytes: 30_000 };
  const cluster = new MemberCluster(1, { member: { knobs } });
  const { clock } = cluster;
  const { member, requests } = cluster.node(0);
  const leases = new LeaseService(member, { clock, electionMs: ELECTION_MS, checkQuota: () => null });
  await cluster.serving();
  const server = new GrpcServer({ trace: SILENT, clock, streamQueueBytes: 1000, connectionQueueBytes: QUEUE_BYTES });
  const callers = { ...ALLOW_ALL, authorizeRange: () => null, whenChanged: () => () => {} };
  for (const serve of [serveLock, serveElection]) serve(server, { requests, leases, watches: member.watches, callers });
  new WatchApi(server, member, callers);
  const [near, far] = MemoryStream.pair();
  server.accept(far);
  const connection = new GrpcConnection(near, { clock });
  context.after(() => connection.close());
  const until = async (condition: () => boolean, what: string): Promise<void> => {
    for (let steps = 0; !condition(); steps++) {
      assert.ok(steps < 5000, what);
      await cluster.steps(1);
    }
  };
  return { cluster, member, requests, leases, connection, until };
}

test("Lock, Campaign and Observe notice a holder whose lease is revoked in a large revision", async (context) => {
  const { cluster, member, requests, leases, connection, until } = await served(context);
  for (const id of [1n, 2n]) await cluster.responseTo(leases.grant({ id, ttl: 60 }));
  await cluster.responseTo(requests.put(PutRequest.create({ key: bytes("data"), lease: 1n })));
  const seen: string[] = [];
  const contend = (lease: bigint): void => {
    connection.unary(Lock.Lock, { name: bytes("l"), lease }, {}, (error) => seen.push(`${error ?? lease} locks`));
    const campaign = { name: bytes("e"), lease, value: bytes(`${lease}`) };
    connection.unary(Election.Campaign, campaign, {}, (error) => seen.push(`${error ?? lease} leads`));
  };
  contend(1n);
  await until(() => seen.length === 2, "the first lease holds both");
  contend(2n);
  const observer = connection.stream(
    Election.Observe,
    {},
    { message: ({ kv }) => void seen.push(`${Buffer.from(kv?.value ?? [])} is observed`), closed() {} },
  );
  observer.send({ name: bytes("e") });
  await until(() => member.watches.watcherCount === 3, "all three wait");
  await cluster.responseTo(leases.revoke({ id: 1n }));
  await until(() => seen.length === 6, "all three notice");
  assert.deepEqual(seen.slice(3).sort(), ["2 is observed", "2 leads", "2 locks"]);
});

for (const fragment of [false, true])
  test(`a revision above the connection's limit arrives ${fragment ? "in fragments" : "in one response"}`, async (context) => {
    const { cluster, member, requests, connection, until } = await served(context);
    const value = new Uint8Array(QUEUE_BYTES / 4);
    for (let i = 0; i < 100; i++)
      await cluster.responseTo(requests.put(PutRequest.create({ key: bytes(`k${i}`), value })));
    const received: WatchResponse[] = [];
    const stream = connection.stream(Watch.Watch, {}, { message: (each) => void received.push(each), closed() {} });
    const create = WatchCreateRequest.create({ ...EVERYTHING, prevKv: true, fragment });
    stream.send({ requestUnion: { kind: "createRequest", value: create } });
    await until(() => received.length === 1, "the watch is created");
    stream.pause();
    await cluster.responseTo(requests.deleteRange(DeleteRangeRequest.create(EVERYTHING)));
    await until(() => member.watches.behindCount === 0, "the revision is handed to the stream");
    // The response to this request waits behind the revision, and must not overflow the stream either.
    stream.send({ requestUnion: { kind: "cancelRequest", value: { watchId: 0n } } });
    await cluster.steps(20);
    stream.resume();
    await until(() => received.at(-1)?.canceled === true, "the stream delivers everything");
    assert.deepEqual(
      received.slice(1, -1).map((each) => [each.events.length, each.fragment]),
      fragment ? Array.from({ length: 100 }, (_, i) => [1, i < 99]) : [[100, false]],
    );
  });
