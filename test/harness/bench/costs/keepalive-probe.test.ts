/** Tells a store that holds back keepalives from one that has stalled. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { probeKeepalives } from "../../../../src/harness/bench/costs/keepalive-probe.ts";

/** A store that responds to the first keepalive at once, and to the second with `repeated`. */
function storeWith(repeated: Promise<unknown>, get: () => Promise<unknown>) {
  const responses = [Promise.resolve({}), repeated];
  const connection = { stream: () => ({ send() {}, next: () => responses.shift() }), call: get, close() {} };
  return { offers: () => true, connect: () => connection, key: () => "k", largeLease: 1n };
}

test("a keepalive is held back if a hundred gets overtake it", async () => {
  let gets = 0;
  assert.equal(await probeKeepalives(storeWith(new Promise(() => {}), async () => gets++)), "holds-back");
  assert.equal(gets, 100);
});

test("a keepalive that waits as long as a get has met a stall", async () => {
  let endStall = () => {};
  const stall = new Promise<void>((resolve) => {
    endStall = resolve;
  });
  assert.equal(await probeKeepalives(storeWith(stall, async () => endStall())), "responds");
});

test("a keepalive that is refused is not held back", async () => {
  const refusal = Promise.reject(new GrpcError(StatusCode.UNIMPLEMENTED, "no"));
  assert.equal(await probeKeepalives(storeWith(refusal, async () => {})), "fails");
});
