/** The rows for Txn: first the shapes that kube-apiserver sends, then the general ones. */

import type { Input } from "../../../client/request.ts";
import { compare, op } from "../../../client/txn.ts";
import type { Compare, ResponseOp, TxnRequest } from "../../../proto/gen/etcdserverpb.ts";
import { KV } from "../../../proto/gen/rpc.ts";
import { COMPACT_REV_KEY } from "../../model/store-traits.ts";
import { atLeast, type Pattern } from "../pattern.ts";
import type { Probe } from "../probe.ts";
import {
  afterPut,
  create,
  createThree,
  createTxn,
  deleteTxn,
  expectKeys,
  remove,
  revisionOf,
  type Stored,
  update,
  updateTxn,
} from "../requests.ts";
import { CLUSTER_WIDE, KUBERNETES, type Row, row } from "../row.ts";
import { wrongField } from "../symptoms.ts";
import { etcdError, KEY_NOT_FOUND } from "./errors.ts";
import { grant } from "./lease.ts";

const OPERATIONS_MAX = 128;

const PUT: Pattern<ResponseOp> = { response: { kind: "responsePut", value: {} } };

function ranged(kvs: readonly Partial<Stored>[]): Pattern<ResponseOp> {
  return { response: { kind: "responseRange", value: { kvs } } };
}

function deleted(count: number): Pattern<ResponseOp> {
  return { response: { kind: "responseDeleteRange", value: { deleted: count } } };
}

/**
 * Sends a write whose comparison must succeed, and resolves with its revision. Up to 1.31, kube-apiserver takes that
 * from the header of the put or the delete inside the response.
 */
async function expectWrite(t: Probe, txn: Input<TxnRequest>, after: number, kind: "put" | "delete"): Promise<number> {
  const response = await t.call(KV.Txn, txn, { header: { revision: atLeast(after + 1) }, succeeded: true });
  const header = { revision: revisionOf(response) };
  const result: Pattern<ResponseOp> =
    kind === "put"
      ? { response: { kind: "responsePut", value: { header } } }
      : { response: { kind: "responseDeleteRange", value: { header, deleted: 1 } } };
  t.check(KV.Txn, txn, { responses: [result] }, response);
  return header.revision;
}

/** Each comparison must have the given result. */
async function expectResults(t: Probe, cases: readonly (readonly [Compare, boolean])[]): Promise<void> {
  // A put makes the transaction a write, which etcd evaluates on another path than a read.
  const success = [op.put({ key: `${t.prefix.slice(0, -1)}-result` })];
  for (const [one, succeeded] of cases) await t.call(KV.Txn, { compare: [one], success }, { succeeded });
}

