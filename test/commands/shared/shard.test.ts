/** Tests of the parser behind `suite --shard` and `sim --shard`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseShard } from "../../../src/commands/shared/shard.ts";

test("a shard is i/n with i from 1 to n", () => {
  for (const max of [undefined, 1000]) {
    assert.deepEqual(parseShard("2/3", max), { index: 2, of: 3 });
    for (const text of ["0/3", "4/3", "1/0", "1", "a/b", "-1/2", "1/2/3", "1.5/2", "/2"])
      assert.equal(parseShard(text, max), null, text);
  }
});

test("with a maximum, only plain digits up to that maximum are accepted", () => {
  assert.deepEqual(parseShard("0001/1000", 1000), { index: 1, of: 1000 });
  for (const text of ["1/1001", "00001/2", " 1/2", "1/1e2", "+1/2"]) {
    assert.equal(parseShard(text, 1000), null, text);
    assert.notEqual(parseShard(text), null, text);
  }
});
