/** The warning about two builds of Go etcd that were not compiled alike. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { originEvidence } from "../../../../src/harness/bench/compare/qualify.ts";

function warningOf(origin: string, compiler: string): string {
  const build = (text: string, identity: object) => ({ text, target: { kind: "etcd" }, runtime: { identity } });
  const builds = { a: build("old", { origin: "source", compiler: "go1.1" }), b: build("new", { origin, compiler }) };
  return originEvidence(builds)[0].summary;
}

test("the warning describes both builds, and says how to make them alike", () => {
  assert.equal(
    warningOf("mirror", "go1.1"),
    "old (built from source, go1.1) and new (binary from a mirror, go1.1) have different origins, so a change may come from how they were compiled; to compare like with like, add +official to both",
  );
  assert.match(warningOf("source", "go1.2"), /go1\.2\) have different compilers, .* one version of Go$/);
});
