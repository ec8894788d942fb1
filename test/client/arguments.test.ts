/** What the client says about an argument that it cannot send as the caller meant it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../src/base/prng.ts";
import { EtcdClient } from "../../src/client/client.ts";
import { compare, op } from "../../src/client/txn.ts";
import { nodeClock } from "../../src/env/node/clock.ts";

test("a compare with two targets is rejected: the second would not be checked", () => {
  assert.throws(() => compare("k", { version: 1, modRevision: 9 }), /one target, not version and modRevision/);
  assert.deepEqual(compare("k", { version: 1, value: undefined as never }), compare("k", { version: 1 }));
});

test("a compare names the targets and the operators that exist", () => {
  assert.throws(() => compare("k", { mod: 7 }), /^TypeError: compare: the target must be one of version, .*, not mod$/);
  assert.throws(() => compare("k", {}), /not nothing$/);
  assert.throws(
    () => compare("k", { version: 0 }, "=="),
    /^TypeError: compare: the operator must be one of = != > <, not ==$/,
  );
});

test("a wrong argument is named, with what it must be", async (t) => {
  const network = { connect: () => assert.fail("nothing may be sent") };
  const client = new EtcdClient({ endpoints: ["n1:2379"], network, clock: nodeClock, prng: new Prng(1), pinned: true });
  t.after(() => client.close());
  const { kv, auth, lease } = client;
  const put = op.put({ key: "k" });
  for (const [call, message] of [
    [() => kv.deleteRange({ rangeEnd: 7 }), /rangeEnd must be a string or a Uint8Array/],
    [() => kv.range("key"), /must be an object \(got String\)/],
    [() => kv.put({ lease: 5 }), /lease must be a bigint/],
    [() => kv.put({ lease: 2n ** 64n }), /lease must fit into 64 bits/],
    [() => kv.range({ limit: 1.5 }), /limit must be a safe integer/],
    [() => kv.range({}, { timeoutMs: "5000" }), /^timeoutMs must be a number/],
    [() => auth.changePassword("user", 1234), /password must be a string \(got Number\)$/],
    [() => kv.txn({ success: put }), /success must be an array/],
    [() => kv.txn({ success: [null] }), /success must be an object/],
    [() => kv.txn({ success: [{ request: { kind: "put" } }] }), /kind must be one of/],
    [() => lease.keepAlive(12, { lost() {} }), /keepAlive: id must be a bigint/],
    [() => lease.keepAliveOnce(12), /keepAliveOnce: id must be a bigint/],
    [() => kv.txn({ compares: [put] }), /Txn: unknown field "compares" \(did you mean compare\?\)/],
    [() => kv.txn({ if: [put] }), /unknown field "if": the fields are compare, success, failure$/],
    [() => kv.put({ key: "k" }, { lease: 1n }), /Put: unknown option "lease" \(it belongs in the request\)/],
  ])
    await assert.rejects(async () => call(), { name: "TypeError", message });
});
