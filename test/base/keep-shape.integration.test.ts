/** Checks in V8's own trace that a full collection leaves the optimized protobuf decoders alone. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

const MESSAGES = new URL("../../src/proto/gen/mvccpb.js", import.meta.url).href;

/** The negative lease fills all 64 bits of a varint. `Unkept` shows that the collection discards other code. */
const SCRIPT = `
  import { KeyValue } from ${JSON.stringify(MESSAGES)};
  const bytes = KeyValue.encode(KeyValue.create({ key: new Uint8Array(5), lease: -5n, version: 2 ** 31 }));
  class Unkept {
    count = 1;
    unkeptCount() { return this.count; }
  }
  function optimizeUnkept() {
    const { unkeptCount } = Unkept.prototype;
    %PrepareFunctionForOptimization(unkeptCount);
    for (let i = 0; i < 20; i++) new Unkept().unkeptCount();
    %OptimizeFunctionOnNextCall(unkeptCount);
    new Unkept().unkeptCount();
  }
  optimizeUnkept();
  for (let i = 0; i < 50_000; i++) KeyValue.decode(bytes);
  setTimeout(gc);
`;

test("a full collection discards the optimized code of a short-lived class, but not that of the decoders", () => {
  const flags = ["--allow-natives-syntax", "--expose-gc", "--no-concurrent-recompilation", "--trace-opt"];
  const args = [...flags, "--trace-deopt", "--input-type=module", "-e", SCRIPT];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.equal(status, 0, stderr);
  assert.match(stdout, /completed (compiling|optimizing) .*readKeyValue/);
  const discarded = [...stdout.matchAll(/SharedFunctionInfo ([^>]*)>.*weak objects/g)].map(([, name]) => name);
  assert.deepEqual(discarded, ["unkeptCount"]);
});
