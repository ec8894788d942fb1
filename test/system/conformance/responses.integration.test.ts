/** Server behaviour that clients rely on, checked against both etcd-ts and Go etcd. */
import assert from "node:assert/strict";
import { describe, type TestContext, test } from "node:test";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { GrpcConnection } from "../../../src/grpc/connection.ts";
import type { GrpcError } from "../../../src/grpc/status.ts";
import {
  AlarmAction,
  AlarmType,
  LeaseKeepAliveRequest,
  PutRequest,
  RangeRequest,
  StatusRequest,
  WatchCreateRequest,
  WatchRequest,
  type WatchResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { KV, Lease, Maintenance, Watch } from "../../../src/proto/gen/rpc.ts";
import { clientOf } from "../../client/member.ts";
import { eventually, freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { startThree } from "../../support/three-members.ts";

const KEY = new TextEncoder().encode("k");
const NO_LEADER = "etcdserver: no leader";

async function startOne(context: TestContext, kind: ServerKind): Promise<ServerProcess> {
  const [clientPort = 0, peerPort = 0] = await freePorts(context, 2);
  const server = new ServerProcess(context, { kind, clientPort, peerPort });
  server.start();
  await server.ready();
  return server;
}

function connect(context: TestContext, server: ServerProcess): GrpcConnection {
  const [host = "", port] = server.endpoint.split(":");
  const connection = new GrpcConnection(nodeStreams.connect({ host, port: Number(port) }), { clock: nodeClock });
  context.after(() => connection.close());
  return connection;
}

const watchKey = (): WatchRequest =>
  WatchRequest.create({ requestUnion: { kind: "createRequest", value: WatchCreateRequest.create({ key: KEY }) } });

for (const kind of ["etcd-ts", ...nightlyCases("etcd")] as const satisfies readonly ServerKind[]) {
  describe(kind, { skip: whyUnavailable(kind) ?? false }, () => {
    test("5,000 watch streams share one connection, and half-closed streams still get events", async (context) => {
      const server = await startOne(context, kind);
      const connection = connect(context, server);
      const streams = 5000;
      let created = 0;
      let notified = 0;
      let ended = 0;
      const handler = {
        message: (response: WatchResponse) => {
          if (response.created) created++;
          else notified++;
        },
        closed: () => {
          ended++;
        },
      };
      for (let i = 0; i < streams; i++) {
        const stream = connection.stream(Watch.Watch, {}, handler);
        stream.send(watchKey());
        stream.end();
      }
      await eventually(() => created === streams, "all watchers are created");
      connection.unary(KV.Put, PutRequest.create({ key: KEY }), {}, () => {});
      await eventually(() => notified === streams, "all watchers get the event");
      assert.equal(ended, 0);
    });

    test("an alarm makes the member unhealthy", async (context) => {
      const server = await startOne(context, kind);
      const client = clientOf([server.endpoint]);
      context.after(() => client.close());
      const { header } = await client.maintenance.status();
      const memberId = header?.memberId ?? 0n;
      await client.maintenance.alarm({ action: AlarmAction.ACTIVATE, memberId, alarm: AlarmType.NOSPACE });
      assert.equal(await server.health("/health"), 503);
      await client.maintenance.alarm({ action: AlarmAction.DEACTIVATE, memberId, alarm: AlarmType.NOSPACE });
      assert.equal(await server.health("/health"), 200);
    });

    test("a member without a leader rejects every kind of call that requires one", async (context) => {
      const [server, ...others] = await startThree(context, kind);
      assert.ok(server !== undefined);
      for (const other of others) await other.kill("SIGKILL");
      const connection = connect(context, server);
      const status = (): Promise<bigint> =>
        new Promise((resolve) => {
          connection.unary(Maintenance.Status, StatusRequest.create(), {}, (_, found) => resolve(found?.leader ?? 1n));
        });
      await eventually(async () => (await status()) === 0n, "the member reports no leader");
      const options = { metadata: new Map([["hasleader", "true"]]), timeoutMs: 20_000 };
      const serializable = RangeRequest.create({ key: KEY, serializable: true });
      const outcomes = await Promise.all([
        new Promise<GrpcError | null>((resolve) => {
          connection.unary(KV.Put, PutRequest.create({ key: KEY }), options, resolve);
        }),
        new Promise<GrpcError | null>((resolve) => {
          connection.unary(KV.Range, serializable, options, resolve);
        }),
        ...[Watch.Watch, Lease.LeaseKeepAlive].map(
          (method) =>
            new Promise<GrpcError | null>((resolve) => {
              const stream = connection.stream<object, object>(method as never, options, {
                message() {},
                closed: resolve,
              });
              stream.send(method === Watch.Watch ? watchKey() : LeaseKeepAliveRequest.create({ id: 1n }));
            }),
        ),
      ]);
      assert.deepEqual(
        outcomes.map((error) => [error?.code, error?.message]),
        outcomes.map(() => [14, NO_LEADER]),
      );
      const withoutRequireLeader = await new Promise<GrpcError | null>((resolve) => {
        connection.unary(KV.Range, serializable, {}, resolve);
      });
      assert.equal(withoutRequireLeader, null);
    });
  });
}
