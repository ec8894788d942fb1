/** The rows for leases. */
import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import type { LeaseStatus } from "../../../proto/gen/etcdserverpb.ts";
import { EventType } from "../../../proto/gen/mvccpb.ts";
import { KV, Lease } from "../../../proto/gen/rpc.ts";
import { atLeast, between, Matcher, NOT_ZERO, textOf } from "../pattern.ts";
import type { Probe } from "../probe.ts";
import { create, createEach, expectKeys, type Stored, update } from "../requests.ts";
import { RowEnded } from "../result.ts";
import { CLUSTER_WIDE, KUBERNETES, type Row, row } from "../row.ts";
import { Stream } from "../stream.ts";
import { deleteEvent, type RawWatchStream, watch } from "../watcher.ts";
import { etcdError, LEASE_NOT_FOUND } from "./errors.ts";

/** Outlasts a run, so that no expiry takes a revision while a later row counts them. */
const LONG_TTL = 900;
const SHORT_TTL = 3;
/** What etcd raises it to with its longest election timeout. */
const TTL_MAX = 75;
/** Allows for a store whose clock is faster or coarser than ours. */
const EARLY_MS = 250;
const RENEW_EVERY_MS = 500;

/** Grants a lease that outlasts the row. */
export async function grant(t: Probe): Promise<bigint> {
  return (await t.given(t.call(Lease.LeaseGrant, { ttl: LONG_TTL }, { id: NOT_ZERO }))).id;
}

/** A random ID of 62 bits, which no lease of another client has. */
export function unknownLease(t: Probe): bigint {
  const id = (randomBytes(8).readBigUInt64BE() >> 2n) | 1n;
  t.store.scope.leases.add(id);
  return id;
}

/** Creates a key with a short lease. etcd raises a TTL to 1.5 election timeouts, so `ttlMs` is the granted one. */
async function shortLived(t: Probe): Promise<{ kv: Stored; id: bigint; ttlMs: number; grantedAtMs: number }> {
  const grantedAtMs = performance.now();
  const { id, ttl } = await t.given(t.call(Lease.LeaseGrant, { ttl: SHORT_TTL }, { ttl: between(SHORT_TTL, TTL_MAX) }));
  // kube-apiserver does not read the granted TTL, and relies on the one that it asked for.
  const seconds = ttl >= SHORT_TTL && ttl <= TTL_MAX ? ttl : SHORT_TTL;
  return { kv: await create(t, "a", "1", id), id, ttlMs: seconds * 1000, grantedAtMs };
}

/** Reads the key, which must exist if the response arrives before `aliveUntilMs`. Resolves with whether it does. */
async function exists(t: Probe, kv: Stored, aliveUntilMs: number): Promise<boolean> {
  const response = await t.call(KV.Range, { key: kv.key });
  const leftMs = Math.round(aliveUntilMs - performance.now());
  const present = new Matcher(`the key, whose lease has ${leftMs} ms left`, (kvs: unknown[]) => kvs.length === 1);
  if (leftMs > EARLY_MS) t.check(KV.Range, { key: kv.key }, { kvs: present }, response);
  return response.kvs.length > 0;
}

