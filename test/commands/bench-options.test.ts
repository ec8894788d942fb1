/** Tests of the options that the benchmarks share. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { targetsOption } from "../../src/commands/bench/options.ts";
import { parsed } from "./shared/parsed.ts";

test("targets are listed or repeated, and the commas of an external cluster stay in it", async () => {
  const parse = async (...args: string[]) => (await parsed({ targets: targetsOption("ts") }, args)).values.targets;
  assert.deepEqual(await parse("--targets", "ts,etcd", "--target", "ts"), ["ts", "etcd"]);
  assert.deepEqual(await parse("--target", "endpoints=a:1,b:2", "--target", "ts"), ["endpoints=a:1,b:2", "ts"]);
  assert.deepEqual(await parse("--targets", "ts,endpoints=a:1,b:2"), ["ts", "endpoints=a:1,b:2"]);
  assert.deepEqual(await parse("--target", ""), [""]);
});
