/** `api.gateway` through the whole command. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";

const PLAN = {
  name: "gateway",
  members: 1,
  seed: 1,
  clientTls: true,
  clients: { users: 1, deadline: "10s" },
  api: { clients: 3, ratePerSecond: 60, gateway: true, mix: { put: 1, range: 1, txn: 1 } },
  phases: [{ name: "steady", open: { ratePerSecond: 20 }, duration: "3s", mix: { put: 1 } }],
};

function run(t: TestContext, ...flags: string[]) {
  const place = new Workspace(JSON.stringify(PLAN));
  t.after(() => place.remove());
  return place.run(...flags).ended;
}

test("requests pass through the gateway with TLS and a token", async (t) => {
  const { code, stdout, stderr } = await run(t);
  assert.equal(code, 0, stdout + stderr);
});

nightlyTest("a store that has lost its gateway fails", async (t) => {
  const { code, stdout, stderr } = await run(t, "--set", "flags.enable-grpc-gateway=false");
  assert.equal(code, 1, stdout + stderr);
  assert.match(stdout, /HTTP 404/);
});
