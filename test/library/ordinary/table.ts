/** Twelve tests as a user of the library would write them, from its manual alone. */
import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import type { FaultRequest, TestCluster } from "../../../src/index.ts";
import type { Client } from "./clients.ts";

export interface Setting {
  readonly cluster: TestCluster;
  /** The client under test. */
  readonly etcd: Client;
  /** A client on `cluster.endpoints`, whose traffic is not measured. */
  readonly other: Client;
}

export interface OrdinaryTest {
  readonly name: string;
  /** Such a test sets no limit. */
  readonly onlyWatchesOrLocks?: true;
  run(setting: Setting): Promise<void>;
}

const PATIENCE_MS = 30_000;
const ignore = (): void => undefined;

/** Repeats an action until it succeeds, as an application does with a call that it cannot do without. */
export async function insist<Value>(action: () => Promise<Value>): Promise<Value> {
  const deadlineMs = performance.now() + PATIENCE_MS;
  for (;;) {
    try {
      return await action();
    } catch (error) {
      if (performance.now() > deadlineMs) throw error;
      await sleep(200);
    }
  }
}

/** Keeps the faults active while `work` runs. */
async function during(cluster: TestCluster, faults: readonly FaultRequest[], work: () => Promise<unknown>) {
  const handles = [];
  for (const fault of faults) handles.push(await cluster.inject(fault));
  await work();
  for (const handle of handles) await handle.heal();
}

/** Starts a call ten times a second, whether or not the last one has ended, from a second before `work` to its end. */
async function steadily(call: () => Promise<unknown>, work: () => Promise<unknown>): Promise<void> {
  const calls: Promise<unknown>[] = [];
  {
    using _timer = setInterval(() => calls.push(call().catch(ignore)), 100);
    await sleep(1000);
    await work();
  }
  await Promise.all(calls);
}

/** Makes one call after the other, with a pause after each. */
async function inTurn(count: number, pauseMs: number, call: () => Promise<unknown>): Promise<void> {
  for (let number = 0; number < count; number++) {
    await call().catch(ignore);
    await sleep(pauseMs);
  }
}

const sees = (values: readonly string[], value: string) => insist(async () => assert.ok(values.includes(value)));

export const TABLE: readonly OrdinaryTest[] = [
  {
    name: "write some keys, kill the leader, wait, read",
    async run({ cluster, etcd }) {
      const keys = Array.from({ length: 20 }, (_, number) => `keys/${number}`);
      for (const key of keys) await insist(() => etcd.put(key, key));
      await during(cluster, [{ kill: { member: "leader" } }], async () => {
        await sleep(6000);
        for (const key of keys) assert.equal(await insist(() => etcd.get(key)), key);
      });
    },
  },
  {
    name: "sparse reads and writes with a paused follower",
    async run({ cluster, etcd }) {
      const update = async () => etcd.put("count", String(Number(await etcd.get("count")) + 1));
      await insist(update);
      await during(cluster, [{ pause: { member: "follower" } }], () => inTurn(3, 2000, update));
      await insist(update);
    },
  },
  {
    name: "sparse writes without a quorum",
    async run({ cluster, etcd }) {
      await insist(() => etcd.put("key", "before"));
      await during(cluster, [{ partition: { isolate: "majority" } }], async () => {
        await sleep(3000);
        await inTurn(4, 100, () => etcd.put("key", "during"));
      });
    },
  },
  {
    name: "one write, repeated until two paused members resume",
    async run({ cluster, etcd }) {
      await insist(() => etcd.get("key"));
      let written: Promise<unknown> | undefined;
      await during(cluster, [{ pause: { member: "n1" } }, { pause: { member: "n2" } }], () => {
        written = insist(() => etcd.put("key", "value"));
        return sleep(7000);
      });
      await written;
      assert.equal(await insist(() => etcd.get("key")), "value");
    },
  },
  {
    name: "steady writes while the leader is killed",
    run: ({ cluster, etcd }) =>
      steadily(
        () => etcd.put("key", "value"),
        () => during(cluster, [{ kill: { member: "leader" } }], () => sleep(5000)),
      ),
  },
  {
    name: "steady reads while the leader is cut off",
    run: ({ cluster, etcd }) =>
      steadily(
        () => etcd.get("key"),
        () => during(cluster, [{ partition: { isolate: "leader" } }], () => sleep(6000)),
      ),
  },
  {
    name: "steady serializable reads without a quorum",
    run: ({ cluster, etcd }) =>
      steadily(
        () => etcd.getSerializable("key"),
        () => during(cluster, [{ partition: { isolate: "majority" } }], () => sleep(8000)),
      ),
  },
  {
    name: "steady writes and serializable reads while two members are killed",
    run: ({ cluster, etcd }) =>
      steadily(
        () => Promise.allSettled([etcd.put("key", "value"), etcd.getSerializable("key")]),
        () => during(cluster, [{ kill: { member: "n1" } }, { kill: { member: "n2" } }], () => sleep(7000)),
      ),
  },
  {
    name: "steady writes while all members are killed",
    async run({ cluster, etcd }) {
      await steadily(
        () => etcd.put("key", "during"),
        () => during(cluster, [{ kill: { member: "all" } }], () => sleep(6000)),
      );
      await insist(() => etcd.put("key", "after"));
    },
  },
  {
    name: "watched writes under a lock while the leader is paused",
    async run({ cluster, etcd }) {
      const values = await etcd.watch("job");
      const release = await insist(() => etcd.lock("worker"));
      await during(cluster, [{ pause: { member: "leader" } }], () => inTurn(5, 500, () => etcd.put("job", "running")));
      await insist(() => etcd.put("job", "done"));
      await sees(values, "done");
      await insist(release);
    },
  },
  {
    name: "only a watch, whose member is killed",
    onlyWatchesOrLocks: true,
    async run({ cluster, etcd, other }) {
      const values = await etcd.watch("setting");
      const member = await insist(async () => cluster.clients[0]!.watchingOn()[0] ?? assert.fail("no watch yet"));
      await during(cluster, [{ kill: { member } }], async () => {
        await sleep(3000);
        await insist(() => other.put("setting", "new"));
        await sees(values, "new");
      });
    },
  },
  {
    name: "only a lock, held while the leader is cut off",
    onlyWatchesOrLocks: true,
    async run({ cluster, etcd }) {
      const release = await insist(() => etcd.lock("worker"));
      await during(cluster, [{ partition: { isolate: "leader" } }], () => sleep(5000));
      await insist(release);
      await insist(await insist(() => etcd.lock("worker")));
    },
  },
];
