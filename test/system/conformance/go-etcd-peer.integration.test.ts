/** A misconfigured cluster that mixes Go etcd and etcd-ts: each lists the other in --initial-cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, freePorts, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";

test("etcd-ts logs that a peer is Go etcd, for both outgoing and incoming connections", {
  skip: whyUnavailable("etcd") ?? false,
}, async (context) => {
  const ports = await freePorts(context, 4);
  const cluster = ["n0", "n1"].map((name, i) => `${name}=http://127.0.0.1:${ports[2 + i]}`).join(",");
  const [ours, other] = (["etcd-ts", "etcd"] as const).map(
    (kind, i) =>
      new ServerProcess(context, {
        kind,
        name: `n${i}`,
        cluster,
        clientPort: ports[i] as number,
        peerPort: ports[2 + i] as number,
      }),
  ) as [ServerProcess, ServerProcess];
  other.start();
  ours.start();
  for (const pattern of [
    /"remote-peer-id":"[0-9a-f]+".*all etcd or all etcd-ts/,
    /"asked-for":"\/.*all etcd or all etcd-ts/,
  ])
    await eventually(
      () => pattern.test(ours.log),
      () => `${pattern} in ${ours.log}`,
    );
  assert.equal(ours.unexpectedExit, null);
});
