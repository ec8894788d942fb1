/** Tests that the --initial-* flags apply only to a member's first start. */
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { clientOf } from "../../client/member.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";

test("flags that fail a first start are ignored on a restart, and peers get the peer URL from the membership", async (context) => {
  const [clientPort = 0, peerPort = 0] = await freePorts(context, 2);
  const stale = ["--initial-cluster=first=http://127.0.0.1:1", "--initial-advertise-peer-urls=http://127.0.0.1:2"];
  const server = new ServerProcess(context, { clientPort, peerPort });
  server.start(stale);
  assert.equal(await server.exited(), 64);
  assert.match(server.log, /^etcd-ts: --initial-cluster has no entry for --name n1/m);
  server.start();
  await server.ready();

  let received = "";
  const learner = net.createServer((socket) => {
    // An empty SETTINGS frame, the first thing that an HTTP/2 server sends.
    socket.write(Buffer.of(0, 0, 0, 4, 0, 0, 0, 0, 0));
    socket.on("error", () => {}).on("data", (bytes) => (received += bytes.toString("latin1")));
  });
  context.after(() => learner.close());
  await once(learner.listen(0, "127.0.0.1"), "listening");
  const client = clientOf([server.endpoint]);
  context.after(() => client.close());
  const peerUrls = [`http://127.0.0.1:${(learner.address() as net.AddressInfo).port}`];
  await client.cluster.memberAdd({ peerUrls, isLearner: true });
  // A clean stop commits the store, so the restart knows its membership before it replays anything.
  await server.kill("SIGTERM");
  server.start(["--initial-cluster=nonsense", ...stale.slice(1)]);
  received = "";
  await server.ready();
  await eventually(
    () => received.includes("http://127.0.0.1:"),
    () => "the member introduces itself",
  );
  assert.ok(received.includes(`http://127.0.0.1:${peerPort}`), received);
});