export const TXN_ROWS: readonly Row[] = [
  row("txn.create", "If mod = 0 then put: creates a missing key", KUBERNETES, async (t) => {
    const key = t.key("a");
    await expectKeys(t, [afterPut(key, "1", await expectWrite(t, createTxn(key, "1"), 0, "put"), null)]);
  }),
  row("txn.create-conflict", "If mod = 0 then put: leaves an existing key alone", KUBERNETES, async (t) => {
    const a = await create(t, "a");
    await t.call(KV.Txn, createTxn(a.key, "2"), { succeeded: false, responses: [] });
    await expectKeys(t, [a]);
  }),
  row("txn.update", "If mod = N then put else range: updates an unchanged key", KUBERNETES, async (t) => {
    const a = await create(t, "a");
    const revision = await expectWrite(t, updateTxn(a.key, a.modRevision, "2"), a.modRevision, "put");
    await expectKeys(t, [afterPut(a.key, "2", revision, a)]);
  }),
  row("txn.update-conflict", "If mod = N then put else range: returns a changed key", KUBERNETES, async (t) => {
    const old = await create(t, "a");
    const a = await update(t, old, "2");
    await t.call(KV.Txn, updateTxn(a.key, old.modRevision, "3"), { succeeded: false, responses: [ranged([a])] });
    await expectKeys(t, [a]);
  }),
  row("txn.update-deleted", "If mod = N then put else range: does not revive a deleted key", KUBERNETES, async (t) => {
    const a = await create(t, "a");
    await remove(t, a);
    await t.call(KV.Txn, updateTxn(a.key, a.modRevision, "2"), { succeeded: false, responses: [ranged([])] });
    await expectKeys(t, []);
  }),
  row("txn.delete", "If mod = N then delete else range: deletes an unchanged key", KUBERNETES, async (t) => {
    const a = await create(t, "a");
    await expectWrite(t, deleteTxn(a.key, a.modRevision), a.modRevision, "delete");
    await expectKeys(t, []);
  }),
  row("txn.delete-conflict", "If mod = N then delete else range: returns a changed key", KUBERNETES, async (t) => {
    const old = await create(t, "a");
    const a = await update(t, old, "2");
    await t.call(KV.Txn, deleteTxn(a.key, old.modRevision), { succeeded: false, responses: [ranged([a])] });
    await expectKeys(t, [a]);
  }),
  row("txn.delete-deleted", "If mod = N then delete else range: fails for a deleted key", KUBERNETES, async (t) => {
    const a = await create(t, "a");
    await remove(t, a);
    await t.call(KV.Txn, deleteTxn(a.key, a.modRevision), { succeeded: false, responses: [ranged([])] });
  }),
  row("txn.delete-missing", "If mod = N then delete else range: fails for a key that never existed", {}, async (t) => {
    const { modRevision } = await create(t, "a");
    await t.call(KV.Txn, deleteTxn(t.key("b"), modRevision), { succeeded: false, responses: [ranged([])] });
  }),
  row(
    "txn.compaction-key",
    "If version = N then put else range: elects one compactor on compact_rev_key",
    { ...KUBERNETES, ...CLUSTER_WIDE, deviation: "own-compaction", symptom: wrongField("succeeded", false) },
    async (t) => {
      const key = COMPACT_REV_KEY;
      const version = (await t.given(t.call(KV.Range, { key }))).kvs[0]?.version ?? 0;
      const txn = {
        compare: [compare(key, { version })],
        success: [op.put({ key, value: "1" })],
        failure: [op.range({ key })],
      };
      await t.call(KV.Txn, txn, { succeeded: true });
      const value = { kvs: [{ value: "1", version: version + 1 }] };
      await t.call(KV.Txn, txn, { succeeded: false, responses: [{ response: { kind: "responseRange", value } }] });
    },
  ),
  row("txn.compare-value", "Values are compared as bytes, and never match a missing key", {}, async (t) => {
    const { key } = await create(t, "a", "m");
    await expectResults(t, [
      [compare(key, { value: "m" }), true],
      [compare(key, { value: "m" }, "!="), false],
      [compare(key, { value: "z" }, "<"), true],
      [compare(key, { value: "z" }, ">"), false],
      [compare(t.key("missing"), { value: "m" }, "!="), false],
      [compare(key, { value: "mm" }), false],
      [compare(key, { value: "aa" }, ">"), true],
    ]);
  }),
  row("txn.compare-revisions", "Version, create and mod revision take all four operators", {}, async (t) => {
    const { key, createRevision, modRevision } = await update(t, await create(t, "a"), "2");
    await expectResults(t, [
      [compare(key, { version: 2 }), true],
      [compare(key, { version: 2 }, ">"), false],
      [compare(key, { createRevision }), true],
      [compare(key, { createRevision }, "!="), false],
      [compare(key, { modRevision: createRevision }, ">"), true],
      [compare(key, { modRevision }, "<"), false],
      [compare(t.key("missing"), { createRevision: 0 }), true],
    ]);
  }),
  row("txn.compare-lease", "A key's lease can be compared", {}, async (t) => {
    const lease = await grant(t);
    const { key } = await create(t, "a", "1", lease);
    await expectResults(t, [
      [compare(key, { lease }), true],
      [compare(key, { lease: 0n }), false],
    ]);
  }),
  row("txn.compare-range", "A comparison of a range must hold for every key", {}, async (t) => {
    const [a, b, { modRevision }] = await createThree(t);
    await expectResults(t, [
      [compare(t.prefix, { modRevision: modRevision + 1 }, "<", t.all.rangeEnd), true],
      [compare(t.prefix, { modRevision }, "<", t.all.rangeEnd), false],
    ]);
    // The only key for which it does not hold was the last. Now it is the middle one, and then the first.
    for (const kv of [b, a]) {
      const newest = await update(t, kv, "2");
      await expectResults(t, [[compare(t.prefix, { modRevision: newest.modRevision }, "<", t.all.rangeEnd), false]]);
    }
  }),
  row("txn.failure-branch", "One false comparison selects the failure branch, which may write", {}, async (t) => {
    const [a, key] = [await create(t, "a"), t.key("b")];
    const [holds, fails] = [compare(a.key, { value: a.value }), compare(a.key, { value: "other" })];
    const txn = {
      compare: [holds, fails],
      success: [op.deleteRange({ key: a.key })],
      failure: [op.put({ key, value: "1" })],
    };
    const response = await t.call(KV.Txn, txn, { succeeded: false, responses: [PUT] });
    await expectKeys(t, [a, afterPut(key, "1", revisionOf(response), null)]);
    await t.call(KV.Txn, { ...txn, compare: [fails, holds] }, { succeeded: false });
  }),
  row("txn.several-writes", "All writes share one revision, and later reads see them", {}, async (t) => {
    const [a, b, c] = await createThree(t);
    const success = [...[a, b].map(({ key }) => op.put({ key, value: "2" })), op.deleteRange({ key: c.key })];
    const responses = [PUT, PUT, deleted(1), ranged([{ value: "2" }, { value: "2" }])];
    const response = await t.call(KV.Txn, { success: [...success, op.range(t.all)] }, { succeeded: true, responses });
    await expectKeys(t, [afterPut(a.key, "2", revisionOf(response), a), afterPut(b.key, "2", revisionOf(response), b)]);
  }),
  row("txn.read-only", "A transaction may only read, or be empty", {}, async (t) => {
    const [a, b] = await createThree(t);
    const success = [op.range({ key: a.key }), op.range({ key: b.key })];
    await t.call(KV.Txn, { success }, { succeeded: true, responses: [ranged([a]), ranged([b])] });
    await t.call(KV.Txn, {}, { succeeded: true, responses: [] });
  }),
  row("txn.nested", "A nested transaction compares with the state before the outer one", {}, async (t) => {
    const { key, value } = await create(t, "a");
    const nested = op.txn({ compare: [compare(key, { value })], success: [op.range({ key })] });
    const inner = { succeeded: true, responses: [ranged([{ value: "2" }])] };
    const responses = [PUT, { response: { kind: "responseTxn", value: inner } } as const];
    await t.call(KV.Txn, { success: [op.put({ key, value: "2" }), nested] }, { succeeded: true, responses });
  }),
  row("txn.abort", "An operation that fails aborts the whole transaction", {}, async (t) => {
    const success = [op.put({ key: t.key("a") }), op.put({ key: t.key("missing"), ignoreValue: true })];
    await t.rejects(KV.Txn, { success }, KEY_NOT_FOUND);
    await expectKeys(t, []);
  }),
  row("txn.duplicate-key", "Two puts of one key are an error", {}, async (t) => {
    // The second time, the two puts are not neighbours.
    for (const names of [
      ["a", "a"],
      ["a", "b", "a"],
    ]) {
      const success = names.map((name, i) => op.put({ key: t.key(name), value: `${i + 1}` }));
      await t.rejects(KV.Txn, { success }, etcdError("duplicate key given in txn request"));
    }
  }),
  row("txn.operation-limit", "128 operations are accepted, and 129 are an error", CLUSTER_WIDE, async (t) => {
    const success = Array.from({ length: OPERATIONS_MAX + 1 }, (_, i) => op.put({ key: t.key(`${i}`) }));
    await t.call(KV.Txn, { success: success.slice(1) }, { succeeded: true });
    await t.rejects(KV.Txn, { success }, etcdError("too many operations in txn request"));
  }),
];
