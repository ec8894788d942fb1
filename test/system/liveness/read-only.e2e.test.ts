/** The recovery probe sends only what the load has, which matters most on a cluster that others use. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { readEvents } from "../../../src/harness/stored/run-files.ts";
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import { Workspace } from "../../support/faultline.ts";

const PLAN = `
name: reader
members: 1
clients: { deadline: 30s, watchersPerMember: 0 }
reader: {}
phases:
  - { name: steady, open: { ratePerSecond: 20 }, duration: 1s, mix: { get-linearizable: 1 } }
`;

const PLUGIN = `
import { z } from ${JSON.stringify(import.meta.resolve("zod"))};
const reader = {
  name: "reader",
  description: "Reads a range, and sends a compaction that must be rejected.",
  settings: z.object({}),
  async open(_, { client, members, keyPrefix }) {
    const { kv } = client(members[0].name);
    return {
      async during() {
        await kv.range({ key: keyPrefix, rangeEnd: keyPrefix + "z" });
        await kv.compact({ revision: 1000 }).catch(() => {});
      },
    };
  },
};
export default { workloads: [reader] };
`;

test("neither the cleanup after a plugin nor a request that it only saw rejected is probed", async (t) => {
  const [clientPort] = await freePorts(t, 1);
  const server = new ServerProcess(t, { clientPort });
  server.start();
  await server.ready();
  const workspace = new Workspace(PLAN);
  t.after(() => workspace.remove());
  const plugin = join(workspace.folder, "reader.mjs");
  writeFileSync(plugin, PLUGIN);
  const { stdout, stderr } = await workspace.run("--plugin", plugin, "--target", `endpoints=127.0.0.1:${clientPort}`)
    .ended;
  const probe = readEvents(workspace.runs()[0] ?? assert.fail(stderr)).find(({ kind }) => kind === "recovery-probed");
  assert.deepEqual([probe?.shapes, probe?.failures], [["get-linearizable", "range"], []], stdout);
});
