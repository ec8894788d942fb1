/** How a missing right on an external cluster is named. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Rights } from "../../../src/harness/cluster/rights.ts";

const denied = () => Promise.reject(new Error("etcdserver: permission denied"));

function rightsWith(kv: object): Rights {
  const client = { kv: { range: denied, deleteRange: denied, txn: denied, ...kv }, maintenance: { hashKv: denied } };
  return new Rights({ client, user: { username: "team", password: "" }, keyPrefix: "other/" });
}

test("the user, the action and the keys are named", async () => {
  assert.equal(await rightsWith({}).whyNotKeys("readwrite"), "user team may not read the keys under other/");
  const reader = rightsWith({ range: async () => ({}) });
  assert.equal(await reader.whyNotKeys("readwrite"), "user team may not write the keys under other/");
  assert.equal(await reader.whyNotHashes(), "user team may not call HashKV, which needs the role root");
});
