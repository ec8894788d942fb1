/** Which rows go through the JSON gateway. */
import { deepEqual, equal, match, throws } from "node:assert/strict";
import { test } from "node:test";
import { selectRows } from "../../../src/harness/conformance/catalogue.ts";
import { whyRedundant } from "../../../src/harness/conformance/gateway.ts";

test("only --gateway adds rows, and a selection applies to both copies", () => {
  const ids = (selection: object) => selectRows(selection).map(({ id }) => id);
  deepEqual(ids({ only: ["range.key"] }), ["range.key"]);
  deepEqual(ids({ only: ["range.key"], gateway: true }), ["range.key", "gateway.served", "gateway.range.key"]);
  deepEqual(ids({ skip: ["gateway"], gateway: true }), ids({}));
  throws(() => ids({ only: ["gateway.range.key"] }), /requires --gateway/);
});

test("a copy is left out after a failure of another row, but not if that never ran, nor after a crash", () => {
  const [original, served, copy] = selectRows({ only: ["range.key"], gateway: true });
  const why = (...observations) => whyRedundant(copy, new Map(observations));
  match(why([original, { status: "wrong" }]), /over gRPC/);
  match(why([served, { status: "unsupported" }]), /gateway.served/);
  equal(why([served, { status: "not-tested", cause: "prerequisite" }]), null);
  equal(why([original, { status: "not-tested", cause: "stopped" }]), null);
  equal(why([original, { status: "wrong" }], [copy, { crashes: [{ member: "n1", reason: "panic" }] }]), null);
});
