/** The client's leases: the keepalive loop on a manual clock, and the calls over real connections. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { type KeepAliveStreamHandler, type LeaseHandler, LeaseKeeper } from "../../src/client/lease-keeper.ts";
import { SILENT } from "../../src/env/trace.ts";
import { GrpcServer, type ServerStream } from "../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import {
  LeaseGrantResponse,
  type LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeResponse,
} from "../../src/proto/gen/etcdserverpb.ts";
import { Lease } from "../../src/proto/gen/rpc.ts";
import { ManualClock } from "../support/manual-clock.ts";
import { LogicalNetwork, LogicalTime } from "./logical-network.ts";
import { clientOf, type FakeMember, startMember } from "./member.ts";

interface Stream {
  readonly handler: KeepAliveStreamHandler;
  readonly sent: bigint[];
  closed: "open" | "failed" | "released";
}

/** A `LeaseKeeper` with a manual clock and fake streams, on which the test sends the responses. */
class Fixture {
  readonly clock = new ManualClock();
  readonly streams: Stream[] = [];
  readonly log: string[] = [];
  isWritable = true;
  readonly keeper: LeaseKeeper = new LeaseKeeper({
    clock: this.clock,
    open: (handler) => {
      const stream: Stream = { handler, sent: [], closed: "open" };
      this.streams.push(stream);
      return {
        send: ({ id }) => {
          stream.sent.push(id);
          return this.isWritable;
        },
        close: (isFault) => {
          stream.closed = isFault ? "failed" : "released";
        },
      };
    },
  });

  handler(name: string): LeaseHandler {
    return {
      renewed: ({ ttl }) => this.log.push(`${name} renewed for ${ttl}`),
      lost: ({ kind }) => this.log.push(`${name} ${kind}`),
    };
  }

  get stream(): Stream {
    const stream = this.streams.at(-1);
    assert.ok(stream !== undefined, "a stream is open");
    return stream;
  }

  answer(id: bigint, ttl: number): void {
    this.stream.handler.message(LeaseKeepAliveResponse.create({ id, ttl }));
  }

  pass(ms: number): void {
    this.clock.advance(ms);
  }
}

test("a lease is renewed at once and then after each third of its TTL, all over one stream", () => {
  const fixture = new Fixture();
  fixture.keeper.keep(1n, fixture.handler("a"));
  fixture.keeper.keep(2n, fixture.handler("b"), 60);
  fixture.pass(0);
  assert.deepEqual(fixture.stream.sent, [1n, 2n]);
  fixture.answer(1n, 3);
  fixture.answer(2n, 60);
  fixture.pass(900);
  assert.deepEqual(fixture.stream.sent, [1n, 2n]);
  fixture.pass(150);
  assert.deepEqual(fixture.stream.sent, [1n, 2n, 1n]);
  fixture.answer(1n, 3);
  fixture.pass(1_100);
  assert.deepEqual(fixture.stream.sent, [1n, 2n, 1n, 1n]);
  assert.equal(fixture.streams.length, 1);
  assert.deepEqual(fixture.log, ["a renewed for 3", "b renewed for 60", "a renewed for 3"]);
});

test("a lease that the store does not know is lost, once, and the others are kept", () => {
  const fixture = new Fixture();
  fixture.keeper.keep(1n, fixture.handler("a"));
  fixture.keeper.keep(2n, fixture.handler("b"));
  fixture.pass(0);
  fixture.answer(1n, 0);
  fixture.answer(1n, 0);
  fixture.answer(2n, 3);
  fixture.pass(1_100);
  assert.deepEqual(fixture.log, ["a gone", "b renewed for 3"]);
  assert.deepEqual(fixture.stream.sent, [1n, 2n, 2n]);
});

test("an unresponsive member is replaced by another, and the lease survives", () => {
  const fixture = new Fixture();
  fixture.keeper.keep(1n, fixture.handler("a"), 6);
  fixture.pass(2_050);
  assert.deepEqual(
    fixture.streams.map(({ closed }) => closed),
    ["failed"],
  );
  fixture.pass(100);
  assert.deepEqual(
    fixture.streams.map(({ closed, sent }) => [closed, sent]),
    [
      ["failed", [1n]],
      ["open", [1n]],
    ],
  );
  fixture.answer(1n, 6);
  // A late response on the abandoned stream is ignored.
  fixture.streams[0]?.handler.message(LeaseKeepAliveResponse.create({ id: 1n, ttl: 0 }));
  assert.deepEqual(fixture.log, ["a renewed for 6"]);
});

test("a lease is lost one TTL after the last acknowledged keepalive was sent", () => {
  const fixture = new Fixture();
  fixture.keeper.keep(1n, fixture.handler("a"));
  fixture.pass(0);
  fixture.pass(400);
  fixture.answer(1n, 3);
  fixture.pass(2_500);
  assert.deepEqual(fixture.log, ["a renewed for 3"]);
  fixture.pass(150);
  assert.deepEqual(fixture.log, ["a renewed for 3", "a late"], "3 s after it was sent, not after it was answered");
  fixture.pass(1_000);
  assert.equal(fixture.stream.closed, "released", "nothing is left to keep");
  const count = fixture.streams.length;
  fixture.pass(5_000);
  assert.equal(fixture.streams.length, count, "the timer has stopped");
});

