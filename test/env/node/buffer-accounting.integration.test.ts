/** Checks the effect of V8's flag on collections, and that the command sets it while the library does not. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { FAULTLINE } from "../../support/faultline.ts";

const built = (path: string): string => JSON.stringify(new URL(`../../../src/${path}`, import.meta.url).href);
const COUNT_APART = `(await import(${built("env/node/buffer-accounting.js")})).countBuffersApartFromHeap();`;

function node(...args: readonly string[]): { stdout: string; stderr: string } {
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  assert.equal(status, 0, stderr);
  return { stdout, stderr };
}

/** The major collections of a program that receives 2 GB in buffers of 1 MB, and keeps none. */
function majorCollections(first: string): number {
  const script = `${first}
    globalThis.kept = Array.from({ length: 200_000 }, (_, number) => ({ number }));
    for (let i = 0; i < 2000; i++) {
      Buffer.allocUnsafeSlow(1_000_000);
      await new Promise(setImmediate);
    }`;
  // Without background threads and with a fixed growth of the heap, the collections do not depend on the host's speed.
  const flags = ["--single-threaded-gc", "--no-incremental-marking", "--heap-growing-percent=100", "--trace-gc"];
  const { stdout, stderr } = node(...flags, "--input-type=module", "-e", script);
  assert.equal(stderr, "");
  return stdout.split("Mark-Compact").length - 1;
}

test("large, short-lived buffers cause hardly any major collection, and many by default", () => {
  const [apart, byDefault] = [majorCollections(COUNT_APART), majorCollections("")];
  assert.ok(apart <= 2 && byDefault >= 10, `${apart} and ${byDefault} major collections`);
});

test("a command sets the flag, and importing the library leaves V8's flags alone", () => {
  // V8 derives this tag from its version and its flags.
  const printTag = `import v8 from "node:v8"; process.on("exit", () => console.error(v8.cachedDataVersionTag()));`;
  const tagOf = (...args: readonly string[]): string =>
    node("--import", `data:text/javascript,${printTag}`, ...args).stderr;
  const after = (script: string): string => tagOf("--input-type=module", "-e", script);
  assert.notEqual(after(COUNT_APART), after(""));
  assert.equal(tagOf(FAULTLINE, "kinds"), after(COUNT_APART));
  assert.equal(after(`await import(${built("index.js")});`), after(""));
});
