/** Sending datagrams to a Unix socket. */
import assert from "node:assert/strict";
import { join } from "node:path";
import { test } from "node:test";
import { sendUnixDatagram } from "../../../src/env/node/unix-datagram.ts";
import { receiveDatagram, WITHOUT_DATAGRAMS } from "../../support/datagrams.ts";
import { temporaryFolder } from "../../support/resources.ts";

test("a datagram is delivered, and a missing socket or overlong path is an error", {
  skip: WITHOUT_DATAGRAMS,
}, async (context) => {
  const folder = temporaryFolder(context);
  const path = join(folder, "socket");
  await assert.rejects(sendUnixDatagram(path, "lost"), { message: `${path}: ENOENT` });
  await assert.rejects(sendUnixDatagram(`/${"x".repeat(200)}`, "lost"), /path too long for a Unix socket/);
  const { received } = await receiveDatagram(context, path);
  await sendUnixDatagram(path, "hällo");
  assert.equal(await received, "hällo");
});
