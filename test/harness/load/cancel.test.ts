/** Tests which requests `clients.cancel` cancels, on a channel whose responses the test supplies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { cancelled } from "../../../src/client/errors.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { Canceller, newCancellations } from "../../../src/harness/load/cancel/canceller.ts";
import { cancelling } from "../../../src/harness/load/cancel/channel.ts";
import { outcomeOf, reasonOf } from "../../../src/harness/load/outcomes.ts";
import { CANCELLED_REASON } from "../../../src/harness/model/history.ts";
import { KV, Lease, Watch } from "../../../src/proto/gen/rpc.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const WITHIN_MS = 10;
const CANCELLED = `unknown, ${CANCELLED_REASON}`;

function setUp(percent: number) {
  const clock = new ManualClock();
  const canceller = new Canceller(newCancellations({ percent, withinMs: WITHIN_MS }), clock, new Prng(1));
  const outcomes: string[] = [];
  const server = { respond: (): void => undefined };
  const channel = cancelling(
    {
      unary(_method, _request, _options, done) {
        server.respond = () => done(null, {});
        return { cancel: () => done(cancelled(), null) };
      },
      stream(_method, _options, handler) {
        server.respond = () => handler.message({});
        return { send: () => true, cancel: () => handler.closed(cancelled()) };
      },
    },
    canceller,
  );
  const closed = (error: GrpcError | null) => outcomes.push(error ? `${outcomeOf(error)}, ${reasonOf(error)}` : "ok");
  return {
    canceller,
    outcomes,
    server,
    wait: () => clock.advance(WITHIN_MS),
    put: () => channel.unary(KV.Put, {}, {}, closed),
    open: (method) => channel.stream(method, {}, { message: () => undefined, closed }),
  };
}

test("of the writes that hang, only the plan's share is cancelled, with an unknown outcome", async () => {
  const { canceller, outcomes, put, wait } = setUp(25);
  await canceller.during(async () => {
    for (let i = 0; i < 1000; i++) put();
    await wait();
  });
  assert.deepEqual([...new Set(outcomes)], [CANCELLED]);
  assert.ok(outcomes.length > 200 && outcomes.length < 300, `${outcomes.length}`);
  assert.equal(canceller.result(0).text, `the clients cancelled ${outcomes.length} requests in flight`);
});

test("nothing is cancelled outside the load or after its response, and the setting is then unverified", async () => {
  const { canceller, outcomes, server, put, wait } = setUp(100);
  put();
  await canceller.during(async () => {
    put();
    server.respond();
    put().cancel();
    await wait();
    put();
  });
  await wait();
  assert.deepEqual(outcomes, ["ok", "unknown, cancelled: cancelled by the caller"]);
  assert.equal(canceller.result(0).kind, "fault-unproven");
});

for (const [name, method, before, during, expected] of [
  ["the creation of a watch is cancelled", Watch.Watch, [], ["send"], [CANCELLED]],
  ["a watch stream that has responded is kept", Watch.Watch, [], ["send", "respond", "send"], []],
  ["a later keepalive is cancelled", Lease.LeaseKeepAlive, ["send", "respond"], ["send"], [CANCELLED]],
  ["a keepalive behind one that hangs is kept", Lease.LeaseKeepAlive, ["send"], ["send"], []],
  ["a streamed range is cancelled between its responses", KV.RangeStream, [], ["send", "respond"], [CANCELLED]],
] as const)
  test(name, async () => {
    const { canceller, outcomes, server, open, wait } = setUp(100);
    const stream = open(method);
    const steps = { send: () => stream.send({}), respond: server.respond };
    for (const step of before) steps[step]();
    await canceller.during(async () => {
      for (const step of during) steps[step]();
      await wait();
    });
    assert.deepEqual(outcomes, expected);
  });

test("a store cannot pass off its own error as a cancellation", () => {
  assert.notEqual(reasonOf(new GrpcError(StatusCode.UNAVAILABLE, CANCELLED_REASON)), CANCELLED_REASON);
});
