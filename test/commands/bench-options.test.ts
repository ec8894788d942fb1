/** Tests of the options that the benchmarks share. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Command } from "commander";
import { targetsOption } from "../../src/commands/bench/options.ts";

test("targets are listed or repeated, and the commas of an external cluster stay in it", () => {
  const parse = (...args: string[]): unknown =>
    new Command().addOption(targetsOption("ts")).parse(args, { from: "user" }).opts()["targets"];
  assert.deepEqual(parse("--targets", "ts,etcd", "--target", "ts"), ["ts", "etcd"]);
  assert.deepEqual(parse("--target", "endpoints=a:1,b:2", "--target", "ts"), ["endpoints=a:1,b:2", "ts"]);
  assert.deepEqual(parse("--targets", "ts,endpoints=a:1,b:2"), ["ts", "endpoints=a:1,b:2"]);
  assert.deepEqual(parse("--target", ""), [""]);
});
