/** `etcdctl downgrade`, as it is used before moving a cluster's data to etcd 3.6. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdctl } from "../../etcdctl/world.ts";
import { eventually } from "../../support/etcd-server.ts";
import { startThree } from "../../support/three-members.ts";

test("a downgrade lowers the cluster version on every member, survives a restart and can be cancelled", async (context) => {
  const servers = await startThree(context, "etcd-ts");
  const [first] = servers;
  assert.ok(first !== undefined);
  const run = async (...args: string[]): Promise<string> => {
    const { stdout, stderr } = await etcdctl(first.endpoint, ["downgrade", ...args]);
    return (stdout + stderr).trim();
  };
  const versions = (): Promise<readonly string[]> =>
    Promise.all(servers.map(async ({ clientUrl }) => (await fetch(`${clientUrl}/version`)).text()));
  const waitForVersion = async (cluster: string): Promise<void> => {
    const expected = `{"etcdserver":"3.7.1","etcdcluster":"${cluster}","storage":"${cluster}"}`;
    await eventually(async () => (await versions()).every((text) => text === expected), `every member has ${cluster}`);
  };
  await waitForVersion("3.7.0");
  assert.equal(await run("validate", "3.6"), "Downgrade validate success, cluster version 3.7");
  assert.match(await run("enable", "3.5.0"), /invalid downgrade target version/);
  assert.match(await run("enable", "nonsense"), /wrong downgrade target version format/);
  assert.match(await run("cancel"), /no inflight downgrade job/);
  assert.match(await run("enable"), /TARGET_VERSION not provided/);
  assert.equal(await run("enable", "3.6.0"), "Downgrade enable success, cluster version 3.7");
  await waitForVersion("3.6.0");
  assert.match(await run("validate", "3.6"), /downgrade job in progress/);
  for (const { log } of servers)
    assert.match(log, /"cluster-version":"3.6.0","msg":"The server is ready to downgrade"/);
  const status = await etcdctl(first.endpoint, ["endpoint", "status", "--write-out=json"]);
  assert.match(status.stdout, /"storageVersion":"3.6.0".*"downgradeInfo":\{"enabled":true,"targetVersion":"3.6.0"\}/);
  await first.kill("SIGKILL");
  first.start();
  await first.ready();
  await waitForVersion("3.6.0");
  assert.equal(await run("cancel"), "Downgrade cancel success, cluster version 3.6");
  await waitForVersion("3.7.0");
});
