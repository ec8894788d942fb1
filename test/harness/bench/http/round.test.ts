/** Which responses of the JSON gateway count as a read. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { whyNotRead } from "../../../../src/harness/bench/http/round.ts";

test("a response that is no read of the key's value says why", () => {
  const whyNot = (body: string) => whyNotRead(200, body, "dg==");
  assert.equal(whyNot('{"kvs":[{"value":"dg=="}]}'), null);
  assert.equal(whyNot("{}"), "the response lacks the key's value");
  assert.equal(whyNot("<html>"), "the response is not JSON");
});