test("a broken stream is reopened and resends pending keepalives; a permanent error loses all leases", () => {
  const fixture = new Fixture();
  fixture.keeper.keep(1n, fixture.handler("a"), 30);
  fixture.keeper.keep(2n, fixture.handler("b"), 30);
  fixture.pass(0);
  fixture.answer(2n, 30);
  fixture.stream.handler.closed(new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: no leader"));
  fixture.pass(200);
  assert.deepEqual(
    fixture.streams.map(({ sent }) => sent),
    [[1n, 2n], [1n]],
  );
  fixture.stream.handler.closed(new GrpcError(StatusCode.UNAUTHENTICATED, "etcdserver: invalid auth token"));
  assert.deepEqual(fixture.log, ["b renewed for 30", "a refused", "b refused"]);
});

const DENIED = new GrpcError(StatusCode.PERMISSION_DENIED, "etcdserver: permission denied");

for (const denied of [[0n], [999n], [17n, 18n, 500n]])
  test(`of 1,000 leases, only those are lost whose keepalives are denied: ${denied}`, () => {
    const fixture = new Fixture();
    for (let id = 0n; id < 1000n; id++) fixture.keeper.keep(id, fixture.handler(`${id}`), 3);
    for (let ms = 0; ms < 5000; ms += 50) {
      fixture.pass(50);
      // As in etcd-ts, a denial overtakes the responses to earlier keepalives.
      for (const { sent, handler } of [fixture.stream])
        while (sent.length > 0) {
          const ids = sent.splice(0);
          if (ids.some((id) => denied.includes(id))) handler.closed(DENIED);
          else for (const id of ids) fixture.answer(id, 3);
        }
    }
    assert.deepEqual(
      fixture.log.filter((line) => !line.includes("renewed")),
      denied.map((id) => `${id} refused`),
    );
    assert.ok(
      fixture.streams.every(({ closed }) => closed !== "failed"),
      "no member is blamed",
    );
  });

test("after a denial, the other leases are not renewed one round trip after another", () => {
  const fixture = new Fixture();
  for (let id = 0n; id < 1000n; id++) fixture.keeper.keep(id, fixture.handler(`${id}`), 3);
  // With round trips of 10 ms, one keepalive at a time would reach only 300 leases within their TTL.
  for (let ms = 0; ms < 5000; ms += 10) {
    fixture.pass(10);
    const ids = fixture.stream.sent.splice(0);
    if (ids.includes(0n)) fixture.stream.handler.closed(DENIED);
    else for (const id of ids) fixture.answer(id, 3);
  }
  assert.deepEqual(
    fixture.log.filter((line) => !line.includes("renewed")),
    ["0 refused"],
  );
});

test("the denial of a lease that is no longer kept is not blamed on another", () => {
  const fixture = new Fixture();
  const keeping = fixture.keeper.keep(1n, fixture.handler("a"), 30);
  fixture.keeper.keep(2n, fixture.handler("b"), 30);
  fixture.pass(0);
  keeping.stop();
  fixture.stream.handler.closed(DENIED);
  fixture.pass(50);
  fixture.answer(2n, 30);
  assert.deepEqual(fixture.log, ["b renewed for 30"]);
});

test("two handlers of one lease share its keepalives, which end when both have stopped", () => {
  const fixture = new Fixture();
  const first = fixture.keeper.keep(1n, fixture.handler("a"));
  const second = fixture.keeper.keep(1n, fixture.handler("b"));
  fixture.pass(0);
  assert.deepEqual(fixture.stream.sent, [1n]);
  first.stop();
  fixture.answer(1n, 3);
  second.stop();
  fixture.pass(5_000);
  assert.deepEqual(fixture.log, ["b renewed for 3"]);
  assert.deepEqual(fixture.stream.sent, [1n]);
  // A second `stop` on an old handle must not affect a new keepalive of the same lease.
  fixture.keeper.keep(1n, fixture.handler("c"));
  second.stop();
  fixture.pass(0);
  fixture.answer(1n, 3);
  fixture.keeper.close();
  assert.deepEqual(fixture.log, ["b renewed for 3", "c renewed for 3", "c closed"]);
  fixture.keeper.keep(1n, fixture.handler("d"));
  fixture.pass(0);
  assert.equal(fixture.log.at(-1), "d closed");
});

test("nothing is sent on a full stream until it has drained", () => {
  const fixture = new Fixture();
  fixture.isWritable = false;
  for (const id of [1n, 2n, 3n]) fixture.keeper.keep(id, fixture.handler(String(id)), 600);
  fixture.pass(500);
  assert.deepEqual(fixture.stream.sent, [1n]);
  fixture.isWritable = true;
  fixture.stream.handler.drained();
  fixture.pass(100);
  assert.deepEqual(fixture.stream.sent, [1n, 2n, 3n]);
});

type ServedStream = ServerStream<LeaseKeepAliveRequest, LeaseKeepAliveResponse>;

async function memberWith(
  context: TestContext,
  answer: (stream: ServedStream, id: bigint) => void,
): Promise<FakeMember> {
  const member = await startMember((server) => {
    server.unary(Lease.LeaseGrant, ({ id, ttl }) =>
      LeaseGrantResponse.create({ id: id || 77n, ttl: Math.max(2, ttl) }),
    );
    server.unary(Lease.LeaseRevoke, () => LeaseRevokeResponse.create());
    server.streaming(Lease.LeaseKeepAlive, (stream) => {
      stream.receive({
        message: ({ id }) => answer(stream, id),
        ended: () => stream.end(),
        cancelled() {},
      });
    });
  });
  context.after(() => member.close());
  return member;
}

const alive = (stream: ServedStream, id: bigint): void => {
  stream.send(LeaseKeepAliveResponse.create({ id, ttl: 60 }));
};

test("a lease is granted, kept alive despite one failing member, and revoked", async (context) => {
  const refusing = await memberWith(context, (stream) =>
    stream.end(new GrpcError(StatusCode.UNAVAILABLE, "no leader")),
  );
  const working = await memberWith(context, alive);
  const client = clientOf([refusing.endpoint, working.endpoint]);
  context.after(() => client.close());
  const { id, ttl } = await client.lease.grant({ ttl: 1 });
  assert.deepEqual([id, ttl], [77n, 2]);
  const renewed = await new Promise<LeaseKeepAliveResponse>((resolve, reject) => {
    client.lease.keepAlive(id, { renewed: resolve, lost: reject }, 60);
  });
  assert.equal(renewed.ttl, 60);
  assert.equal((await client.lease.keepAliveOnce(id)).ttl, 60);
  await client.lease.revoke(id);
});

const NO_LEADER = new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: no leader");

/** Calls `keepAliveOnce` in logical time. The member ends each attempt with the next error, and ignores the rest. */
function keepAliveOnceAgainst(errors: GrpcError[]): Promise<LeaseKeepAliveResponse> {
  const time = new LogicalTime();
  const { clock } = time;
  const server = new GrpcServer({ trace: SILENT, clock });
  server.streaming(Lease.LeaseKeepAlive, (stream) =>
    stream.receive({
      message() {
        const error = errors.shift();
        if (error !== undefined) stream.end(error);
      },
      ended() {},
      cancelled() {},
    }),
  );
  const network = new LogicalNetwork(clock, new Map([["n1", server]]));
  const client = clientOf(["n1"], { network, clock, timeoutMs: 200 });
  return time.run(client.lease.keepAliveOnce(1n)).finally(() => client.close());
}

test("keepAliveOnce rejects with the last error when no member succeeds in time", async () => {
  const stopped = new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: server stopped");
  await assert.rejects(keepAliveOnceAgainst([stopped, ...new Array(100).fill(NO_LEADER)]), /etcdserver: no leader/);
  await assert.rejects(keepAliveOnceAgainst([stopped, NO_LEADER]), /etcdserver: no leader/, "the last retry times out");
});

test("keepAliveOnce reports the timeout of its only attempt, and a final error after a retry", async () => {
  await assert.rejects(keepAliveOnceAgainst([]), { code: StatusCode.DEADLINE_EXCEEDED });
  const denied = new GrpcError(StatusCode.PERMISSION_DENIED, "etcdserver: permission denied");
  await assert.rejects(keepAliveOnceAgainst([NO_LEADER, denied]), /permission denied/);
});

test("keepAlive takes an ID in every form that requests take, and rejects others at once", async (context) => {
  const member = await startMember((server) =>
    server.streaming(Lease.LeaseKeepAlive, (stream) =>
      stream.receive({
        message: ({ id }) => stream.send(LeaseKeepAliveResponse.create({ id, ttl: 60 })),
        ended() {},
        cancelled() {},
      }),
    ),
  );
  const client = clientOf([member.endpoint]);
  context.after(async () => {
    client.close();
    await member.close();
  });
  const renewedId = (id: bigint): Promise<bigint> =>
    new Promise((resolve, lost) => client.lease.keepAlive(id, { renewed: (response) => resolve(response.id), lost }));
  assert.equal(await renewedId("12" as never), 12n);
  assert.equal(await renewedId(2n ** 64n - 1n), -1n);
  assert.throws(() => client.lease.keepAlive(12 as never, { lost() {} }), /keepAlive: id .*bigint/);
  await assert.rejects(client.lease.keepAliveOnce(12 as never), /keepAliveOnce: id .*bigint/);
});
