/** Waiting for the version of a cluster that lacks the Downgrade call. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { waitForClusterVersion } from "../../../../src/harness/faults/members/cluster-version.ts";

test("an upgrade to 3.4 has ended when every member reports that cluster version", async (t) => {
  const versions = { n1: ["3.4.0", "3.4.0"], n2: ["3.3.0", "3.4.0"] };
  const cluster = {
    members: [{ name: "n1" }, { name: "n2" }],
    spares: [],
    httpGet: async (member: string) => ({
      status: 200,
      body: Buffer.from(JSON.stringify({ etcdserver: "3.4.23", etcdcluster: versions[member].shift() })),
    }),
  };
  await waitForClusterVersion(4, { cluster, interrupted: t.signal });
  assert.deepEqual(versions, { n1: [], n2: [] });
});
