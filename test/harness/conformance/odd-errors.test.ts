/** Tests which served requests show that an error is odd, and not the sign of a missing call. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { op } from "../../../src/client/txn.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { withOddErrors } from "../../../src/harness/conformance/odd-errors.ts";
import { exemptNewlyApplicable, exemptUnchanged } from "../../../src/harness/conformance/previous-build.ts";
import type { Row } from "../../../src/harness/conformance/row.ts";
import { runRows } from "../../../src/harness/conformance/runner.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";

const ODD = new GrpcError(StatusCode.UNKNOWN, "no");
const CONTEXT = { store: { scope: { prefix: "/" }, isDisposable: true }, signal: new AbortController().signal };

/** The status of the row `id`, whose only request fails, if a later row's request is served. */
async function statusOf(id: string, refused: object, served: object, method = KV.Range, error = ODD) {
  const rows: Row[] = [
    { id, title: "", run: async (t) => t.check(method, refused, null, error) },
    { id: "lease.attach", title: "", run: async (t) => t.check(method, served, null, method.response.create()) },
  ];
  const observations = [...withOddErrors(await runRows(rows, CONTEXT)).values()];
  assert.ok(observations.every((observation) => !("forms" in observation)));
  return observations[0].status;
}

test("an error is odd if any row was served a request with the same options", async () => {
  assert.equal(await statusOf("range.missing", { key: "a" }, { key: "b" }), "wrong");
  assert.equal(await statusOf("range.missing", { key: "a" }, { key: "b", limit: 1 }), "wrong");
});

test("a store can still lack an option, a kind of value, a shape of transaction or a path of the gateway", async () => {
  const key = "a";
  assert.equal(await statusOf("range.limit", { key, limit: 1 }, { key }), "unsupported");
  assert.equal(await statusOf("range.from-key", { key, rangeEnd: "\0" }, { key, rangeEnd: "b" }), "unsupported");
  assert.equal(await statusOf("gateway.range.key", { key }, { key }), "unsupported");
  const plain = { success: [op.put({ key })] };
  const guarded = { ...plain, compare: [{ key }] };
  assert.equal(await statusOf("txn.several-writes", plain, guarded, KV.Txn), "unsupported");
  const explicit = new GrpcError(StatusCode.UNIMPLEMENTED, "no");
  assert.equal(await statusOf("range.missing", { key }, { key }, KV.Range, explicit), "unsupported");
});

test("against a previous build, an odd error is excused like a refusal, and excuses no wrong value", () => {
  const wrong = (kind: string) => ({ id: "maintenance.hash", status: "wrong", difference: { kind } });
  const odd = wrong("odd-error");
  assert.equal(exemptUnchanged([odd], [odd], "old")[0].exemption?.kind, "previous-build");
  assert.equal(exemptUnchanged([wrong("value")], [odd], "old")[0].exemption, undefined);
  assert.equal(exemptNewlyApplicable([odd], [odd], "old")[0].exemption?.kind, "previous-build");
});
