/** Redirects and blackholes on real sockets, as the kernel's tables show them. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { connect } from "node:net";
import { networkInterfaces } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import type { TestContext } from "node:test";
import { fileURLToPath } from "node:url";
import type { Instance } from "../../../../src/harness/cluster/roles/role.ts";
import { networkTool } from "../../../../src/harness/host/private-network.ts";
import type { PlannedFault } from "../../../../src/harness/model/plan.ts";
import { clusterPlanText } from "../../../../src/harness/run/managed-cluster.ts";
import { loadPlanText } from "../../../../src/harness/run/plan-file.ts";
import type { ProcessCluster } from "../../../../src/harness/runtimes/process/launch.ts";
import { holdCluster } from "../../../../src/library/hold.ts";
import { testInPrivateNetwork } from "../../../support/private-network.ts";
import { temporaryFolder } from "../../../support/resources.ts";
import { eventually } from "../../cluster/support.ts";

const fileUrl = import.meta.url;
const SERVER = fileURLToPath(new URL("../../../../src/etcd/main.js", fileUrl));
const PEER = fileURLToPath(new URL("./chatty-peer.js", fileUrl));
const ESTABLISHED = "01";
const SYN_SENT = "02";

/** Three processes that a shell starts as its children, beside a store. The third leaves its group if `n3` says so. */
function chattyRoles(n3 = ""): readonly object[] {
  const script = `[ "$0" = 3 ] && set -- ${n3} "$@"; "$@" & wait $!`;
  const command = ["sh", "-c", script, "{index}", process.execPath, PEER, "{client.port}", "{peer.port}"];
  const urls = ["--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}"];
  const store = [process.execPath, SERVER, "--data-dir={data}", "--listen-peer-urls=http://{peer}", ...urls];
  return [
    { name: "chat", count: 3, command, peerDialing: "redirect", ready: "tcp" },
    { name: "store", count: 1, command: store },
  ];
}

async function launch(t: TestContext, settings: object, faults: readonly object[], roles?: readonly object[]) {
  const folder = temporaryFolder();
  const file = join(folder, "store.json");
  writeFileSync(file, JSON.stringify({ name: "store", roles }));
  const target = roles === undefined ? "ts" : file;
  const loaded = await loadPlanText(clusterPlanText(settings, faults), "plan", ".", { target });
  const { session, stop } = await holdCluster(loaded, { out: join(folder, "reports"), log: () => undefined });
  t.after(() => stop().finally(() => rmSync(folder, { recursive: true })));
  const { instances } = (session.cluster as ProcessCluster).host;
  const inject = (index: number) => session.inject(loaded.plan.faults[index] as PlannedFault);
  return { session, stop, inject, instances: instances as readonly [Instance, Instance, Instance] };
}

/** Sends a command to a chatty peer, past its proxies. */
function tell({ clientPort }: Instance, line: string): Promise<string> {
  const socket = connect(clientPort, "127.0.0.1");
  socket.write(`${line}\n`);
  return text(socket);
}

function tables(): readonly string[] {
  return execFileSync(networkTool("nft"), ["list", "tables"], { encoding: "utf8" }).match(/faultline_\w+/g) ?? [];
}

/** The IPv4 sockets at a port, each with the number of timeouts since its last acknowledgement. */
function socketsAt(port: number): readonly { readonly state: string; readonly timeouts: number }[] {
  const rows = readFileSync("/proc/self/net/tcp", "latin1").trim().split("\n").slice(1);
  return rows.flatMap((row) => {
    const [, local = "", , state = "", , , timeouts] = row.trim().split(/\s+/);
    return Number(`0x${local.split(":")[1]}`) === port ? { state, timeouts: Number(`0x${timeouts}`) } : [];
  });
}

function unacknowledgedAt(port: number): number {
  return socketsAt(port).filter(({ state, timeouts }) => state === ESTABLISHED && timeouts >= 2).length;
}

testInPrivateNetwork(
  "a partition cuts a member's children off from its peers' ports at any address, also after a restart",
  { use: "redirect", fileUrl },
  async (t) => {
    const faults = [
      { partition: { isolate: "n1", as: "reject" }, role: "chat" },
      { kill: { member: "n1" }, role: "chat" },
    ];
    const [one, other] = await Promise.all([
      launch(t, {}, faults, chattyRoles()),
      launch(t, {}, faults, chattyRoles(`${networkTool("setpriv")} --regid=0 --keep-groups`)),
    ]);
    assert.equal(tables().length, 2);
    const hasIpv6 = networkInterfaces()["lo"]?.some(({ address }) => address === "::1") === true;
    const hosts = ["127.0.0.1", "localhost", ...(hasIpv6 ? ["::1"] : [])];
    const reach = async (from: Instance, { peerPort, clientPort }: Instance): Promise<readonly string[]> => {
      const dials = hosts.flatMap((host) => [peerPort, clientPort].map((port) => tell(from, `dial ${host} ${port}`)));
      return [...new Set(await Promise.all(dials))];
    };
    const [n1, n2, n3] = one.instances;
    assert.deepEqual(await reach(n1, n2), ["reached"]);
    await (await one.inject(1)).heal();
    await eventually(async () => (await tell(n1, "ping").catch(() => "")) === "pong");

    const partition = await one.inject(0);
    assert.deepEqual(await reach(n1, n2), ["unreachable"]);
    assert.deepEqual(await reach(n3, n1), ["unreachable"]);
    assert.deepEqual(await reach(n2, n3), ["reached"]);
    const [m1, m2, m3] = other.instances;
    assert.deepEqual(await reach(m1, m2), ["reached"], "the other cluster has the same groups, and rules of its own");
    await partition.heal();
    assert.deepEqual(await reach(n1, n2), ["reached"]);

    await tell(m2, `chat 127.0.0.1 ${m1.peerPort}`);
    await tell(m3, `chat 127.0.0.1 ${m1.peerPort}`);
    const { unverified } = await (await other.inject(0)).heal();
    assert.match(unverified?.reason ?? "", /^chat-n3 .* chat-n1 .*\{peer\}/);
    await other.stop();
    assert.equal(tables().length, 1);
    await one.stop();
    assert.deepEqual(tables(), []);
  },
);

