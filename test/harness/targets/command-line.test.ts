/** The flags that members are started with. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { withoutOverridden } from "../../../src/harness/targets/command-line.ts";
import { ETCD_TS } from "../cluster/programs.ts";

test("a joining member names the current members, and has a proxy route to later ones by URL", () => {
  const flags = ETCD_TS.flags({
    name: "n2",
    token: "t",
    dataDir: "data",
    listenPeerUrl: "http://h:2",
    listenClientUrl: "http://h:12",
    advertiseClientUrl: "http://h:32",
    initialCluster: new Map([
      ["n2", "http://h:2"],
      ["n3", "http://h:3"],
    ]),
    initialClusterState: "existing",
    peerRoutes: [
      { name: "n1", peerUrl: "http://h:1", proxyUrl: "http://h:21" },
      { name: "n3", peerUrl: "http://h:3", proxyUrl: "http://h:23" },
    ],
    logLevel: "info",
    extraFlags: [],
  });
  const flag = (name: string): string | undefined => flags[flags.indexOf(name) + 1];
  assert.equal(flag("--initial-cluster"), "n2=http://h:2,n3=http://h:3");
  assert.equal(flag("--initial-cluster-state"), "existing");
  assert.equal(flag("--peer-dial-override"), "http://h:1=http://h:21,n3=http://h:23");
});

test("a flag overrides the variable of the same setting, and no other", () => {
  const others = { ETCD_QUOTA: "1", ETCD_SNAPSHOT_COUNT: "2", GOGC: "3" };
  const environment = { ...others, ETCD_QUOTA_BACKEND_BYTES: "4", ETCD_AUTH_TOKEN: "simple" };
  assert.deepEqual(withoutOverridden(environment, ["--quota-backend-bytes=5", "--auth-token=jwt,ttl=5m"]), others);
});
