import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { sendUnixDatagram } from "../../../src/env/node/unix-datagram.ts";
import { receiveDatagram, WITHOUT_DATAGRAMS } from "../../support/datagrams.ts";

test("a datagram reaches a socket by its file, and the system's reason comes back when nobody is there", {
  skip: WITHOUT_DATAGRAMS,
}, async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "faultline-datagram-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const path = join(folder, "socket");
  await assert.rejects(sendUnixDatagram(path, "nobody"), { message: `${path}: ENOENT` });
  await assert.rejects(sendUnixDatagram(`/${"x".repeat(200)}`, "nobody"), /longer than a socket's path/);
  const { received } = await receiveDatagram(context, path);
  await sendUnixDatagram(path, "hällo");
  assert.equal(await received, "hällo");
});
