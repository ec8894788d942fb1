/** A setting draws a warning exactly if the members would refuse the plan's own requests. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { validateTxn } from "../../../src/etcd/apply/validate.ts";
import { txnRequest } from "../../../src/harness/load/call-messages.ts";
import { Keys } from "../../../src/harness/load/keys.ts";
import { Generator } from "../../../src/harness/load/kinds/api/generator.ts";
import { ApiSpace } from "../../../src/harness/load/kinds/api/space.ts";
import { KvWorkload } from "../../../src/harness/load/kv.ts";
import { Values } from "../../../src/harness/load/values.ts";
import { OPERATION_CLASSES } from "../../../src/harness/model/operations.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { exceededLimits } from "../../../src/harness/run/forbidden-requests.ts";
import { planWarnings } from "../../../src/harness/run/plan-warnings.ts";
import { InternalRaftRequest, PutRequest, TxnRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";
import { temporaryDirectory } from "../cluster/support.ts";

const KEYS = { prefix: "t/", count: 10, valueBytes: 4000 };
const READS = { "get-linearizable": 1 };
const KUBERNETES = { apiServers: 1, pageKeys: 5, listEvery: "1s", compactEvery: "1s", keysPerLease: 5 };

function said(mix: object, fields: object): string {
  const phases = [{ name: "p", open: { ratePerSecond: 100 }, duration: "5s", mix }];
  const plan = parsePlan(JSON.stringify({ name: "p", keys: KEYS, phases, ...fields }), "p", () => 1, BUILT_IN);
  return planWarnings(plan, BUILT_IN)
    .filter((warning) => warning.includes("refuse"))
    .join("\n");
}

const limited = (flag: string, limit: number, mix: object, fields = {}): string =>
  said(mix, { flags: { [flag]: limit }, ...fields });

/** The request that the load generator sends for a class of the mix. */
function sentFor(name: string) {
  const recorder = { condition() {}, lookBack() {} };
  const workload = new KvWorkload(new Keys(KEYS), new Values(KEYS.valueBytes), recorder, { prng: new Prng(1) });
  const unary = ({ path }, bytes) =>
    path === KV.Put.path ? { put: PutRequest.decode(bytes) } : { txn: TxnRequest.decode(bytes) };
  return workload.send({ unary }, OPERATION_CLASSES.indexOf(name), 9, 1, () => {});
}

/** The lowest `--max-txn-ops` with which etcd-ts accepts the transactions. */
function lowestLimit(txns: readonly TxnRequest[]): number {
  return Array.from({ length: 20 }).findIndex((_, limit) => txns.every((txn) => validateTxn(txn, limit) === null));
}

test("the warning names the requests, the flag and the remedies", () => {
  assert.equal(
    limited("max-request-bytes", 2000, { put: 1, delete: 1, ...READS }),
    "the members will refuse requests of `put`, because max-request-bytes is 2000: " +
      "raise it to 4025 or more, or lower `keys.valueBytes`",
  );
  assert.equal(limited("max-request-bytes", 4025, { put: 1 }), "");
});

test("each class of write is weighed with its key and its encoding", () => {
  for (const name of ["put", "update", "look-back", "rewrite"]) {
    const header = { id: 2n ** 62n, username: "", authRevision: 0 };
    const bytes = InternalRaftRequest.encode(InternalRaftRequest.create({ ...sentFor(name), header })).length;
    assert.match(limited("max-request-bytes", bytes - 1, { [name]: 1 }), new RegExp(`of \`${name}\`,`));
    assert.equal(limited("max-request-bytes", bytes + 8, { [name]: 1 }), "", name);
  }
});

test("values count only if something writes them", () => {
  const on = (mix: object, fields = {}) => limited("max-request-bytes", 2000, mix, fields);
  assert.equal(on({ ...READS, range: 1, delete: 1, remove: 1, put: 0 }), "");
  assert.match(on(READS, { keys: { ...KEYS, preload: true } }), /of `keys\.preload`,/);
  assert.match(on(READS, { kubernetes: KUBERNETES }), /of `kubernetes`,/);
  assert.match(on({ put: 1 }, { keys: { valueBytes: { 100: 99, 4000: 1 } } }), /of `put`,/);
  assert.equal(on({ put: 1 }, { keys: { valueBytes: { 100: 99, 4000: 0 } } }), "");
});

test("the workloads with values of their own are refused only by a tiny limit", () => {
  for (const name of ["api", "locks", "campaigns", "recipes"]) {
    const workload = { [name]: name === "api" ? {} : { clients: 2 } };
    assert.match(limited("max-request-bytes", 100, READS, workload), new RegExp(`of \`${name}\`,.* or more$`));
    assert.equal(limited("max-request-bytes", 3000, READS, workload), "", name);
  }
});

