/** Tests how often the measurement of a round trip tries, against a server whose first reads fail. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../../src/env/node/streams.ts";
import { SILENT } from "../../../../src/env/trace.ts";
import { GrpcServer } from "../../../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { measureRoundTrips } from "../../../../src/harness/faults/network/round-trips.ts";
import { RangeResponse, ResponseHeader } from "../../../../src/proto/gen/etcdserverpb.ts";
import { KV } from "../../../../src/proto/gen/rpc.ts";

async function measureAfter(
  t: TestContext,
  failures: number,
  confirmedBy: "member" | "quorum" = "quorum",
  onRead = () => {},
) {
  let reads = 0;
  const grpc = new GrpcServer({ trace: SILENT, clock: nodeClock });
  grpc.unary(KV.Range, () => {
    reads++;
    onRead();
    if (reads <= failures) throw new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: leader changed");
    return RangeResponse.create({ header: ResponseHeader.create({ revision: 1 }) });
  });
  const listener = await nodeStreams.listen({ host: "127.0.0.1", port: 0 }, (stream) => grpc.accept(stream));
  t.after(() => listener.close());
  const endpoints = new Map([["n1", `http://127.0.0.1:${listener.address.port}`]]);
  const probe = { confirmedBy, bytes: 0, timeoutMs: 60_000 } as const;
  const { n1: roundTripNs } = await measureRoundTrips(endpoints, probe, new Prng(1), new AbortController().signal);
  return { roundTripNs, reads };
}

test("a round trip is measured although changes of leader fail some probes", async (t) => {
  const { roundTripNs } = await measureAfter(t, 9);
  assert.ok(roundTripNs > 0);
});

test("a member that fails ten probes in a row has no round trip", async (t) => {
  assert.deepEqual(await measureAfter(t, Number.POSITIVE_INFINITY), { roundTripNs: null, reads: 10 });
});

test("the request that connects over a slow link does not count as its round trip", async (t) => {
  let nowMs = 0;
  t.mock.method(nodeClock, "monotonicMs", () => nowMs);
  const { roundTripNs } = await measureAfter(t, 0, "member", () => {
    nowMs += nowMs === 0 ? 1200 : 600;
  });
  assert.equal(roundTripNs, 600e6);
});
