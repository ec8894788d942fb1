/** Tests the lock workload and its records against a fake Lock service. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { nodeClock } from "../../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../../src/env/node/streams.ts";
import { checkLocks, headOf } from "../../../../src/harness/checks/lock.ts";
import { Recorder } from "../../../../src/harness/history/recorder.ts";
import { Keys } from "../../../../src/harness/load/keys.ts";
import { type LockPlan, lockName } from "../../../../src/harness/load/kinds/locks/contenders.ts";
import { Locks } from "../../../../src/harness/load/kinds/locks/locks.ts";
import type { LockRecord } from "../../../../src/harness/model/history.ts";
import {
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  RangeResponse,
  ResponseHeader,
} from "../../../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../../../src/proto/gen/mvccpb.ts";
import { KV, Lease, Lock } from "../../../../src/proto/gen/rpc.ts";
import { LockResponse, UnlockResponse } from "../../../../src/proto/gen/v3lockpb.ts";
import { startMember } from "../../../client/member.ts";
import { eventually } from "../../../support/etcd-server.ts";

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

interface Waiter {
  readonly name: string;
  readonly lease: bigint;
  readonly granted: () => void;
}

/** A fake Lock service: each name has a wait queue whose head holds the lock. Leases never expire. */
class LockServer {
  /** Injected bug: every request gets the lock immediately. */
  givesAll = false;
  /** Injected bug: Unlock is acknowledged without effect. */
  ignoresUnlock = false;
  /** While set, no lock is granted. */
  silent = false;
  readonly queue: Waiter[] = [];
  readonly kept = new Set<bigint>();
  /** The wait queues at each revision. */
  readonly #holders: (readonly Waiter[])[] = [[]];
  #leases = 0n;

  async withLocks(plan: Partial<LockPlan>, use: (locks: Locks, records: () => LockRecord[]) => Promise<void>) {
    const member = await startMember((server) => {
      server.unary(Lease.LeaseGrant, ({ ttl }) => LeaseGrantResponse.create({ id: ++this.#leases, ttl }));
      server.streaming(Lease.LeaseKeepAlive, (stream) =>
        stream.receive({
          message: ({ id }) => {
            this.kept.add(id);
            stream.send(LeaseKeepAliveResponse.create({ id, ttl: 5 }));
          },
          ended: () => stream.end(),
          cancelled: () => {},
        }),
      );
      server.unary(Lock.Lock, async ({ name, lease }) => {
        await new Promise<void>((granted) => {
          this.queue.push({ name: textOf(name), lease, granted });
          this.#changed();
        });
        return LockResponse.create({ header: this.#header(), key: Buffer.from(`${textOf(name)}/${lease}`) });
      });
      server.unary(Lock.Unlock, ({ key }) => {
        if (this.ignoresUnlock) return UnlockResponse.create({ header: this.#header() });
        this.queue.splice(
          this.queue.findIndex(({ name, lease }) => `${name}/${lease}` === textOf(key)),
          1,
        );
        this.#changed();
        return UnlockResponse.create({ header: this.#header() });
      });
      server.unary(KV.Range, ({ key, revision }) => {
        const line = (this.#holders.at(revision || -1) ?? []).filter(({ name }) => `${name}/` === textOf(key));
        return RangeResponse.create({ kvs: line.map(({ lease }) => KeyValue.create({ lease })) });
      });
    });
    const recorder = new Recorder({ members: [], clients: [], watchers: [], phases: [], keyText: String });
    const locks = new Locks(
      { clients: 6, names: 2, ttlSeconds: 5, holdMs: 1, ...plan },
      {
        members: [{ name: "n1", address: { host: "127.0.0.1", port: member.port } }],
        network: nodeStreams,
        clock: nodeClock,
        nowNs: () => Math.round(nodeClock.monotonicMs() * 1e6),
        prng: new Prng(3),
        deadlineMs: 60_000,
        keys: new Keys({ prefix: "k/", count: 1 }),
        recorder,
      },
    );
    try {
      await use(locks, () => recorder.otherRecords.filter((record) => record.type === "lock"));
    } finally {
      locks.close();
      await member.close();
    }
  }

  #header(): ResponseHeader {
    return ResponseHeader.create({ revision: this.#holders.length - 1 });
  }

  #changed(): void {
    this.#holders.push([...this.queue]);
    if (this.silent) return;
    for (const waiter of this.queue)
      if (this.givesAll || waiter === this.queue.find(({ name }) => name === waiter.name)) waiter.granted();
  }
}

test("clients acquire every lock, read its wait queue, and release it by the end of the phase", async () => {
  const server = new LockServer();
  await server.withLocks({}, async (locks, records) => {
    const phase = new AbortController();
    const running = locks.run(phase.signal);
    await eventually(async () => records().length > 200, "some attempts");
    phase.abort();
    await running;
    const done = (action: string): number =>
      records().filter((record) => record.action === action && record.outcome.kind === "ok").length;
    assert.ok(done("lock") > 50);
    assert.deepEqual(["line", "unlock"].map(done), Array(2).fill(done("lock")));
    for (const unlock of records().filter(({ action }) => action === "unlock")) {
      const later = records().filter(({ lease, startNs }) => lease === unlock.lease && startNs >= unlock.endNs);
      assert.deepEqual(
        later.map(({ action, outcome }) => [action, outcome.kind]),
        [["leader", "ok"]],
      );
    }
    assert.deepEqual(new Set(records().map(({ name }) => name)), new Set([lockName("k/", 0), lockName("k/", 1)]));
    assert.equal(checkLocks(records(), []).verdict, "valid");
  });
});

test("a lock that is granted to several clients at once is a violation", async () => {
  const server = new LockServer();
  server.givesAll = true;
  await server.withLocks({ names: 1 }, async (locks, records) => {
    const phase = new AbortController();
    const running = locks.run(phase.signal);
    await eventually(async () => checkLocks(records(), []).verdict === "invalid", "a violation");
    phase.abort();
    await running;
  });
});

test("an unlock without effect is a violation", async () => {
  const server = new LockServer();
  server.ignoresUnlock = true;
  await server.withLocks({ names: 1 }, async (locks, records) => {
    const phase = new AbortController();
    const running = locks.run(phase.signal);
    await eventually(async () => checkLocks(records(), []).findings[0]?.class === "ineffective release", "a violation");
    phase.abort();
    await running;
  });
});

test("most waiting clients keep their lease alive, and all cancel when the phase ends", async () => {
  const server = new LockServer();
  server.silent = true;
  await server.withLocks({ clients: 40, ttlSeconds: 1 }, async (locks, records) => {
    const phase = new AbortController();
    const running = locks.run(phase.signal);
    await eventually(async () => server.queue.length === 40 && server.kept.size > 20, "all wait");
    phase.abort();
    await running;
    assert.ok(server.kept.size < 40);
    const calls = records().filter(({ action }) => action !== "leader");
    assert.equal(calls.length, 40);
    for (const { action, outcome } of calls) assert.deepEqual([action, outcome.kind], ["lock", "unknown"]);
  });
});

test("a store that grants no lock still leaves a record of whose turn it was", async () => {
  const server = new LockServer();
  server.silent = true;
  await server.withLocks({ clients: 1 }, async (locks, records) => {
    const phase = new AbortController();
    const running = locks.run(phase.signal);
    await eventually(async () => records().length > 0, "a read of the wait queue");
    phase.abort();
    await running;
    const waiter = records().find(({ action }) => action === "lock");
    assert.ok(waiter !== undefined);
    assert.equal(headOf(records()[0] as LockRecord)?.lease, waiter.lease);
  });
});
