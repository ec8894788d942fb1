/** The effect of etcd's flags on a running server, for both etcd-ts and Go etcd. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import http from "node:http";
import { join } from "node:path";
import { describe, type TestContext, test } from "node:test";
import type { EtcdClient } from "../../../src/client/client.ts";
import { clientOf } from "../../client/member.ts";
import { eventually, freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { temporaryFolder } from "../../support/resources.ts";

const KEY = new TextEncoder().encode("k");

interface Started {
  readonly server: ServerProcess;
  readonly client: EtcdClient;
  readonly clientPort: number;
}

async function start(
  context: TestContext,
  kind: ServerKind,
  flagsOf: (clientPort: number, peerPort: number) => readonly string[],
): Promise<Started> {
  const [clientPort = 0, peerPort = 0] = await freePorts(context, 2);
  const server = new ServerProcess(context, { kind, clientPort, peerPort, flags: flagsOf(clientPort, peerPort) });
  server.start();
  await server.ready();
  const client = clientOf([server.endpoint]);
  context.after(() => client.close());
  return { server, client, clientPort };
}

function folderOf(context: TestContext): string {
  const folder = temporaryFolder(context);
  return folder;
}

/** Returns the HTTP status of GET /version with the given Host header. */
function statusWithHost(host: string, port: number): Promise<number> {
  return new Promise((resolve, reject) => {
    const request = http.get(
      { port, host: "127.0.0.1", path: "/version", headers: { host }, agent: false },
      (response) => {
        response.resume();
        resolve(response.statusCode ?? 0);
      },
    );
    request.on("error", reject);
  });
}

for (const kind of ["etcd-ts", ...nightlyCases("etcd")] as const satisfies readonly ServerKind[]) {
  describe(kind, { skip: whyUnavailable(kind) ?? false }, () => {
    test("--auto-compaction-retention compacts the history periodically", async (context) => {
      const { client } = await start(context, kind, () => ["--auto-compaction-retention=1s"]);
      await eventually(async () => {
        await client.kv.put({ key: KEY });
        return (await client.maintenance.hashKv({})).compactRevision > 10;
      }, "revisions older than a second are compacted");
    });

    test("--config-file overrides all other flags", async (context) => {
      const folder = folderOf(context);
      const path = join(folder, "etcd.yaml");
      const { client } = await start(context, kind, (clientPort, peerPort) => {
        const lines = [
          `name: from-file\ndata-dir: ${folder}/data\ninitial-cluster: from-file=http://127.0.0.1:${peerPort}`,
          `listen-client-urls: http://127.0.0.1:${clientPort}\nadvertise-client-urls: http://127.0.0.1:${clientPort}`,
          `listen-peer-urls: http://127.0.0.1:${peerPort}\ninitial-advertise-peer-urls: http://127.0.0.1:${peerPort}`,
          "logger: zap\nmax-txn-ops: 1\nquota-backend-bytes: 1000000000",
        ];
        writeFileSync(path, lines.join("\n"));
        return [`--config-file=${path}`];
      });
      assert.equal((await client.cluster.memberList()).members[0]?.name, "from-file");
    });

    test("--wal-dir puts the WAL outside the data directory", async (context) => {
      const folder = folderOf(context);
      const { server, client } = await start(context, kind, () => [`--wal-dir=${folder}/wal`]);
      await client.kv.put({ key: KEY, value: KEY });
      await server.kill("SIGKILL");
      assert.deepEqual(readdirSync(join(server.dataDirectory, "member")).includes("wal"), false);
      server.start();
      await server.ready();
      assert.deepEqual((await client.kv.range({ key: KEY })).kvs[0]?.value, KEY);
    });

    test("--host-whitelist rejects HTTP requests for other host names", async (context) => {
      const { clientPort } = await start(context, kind, () => ["--host-whitelist=127.0.0.1,good.example"]);
      assert.equal(await statusWithHost("good.example", clientPort), 200);
      assert.equal(await statusWithHost("evil.example", clientPort), 421);
    });
  });
}

test("etcd-ts: --log-outputs logs to a file, and a store with enough free space is defragmented at startup", async (context) => {
  const log = join(folderOf(context), "log");
  const flags = [`--log-outputs=${log}`, "--bootstrap-defrag-threshold-megabytes=1"];
  const { server, client } = await start(context, "etcd-ts", () => flags);
  for (let i = 0; i < 20; i++) await client.kv.put({ key: KEY, value: new Uint8Array(100_000) });
  // Wait for the commit: values that are deleted and compacted before they reach the file leave no free pages.
  await eventually(async () => (await client.maintenance.status()).dbSize > 2_000_000, "all values are written");
  const { header } = await client.kv.deleteRange({ key: KEY });
  await client.kv.compact({ revision: header?.revision ?? 0, physical: true });
  const before = await client.maintenance.status();
  await server.kill("SIGTERM");
  server.start();
  await server.ready();
  const after = await client.maintenance.status();
  assert.ok(after.dbSize < before.dbSize / 2, `${before.dbSize} bytes before, ${after.dbSize} after`);
  assert.match(readFileSync(log, "utf8"), /"msg":"defragmented the store"/);
  assert.equal(server.log, "", "nothing on stderr");
});
