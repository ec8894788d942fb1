/** Go etcd and etcd-ts in one cluster by mistake: both have the other in --initial-cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually, freePorts, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";

test("a member that meets the other kind says so, whoever dials", {
  skip: whyUnavailable("etcd") ?? false,
}, async (context) => {
  const ports = await freePorts(context, 4);
  const cluster = ["n0", "n1"].map((name, i) => `${name}=http://127.0.0.1:${ports[2 + i]}`).join(",");
  const [ours, other] = (["etcd-ts", "etcd"] as const).map(
    (kind, i) =>
      new ServerProcess(context, {
        ...{ kind, name: `n${i}`, cluster },
        ...{ clientPort: ports[i] as number, peerPort: ports[2 + i] as number },
      }),
  ) as [ServerProcess, ServerProcess];
  other.start();
  ours.start();
  for (const sign of [
    /"remote-peer-id":"[0-9a-f]+".*all etcd or all etcd-ts/,
    /"asked-for":"\/.*all etcd or all etcd-ts/,
  ])
    await eventually(
      () => sign.test(ours.log),
      () => `${sign} in ${ours.log}`,
    );
  assert.equal(ours.unexpectedExit, null);
});
