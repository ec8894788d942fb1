/** The client's own progress requests, against a scripted member in logical time: whom it trusts, and for what. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../src/base/prng.ts";
import { Etcd } from "../../src/client/app/etcd.ts";
import type { ClientOptions } from "../../src/client/client.ts";
import { SILENT } from "../../src/env/trace.ts";
import { GrpcServer, type ServerStream } from "../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import {
  RangeResponse,
  ResponseHeader,
  StatusResponse,
  type WatchRequest,
  WatchResponse,
} from "../../src/proto/gen/etcdserverpb.ts";
import { Event, KeyValue } from "../../src/proto/gen/mvccpb.ts";
import { KV, Maintenance, Watch } from "../../src/proto/gen/rpc.ts";
import { LogicalNetwork, LogicalTime } from "./logical-network.ts";

/** A member at revision 10 and its client. The test responds to the progress requests. */
class Rig extends LogicalTime {
  readonly etcd: Etcd;
  readonly network: LogicalNetwork;
  /** The revisions with which the watches' `progress` handlers were called. */
  readonly notified: number[] = [];
  readonly cancelled: bigint[] = [];
  created: { readonly watchId: bigint; readonly startRevision: number }[] = [];
  header = ResponseHeader.create({ clusterId: 1n, memberId: 1n, revision: 10 });
  status: Partial<StatusResponse> | GrpcError = {};
  acceptsIds = true;
  statusCalls = 0;
  requests = 0;
  #stream: ServerStream<WatchRequest, WatchResponse> | null = null;

