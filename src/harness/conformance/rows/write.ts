/** The rows for Put and DeleteRange, and for the revisions and versions that writes produce. */

import { GrpcError } from "../../../grpc/status.ts";
import { KV, Lease } from "../../../proto/gen/rpc.ts";
import { atLeast } from "../pattern.ts";
import type { Probe } from "../probe.ts";
import {
  afterPut,
  create,
  createThree,
  createTxn,
  expectKeys,
  remove,
  revisionOf,
  update,
  updateTxn,
} from "../requests.ts";
import { CLUSTER_WIDE, KUBERNETES, type Row, row } from "../row.ts";
import { wrongField } from "../symptoms.ts";
import { etcdError, KEY_NOT_FOUND, LEASE_NOT_FOUND, NO_KEY } from "./errors.ts";
import { grant, unknownLease } from "./lease.ts";

const MIB = 2 ** 20;
const GAP_ROUNDS = 10;
/** No other row has this TTL, so the lease has no keys even in a store that uses the TTL as the ID. */
const UNUSED_LEASE_TTL = 901;

/** In etcd, a lease without keys takes no revision. Whether these calls work is left to the rows for leases. */
async function grantAndRevoke(t: Probe): Promise<void> {
  const request = { ttl: UNUSED_LEASE_TTL };
  const granted = await t.attempt(Lease.LeaseGrant, request);
  if (granted instanceof GrpcError) return;
  t.check(Lease.LeaseGrant, request, null, granted);
  const { id } = granted;
  const revoked = await t.attempt(Lease.LeaseRevoke, { id });
  if (!(revoked instanceof GrpcError)) t.check(Lease.LeaseRevoke, { id }, null, revoked);
}

export const PUT_ROWS: readonly Row[] = [
  row("put.create", "Put creates a key", {}, async (t) => {
    const key = t.key("a");
    const response = await t.call(KV.Put, { key, value: "1" }, { header: { revision: atLeast(2) }, prevKv: null });
    await expectKeys(t, [afterPut(key, "1", revisionOf(response), null)]);
  }),
  row("put.overwrite", "Put makes a new revision, even for the same value", {}, async (t) => {
    const a = await create(t, "a");
    const expected = { header: { revision: atLeast(a.modRevision + 1) }, prevKv: null };
    const response = await t.call(KV.Put, { key: a.key, value: a.value }, expected);
    await expectKeys(t, [{ ...a, modRevision: revisionOf(response) }]);
  }),
  row("put.prev-kv", "prev_kv returns the overwritten pair", {}, async (t) => {
    const a = await create(t, "a");
    await t.call(KV.Put, { key: a.key, value: "2", prevKv: true }, { prevKv: a });
    await t.call(KV.Put, { key: t.key("new"), value: "1", prevKv: true }, { prevKv: null });
    // Only now does the previous pair differ from the first.
    await t.call(KV.Put, { key: a.key, value: "3", prevKv: true }, { prevKv: { key: a.key, value: "2" } });
  }),
  row("put.ignore-value", "ignore_value keeps the value, and needs an existing key", {}, async (t) => {
    const a = await create(t, "a");
    const response = await t.call(KV.Put, { key: a.key, ignoreValue: true });
    await expectKeys(t, [{ ...a, modRevision: revisionOf(response) }]);
    await t.rejects(KV.Put, { key: t.key("missing"), ignoreValue: true }, KEY_NOT_FOUND);
  }),
  row("put.ignore-lease", "ignore_lease keeps the lease", {}, async (t) => {
    const lease = await grant(t);
    const { key } = await create(t, "a", "1", lease);
    await t.call(KV.Put, { key, value: "2", ignoreLease: true });
    await t.call(KV.Range, { key }, { kvs: [{ value: "2", lease }] });
  }),
  row("put.unknown-lease", "An unknown lease is an error", {}, (t) =>
    t.rejects(KV.Put, { key: t.key("a"), value: "1", lease: unknownLease(t) }, LEASE_NOT_FOUND),
  ),
  row("put.empty-key", "An empty key is an error", CLUSTER_WIDE, (t) => t.rejects(KV.Put, { value: "1" }, NO_KEY)),
];

