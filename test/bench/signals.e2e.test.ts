/** Tests that a benchmark stopped by a signal stops its servers and removes their data. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync } from "node:fs";
import { constants } from "node:os";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { isRunning, type ProcessIdentity, processStart } from "../../src/harness/host/pid.ts";
import { eventually } from "../support/etcd-server.ts";
import { nightlyCases } from "../support/nightly.ts";
import { temporaryFolder } from "../support/resources.ts";

const BENCHMARK = fileURLToPath(new URL("./store.js", import.meta.url));
const MEMBERS = 3;

for (const signal of ["SIGTERM", ...nightlyCases("SIGHUP", "SIGINT")] as const)
  test(`${signal} to bench:store stops its servers and removes their folder`, async (t) => {
    if (process.platform !== "linux") return t.skip("needs /proc to find child processes");
    const folder = temporaryFolder(t);
    const benchmark = spawn(process.execPath, [BENCHMARK, "--smoke", "--only", "shapes", "--etcd", "none"], {
      stdio: "ignore",
      env: { ...process.env, TMPDIR: folder },
    });
    const ended = once(benchmark, "exit");
    let servers: readonly ProcessIdentity[] = [];
    t.after(() => {
      benchmark.kill("SIGKILL");
      for (const server of servers) if (isRunning(server)) process.kill(server.pid, "SIGKILL");
    });
    await eventually(() => {
      assert.equal(benchmark.exitCode, null, "the benchmark is still running");
      servers = serversOf(benchmark.pid as number);
      return servers.length === MEMBERS && readdirSync(folder).length > 0;
    }, "the benchmark's servers are running");
    benchmark.kill(signal);
    assert.deepEqual(await ended, [128 + constants.signals[signal], null]);
    assert.deepEqual(servers.filter(isRunning), []);
    assert.deepEqual(readdirSync(folder), []);
  });

function serversOf(parent: number): readonly ProcessIdentity[] {
  return readdirSync("/proc").flatMap((name) => {
    if (!/^\d+$/.test(name)) return [];
    try {
      const stat = readFileSync(`/proc/${name}/stat`, "latin1");
      const [, ppid] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
      const start = processStart(Number(name));
      // Between fork and exec, a child still has its parent's command line.
      const isServer = readFileSync(`/proc/${name}/cmdline`, "latin1").includes("etcd/main.js");
      return Number(ppid) === parent && start !== null && isServer ? [{ pid: Number(name), start }] : [];
    } catch {
      // The process exited after /proc was listed.
      return [];
    }
  });
}
