/** Reads the resource use of real processes from /proc. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { isInContainer, processUsage } from "../../../src/harness/host/pid.ts";

const skip = existsSync(`/proc/self/task/${process.pid}/children`)
  ? false
  : "this system does not list children in /proc";

test("a script's usage includes the server that it started, and ends with the script", { skip }, async () => {
  const server = "globalThis.kept = Buffer.alloc(1e8, 1); console.log('up'); process.stdin.resume()";
  const script = spawn("sh", ["-c", '"$0" -e "$1"; exit', process.execPath, server]);
  const pid = script.pid as number;
  const exited = once(script, "exit");
  try {
    await once(script.stdout, "data");
    const usage = processUsage(pid);
    assert.ok(usage !== null && usage.residentBytes > 1e8 && usage.cpuSeconds > 0, JSON.stringify(usage));
    assert.equal(isInContainer(pid, "f".repeat(64)), false);
  } finally {
    script.stdin.end();
    await exited;
  }
  assert.equal(processUsage(pid), null);
});
