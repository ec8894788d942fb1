/** etcd-ts's side of gofail's protocol. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { COMMON_POINTS } from "../../src/harness/faults/members/failpoints.ts";
import { FAILPOINT_NAMES } from "../../src/mutants/failpoints.ts";
import { Gofail } from "../../src/mutants/gofail.ts";

function setUp(): { readonly gofail: Gofail; readonly done: (string | number)[] } {
  const done: (string | number)[] = [];
  return { gofail: new Gofail(["a", "b"], { panic: (point) => done.push(point), sleep: (ms) => done.push(ms) }), done };
}

test("etcd-ts has every point that a plan may name on it", () => {
  assert.deepEqual(FAILPOINT_NAMES, COMMON_POINTS);
});

test("a point acts and counts only while it is armed, and no more often than its terms allow", () => {
  const { gofail, done } = setUp();
  gofail.reach(["a", "b"]);
  assert.equal(gofail.respond("GET", "/a/count", "").status, 400);
  assert.equal(gofail.armAll("a=2*sleep(7);b=panic"), null);
  assert.equal(gofail.respond("GET", "/", "").text, "a=2*sleep(7)\nb=panic\n");
  gofail.reach(["a", "a", "a", "b"]);
  assert.deepEqual(gofail.respond("GET", "/a/count", ""), { status: 200, text: "2" });
  assert.equal(gofail.respond("DELETE", "/b", "").status, 204);
  gofail.reach(["b"]);
  assert.deepEqual(done, [7, 7, "b"]);
});

test("unknown points and terms are refused", () => {
  const { gofail } = setUp();
  assert.equal(gofail.armAll("c=panic"), "there is no failpoint c");
  assert.equal(gofail.armAll("a=return"), "a: expected panic or [COUNT*]sleep(MS)");
  assert.equal(gofail.respond("PUT", "/a/count", "panic").status, 405);
});
