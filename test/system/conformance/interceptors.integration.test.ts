/** The rate limit and the debug request log on a real member with authentication, over gRPC and the JSON gateway. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusCode } from "../../../src/grpc/status.ts";
import { clientOf } from "../../client/member.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";

const BURST = 20;
const SECRET = "s3cr3t";
const REFUSAL = { code: StatusCode.RESOURCE_EXHAUSTED, message: "etcdserver: too many requests" };

test("a user over the rate limit is refused without effect, and every request is logged without secrets", async (context) => {
  const [clientPort = 0] = await freePorts(context, 1);
  const flags = ["--client-rate-limit=1", `--client-rate-limit-burst=${BURST}`, "--log-level=debug", "--bcrypt-cost=4"];
  const server = new ServerProcess(context, { clientPort, flags });
  server.start();
  await server.ready();
  const post = (path: string, request: object, token?: string): Promise<Response> =>
    fetch(`${server.clientUrl}/v3/${path}`, {
      method: "POST",
      headers: token === undefined ? {} : { authorization: token },
      body: JSON.stringify(request),
    });
  const ok = async (path: string, request: object, token?: string): Promise<Record<string, unknown>> => {
    const response = await post(path, request, token);
    assert.equal(response.status, 200, path);
    return (await response.json()) as Record<string, unknown>;
  };
  await ok("auth/role/add", { name: "root" });
  for (const name of ["root", "greedy"]) {
    await ok("auth/user/add", { name, password: SECRET });
    await ok("auth/user/grant", { user: name, role: "root" });
  }
  await ok("auth/enable", {});
  const login = async (name: string): Promise<string> =>
    String((await ok("auth/authenticate", { name, password: SECRET }))["token"]);
  const [root, greedy] = [await login("root"), await login("greedy")];
  const client = clientOf([server.endpoint], { user: { username: "greedy", password: SECRET } });
  context.after(() => client.close());
  const { id } = await client.lease.grant({ ttl: 600 });

  const puts = Array.from({ length: 10 * BURST }, (_, n) =>
    client.kv.put({ key: Buffer.from(`k${n}`), value: Buffer.from(SECRET) }),
  );
  const errors = (await Promise.allSettled(puts)).flatMap((put) => (put.status === "rejected" ? [put.reason] : []));
  assert.ok(errors.length > 0);
  for (const { code, message } of errors) assert.deepEqual({ code, message }, REFUSAL);
  const stored = await ok("kv/range", { key: "AA==", range_end: "AA==", count_only: true }, root);
  assert.equal(Number(stored["count"]), puts.length - errors.length, "another user is served; refusals had no effect");

  // The user's bucket keeps refilling, so send more requests than it can hold.
  const flood = (path: string, request: object): Promise<Response[]> =>
    Promise.all(Array.from({ length: 2 * BURST }, () => post(path, request, greedy)));
  const refused = (await flood("kv/range", { key: "AA==" })).find(({ status }) => status === 429);
  assert.deepEqual(await refused?.json(), REFUSAL);
  for (const exempt of [flood("maintenance/status", {}), flood("lease/keepalive", { ID: String(id) })])
    assert.deepEqual(new Set((await exempt).map(({ status }) => status)), new Set([200]));
  assert.deepEqual(await Promise.all(["/health", "/readyz"].map((path) => server.health(path))), [200, 200]);
  const metrics = await (await fetch(`${server.clientUrl}/metrics`)).text();
  assert.match(
    metrics,
    new RegExp(`_handled_total{grpc_code="ResourceExhausted",grpc_method="Put".*} ${errors.length}\n`),
  );

  await ok("kv/put", { key: "YQ==", value: Buffer.from(SECRET).toString("base64") }, root);
  await eventually(
    () => server.log.includes('"request content":"key:\\"a\\" value_size:6","user":"root","code":"OK"'),
    () => server.log,
  );
  assert.match(server.log, /"response type":"\/etcdserverpb.Lease\/LeaseKeepAlive".*"user":"greedy","code":"OK"/);
  for (const secret of [SECRET, root, greedy]) assert.ok(!server.log.includes(secret));
});
