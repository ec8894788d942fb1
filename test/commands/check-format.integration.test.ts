/** `faultline check` on another tool's history, as a command that reads standard input. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { FAULTLINE } from "../support/faultline.ts";

const input = gzipSync("0\t:invoke\t:read\tnil\n0\t:ok\t:read\t1\n");

function checkInput(...options: readonly string[]) {
  return spawnSync(process.execPath, [FAULTLINE, "check", "-", ...options], { input, encoding: "utf8" });
}

test("the format of gzipped standard input is guessed, and a violation exits with 2", () => {
  const { status, stdout } = checkInput("--verbose");
  assert.equal(status, 2);
  assert.doesNotMatch(stdout, /PASS/);
  assert.match(stdout, /linearizable: .*read 1 \(standard input:1-2\)/);
});

test("--format overrides the guess, and bad input exits with 64 and one line", () => {
  const { status, stderr } = checkInput("--format", "jepsen");
  assert.equal(status, 64);
  assert.match(stderr, /^standard input:1: .*\n$/);
});

test("--initial states the value that a register starts with", () => {
  const { status, stdout } = checkInput("--initial", "1");
  assert.equal(status, 0);
  assert.match(stdout, /\b1 \(--initial\)/);
});
