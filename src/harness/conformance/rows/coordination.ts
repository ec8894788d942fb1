/** The rows for the Lock and Election services. */
import type { Bytes } from "../../../client/request.ts";
import { Election, KV, Lease, Lock } from "../../../proto/gen/rpc.ts";
import type { LeaderKey } from "../../../proto/gen/v3electionpb.ts";
import type { LockResponse } from "../../../proto/gen/v3lockpb.ts";
import { EtcdError } from "../exchange.ts";
import { atLeast } from "../pattern.ts";
import type { Probe } from "../probe.ts";
import { revisionOf } from "../requests.ts";
import { type Row, row } from "../row.ts";
import { Stream } from "../stream.ts";
import { grant } from "./lease.ts";

const NO_LEADER = new EtcdError("election: no leader");
const NOT_LEADER = new EtcdError("election: not leader");

function keyFor(name: string, lease: bigint): string {
  return `${name}/${lease.toString(16)}`;
}

/** Waits until the row has `count` keys, which shows that a blocking call has joined the queue. */
async function queued(t: Probe, count: number): Promise<void> {
  const request = { ...t.all, countOnly: true };
  const response = await t.poll(
    () => t.call(KV.Range, request),
    (one) => one.count >= count,
  );
  t.check(KV.Range, request, { count }, response);
}

/** Takes a lock, and queues a second client behind it. */
async function contended(t: Probe) {
  const [name, first, lease] = [t.key("lock"), await grant(t), await grant(t)];
  const { key } = await t.call(Lock.Lock, { name, lease: first });
  return { key, ...(await enqueue(t, { name, lease }, 2)) };
}

/** Requests a lock that is taken, and waits until its queue has `length` clients, including the holder. */
async function enqueue(t: Probe, request: { readonly name: string; readonly lease: bigint }, length: number) {
  const waiting = t.attempt(Lock.Lock, request);
  // The row may end before it awaits the call.
  waiting.catch(() => undefined);
  await queued(t, length);
  return { request, waiting };
}

async function campaign(t: Probe, value: string): Promise<LeaderKey | null> {
  const [name, lease] = [t.key("election"), await grant(t)];
  const leader = { name, key: keyFor(name, lease), lease, rev: atLeast(2) };
  return (await t.call(Election.Campaign, { name, lease, value }, { leader })).leader;
}

export const LOCK_ROWS: readonly Row[] = [
  row("lock.unlock", "Lock creates a key with the lease, and Unlock deletes it", {}, async (t) => {
    const [name, lease] = [t.key("lock"), await grant(t)];
    const { key } = await t.call(Lock.Lock, { name, lease }, { key: keyFor(name, lease) });
    await t.call(KV.Range, t.all, { kvs: [{ key, lease }] });
    await t.call(Lock.Unlock, { key });
    await t.call(KV.Range, t.all, { kvs: [] });
  }),
  row("lock.exclusion", "A second client gets the lock only after the first has released it", {}, async (t) => {
    const { key, request, waiting } = await contended(t);
    const handOver = async (held: Bytes, next: Awaited<ReturnType<typeof enqueue>>): Promise<Bytes> => {
      const releasedAt = revisionOf(await t.call(Lock.Unlock, { key: held }));
      const response = await next.waiting;
      t.check(Lock.Lock, next.request, { header: { revision: atLeast(releasedAt) } }, response);
      return (response as LockResponse).key;
    };
    const second = await handOver(key, { request, waiting });
    // With a single waiter, a release that admits all waiters would look right.
    const third = await enqueue(t, { ...request, lease: await grant(t) }, 2);
    const fourth = await enqueue(t, { ...request, lease: await grant(t) }, 3);
    await handOver(await handOver(second, third), fourth);
  }),
  row(
    "lock.lost-lease",
    "A waiting client whose lease has ended does not get the lock",
    { bug: "11456", symptom: ({ method, kind }) => method === "Lock.Lock" && kind === "success" },
    async (t) => {
      const { key, request, waiting } = await contended(t);
      await t.given(t.call(Lease.LeaseRevoke, { id: request.lease }));
      await t.call(Lock.Unlock, { key });
      const expired = new EtcdError("mutex: session is expired");
      t.check(Lock.Lock, request, expired, await waiting);
    },
  ),
];

export const ELECTION_ROWS: readonly Row[] = [
  row("election.campaign", "Campaign elects the first candidate, and Leader returns its value", {}, async (t) => {
    const name = t.key("election");
    await t.rejects(Election.Leader, { name }, NO_LEADER);
    await campaign(t, "first");
    await t.call(Election.Leader, { name }, { kv: { value: "first" } });
  }),
  row("election.proclaim", "Proclaim changes the leader's value, and Observe reports it", {}, async (t) => {
    const leader = await campaign(t, "first");
    const stream = new Stream(t, Election.Observe, { name: t.key("election") });
    stream.check({ kv: { value: "first" } }, await stream.next());
    await t.call(Election.Proclaim, { leader, value: "second" });
    stream.check({ kv: { value: "second" } }, await stream.next());
  }),
  row("election.resign", "After Resign there is no leader, and the old one cannot proclaim", {}, async (t) => {
    const leader = await campaign(t, "first");
    await t.call(Election.Resign, { leader });
    await t.rejects(Election.Leader, { name: t.key("election") }, NO_LEADER);
    await t.rejects(Election.Proclaim, { leader, value: "second" }, NOT_LEADER);
  }),
];
