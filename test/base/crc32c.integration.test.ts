/** CRC-32C in a process that cannot run WebAssembly. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { crc32c } from "../../src/base/crc32c.ts";

const MODULE: string = new URL("../../src/base/crc32c.js", import.meta.url).href;

test("a long input has the same checksum without WebAssembly", () => {
  const script = `
    import { crc32c } from ${JSON.stringify(MODULE)};
    console.log(typeof WebAssembly, crc32c(Buffer.alloc(10_000, "faultline")));`;
  const args = ["--jitless", "--input-type=module", "-e", script];
  const { stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.equal(stdout, `undefined ${crc32c(Buffer.alloc(10_000, "faultline"))}\n`, stderr);
});
