/** What logical time cannot show: the client beside Go's etcdctl, real sockets at exit, and TLS errors. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { promisify } from "node:util";
import { Etcd } from "../../src/client/node.ts";
import { eventually, freePorts, isInstalled, ServerProcess } from "../support/etcd-server.ts";
import { killOnExit } from "../support/resources.ts";
import { startMember } from "./member.ts";

const skip = isInstalled("etcdctl") ? false : "etcdctl is not installed (Debian package etcd-client)";

test("a session contends with `etcdctl lock` and `etcdctl elect`", { skip }, async (context) => {
  const [clientPort = 0, peerPort = 0] = await freePorts(context, 2);
  const server = new ServerProcess(context, { clientPort, peerPort });
  server.start();
  await server.ready();
  const etcd = new Etcd({ endpoints: [server.endpoint] });
  const session = await etcd.session();
  try {
    for (const [command, ...value] of [["lock"], ["elect", "theirs"]] as const) {
      const acquire = () => (command === "lock" ? session.acquire("name") : session.campaign("name", "ours"));
      const queued = (): Promise<void> =>
        eventually(async () => (await etcd.list("name/")).length === 2, "both are queued");
      const first = await acquire();
      const etcdctl = spawn("etcdctl", ["--endpoints", server.endpoint, command, "name", ...value]);
      killOnExit(etcdctl);
      context.after(() => etcdctl.kill("SIGKILL"));
      const printed = once(etcdctl.stdout, "data");
      await queued();
      assert.equal((await etcd.leader("name"))?.key, first.key);
      await first.release();
      const [theirKey] = String(await printed).split("\n");
      const leader = await etcd.leader("name");
      assert.deepEqual([leader?.key, leader?.value], [theirKey, value.join()]);
      assert.equal(await session.tryAcquire("name"), null);
      const second = acquire();
      await queued();
      etcdctl.kill("SIGINT");
      await (await second).release();
    }
  } finally {
    await etcd.close();
  }
});

test("after close, a member that never closes its side does not keep the process alive", async (context) => {
  const sockets: net.Socket[] = [];
  const frozen = net.createServer({ allowHalfOpen: true }, (socket) => sockets.push(socket.on("error", () => {})));
  await once(frozen.listen(0, "127.0.0.1"), "listening");
  context.after(() => {
    for (const socket of sockets) socket.destroy();
    frozen.close();
  });
  const source = `import { Etcd } from "${new URL("../../src/client/node.js", import.meta.url)}";
    const etcd = new Etcd({ endpoints: ["127.0.0.1:${(frozen.address() as net.AddressInfo).port}"] });
    etcd.watch({ key: "k" });
    await etcd.get("k", { timeoutMs: 100 }).catch(() => {});
    await etcd.close();
    // Timers fire in the order of their deadlines, so this one is last unless the client has left a longer one.
    setTimeout(() => setImmediate(() => setImmediate(() => console.log(process.getActiveResourcesInfo()))), 20);`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", source]);
  assert.doesNotMatch(stdout, /TCP|Timeout/);
  assert.match(stdout, /^\[/);
});

test("a failed TLS handshake is reported with its address and cause", async (context) => {
  const plain = await startMember(() => {});
  const etcd = new Etcd({ endpoints: [plain.endpoint], tls: {}, timeoutMs: 100 });
  context.after(() => etcd.close().then(() => plain.close()));
  await eventually(
    () =>
      etcd.get("k").then(
        () => assert.fail("the call succeeded"),
        () => etcd.client.endpoints[0]?.reason.startsWith("cannot") ?? false,
      ),
    "a handshake has failed",
  );
  await assert.rejects(etcd.get("k"), new RegExp(`${plain.endpoint}: cannot connect \\(.*(TLS|SSL)`, "s"));
});
