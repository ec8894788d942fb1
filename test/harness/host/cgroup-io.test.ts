/** Limits under cgroup v2, on a mock of its files. */
// Needs its own process, because it replaces functions of node:fs.
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { type TestContext, test } from "node:test";
import { throttleContainer } from "../../../src/harness/host/cgroup-io.ts";

/** A container's cgroup, on a kernel that refuses limits below `lowest`. */
function mockKernel(t: TestContext, lowest: number) {
  const kernel = { rules: [] as string[], writes: 0, isGone: false };
  const failWith = (code: string): never => {
    throw Object.assign(new Error(code), { code });
  };
  const contentOf = (path: string): string => {
    if (path.endsWith("subtree_control")) return "cpu io";
    if (path.startsWith("/proc/")) return "0::/container\n";
    return kernel.isGone ? failWith("ENOENT") : `8:0 rios=0 wios=${kernel.writes}\n`;
  };
  t.mock.method(fs, "existsSync", (path: string) => path.endsWith("subtree_control"));
  t.mock.method(fs, "statSync", () => ({ dev: 8 << 8 }));
  t.mock.method(fs, "readFileSync", contentOf);
  t.mock.method(fs, "writeFileSync", (_path: string, rule: string) => {
    if (kernel.isGone) failWith("ENOENT");
    if (Number(rule.split("=")[1]) < lowest) failWith("EINVAL");
    kernel.rules.push(rule);
  });
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
  return kernel;
}

for (const lowest of [1, 2])
  test(`one write per second becomes ${lowest} if that is the kernel's lowest limit`, (t) => {
    const { rules } = mockKernel(t, lowest);
    const throttle = throttleContainer(1, "data", 1);
    throttle.setLimit(5);
    throttle.setLimit(1);
    assert.deepEqual(rules, [`8:0 wiops=${lowest}`, "8:0 wiops=5", `8:0 wiops=${lowest}`]);
  });

test("a kernel that refuses every limit is an error", (t) => {
  mockKernel(t, Number.POSITIVE_INFINITY);
  assert.throws(() => throttleContainer(1, "data", 1), /EINVAL/);
});

test("a limit outlasts its container's cgroup, and keeps the last count", (t) => {
  const kernel = mockKernel(t, 1);
  const throttle = throttleContainer(1, "data", 10);
  kernel.writes = 7;
  throttle.writes();
  kernel.isGone = true;
  throttle.setLimit(5);
  throttle.end();
  assert.equal(throttle.writes(), 7);
});
