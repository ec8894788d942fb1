/** The readiness notification that etcd's systemd unit (`Type=notify`) expects. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { receiveDatagram, WITHOUT_DATAGRAMS } from "../../support/datagrams.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";

test("systemd is notified only once the member serves clients", { skip: WITHOUT_DATAGRAMS }, async (context) => {
  const socket = `@faultline-${process.pid}`;
  const { received } = await receiveDatagram(context, socket);
  const [clientPort = 0] = await freePorts(context, 1);
  const server = new ServerProcess(context, { clientPort, environment: { NOTIFY_SOCKET: socket } });
  server.start();
  assert.equal(await received, "READY=1");
  assert.equal(await server.health("/health"), 200);
});

test("a missing notification socket is logged, and the member still serves clients", async (context) => {
  const [clientPort = 0] = await freePorts(context, 1);
  const server = new ServerProcess(context, { clientPort, environment: { NOTIFY_SOCKET: "/nowhere/notify" } });
  server.start();
  await eventually(
    () => /ENOENT.*failed to notify systemd for readiness/.test(server.log),
    () => server.log,
  );
  assert.equal(await server.health("/health"), 200);
});
