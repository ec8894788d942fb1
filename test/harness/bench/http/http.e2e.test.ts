/** Tests of `faultline bench http` on an external cluster with authentication. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EtcdClient } from "../../../../src/client/node.ts";
import type { HttpResult } from "../../../../src/harness/bench/http/benchmark.ts";
import { freePorts, ServerProcess } from "../../../support/etcd-server.ts";
import { faultline } from "../../../support/faultline.ts";

test("both read modes are measured as the given user, and only the benchmark's own key is touched", async (t) => {
  const [clientPort = 0] = await freePorts(t, 1);
  const server = new ServerProcess(t, { clientPort, flags: ["--bcrypt-cost=4"] });
  server.start();
  await server.ready();
  const client = new EtcdClient({ endpoints: [server.endpoint], user: { username: "root", password: "secret" } });
  t.after(() => client.close());
  const neighbour = await client.kv.put({ key: Buffer.from("faultline/http-mine"), value: Buffer.from("kept") });
  await client.auth.addUser({ name: "root", password: "secret" });
  await client.auth.grantRole("root", "root");
  await client.auth.enable();

  const target = ["--target", `endpoints=${server.endpoint}`, "--user", "root:secret"];
  const load = ["--duration", "100ms", "--connections", "2"];
  const { code, stdout, stderr } = await faultline("bench", "http", ...target, ...load, "--json");
  assert.equal(code, 0, stdout + stderr);
  const { measurements }: HttpResult = JSON.parse(stdout);
  assert.deepEqual(
    measurements.map(({ mode, ok, perSecond, failed }) => [mode, ok > 0 && perSecond > 0, failed]),
    [
      ["serializable", true, 0],
      ["linearizable", true, 0],
    ],
  );
  assert.doesNotMatch(stdout + stderr, /secret/);
  const { kvs, header } = await client.kv.range({ key: Buffer.of(0), rangeEnd: Buffer.of(0) });
  assert.deepEqual(
    kvs.map(({ value }) => Buffer.from(value).toString()),
    ["kept"],
  );
  // One put and one delete.
  assert.equal(header?.revision, (neighbour.header?.revision ?? 0) + 2);
});
