/** Whether UNIMPLEMENTED is forgiven, by how a member treats the request for its metrics. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";
import type { Cluster } from "../../../src/harness/cluster/cluster.ts";
import { whyMustHaveCallsOf } from "../../../src/harness/cluster/implementation.ts";
import { MemberHttp } from "../../../src/harness/host/member-http.ts";

async function objectionTo(serve: RequestListener): Promise<string | null> {
  const server = createServer(serve);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const http = new MemberHttp(`http://127.0.0.1:${(server.address() as AddressInfo).port}`, {});
  const httpGet: Cluster["httpGet"] = (_member, ...request) => http.get(...request);
  try {
    return await whyMustHaveCallsOf(3, { kind: "ts" }, { members: [{ name: "n1" }], httpGet } as unknown as Cluster);
  } finally {
    http.close();
    server.close();
  }
}

test("a store may lack a call if it shows other metrics or serves none, but not if the request times out", async () => {
  assert.equal(await objectionTo((_, response) => response.end("other_requests_total 1\n")), null);
  assert.equal(await objectionTo(({ socket }) => socket.destroy()), null);
  const etcdTs = await objectionTo((_, response) => response.end("etcd_ts_client_queue_bytes 0\n"));
  assert.match(etcdTs ?? "", /^(?!.*\/metrics).* etcd\b/);
  assert.match((await objectionTo(() => undefined)) ?? "", / etcd .*\/metrics /);
});
