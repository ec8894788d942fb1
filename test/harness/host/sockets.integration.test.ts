/** Which process is at the other end of a connection. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { test } from "node:test";
import { CLOSED_END, filesOf, otherEndOf, remotePortsOf } from "../../../src/harness/host/sockets.ts";

const skip = process.platform !== "linux" && "needs /proc";

test("the other end of a connection is a file of its process, until that closes it", { skip }, async (t) => {
  const server = createServer({ allowHalfOpen: true });
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
  const [[accepted]] = (await Promise.all([once(server, "connection"), once(client, "connect")])) as [[Socket], []];
  t.after(() => accepted.destroy());

  const end = (await otherEndOf(accepted)) ?? "none";
  assert.ok(filesOf([process.pid]).includes(end));
  assert.notEqual(await otherEndOf(client), end);
  assert.ok((await remotePortsOf([process.pid])).includes(accepted.localPort as number));
  await once(client.destroy(), "close");
  assert.equal(await otherEndOf(accepted), CLOSED_END);
});
