/** A plan that a rule about the target refuses sends nothing. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import net from "node:net";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { run } from "../../../src/index.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { REFUSED_PLANS } from "./refused-plans.ts";

const EDGE_REFUSAL = /api\.edgeValues: /;

const place = new Workspace(JSON.stringify(REFUSED_PLANS["api.edgeValues"]));
let connections = 0;
const server = net.createServer((socket) => {
  connections++;
  socket.destroy();
});
let target = "";
before(async () => {
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  target = `endpoints=127.0.0.1:${(server.address() as net.AddressInfo).port}`;
});
after(() => {
  server.close();
  place.remove();
});

test("a rule about the target holds in the library", async () => {
  for (const [key, plan] of Object.entries(REFUSED_PLANS))
    await assert.rejects(run(plan, { target, out: place.reports }), new RegExp(`${key}: `));
  assert.equal(connections, 0);
});

test("no command sends edge values to a running cluster", async () => {
  const suite = join(place.folder, "suite.yaml");
  writeFileSync(suite, JSON.stringify({ name: "suite", budget: "5m", targets: ["ts", target], plans: [place.plan] }));
  for (const [refusal, ...args] of [
    [EDGE_REFUSAL, "run", place.plan, "--target", target],
    [EDGE_REFUSAL, "suite", suite],
    [/is an external cluster/, "compare", "ts", target, "--plan", place.plan],
    [EDGE_REFUSAL, "hunt", "--target", target, "--plan", place.plan],
  ] as const) {
    const { code, stderr } = await faultline(...args, "--out", place.reports);
    assert.equal(code, 64, stderr);
    assert.match(stderr, refusal);
  }
  assert.equal(connections, 0);
});