testInPrivateNetwork(
  "in a blackhole neither end is acknowledged, as both are under `drop`, and their connection survives it",
  { use: "redirect", fileUrl },
  async (t) => {
    const blackhole = { partition: { isolate: "n1", as: "blackhole" }, role: "chat" };
    const faults = [blackhole, { ...blackhole, name: "second" }, { partition: { isolate: "n1" }, role: "chat" }];
    const { inject, instances, session } = await launch(t, {}, faults, chattyRoles());
    const [n1, n2, n3] = instances;
    const cutPort = Number(await tell(n1, `chat 127.0.0.1 ${n2.peerPort}`));
    const sparedPort = Number(await tell(n3, `chat 127.0.0.1 ${n2.peerPort}`));
    await tell(n2, `chat 127.0.0.1 ${n3.peerPort}`);

    const [first, second] = [await inject(0), await inject(1)];
    await eventually(() => unacknowledgedAt(cutPort) === 1 && unacknowledgedAt(n2.peerPort) > 0);
    assert.equal(unacknowledgedAt(n2.peerPort), 1, "n3's connection to the same port goes on");
    assert.equal(unacknowledgedAt(sparedPort), 0);
    const dialled = tell(n1, `dial 127.0.0.1 ${n3.peerPort}`);
    await eventually(() => new RegExp(`:\\w{4} ${SYN_SENT} `).test(readFileSync("/proc/self/net/tcp", "latin1")));
    assert.equal((await second.heal()).unverified, null, "a fault counts the packets that another one drops too");
    assert.equal(unacknowledgedAt(cutPort), 1);
    assert.equal((await first.heal()).unverified, null);
    assert.equal(tables().length, 1);
    assert.equal(await dialled, "reached");
    await eventually(() => unacknowledgedAt(cutPort) + unacknowledgedAt(n2.peerPort) === 0);
    assert.deepEqual(socketsAt(cutPort), [{ state: ESTABLISHED, timeouts: 0 }]);

    const drop = await inject(2);
    const received = async (direction: string): Promise<number> => {
      const traffic = await (await fetch(`${session.cluster.proxyUrl}/x/traffic`)).json();
      const link = (traffic as Record<string, Record<string, { receivedBytes: number }>>)["peer-chat-n1-chat-n2"];
      return link?.[direction]?.receivedBytes as number;
    };
    for (const direction of ["upstream", "downstream"]) {
      const before = await received(direction);
      await eventually(async () => (await received(direction)) > before + 20);
    }
    assert.deepEqual([unacknowledgedAt(cutPort), unacknowledgedAt(n2.peerPort)], [0, 0]);
    assert.equal((await drop.heal()).unverified, null);
  },
);

testInPrivateNetwork(
  "a blackhole of an application or of a member's clients reaches the client's socket and the member's",
  { use: "drop", fileUrl },
  async (t) => {
    const faults = [
      { partition: { app: "app", isolate: "n1", as: "blackhole" } },
      { "cut-clients": { member: "n1", as: "blackhole" } },
    ];
    const { inject, session, instances } = await launch(t, { members: 1, apps: [{ name: "app" }] }, faults);
    const [{ clientPort, proxiedClientPort }] = instances;
    const appPort = Number(new URL(session.apps?.endpointsOf("app-n1")[0] ?? "").port);
    for (const [index, port] of [appPort, proxiedClientPort].entries()) {
      const body = JSON.stringify({ create_request: { key: "YQ==" } });
      const socket = connect(port, "127.0.0.1");
      t.after(() => socket.destroy());
      let received = "";
      socket.on("error", () => undefined);
      socket.on("data", (bytes: Buffer) => {
        received += bytes.toString();
      });
      socket.write(`POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: ${body.length}\r\n\r\n${body}`);
      await eventually(() => received.includes('"created":true'));

      const blackhole = await inject(index);
      socket.write("\r\n");
      const put = await fetch(`http://127.0.0.1:${clientPort}/v3/kv/put`, { method: "POST", body: '{"key":"YQ=="}' });
      assert.equal(put.status, 200, "the member serves those who reach it");
      await eventually(() => unacknowledgedAt(socket.localPort as number) === 1 && unacknowledgedAt(clientPort) > 0);
      assert.doesNotMatch(received, /"events"/);
      assert.equal((await blackhole.heal()).unverified, null);
      await eventually(() => unacknowledgedAt(socket.localPort as number) + unacknowledgedAt(clientPort) === 0);
      socket.destroy();
    }
    assert.deepEqual(tables(), []);
  },
);
