/** Members that listen on 0.0.0.0, in a network namespace of their own. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { issue } from "../../../src/env/node/pki.ts";
import { networkTool } from "../../../src/harness/host/private-network.ts";
import { eventually, ServerProcess } from "../../support/etcd-server.ts";
import { faultline, Workspace } from "../../support/faultline.ts";
import { testInPrivateNetwork } from "../../support/private-network.ts";

const IN_NAMESPACE = { use: "drop", fileUrl: import.meta.url } as const;
const PLAN = `name: short
phases: [{ name: steady, duration: 1s, closed: { concurrency: 3 }, mix: { get-linearizable: 1, put: 1 } }]
checks: [linearizable, converged]
`;

/** Starts three members with mutual TLS at `host`. Returns them with their endpoints and a client's flags. */
async function startCluster(t: TestContext, folder: string, host: string) {
  const ca = issue("ca");
  const { cert, key } = issue("member", { by: ca, hosts: [host.replace(/[[\]]/g, "")] });
  const [caFile, certFile, keyFile] = Object.entries({ ca: ca.cert, cert, key }).map(([name, pem]) => {
    writeFileSync(join(folder, name), pem);
    return join(folder, name);
  });
  const tls = ["", "peer-"].flatMap((side) => [
    `--${side}cert-file=${certFile}`,
    `--${side}key-file=${keyFile}`,
    `--${side}trusted-ca-file=${caFile}`,
    `--${side}client-cert-auth`,
  ]);
  const members = [1, 2, 3].map((n) => ({ name: `n${n}`, client: 2370 + n, peer: 2380 + n, metrics: 2390 + n }));
  const cluster = members.map(({ name, peer }) => `${name}=https://${host}:${peer}`).join(",");
  const servers = members.map(({ name, client, peer, metrics }) => {
    const flags = [
      ...tls,
      `--listen-client-urls=https://0.0.0.0:${client}`,
      `--listen-peer-urls=https://0.0.0.0:${peer}`,
      `--listen-metrics-urls=http://0.0.0.0:${metrics}`,
    ];
    const urls = { advertisePeerUrl: `https://${host}:${peer}`, advertiseClientUrl: `https://${host}:${client}` };
    return new ServerProcess(t, { name, clientPort: client, cluster, flags, ...urls });
  });
  for (const server of servers) server.start();
  for (const [i, { metrics }] of members.entries())
    await eventually(
      async () => (await fetch(`http://${host}:${metrics}/health`).catch(() => null))?.ok === true,
      () => servers[i].log,
    );
  const endpoints = members.map(({ client }) => `https://${host}:${client}`);
  return { servers, endpoints, flags: ["--cacert", caFile, "--cert", certFile, "--key", keyFile] };
}

testInPrivateNetwork("three members with mutual TLS pass a plan where there is only IPv6", IN_NAMESPACE, async (t) => {
  const workspace = new Workspace();
  t.after(() => workspace.remove());
  const { folder } = workspace;
  execFileSync(networkTool("ip"), ["-4", "address", "flush", "dev", "lo"]);
  const { endpoints, flags } = await startCluster(t, folder, "[::1]");
  writeFileSync(join(folder, "plan.yaml"), PLAN);
  const target = `endpoints=${endpoints}`;
  const run = await faultline(
    "run",
    join(folder, "plan.yaml"),
    "--target",
    target,
    ...flags,
    "--out",
    folder,
    "--seed",
    "1",
  );
  assert.equal(run.code, 0, run.stdout + run.stderr);
});

testInPrivateNetwork("IPv4 clients and peers keep their plain addresses", IN_NAMESPACE, async (t) => {
  const workspace = new Workspace();
  t.after(() => workspace.remove());
  const { servers, endpoints } = await startCluster(t, workspace.folder, "127.0.0.1");
  // A request without TLS is rejected, and logged with the client's address.
  await assert.rejects(fetch(endpoints[0].replace("https:", "http:")));
  await eventually(() => servers[0].log.includes("rejected connection on client endpoint"), "the log line");
  assert.match(servers[0].log, /"remote-addr":"127\.0\.0\.1:\d+"/);
  assert.doesNotMatch(servers[0].log, /::ffff:/);
});