export const LEASE_ROWS: readonly Row[] = [
  row("lease.grant", "LeaseGrant returns an ID and the TTL", KUBERNETES, (t) =>
    t.call(Lease.LeaseGrant, { ttl: LONG_TTL }, { id: NOT_ZERO, ttl: LONG_TTL, error: "" }),
  ),
  row("lease.distinct-ids", "Each grant is a new lease", {}, async (t) => {
    const first = await grant(t);
    const id = new Matcher(`not ${first}`, (other: bigint) => other !== first);
    await t.call(Lease.LeaseGrant, { ttl: LONG_TTL }, { id });
  }),
  row("lease.chosen-id", "The client may choose an ID that is not in use", {}, async (t) => {
    const request = { id: unknownLease(t), ttl: LONG_TTL };
    await t.call(Lease.LeaseGrant, request, request);
    await t.rejects(Lease.LeaseGrant, request, etcdError("lease already exists"));
  }),
  row("lease.attach", "A key has the lease of its last put", KUBERNETES, async (t) => {
    const lease = await grant(t);
    const a = await create(t, "a", "1", lease);
    await t.call(KV.Range, { key: a.key }, { kvs: [{ lease }] });
    await update(t, a, "2");
    await t.call(KV.Range, { key: a.key }, { kvs: [{ lease: 0n }] });
  }),
  row("lease.time-to-live", "LeaseTimeToLive returns the TTL and keys, or -1 for an unknown lease", {}, async (t) => {
    const id = await grant(t);
    const { key } = await create(t, "a", "1", id);
    const expected = { id, ttl: atLeast(1), grantedTtl: LONG_TTL, keys: [key] };
    await t.call(Lease.LeaseTimeToLive, { id, keys: true }, expected);
    await t.call(Lease.LeaseTimeToLive, { id: unknownLease(t) }, { ttl: -1 });
    // etcd returns the keys in any order.
    const all = [key, ...(await createEach(t, ["b", "c"], id)).map((kv) => kv.key)];
    const isAll = (found: Uint8Array[]): boolean => found.map(textOf).sort().join() === all.join();
    await t.call(Lease.LeaseTimeToLive, { id, keys: true }, { keys: new Matcher("the keys a, b and c", isAll) });
  }),
  row("lease.keep-alive", "LeaseKeepAlive returns the TTL, and none for an unknown lease", {}, async (t) => {
    const [id, unknown] = [await grant(t), unknownLease(t)];
    const stream = new Stream(t, Lease.LeaseKeepAlive, { id });
    stream.check({ id, ttl: LONG_TTL }, await stream.next());
    stream.send({ id: unknown });
    stream.check({ id: unknown, ttl: between(-1, 0) }, await stream.next((response) => response.id !== id));
  }),
  row("lease.revoke", "LeaseRevoke deletes the attached keys at one revision", {}, async (t) => {
    const id = await grant(t);
    const [a, b] = [await create(t, "a", "1", id), await create(t, "b", "1", id)];
    const detached = await update(t, await create(t, "c", "1", id), "2");
    await t.call(Lease.LeaseRevoke, { id });
    await expectKeys(t, [detached]);
    const { stream } = await t.given(watch(t, { ...t.all, startRevision: detached.modRevision + 1 }));
    const response = await stream.next(({ events }) => events.length > 0);
    const revision = response.events[0]?.kv?.modRevision ?? 0;
    stream.check({ events: [deleteEvent(a.key, revision), deleteEvent(b.key, revision)] }, response);
  }),
  row("lease.revoke-unknown", "Revoking an unknown lease is an error", {}, (t) =>
    t.rejects(Lease.LeaseRevoke, { id: unknownLease(t) }, LEASE_NOT_FOUND),
  ),
  row("lease.list", "LeaseLeases lists the leases", CLUSTER_WIDE, async (t) => {
    const expectListed = async (ids: readonly bigint[]): Promise<void> => {
      const hasAll = (all: LeaseStatus[]): boolean => ids.every((id) => all.some((one) => one.id === id));
      await t.call(Lease.LeaseLeases, {}, { leases: new Matcher(`a list with ${ids.join(", ")}`, hasAll) });
    };
    const first = await grant(t);
    await expectListed([first]);
    await expectListed([first, await grant(t), await grant(t)]);
  }),
  row(
    "lease.expiry",
    "A lease's keys are deleted after its TTL, not before, and their events have prev_kv",
    { ...KUBERNETES, slow: true },
    async (t) => {
      const [longer, unleased] = [await grant(t), await create(t, "b")];
      const { kv, id, ttlMs, grantedAtMs } = await shortLived(t);
      // kube-apiserver shares a lease among objects, and renews an object by putting it on a new one.
      const expiring = [kv, await update(t, unleased, "2", id)];
      const renewed = await update(t, await create(t, "c", "1", id), "2", longer);
      const streams: RawWatchStream[] = [];
      for (const { key, modRevision } of expiring)
        streams.push((await t.given(watch(t, { key, startRevision: modRevision + 1, prevKv: true }))).stream);
      for (const one of expiring) {
        const read = (): Promise<boolean> => exists(t, one, grantedAtMs + ttlMs);
        await t.poll(read, (isThere) => !isThere, ttlMs);
      }
      await expectKeys(t, [renewed]);
      // kube-apiserver ends a watch at a delete event without prev_kv.
      for (const [i, stream] of streams.entries()) {
        const prevKv = expiring[i] as Stored;
        const event = { type: EventType.DELETE, kv: { key: prevKv.key }, prevKv };
        stream.check({ events: [event] }, await stream.next(({ events }) => events.length > 0));
      }
    },
  ),
  row("lease.renewal", "A lease that is kept alive outlasts its TTL", { slow: true }, async (t) => {
    const { kv, id, ttlMs, grantedAtMs } = await shortLived(t);
    const stream = new Stream(t, Lease.LeaseKeepAlive, { id });
    for (let [sentAtMs, aliveUntilMs] = [grantedAtMs, grantedAtMs + ttlMs]; ;) {
      const response = await stream.next();
      if (performance.now() > aliveUntilMs - EARLY_MS) throw new RowEnded("no-response", "a renewal took too long");
      stream.check({ id, ttl: ttlMs / 1000 }, response);
      aliveUntilMs = sentAtMs + ttlMs;
      await delay(RENEW_EVERY_MS);
      // etcd looks for expired leases twice a second.
      if ((await exists(t, kv, aliveUntilMs)) && performance.now() > grantedAtMs + ttlMs + 1000) break;
      sentAtMs = performance.now();
      stream.send({ id });
    }
    await t.given(t.call(Lease.LeaseRevoke, { id }));
  }),
];