export const DELETE_ROWS: readonly Row[] = [
  row("delete.key", "DeleteRange deletes one key", {}, async (t) => {
    const [a, b, c] = await createThree(t);
    const header = { revision: atLeast(c.modRevision + 1) };
    await t.call(KV.DeleteRange, { key: b.key }, { header, deleted: 1, prevKvs: [] });
    await expectKeys(t, [a, c]);
  }),
  row("delete.missing", "Deleting a missing key deletes nothing", {}, (t) =>
    t.call(KV.DeleteRange, { key: t.key("a") }, { deleted: 0 }),
  ),
  row("delete.range", "A range is deleted at one revision", {}, async (t) => {
    const [a, b, c] = await createThree(t);
    const revision = revisionOf(await t.call(KV.DeleteRange, { key: a.key, rangeEnd: c.key }, { deleted: 2 }));
    await t.call(KV.Range, { ...t.all, revision: revision - 1 }, { kvs: [a, b, c] });
    await expectKeys(t, [c]);
  }),
  row("delete.prev-kv", "prev_kv returns the deleted pairs", {}, async (t) => {
    const prevKvs = await createThree(t);
    await t.call(KV.DeleteRange, { ...t.all, prevKv: true }, { deleted: 3, prevKvs });
  }),
];

export const KEY_ROWS: readonly Row[] = [
  row(
    "key.version",
    "version counts the puts since the key's creation",
    { deviation: "no-key-version", symptom: wrongField("kvs[0].version", 0) },
    async (t) => {
      const a = await update(t, await create(t, "a"), "2");
      await t.call(KV.Range, { key: a.key }, { kvs: [{ version: 2 }] });
      await remove(t, a);
      const again = await create(t, "a");
      await t.call(KV.Range, { key: a.key }, { kvs: [{ version: 1 }] });
      // A store that knows only whether a key was updated could report 1 and 2.
      await update(t, await update(t, again, "2"), "3");
      await t.call(KV.Range, { key: a.key }, { kvs: [{ version: 3 }] });
    },
  ),
  row("key.recreate", "A key that is deleted and created gets a new create revision", KUBERNETES, async (t) => {
    await remove(t, await update(t, await create(t, "a"), "2"));
    await expectKeys(t, [await create(t, "a", "3")]);
  }),
  row("key.binary-value", "A value may be empty or hold any bytes", KUBERNETES, async (t) => {
    const [a, b] = [await create(t, "a", ""), await create(t, "b")];
    const value = Uint8Array.from({ length: 256 }, (_, i) => i);
    await t.call(KV.Txn, updateTxn(b.key, b.modRevision, value), { succeeded: true });
    await t.call(KV.Range, t.all, { kvs: [a, { value }] });
  }),
  row("key.large-value", "A value of 1 MiB is stored", KUBERNETES, async (t) => {
    const [key, value] = [t.key("a"), "0123456789abcdef".repeat(MIB / 16)];
    await t.call(KV.Txn, createTxn(key, value), { succeeded: true });
    await t.call(KV.Range, { key }, { kvs: [{ value }] });
    // Kubernetes needs no Put, so a store may refuse it. It must not acknowledge it and store something else.
    const put = { key: t.key("b"), value };
    const response = await t.attempt(KV.Put, put);
    if (response instanceof GrpcError) return;
    t.check(KV.Put, put, null, response);
    await t.call(KV.Range, { key: put.key }, { kvs: [{ value }] });
  }),
  row("key.too-large", "A request over 1.5 MiB is an error", CLUSTER_WIDE, (t) => {
    const txn = createTxn(t.key("a"), "x".repeat(1.75 * MIB));
    return t.rejects(KV.Txn, txn, etcdError("request is too large"));
  }),
  row(
    "key.consecutive-revisions",
    "Each write takes the next revision, and a failed one takes none",
    {
      clusterWide: true,
      deviation: "revision-gaps",
      symptom: (one) => one.kind === "value" && one.path === "header.revision",
    },
    async (t) => {
      let { key, modRevision: revision } = await create(t, "a");
      for (let i = 0; i < GAP_ROUNDS; i++) {
        await t.call(KV.Txn, createTxn(key, "again"), { succeeded: false });
        if (i === GAP_ROUNDS - 1) await grantAndRevoke(t);
        const txn = updateTxn(key, revision++, `${i}`);
        // The deviation excuses only the second comparison: a revision may be skipped, but not used again.
        const response = await t.call(KV.Txn, txn, { header: { revision: atLeast(revision) }, succeeded: true });
        t.check(KV.Txn, txn, { header: { revision } }, response);
      }
    },
  ),
];
