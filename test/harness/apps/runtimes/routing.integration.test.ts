/** What it costs to route a connection to an advertised URL that no instance owns. */
import assert from "node:assert/strict";
import { once } from "node:events";
import promises from "node:fs/promises";
import { syncBuiltinESMExports } from "node:module";
import { connect } from "node:net";
import { test } from "node:test";
import { AppDeployment } from "../../../../src/harness/apps/runtimes/applications.ts";

test("the TCP table is read again only if the caller may have given up since the first read", async (t) => {
  const deployment = new AppDeployment();
  const port = Number(new URL((await deployment.advertise(["n1"])).get("n1") ?? "").port);
  const hex = (number: number): string => number.toString(16).toUpperCase().padStart(4, "0");
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    return deployment.close();
  });
  /** `inode` is that of the caller's socket in the table; null if it is not listed. */
  const readsFor = async (inode: number | null): Promise<number> => {
    const socket = connect(port, "127.0.0.1");
    const connected = once(socket, "connect");
    let reads = 0;
    t.mock.method(promises, "readFile", async (path: string) => {
      await connected;
      if (path.endsWith("/tcp")) reads++;
      return inode === null ? "" : `0: 0:${hex(socket.localPort as number)} 0:${hex(port)} 01 0 0 0 0 0 ${inode}\n`;
    });
    syncBuiltinESMExports();
    await once(socket.resume(), "close");
    return reads;
  };
  assert.deepEqual([await readsFor(0), await readsFor(null), await readsFor(7)], [1, 1, 2]);
});
