/**
 * Tests that an exception in a streaming service's asynchronous work fails only that call, without an unhandled
 * rejection.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { AssertionError } from "../../../src/base/assert.ts";
import type { Method } from "../../../src/base/codec.ts";
import type { MemberBackend, RequestBackend } from "../../../src/etcd/api/backend-interfaces.ts";
import { serveElection } from "../../../src/etcd/api/election.ts";
import { serveKv } from "../../../src/etcd/api/kv.ts";
import { LeaseApi, type LeaseBackend } from "../../../src/etcd/api/lease.ts";
import { SnapshotStreams } from "../../../src/etcd/api/snapshot.ts";
import type { WaitQueueOptions } from "../../../src/etcd/api/wait-queue.ts";
import { WatchApi } from "../../../src/etcd/api/watch.ts";
import { GrpcConnection } from "../../../src/grpc/connection.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { type GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { Election, KV, Lease, Maintenance, Watch } from "../../../src/proto/gen/rpc.ts";
import { errorTrace } from "../../grpc/direct.ts";
import { ALLOW_ALL } from "../../support/callers.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { MemoryStream } from "../../support/memory-stream.ts";

const fail = (): Promise<never> => Promise.reject(new AssertionError("a bug", {}));

async function assertFailsOnlyTheCall<Request, Response>(
  context: TestContext,
  method: Method<Request, Response>,
  serve: (server: GrpcServer) => unknown,
): Promise<void> {
  const { trace, errors } = errorTrace();
  const clock = new ManualClock();
  const server = new GrpcServer({ trace, clock, survivesAssertions: true });
  serve(server);
  const [near, far] = MemoryStream.pair();
  server.accept(far);
  const connection = new GrpcConnection(near, { clock });
  context.after(() => connection.close());
  const error = await new Promise<GrpcError | null>((closed) =>
    connection.stream(method, {}, { message() {}, closed }).send(method.request.decode(new Uint8Array(0))),
  );
  assert.deepEqual([error?.code, error?.message], [StatusCode.INTERNAL, "internal error"]);
  assert.match(errors.join("\n"), /^gRPC handler failed: .*a bug[^\n]*$/);
}

test("LeaseKeepAlive", (context) =>
  assertFailsOnlyTheCall(
    context,
    Lease.LeaseKeepAlive,
    (server) => new LeaseApi(server, { keepAlive: fail } as unknown as LeaseBackend, ALLOW_ALL),
  ));

test("Watch", (context) =>
  assertFailsOnlyTheCall(
    context,
    Watch.Watch,
    (server) => new WatchApi(server, { whenServing: fail } as unknown as MemberBackend, ALLOW_ALL),
  ));

test("RangeStream, at its start and between chunks; its read is closed", async (context) => {
  let closed = 0;
  for (const rangeStream of [fail, async () => ({ turn: fail, close: () => closed++ })])
    await assertFailsOnlyTheCall(context, KV.RangeStream, (server) =>
      serveKv(server, { rangeStream } as unknown as RequestBackend, ALLOW_ALL),
    );
  assert.equal(closed, 1);
});

test("Snapshot", (context) => {
  const streams = new SnapshotStreams({ snapshot: fail } as unknown as RequestBackend, ALLOW_ALL, new ManualClock());
  return assertFailsOnlyTheCall(context, Maintenance.Snapshot, (server) =>
    server.streaming(Maintenance.Snapshot, (stream) => streams.accept(stream)),
  );
});

test("Observe", (context) =>
  assertFailsOnlyTheCall(context, Election.Observe, (server) =>
    serveElection(server, { requests: { txn: fail }, callers: ALLOW_ALL } as unknown as WaitQueueOptions),
  ));
