/** Recovery from a NOSPACE alarm with the commands from etcd's documentation. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { whyUnavailable } from "../support/etcd-server.ts";
import { temporaryFolder } from "../support/resources.ts";
import { startWithFixedIds } from "./fixed-ids.ts";
import { etcdctl } from "./world.ts";

/** The recovery commands from etcd's maintenance guide, unchanged except for the port. */
const RECIPE = `
rev=$(ETCDCTL_API=3 etcdctl --endpoints=:$PORT endpoint status --write-out="json" | egrep -o '"revision":[0-9]*' | egrep -o '[0-9].*')
ETCDCTL_API=3 etcdctl --endpoints=:$PORT compact $rev
ETCDCTL_API=3 etcdctl --endpoints=:$PORT defrag
ETCDCTL_API=3 etcdctl --endpoints=:$PORT alarm disarm
ETCDCTL_API=3 etcdctl --endpoints=:$PORT put newkey 123
ETCDCTL_API=3 etcdctl --endpoints=:$PORT alarm list
`;
const QUOTA_BYTES = 4 * 1024 * 1024;

for (const kind of ["etcd-ts", "etcd"] as const) {
  test(`etcd's space quota recovery procedure works with etcdctl-ts against ${kind}`, {
    skip: whyUnavailable(kind) ?? false,
  }, async (context) => {
    const server = await startWithFixedIds(context, kind, [`--quota-backend-bytes=${QUOTA_BYTES}`]);
    const programs = temporaryFolder(context);
    symlinkSync(fileURLToPath(new URL("../../src/etcdctl/main.js", import.meta.url)), join(programs, "etcdctl"));
    const value = "v".repeat(QUOTA_BYTES / 8);
    let full = await etcdctl(server.endpoint, ["put", "key"], value);
    for (let i = 0; i < 20 && full.exit === 0; i++) full = await etcdctl(server.endpoint, ["put", "key"], value);
    assert.match(full.stderr, /database space exceeded/);

    const port = server.endpoint.split(":")[1];
    const path = [programs, process.env["PATH"]].join(delimiter);
    const { status, stdout, stderr } = spawnSync("sh", ["-ec", RECIPE], {
      encoding: "utf8",
      env: { PATH: path, PORT: port },
    });
    assert.equal(status, 0, stderr);
    assert.match(
      stdout,
      /^compacted revision \d+\nFinished defragmenting etcd member\[:\d+\]\. took \S+\nmemberID:\d+ alarm:NOSPACE\nOK\n$/,
    );
  });
}