test("max-txn-ops is compared with the operations as the server counts them", () => {
  const assertNeeds = (operations: number, mix: object, fields = {}): void => {
    assert.match(limited("max-txn-ops", operations - 1, mix, fields), new RegExp(`raise it to ${operations} or more$`));
    assert.equal(limited("max-txn-ops", operations, mix, fields), "");
  };
  for (const name of ["update", "remove", "look-back", "rewrite"])
    assertNeeds(lowestLimit([sentFor(name).txn]), { [name]: 1 });
  for (const step of ["txn", "nested-txn"]) {
    const generator = new Generator({ [step]: 1 }, new ApiSpace("a/", 12, () => {}), new Prng(7));
    const txns = Array.from({ length: 1000 }, () => txnRequest(generator.call(step)));
    assertNeeds(lowestLimit(txns), READS, { api: { mix: { [step]: 1 } } });
  }
  assertNeeds(4, READS, { api: { mix: { transfer: 1 } } });
  assertNeeds(3, READS, { recipes: { clients: 2 } });
  assertNeeds(2, READS, { locks: { clients: 2 }, target: "etcd@3.7.5" });
  assert.equal(limited("max-txn-ops", 1, { put: 1 }, { keys: { count: 20_000, preload: true } }), "");
});

test("the limits of etcd-ts on reads in a transaction and on connections count too", () => {
  assert.match(limited("max-txn-read-bytes", 4500, { update: 1, put: 1 }), /of `update`, .* 4531 or more, or lower/);
  assert.equal(limited("max-txn-read-bytes", 4500, { put: 1, rewrite: 1, ...READS }), "");
  const clients = { connectionsPerMember: 50 };
  assert.match(limited("max-client-connections", 49, READS, { clients }), /is 49: .* the 50 connections/);
  assert.equal(limited("max-client-connections", 100, READS, { clients }), "");
});

test("a setting counts as a flag, as a variable and in a target file, but not for a running cluster", (t) => {
  const targetWith = (args: readonly string[], environment = {}): string => {
    const file = join(temporaryDirectory(t), "target.yaml");
    const role = { name: "store", command: ["etcd", "--listen-client-urls={client}", ...args], environment };
    writeFileSync(file, JSON.stringify({ name: "own", roles: [role] }));
    return file;
  };
  const on = (fields: object) => said({ "look-back": 1 }, { api: { gateway: true, mix: { put: 1 } }, ...fields });
  for (const [flag, variable, forbidding, allowing] of [
    ["max-request-bytes", "ETCD_MAX_REQUEST_BYTES", "0x800", "8192"],
    ["max-txn-ops", "ETCD_MAX_TXN_OPS", "1", "2"],
    ["enable-grpc-gateway", "ETCD_ENABLE_GRPC_GATEWAY", "false", "true"],
    ["enable-grpc-gateway", "ETCD_ENABLE_GRPC_GATEWAY", "0", "1"],
  ]) {
    const cause = new RegExp(`^[^\n]* because ${flag} is [^\n]*$`);
    const target = targetWith([`--${flag}=${forbidding}`]);
    assert.match(on({ flags: { [flag]: forbidding } }), cause);
    assert.match(on({ env: { [variable]: forbidding } }), cause);
    assert.match(on({ target }), cause);
    assert.match(on({ target: targetWith([], { [variable]: forbidding }) }), cause);
    assert.equal(on({ target, flags: { [flag]: allowing } }), "");
    assert.equal(on({ target: "endpoints=127.0.0.1:1", flags: { [flag]: forbidding } }), "");
  }
  assert.equal(on({ target: targetWith(["--enable-grpc-gateway", "0"]) }), "", "a switch takes no next argument");
  assert.equal(said(READS, { api: {}, flags: { "enable-grpc-gateway": false } }), "");
});

test("a known limit excuses only the requests that exceed it, and an unknown one every write", () => {
  const limitsOf = (fields: object) => {
    const phases = [{ name: "p", open: { ratePerSecond: 100 }, duration: "5s", mix: { put: 1, delete: 1, ...READS } }];
    const plan = parsePlan(JSON.stringify({ name: "p", keys: KEYS, phases, ...fields }), "p", () => 1, BUILT_IN);
    return exceededLimits(plan, BUILT_IN);
  };
  const flag = "max-request-bytes";
  assert.deepEqual(limitsOf({}), []);
  assert.deepEqual(limitsOf({ flags: { [flag]: 2000 } }), [{ flag, value: 2000, sources: ["put"] }]);
  assert.deepEqual(limitsOf({ flags: { [flag]: 8000 } }), [{ flag, value: 8000, sources: [] }]);
  const [{ value, sources }] = limitsOf({ target: "endpoints=127.0.0.1:1" });
  assert.deepEqual([value, sources.includes("put"), sources.includes("get-linearizable")], [null, true, false]);
});
