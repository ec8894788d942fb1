/** A process-wide flag is set from its first holder to its last, unless the user has set it. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { Worker } from "node:worker_threads";
import { EXPOSED_GC } from "../../../../src/harness/run/epochs/heap-flags.ts";

const isExposed = (): boolean => runInNewContext("typeof gc") === "function";

test("a flag stays set for new threads until its last holder releases it", async () => {
  setFlagsFromString("--no-expose-gc");
  const first = {};
  const second = {};
  EXPOSED_GC.hold(first);
  EXPOSED_GC.hold(second);
  EXPOSED_GC.release(first);
  EXPOSED_GC.release(first);
  const script = "gc(); require('node:worker_threads').parentPort.postMessage('collected')";
  assert.deepEqual(await once(new Worker(script, { eval: true, execArgv: [] }), "message"), ["collected"]);
  EXPOSED_GC.release(second);
  assert.equal(isExposed(), false);
});

test("a flag that the user has set stays set", () => {
  setFlagsFromString("--expose-gc");
  const holder = {};
  EXPOSED_GC.hold(holder);
  EXPOSED_GC.release(holder);
  assert.equal(isExposed(), true);
});
