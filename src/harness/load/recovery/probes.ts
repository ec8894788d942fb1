/** How the recovery probe exercises each shape of request. Shapes that need each other share one probe. */
import { op } from "../../../client/txn.ts";
import { pollUntil } from "../../../env/poll.ts";
import {
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseTimeToLiveRequest,
  RangeRequest,
  type RequestOp,
  TxnRequest,
} from "../../../proto/gen/etcdserverpb.ts";
import { Election, KV, Lease, Lock } from "../../../proto/gen/rpc.ts";
import { CampaignRequest, LeaderRequest, ProclaimRequest, ResignRequest } from "../../../proto/gen/v3electionpb.ts";
import { LockRequest, UnlockRequest } from "../../../proto/gen/v3lockpb.ts";
import type { KnownShape } from "../../model/account.ts";
import { type ProbeAttempt, ProbeError, VALUE, withShape } from "./attempt.ts";
import { withWatchStream } from "./watch.ts";

/** Resolves if every request of the attempt succeeded. Otherwise rejects with `ProbeError`. */
export type RecoveryProbe = (attempt: ProbeAttempt) => Promise<unknown>;

const EXPIRY_POLL_MS = 100;

const txn = (a: ProbeAttempt, ...success: RequestOp[]): Promise<unknown> =>
  a.send(KV.Txn, TxnRequest.create({ success }));
const put = (key: Uint8Array): RequestOp => op.put({ key, value: VALUE });
const multiWrite: RecoveryProbe = (a) => txn(a, op.deleteRange({ key: a.range.key }), put(a.key));

const lease: RecoveryProbe = (a) =>
  a.withLease(async (id) => {
    if (a.maySend("lease.keep-alive")) await a.stream(Lease.LeaseKeepAlive, LeaseKeepAliveRequest.create({ id }));
    if (a.maySend("lease.time-to-live")) await a.send(Lease.LeaseTimeToLive, LeaseTimeToLiveRequest.create({ id }));
  });

const lock: RecoveryProbe = (a) =>
  a.withLease(async (id) => {
    const { key } = await a.send(Lock.Lock, LockRequest.create({ name: a.key, lease: id }));
    await a.send(Lock.Unlock, UnlockRequest.create({ key }));
  });

const election: RecoveryProbe = (a) =>
  a.withLease(async (id) => {
    const name = a.key;
    const { leader } = await a.send(Election.Campaign, CampaignRequest.create({ name, lease: id, value: VALUE }));
    await a.send(Election.Proclaim, ProclaimRequest.create({ leader, value: VALUE }));
    const request = LeaderRequest.create({ name });
    await Promise.all([a.send(Election.Leader, request), a.stream(Election.Observe, request)]);
    await a.send(Election.Resign, ResignRequest.create({ leader }));
  });

/** Two watches share a stream, since a store may serve only the first. */
const watchFromNow: RecoveryProbe = (a) =>
  withWatchStream(a, "watch-from-now", async (stream) => {
    const ids = [await stream.create(0), await stream.create(0)];
    const revision = a.options.mayWrite ? await a.write() : null;
    if (revision !== null) for (const id of ids) await stream.event(id, revision);
  });

/** The first event comes from the store's history, and the second as it happens. */
const watchFromRevision: RecoveryProbe = (a) =>
  withWatchStream(a, "watch-from-revision", async (stream) => {
    if (!a.options.mayWrite) return void (await stream.create(await a.revision()));
    const first = await a.write();
    const id = await stream.create(first);
    await stream.event(id, first);
    await stream.event(id, await a.write());
  });

export const PROBES: Readonly<Record<KnownShape, RecoveryProbe>> = {
  "get-linearizable": (a) => a.read(),
  "get-serializable": (a) => a.read({ key: a.key, serializable: true }),
  put: (a) => a.write(),
  delete: (a) => a.send(KV.DeleteRange, DeleteRangeRequest.create({ key: a.key })),
  update: (a) => a.swap(put(a.key)),
  async remove(a) {
    await a.swap(put(a.key));
    await a.swap(op.deleteRange({ key: a.key }));
  },
  range: (a) => a.read(a.range),
  "range-serializable": (a) => withShape("range-serializable", a.read({ ...a.range, serializable: true })),
  async connect(a) {
    const own = a.options.member.link.openExtra();
    await a.send(KV.Range, RangeRequest.create({ key: a.key }), own).finally(() => own.close());
  },
  "look-back": async (a) => txn(a, put(a.key), op.range({ key: a.key, revision: await a.revision() })),
  rewrite: multiWrite,
  "put-with-lease": (a) => a.withLease((id) => a.write(id)),
  "range-delete": (a) => a.send(KV.DeleteRange, DeleteRangeRequest.create(a.range)),
  count: (a) => a.read({ ...a.range, countOnly: true }),
  "first-page": (a) => a.read({ ...a.range, limit: 1 }),
  "later-page": async (a) =>
    a.read({ ...a.range, key: Uint8Array.of(...a.key, 0), limit: 1, revision: await a.revision() }),
  "historical-read": async (a) => a.read({ ...a.range, revision: await a.revision() }),
  "range-stream": (a) => a.offer(KV.RangeStream, RangeRequest.create(a.range)),
  "read-only-txn": (a) => txn(a, op.range({ key: a.key })),
  "multi-write-txn": multiWrite,
  "nested-txn": (a) => txn(a, op.txn({ success: [a.options.mayWrite ? put(a.key) : op.range({ key: a.key })] })),
  "lease-grant": lease,
  "lease-keepalive": lease,
  "lease-time-to-live": lease,
  "lease-revoke": lease,
  "watch-from-now": watchFromNow,
  "watch-from-revision": watchFromRevision,
  "watch-cancel": (a) =>
    withWatchStream(a, "watch-cancel", async (stream) => await stream.cancel(await stream.create(0))),
  // etcd answers only once the store has reached the watch's start revision.
  "watch-progress": (a) =>
    withWatchStream(a, "watch-progress", async (stream) => {
      await stream.create(await a.revision());
      await stream.progress();
    }),
  lock,
  unlock: lock,
  campaign: election,
  proclaim: election,
  leader: election,
  observe: election,
  resign: election,
  // Another attempt may have compacted further in the meantime.
  async compaction(a) {
    const revision = a.options.mayWrite ? await a.write() : await a.revision();
    await a.offer(KV.Compact, CompactionRequest.create({ revision }));
  },
};

/** Puts a key on a lease of the shortest TTL, and waits until it is gone: for the TTL, and then for `graceMs`. */
export async function probeExpiry(a: ProbeAttempt, graceMs: number, signal: AbortSignal): Promise<void> {
  const { id, ttl } = await a.send(Lease.LeaseGrant, LeaseGrantRequest.create({ ttl: 1 }));
  await a.write(id);
  const polling = { clock: a.options.clock, intervalMs: EXPIRY_POLL_MS, timeoutMs: ttl * 1000 + graceMs, signal };
  if ((await pollUntil(async () => (await a.read()).kvs.length === 0, polling)) === null)
    throw new ProbeError("lease-expiry", `a lease with a TTL of ${ttl} s kept its key for ${graceMs / 1000} s more`);
}
