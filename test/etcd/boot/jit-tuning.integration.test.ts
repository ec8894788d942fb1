/** Checks the effect of the optimizer's budget in V8's own trace. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

const TUNING = new URL("../../../src/etcd/boot/jit-tuning.js", import.meta.url).href;

/** Calls a small function `calls` times, and returns whether V8 chose to optimize it. */
function isOptimized(isTuned: boolean, calls: number): boolean {
  const script = `
    import { optimizeOnlyHotCode } from ${JSON.stringify(TUNING)};
    if (${isTuned}) optimizeOnlyHotCode();
    function measured(value, i) { return (value * 31 + i) % 1009; }
    new Array(${calls}).fill(1).map(measured);`;
  const args = ["--trace-opt", "--input-type=module", "-e", script];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.deepEqual([status, stderr], [0, ""]);
  return /marking .*JSFunction measured/.test(stdout);
}

test("a hot function is optimized, and V8 accepts the flags", () => {
  assert.equal(isOptimized(true, 1_000_000), true);
});

const skip = !process.version.startsWith("v20.") && "only Node 20 is tuned";

test("a lukewarm function is optimized only with V8's default", { skip }, () => {
  assert.deepEqual([isOptimized(false, 10_000), isOptimized(true, 10_000)], [true, false]);
});
