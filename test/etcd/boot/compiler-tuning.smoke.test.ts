/** V8's flags change between releases, so this checks their effect. Smoke tests also run on the newest Node. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

const TUNING = new URL("../../../src/etcd/boot/compiler-tuning.js", import.meta.url).href;

function callsUntilTurbofan(first: string): number {
  const script = `
    import { optimizeOnlyHotCode } from ${JSON.stringify(TUNING)};
    ${first}
    const double = (value) => 2 * value;
    function count() {
      let calls = 0;
      while (!%ActiveTierIsTurbofan(double) && calls < 1e6) double(calls++);
      return calls;
    }
    %NeverOptimizeFunction(count);
    console.log(String(count()));
  `;
  const args = ["--allow-natives-syntax", "--no-concurrent-recompilation", "--input-type=module", "-e", script];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.equal(stderr, "");
  return Number(stdout);
}

test("TurboFan starts later, but only on a Node whose Maglev fills the gap", () => {
  const ratio = callsUntilTurbofan("optimizeOnlyHotCode();") / callsUntilTurbofan("");
  if (process.config.variables.v8_enable_maglev === 1) assert.ok(ratio > 1.5, `${ratio}`);
  else assert.equal(ratio, 1);
});
