/** --force-new-cluster recovers a cluster that has permanently lost its quorum, in both etcd-ts and Go etcd. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clientOf } from "../../client/member.ts";
import { freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { nightlyCases } from "../../support/nightly.ts";

const KEY = new TextEncoder().encode("k");

for (const kind of ["etcd-ts", ...nightlyCases("etcd")] as const satisfies readonly ServerKind[]) {
  test(`${kind}: the surviving member keeps its data, serves alone and accepts new members`, {
    skip: whyUnavailable(kind) ?? false,
  }, async (context) => {
    const ports = await freePorts(context, 4);
    const cluster = [0, 1].map((i) => `n${i}=http://127.0.0.1:${ports[2 + i]}`).join(",");
    const memberAt = (i: number, flags: readonly string[] = []): ServerProcess =>
      new ServerProcess(context, {
        kind,
        name: `n${i}`,
        cluster,
        flags,
        clientPort: ports[i] as number,
        peerPort: ports[2 + i] as number,
      });
    const [kept, lost] = [memberAt(0), memberAt(1)];
    for (const server of [kept, lost]) server.start();
    await Promise.all([kept.ready(), lost.ready()]);
    const client = clientOf([kept.endpoint]);
    context.after(() => client.close());
    await client.kv.put({ key: KEY, value: KEY });
    // Add padding writes, because Go etcd drops the entries after its persisted commit index, even acknowledged ones.
    for (let i = 0; i < 3; i++) await client.kv.put({ key: new Uint8Array(1) });
    const before = await client.cluster.memberList();
    await Promise.all([kept.kill("SIGKILL"), lost.kill("SIGKILL")]);
    for (const flags of [["--force-new-cluster"], []]) {
      kept.start(flags);
      await kept.ready();
      assert.deepEqual((await client.kv.range({ key: KEY })).kvs[0]?.value, KEY);
      const { header, members } = await client.cluster.memberList();
      assert.deepEqual([header?.clusterId, header?.memberId], [before.header?.clusterId, before.header?.memberId]);
      assert.deepEqual(
        members.map(({ name }) => name),
        ["n0"],
      );
      await client.kv.put({ key: KEY, value: KEY });
      if (flags.length > 0) await kept.kill("SIGTERM");
    }
    const { members } = await client.cluster.memberAdd({ peerUrls: ["http://127.0.0.1:1"] });
    assert.equal(members.length, 2);
  });
}