  constructor(options: Partial<ClientOptions> = {}) {
    super();
    const server = new GrpcServer({ trace: SILENT, clock: this.clock });
    server.unary(KV.Range, () => RangeResponse.create({ header: this.header }));
    server.unary(Maintenance.Status, () => {
      this.statusCalls++;
      if (this.status instanceof GrpcError) throw this.status;
      return StatusResponse.create({
        header: this.header,
        version: "3.6.5",
        raftTerm: 2,
        raftIndex: 9,
        ...this.status,
      });
    });
    server.streaming(Watch.Watch, (stream) => {
      this.#stream = stream;
      stream.receive({ message: (request) => this.#serve(request), ended() {}, cancelled() {} });
    });
    const network = new LogicalNetwork(this.clock, new Map([["a", server]]));
    this.network = network;
    this.etcd = new Etcd({ endpoints: ["a"], network, clock: network.clock, prng: new Prng(1), ...options });
  }

  async watch(startRevision = 0): Promise<void> {
    const handler = { events() {}, closed() {}, progress: (revision: number) => void this.notified.push(revision) };
    await this.run(
      new Promise((created) => this.etcd.client.watch.watch({ key: "k", startRevision }, { ...handler, created })),
    );
  }

  send(response: Partial<WatchResponse>): void {
    this.#stream?.send(WatchResponse.create({ header: this.header, ...response }));
  }

  nextRequest(): Promise<number> {
    const { requests } = this;
    return this.until(() => this.requests > requests, "a progress request");
  }

  async respond(revision: number, memberId = this.header.memberId): Promise<void> {
    this.send({ watchId: -1n, header: { ...this.header, revision, memberId } });
    await this.advance(5);
  }

  /** Breaks the connection, and resolves with the revisions at which the watches resume. */
  async reconnect(): Promise<number[]> {
    const count = this.created.length;
    this.created = [];
    this.network.reset();
    await this.until(() => this.created.length === count, "the watches resume");
    return this.created.map(({ startRevision }) => startRevision);
  }

  #serve({ requestUnion: request }: WatchRequest): void {
    if (request?.kind === "progressRequest") this.requests++;
    if (request?.kind === "cancelRequest") this.cancelled.push(request.value.watchId);
    if (request?.kind !== "createRequest") return;
    this.created.push(request.value);
    this.send({ created: true, watchId: this.acceptsIds ? request.value.watchId : 0n });
  }
}

async function isTrusted(member: Partial<Rig>, options: Partial<ClientOptions> = {}): Promise<boolean> {
  const rig = Object.assign(new Rig(options), member);
  await rig.watch();
  await rig.advance(2500);
  return rig.requests > 0;
}

test("a quiet watch resumes after the reported revision, unseen by handlers and interceptors", async () => {
  const methods = new Set<string>();
  const rig = new Rig({ interceptors: [({ method }, next) => methods.add(method) && next()] });
  await rig.watch();
  await rig.watch(100);
  await rig.nextRequest();
  await rig.respond(20);
  assert.deepEqual(await rig.reconnect(), [21, 100], "a watch on a future revision keeps it");
  assert.deepEqual([rig.notified, [...methods]], [[], [Watch.Watch.path]]);
  await rig.nextRequest();
  await rig.run(rig.etcd.close());
  assert.equal(rig.network.timers, 0);
});

test("progress is requested only from releases that get it right", async () => {
  for (const version of ["3.4.31", "3.5.13", "3.6.0", "3.10.0"])
    assert.equal(await isTrusted({ status: { version } }), true, version);
  for (const version of ["3.3.40", "3.4.30", "3.5.9", "3.5.12", "3.6.0-alpha.0", "0.7.0", "4.6.0", ""])
    assert.equal(await isTrusted({ status: { version } }), false, version);
});

test("progress is not requested from a store or proxy that only reports etcd's version, or when disabled", async () => {
  assert.equal(await isTrusted({ header: ResponseHeader.create({ revision: 10 }) }), false);
  assert.equal(await isTrusted({ status: { raftTerm: 0 } }), false);
  assert.equal(await isTrusted({ status: { raftIndex: 0 } }), false);
  assert.equal(await isTrusted({ acceptsIds: false }), false);
  assert.equal(await isTrusted({}, { watchProgress: false }), false);
  assert.equal(await isTrusted({}, { pinned: true }), false);
  assert.equal(await isTrusted({}, { pinned: true, watchProgress: true }), true);
});

test("Status is repeated until it comes from the stream's member, whose responses alone count", async () => {
  const rig = new Rig();
  await rig.watch();
  const others = [{ header: { ...rig.header, memberId: 2n } }, { header: { ...rig.header, clusterId: 2n } }];
  for (const status of [...others, new GrpcError(StatusCode.UNAVAILABLE, "busy"), {}]) {
    const { statusCalls } = rig;
    rig.status = status;
    await rig.until(() => rig.statusCalls > statusCalls, "Status");
    assert.equal(rig.requests, 0);
  }
  await rig.nextRequest();
  await rig.respond(20, 2n);
  assert.deepEqual(await rig.reconnect(), [11]);
});

test("each stream needs its own Status, and a denied one is not repeated", async () => {
  const rig = new Rig();
  await rig.watch();
  await rig.nextRequest();
  for (const status of [{ version: "3.4.23" }, new GrpcError(StatusCode.PERMISSION_DENIED, "permission denied")]) {
    rig.status = status;
    await rig.reconnect();
    await rig.advance(4000);
  }
  assert.deepEqual([rig.statusCalls, rig.requests], [3, 1]);
});

for (const [revisions, resumed] of [
  [[10], 3],
  [[10, 10], 11],
  [[11], 12],
] as const)
  test(`a replaying watch that was created between two requests resumes at ${resumed} after [${revisions}]`, async () => {
    const rig = new Rig();
    await rig.watch();
    await rig.nextRequest();
    await rig.watch(3);
    await rig.nextRequest();
    for (const revision of revisions) await rig.respond(revision);
    assert.equal((await rig.reconnect())[1], resumed);
  });

test("a response moves neither an unconfirmed watch nor one in the middle of a fragmented response", async () => {
  const rig = new Rig();
  await rig.watch();
  await rig.nextRequest();
  const events = [Event.create({ kv: KeyValue.create({ modRevision: 11 }) })];
  rig.send({ watchId: rig.created[0]!.watchId, fragment: true, events });
  rig.etcd.watch({ key: "k", fromRevision: 3 });
  await rig.respond(20);
  assert.deepEqual(await rig.reconnect(), [11, 3]);
});

test("the application gets the responses to its own requests, and no others", async () => {
  const rig = new Rig();
  const { watch } = rig.etcd.client;
  await rig.watch();
  await rig.nextRequest();
  watch.requestProgress();
  watch.requestProgress();
  for (const revision of [11, 12, 13]) await rig.respond(revision);
  assert.deepEqual([rig.notified, rig.requests], [[12, 13], 3]);

  // The member ignores a request of the client, and then one of the application.
  await rig.nextRequest();
  watch.requestProgress();
  assert.ok((await rig.nextRequest()) <= 1000);
  assert.ok((await rig.nextRequest()) >= 10_000);
  await rig.respond(14);
  assert.deepEqual(rig.notified, [12, 13]);
});

test("a revision from etcd-ts counts only after a higher one, or after Status and another response", async () => {
  const loading = new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: request timed out");
  const cases = [
    { status: {}, revisions: [20], resumed: 11 },
    { status: {}, revisions: [20, 20], resumed: 21 },
    { status: loading, revisions: [20, 20], resumed: 11 },
    { status: loading, revisions: [20, 30], resumed: 21 },
  ];
  for (const { status, revisions, resumed } of cases) {
    const rig = new Rig();
    rig.status = { version: "3.7.1" };
    await rig.watch();
    for (const revision of revisions) {
      await rig.nextRequest();
      rig.status = status;
      await rig.respond(revision);
    }
    assert.deepEqual(await rig.reconnect(), [resumed]);
  }
});

test("a compacted watch is cancelled, or Go etcd would ignore all later progress requests", async () => {
  const rig = new Rig();
  await rig.watch(3);
  const { watchId } = rig.created[0]!;
  rig.send({ watchId, canceled: true, compactRevision: 5 });
  await rig.advance(5);
  assert.deepEqual(rig.cancelled, [watchId]);
});

test("a mirror notices a restore to below the revision of a progress response", async () => {
  const rig = new Rig();
  const mirror = await rig.run(rig.etcd.mirror("k"));
  await rig.nextRequest();
  await rig.respond(20);
  rig.header = { ...rig.header, revision: 15 };
  assert.deepEqual(await rig.reconnect(), [20]);
  await rig.until(() => mirror.revision === 15, "a new listing");
});
