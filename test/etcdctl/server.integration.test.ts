/** etcdctl-ts against real servers: etcd-ts and Go etcd. */
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { type ServerProcess, whyUnavailable } from "../support/etcd-server.ts";
import { Cleanups } from "../support/owner.ts";
import { temporaryFolder } from "../support/resources.ts";
import { startWithFixedIds } from "./fixed-ids.ts";
import { etcdctl } from "./world.ts";

const main = fileURLToPath(new URL("../../src/etcdctl/main.js", import.meta.url));

for (const kind of ["etcd-ts", "etcd"] as const) {
  describe(`against ${kind}`, { skip: whyUnavailable(kind) ?? false }, () => {
    const endings = new Cleanups();
    let server: ServerProcess;
    before(async () => {
      server = await startWithFixedIds(endings, kind);
    });
    after(() => endings.run());

    test("endpoint health reports a committed proposal", async () => {
      const health = await etcdctl(server.endpoint, ["endpoint", "health"]);
      assert.match(health.stdout, /is healthy: successfully committed proposal: took = [\d.]+(µs|ms|s)\n$/);
      assert.equal(health.exit, 0);
    });

    test("endpoint status names the member, its leader and the indexes", async () => {
      const { stdout } = await etcdctl(server.endpoint, ["endpoint", "status"]);
      assert.match(
        stdout,
        /^127\.0\.0\.1:\d+, [0-9a-f]+, 3\.\d+\.\d+, [\d.]*, ([\d.]+ \w+, ){2}\d+%, [\d.]+ \w+, true, false, (\d+, ){3}, , false\n$/,
      );
    });

    test("a saved snapshot is summarized by the real executable", async (context) => {
      const folder = temporaryFolder(context);
      const path = join(folder, "snap.db");
      for (const word of ["s/1", "s/2", "s/3"]) await etcdctl(server.endpoint, ["put", word, "v"]);
      await etcdctl(server.endpoint, ["del", "s/2"]);
      const saved = await etcdctl(server.endpoint, ["snapshot", "save", path]);
      // Go etcd has a storage version from 3.6 on.
      const { storageVersion: version = "" } = JSON.parse(
        (await etcdctl(server.endpoint, ["endpoint", "status", "-w", "json"])).stdout,
      )[0].Status;
      const versionLine = version && `Server version ${version}\n`;
      assert.deepEqual(saved, { exit: 0, stdout: `Snapshot saved at ${path}\n${versionLine}`, stderr: "" });
      const keys = await etcdctl(server.endpoint, ["get", "", "--from-key", "--keys-only", "-w", "json"]);
      const { header, count } = JSON.parse(keys.stdout) as { header: { revision: number }; count: number };
      const args = [main, "snapshot", "status", path, "-w", "json"];
      const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
      assert.deepEqual([status, stderr], [0, ""]);
      // test/system/conformance/restores.integration.test.ts compares the hash with that of etcd's own tools.
      const { hash: _, ...summary } = JSON.parse(stdout) as Readonly<Record<string, number>>;
      const totalSize = statSync(path).size - 32;
      assert.deepEqual(summary, { revision: header.revision, totalKey: count, totalSize, version });
      assert.deepEqual(readdirSync(folder), ["snap.db"]);
    });

    test("the real executable keeps or refuses bytes that are not UTF-8", async () => {
      // Node cannot pass such bytes to a process, but a shell can.
      const shell = (line: string): string => {
        const script = String.raw`ctl() { "$NODE" "$MAIN" "$@"; }; raw=$(printf 'caf\351'); ${line}`;
        const env = { ...process.env, NODE: process.execPath, MAIN: main, ETCDCTL_ENDPOINTS: server.endpoint };
        const { status, stderr } = spawnSync("sh", ["-c", script], { env, encoding: "utf8" });
        return `${status} ${stderr}`;
      };
      const put = shell('ctl put "$raw" \ufffd --user ""');
      const { stdout } = await etcdctl(server.endpoint, ["get", "caf", "--prefix", "--hex"]);
      if (process.platform === "linux")
        assert.deepEqual([put, stdout], ["0 ", "\\x63\\x61\\x66\\xe9\n\\xef\\xbf\\xbd\n"]);
      else assert.deepEqual([put, stdout], ["128 Error: argument 2 is not UTF-8, or contains U+FFFD\n", ""]);
      for (const line of [
        'ctl role add "$raw"',
        'ctl get k --user "u:$raw"',
        'ctl watch "$raw" --rev 1 -- false "$raw"',
        'export ETCDCTL_USER="u:$raw"; ctl get k',
        'echo "$raw" | ctl get k --user u',
        'echo "$raw" | ctl user add u --interactive=false',
      ])
        assert.match(shell(line), /^(128|3) .*Error: .* is not UTF-8/s, line);
    });

    test("the real executable streams watch events until it is killed", async () => {
      const put = await etcdctl(server.endpoint, ["put", "w/1", "before", "-w", "json"]);
      const { revision } = (JSON.parse(put.stdout) as { header: { revision: number } }).header;
      const args = [main, "--endpoints", server.endpoint, "watch", "w/", "--prefix", "--prev-kv", `--rev=${revision}`];
      const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
      try {
        let text = "";
        const printed = async (expected: string): Promise<void> => {
          for await (const chunk of child.stdout.iterator({ destroyOnReturn: false })) {
            text += String(chunk);
            if (text.length >= expected.length) break;
          }
          assert.equal(text, expected);
        };
        await printed("PUT\nw/1\nbefore\n");
        await etcdctl(server.endpoint, ["put", "w/1", "after"]);
        await etcdctl(server.endpoint, ["del", "w/1"]);
        await printed("PUT\nw/1\nbefore\nPUT\nw/1\nbefore\nw/1\nafter\nDELETE\nw/1\nafter\nw/1\n\n");
      } finally {
        if (child.kill()) await once(child, "exit");
      }
    });
  });
}
