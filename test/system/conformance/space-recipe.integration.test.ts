/**
 * Runs etcd's procedure for recovering from "database space exceeded" (maintenance guide, "Space quota") as a script
 * without pauses, with both etcdctl and etcdctl-ts. It also runs against Go etcd, if installed, which validates the
 * script itself.
 */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { delimiter, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { freePorts, isInstalled, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { temporaryFolder } from "../../support/resources.ts";

const QUOTA_BYTES = 4 * 1024 * 1024;
const ETCDCTL_TS = fileURLToPath(new URL("../../../src/etcdctl/main.js", import.meta.url));

const FILL = `
while :; do dd if=/dev/urandom bs=1024 count=1024 2>/dev/null | etcdctl put key || break; done
etcdctl alarm list
`;
const RECIPE = `
rev=$(etcdctl endpoint status --write-out="json" | grep -E -o '"revision":[0-9]*' | grep -E -o '[0-9].*')
etcdctl compact $rev
etcdctl defrag
etcdctl alarm disarm
etcdctl put newkey 123
dd if=/dev/urandom bs=1024 count=1024 2>/dev/null | etcdctl put key
`;

const CLIENTS = [
  {
    client: "etcdctl",
    missing: isInstalled("etcdctl") ? null : "etcdctl is not installed (Debian package etcd-client)",
  },
  { client: "etcdctl-ts", missing: null },
] as const;

for (const { client, missing } of CLIENTS)
  for (const kind of ["etcd-ts", ...nightlyCases("etcd")] as const) {
    test(`${kind}: the space quota recovery procedure works without pauses, using ${client}`, {
      skip: missing ?? whyUnavailable(kind) ?? false,
    }, async (context) => {
      const [clientPort = 0, peerPort = 0] = await freePorts(context, 2);
      const server = new ServerProcess(context, {
        kind,
        clientPort,
        peerPort,
        flags: [`--quota-backend-bytes=${QUOTA_BYTES}`],
      });
      server.start();
      await server.ready();
      const programs = temporaryFolder(context);
      if (client === "etcdctl-ts") symlinkSync(ETCDCTL_TS, join(programs, "etcdctl"));
      const run = (script: string): { readonly stdout: string; readonly stderr: string } => {
        const env = {
          ...process.env,
          PATH: `${programs}${delimiter}${process.env["PATH"]}`,
          ETCDCTL_API: "3",
          ETCDCTL_ENDPOINTS: server.endpoint,
        };
        const ran = spawnSync("sh", ["-e", "-c", script], { env, encoding: "utf8" });
        assert.equal(ran.status, 0, `${ran.stdout}${ran.stderr}${server.log}`);
        return ran;
      };
      const full = run(FILL);
      assert.match(full.stderr, /etcdserver: mvcc: database space exceeded/);
      // etcdctl 3.4 ends an alarm with a space, and does not say how long `defrag` took.
      assert.match(full.stdout, /^(OK\n)+memberID:\d+ alarm:NOSPACE ?\n$/);
      assert.match(
        run(RECIPE).stdout,
        /^compacted revision \d+\nFinished defragmenting etcd member\[.*\](\. took \S+)?\nmemberID:\d+ alarm:NOSPACE ?\nOK\nOK\n$/,
      );
    });
  }
