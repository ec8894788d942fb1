/** Tests which error a v2 request gets if its form has several. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { parseForm } from "../../../src/etcd/v2/http/form.ts";

const headers = new Map([["content-type", "application/x-www-form-urlencoded"]]);
const causeOf = (body, rawQuery) => parseForm({ method: "PUT", headers, body: Buffer.from(body), rawQuery }).cause;

test("as in Go, a semicolon is reported before a malformed escape, and the body before the query", () => {
  assert.equal(causeOf("value=1", "%=1&a=b;c"), "invalid semicolon separator in query");
  assert.equal(causeOf("%=1", "a=b;c"), 'invalid URL escape "%"');
});
