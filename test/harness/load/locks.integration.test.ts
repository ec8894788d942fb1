/** Clients that take locks of a small Lock service in turns, and what they take down of it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { checkLocks } from "../../../src/harness/checks/lock.ts";
import { Recorder } from "../../../src/harness/history/recorder.ts";
import { Keys } from "../../../src/harness/load/keys.ts";
import { type LockPlan, Locks, lockName } from "../../../src/harness/load/locks.ts";
import type { LockRecord } from "../../../src/harness/model/history.ts";
import {
  LeaseGrantResponse,
  LeaseKeepAliveResponse,
  RangeResponse,
  ResponseHeader,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { KeyValue } from "../../../src/proto/gen/mvccpb.ts";
import { KV, Lease, Lock } from "../../../src/proto/gen/rpc.ts";
import { LockResponse, UnlockResponse } from "../../../src/proto/gen/v3lockpb.ts";
import { startMember } from "../../client/member.ts";
import { eventually } from "../../support/etcd-server.ts";

const textOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString();

interface Place {
  readonly name: string;
  readonly lease: bigint;
  readonly granted: () => void;
}

/** Each name has a line, whose first has the lock. Leases never end. */
class LockServer {
  /** A lie: whoever asks is given the lock at once. */
  givesAll = false;
  /** Nobody is given anything. */
  silent = false;
  readonly line: Place[] = [];
  readonly kept = new Set<bigint>();
  /** Of each revision, who held what. */
  readonly #holders: (readonly Place[])[] = [[]];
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
          this.line.push({ name: textOf(name), lease, granted });
          this.#changed();
        });
        return LockResponse.create({ header: this.#header(), key: Buffer.from(`${textOf(name)}/${lease}`) });
      });
      server.unary(Lock.Unlock, ({ key }) => {
        this.line.splice(
          this.line.findIndex(({ name, lease }) => `${name}/${lease}` === textOf(key)),
          1,
        );
        this.#changed();
        return UnlockResponse.create({ header: this.#header() });
      });
      server.unary(KV.Range, ({ key, revision }) => {
        const line = (this.#holders[revision] ?? []).filter(({ name }) => `${name}/` === textOf(key));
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
    this.#holders.push([...this.line]);
    if (this.silent) return;
    for (const place of this.line)
      if (this.givesAll || place === this.line.find(({ name }) => name === place.name)) place.granted();
  }
}

test("clients take every lock in turns, look who stood in line, and give all back when the phase ends", async () => {
  const server = new LockServer();
  await server.withLocks({}, async (locks, records) => {
    const phase = new AbortController();
    const running = locks.run(phase.signal);
    await eventually(async () => records().length > 200, "some turns");
    phase.abort();
    await running;
    const done = (action: string): number =>
      records().filter((record) => record.action === action && record.outcome.kind === "ok").length;
    assert.ok(done("lock") > 50);
    assert.deepEqual([done("line"), done("unlock")], [done("lock"), done("lock")]);
    assert.deepEqual(new Set(records().map(({ name }) => name)), new Set([lockName("k/", 0), lockName("k/", 1)]));
    assert.equal(checkLocks(records(), []).verdict, "valid");
  });
});

test("a lock that is given to all who ask is found", async () => {
  const server = new LockServer();
  server.givesAll = true;
  await server.withLocks({ names: 1 }, async (locks, records) => {
    const phase = new AbortController();
    const running = locks.run(phase.signal);
    await eventually(async () => checkLocks(records(), []).verdict === "invalid", "a contradiction");
    phase.abort();
    await running;
  });
});

test("who waits keeps its lease alive, but for some, and gives up when the phase ends", async () => {
  const server = new LockServer();
  server.silent = true;
  await server.withLocks({ clients: 40, ttlSeconds: 1 }, async (locks, records) => {
    const phase = new AbortController();
    const running = locks.run(phase.signal);
    await eventually(async () => server.line.length === 40 && server.kept.size > 20, "all wait");
    phase.abort();
    await running;
    assert.ok(server.kept.size < 40);
    assert.equal(records().length, 40);
    for (const { action, outcome } of records()) assert.deepEqual([action, outcome.kind], ["lock", "unknown"]);
  });
});
