/** Scripted caches of a real store in logical time: dead watches, the plan's writes, lag, and probed views. */
import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Etcd } from "../../../../src/client/app/etcd.ts";
import { Examiner } from "../../../../src/harness/apps/run/examiner.ts";
import type { CheckResult } from "../../../../src/harness/model/verdict.ts";
import { LogicalCluster } from "../../../client/logical-cluster.ts";
import { slowTest } from "../../../support/effort.ts";
import { FIRST, gist, Rig, SECOND } from "./rig.ts";

const VIEW = {
  prefix: "k/",
  put: "^put (?<key>\\S+) (?<value>.*)",
  delete: "^del (?<key>.*)",
  snapshot: "^all (?<entries>.*)",
  within: "2s",
};
const WRITES = { writes: { key: "k/{n}" } };

/** The second instance is always right. A script decides what the first one does. */
interface Cache {
  readonly rig: Rig;
  readonly examiner: Examiner;
  readonly etcd: Etcd;
  readonly stored: ReadonlyMap<string, string>;
  isWatching: boolean;
  reload(): void;
}

async function run(view: object, script: (cache: Cache) => Promise<void>, keys: object = {}): Promise<CheckResult> {
  const cluster = await LogicalCluster.start(1);
  const rig = new Rig({ view: { ...VIEW, ...view }, ...keys }, cluster);
  const { etcd } = cluster.connect();
  const examiner = new Examiner(rig.context, etcd, [etcd]);
  await cluster.run(etcd.put("k/old", "0"));
  const stored = await cluster.run(etcd.mirror("k/"));
  const snapshot = (): string => `all ${JSON.stringify(Object.fromEntries(stored))}`;
  const cache = { rig, examiner, etcd, stored, isWatching: true, reload: () => rig.print(FIRST, snapshot()) };
  rig.answer = snapshot;
  stored.onChange((changes) => {
    for (const instance of cache.isWatching ? [FIRST, SECOND] : [SECOND])
      for (const { key, value } of changes) rig.print(instance, value === null ? `del ${key}` : `put ${key} ${value}`);
  });
  const wholeRun = async (): Promise<void> => {
    await examiner.views?.follow();
    for (const instance of [FIRST, SECOND]) rig.print(instance, snapshot());
    await examiner.start();
    await cluster.sleep(1000);
    await script(cache);
    await examiner.views?.finish();
    await examiner.close();
    await etcd.close();
  };
  await cluster.run(wholeRun());
  return rig.check("app-view");
}

/** Ends the first instance's watch, as `compact-watch` does. */
async function compact(cache: Cache, during?: () => Promise<unknown>): Promise<void> {
  const { rig } = cache;
  await rig.fault("compact", [FIRST], async () => {
    cache.isWatching = false;
    await rig.time.sleep(500);
    await during?.();
    await rig.time.sleep(500);
    rig.recorder.add({ kind: "watch-compacted", instance: FIRST, fault: "compact" });
  });
  await rig.time.sleep(10);
}

function recover(cache: Cache): void {
  cache.reload();
  cache.isWatching = true;
}

test("a dead watch is inconclusive if nothing changes, and faultline writes nothing unasked", async () => {
  let stored: Cache["stored"] = new Map();
  const result = await run({}, (cache) => {
    stored = cache.stored;
    return compact(cache);
  });
  equal(gist(result), "nothing-to-check");
  match(result.summary, /w-n1's watch from compact was not tested.*`view.writes`/);
  deepEqual([...stored.keys()], ["k/old"]);
});

test("with writes, only a cache that reloads and watches again passes a fault at the very end", async () => {
  const after = async (react: (cache: Cache) => unknown): Promise<string> =>
    gist(await run(WRITES, (cache) => compact(cache).then(() => void react(cache))));
  equal(await after(recover), "valid");
  equal(await after((cache) => cache.reload()), "stale view");
  equal(await after((cache) => Object.assign(cache, { isWatching: true })), "stale view");
});

test("`deletes` exposes a cache that merges a reload into its old keys", async () => {
  const merge = async (cache: Cache): Promise<void> => {
    await compact(cache);
    for (const [key, value] of cache.stored) cache.rig.print(FIRST, `put ${key} ${value}`);
    cache.isWatching = true;
  };
  equal(gist(await run(WRITES, merge)), "valid");
  equal(gist(await run({ writes: { ...WRITES.writes, deletes: true } }, merge)), "stale view");
});

test("a change during the cut counts only if it is not overwritten, and another must follow", async () => {
  const changing = async (later: string): Promise<string> => {
    const result = await run({}, async (cache) => {
      await compact(cache, () => cache.etcd.put("k/a", "1"));
      recover(cache);
      await cache.etcd.put(later, "2");
    });
    return gist(result);
  };
  equal(await changing("k/b"), "valid");
  equal(await changing("k/a"), "nothing-to-check");
  equal(await changing("outside"), "nothing-to-check");
});

test("a change while TCP may be silent after a blackhole does not test the watch's recovery", async () => {
  const changingAfter = async (waitMs: number): Promise<string> => {
    const result = await run({}, async ({ rig, etcd }) => {
      await rig.fault("blackhole", [FIRST], async () => {
        await etcd.put("k/a", "1");
        await rig.time.sleep(1000);
      });
      Object.assign(rig.events.at(-1) as object, { silenceNs: 1e9 });
      await rig.time.sleep(waitMs);
      await etcd.put("k/b", "2");
      await rig.time.sleep(1000);
    });
    return result.warnings?.join("\n") ?? gist(result);
  };
  equal(await changingAfter(1100), "valid");
  const early = await changingAfter(900);
  match(early, /watch from blackhole was not tested/);
  match(early, /following changes was not tested/i);
});

test("another fault without changes is a warning, and so is a view that a later kill has reset", async () => {
  equal(gist(await run({}, ({ rig }) => rig.fault("cut", [FIRST], () => rig.time.sleep(100)))), "warning");
  const killed = await run(WRITES, async (cache) => {
    await compact(cache);
    cache.rig.recorder.add({ kind: "exited", instance: FIRST, code: null, signal: "SIGKILL", planned: true });
    cache.rig.recorder.add({ kind: "started", instance: FIRST });
    recover(cache);
  });
  match(killed.warnings?.[0] ?? "", /no later fault has reset/);
});

slowTest(
  "a lag warns, fails beyond `maxLag`, and is excused only by a fault that can affect the instance",
  async () => {
    const stalled = async (view: object, members: string[], faultMs = 3000): Promise<string> => {
      const result = await run({ ...WRITES, ...view }, async (cache) => {
        const { rig } = cache;
        rig.events.push({ atNs: 0, kind: "leader", member: "n2", term: 1 });
        rig.recorder.add({ kind: "connected", instance: FIRST, member: "n1" });
        cache.isWatching = false;
        await rig.fault("fault", members, () => rig.time.sleep(faultMs));
        await rig.time.sleep(3000 - faultMs);
        recover(cache);
      });
      return gist(result);
    };
    const limit = { maxLag: "1s" };
    equal(await stalled({}, [SECOND]), "warning");
    equal(await stalled({ maxLag: "4s" }, [SECOND]), "valid");
    for (const member of [SECOND, "n3"]) equal(await stalled(limit, [member]), "lagging view", member);
    for (const member of [FIRST, "n1", "n2"]) equal(await stalled(limit, [member]), "valid", member);
    equal(await stalled(limit, [FIRST], 1500), "lagging view");
  },
);

test("a probed view passes between slow probes, fails if it is stale, and is inconclusive without answers", async () => {
  const probed = async (answer?: string | number): Promise<CheckResult> => {
    const script = async ({ rig }: Cache): Promise<void> => {
      const correct = rig.answer;
      if (answer !== undefined) rig.answer = (instance, at) => (instance === FIRST ? answer : correct(instance, at));
      await rig.time.sleep(2000);
    };
    return await run({ ...WRITES, maxLag: "100ms" }, script, { probe: { command: ["p"] } });
  };
  equal(gist(await probed()), "valid");
  const { findings } = await probed("put k/old 0");
  deepEqual(new Set(findings.map((finding) => finding.class)), new Set(["lagging view", "stale view"]));
  const silent = await probed(7);
  equal(gist(silent), "missing-data");
  match(silent.summary, /w-n1 answered no probe at the end/);
});

test("a view that differs or stays empty names the pattern that may be the cause", async () => {
  const summaryOf = async (view: object, isWatching = true): Promise<string> => {
    const result = await run(view, async (cache) => {
      await cache.etcd.put("k/a", "1");
      await cache.etcd.delete("k/a");
      await cache.rig.time.sleep(100);
      cache.isWatching = isWatching;
      if (!isWatching) await cache.etcd.delete("k/old");
    });
    return result.summary;
  };
  match(await summaryOf({ delete: "^DEL (?<key>.*)" }), /differs; no line matched `view.delete`\)/);
  match(await summaryOf({ snapshot: "^all" }), /differs; `view.snapshot` matched a line without `entries`/);
  match(await summaryOf({}, false), /\(1 key differs\)/);
  const coloured = await run({ snapshot: undefined }, async ({ rig }) => rig.print(FIRST, "\u001b[32mput k/old 0"));
  match(coloured.summary, /printed no key .* without its colour codes/);
});

test("the plan's writes pause during a restore, and a view must follow what that has undone", async () => {
  const restoring = (follows: boolean) => async (cache: Cache) => {
    const { rig, examiner, etcd, stored } = cache;
    examiner.views?.clusterLost();
    await rig.time.sleep(100);
    const keys = [...stored.keys()].filter((key) => key !== "k/old");
    cache.isWatching = follows;
    await etcd.delete("k/old");
    await rig.time.sleep(1000);
    deepEqual([...stored.keys()], keys);
    cache.isWatching = true;
    await examiner.views?.clusterRestored();
    await rig.time.sleep(5000);
  };
  equal(gist(await run(WRITES, restoring(true))), "valid");
  equal(gist(await run(WRITES, restoring(false))), "stale view");
});

slowTest(
  "faultline's own writes and watch go on beside a frozen follower, whichever member they use first",
  async () => {
    for (const first of ["n1", "n2", "n3"]) {
      const cluster = await LogicalCluster.start(3);
      const rig = new Rig({ view: { ...VIEW, ...WRITES } }, cluster);
      const endpoints = [cluster.startingWith(first), ...cluster.hosts.map((host) => [host])];
      const clients = endpoints.map((own) => cluster.connect({ endpoints: own }));
      const [etcd, ...members] = clients.map((client) => client.etcd);
      const examiner = new Examiner(rig.context, etcd, members);
      const wholeRun = async (): Promise<readonly number[]> => {
        await examiner.views.follow();
        await examiner.start();
        await cluster.sleep(2000);
        const fromNs = rig.context.journal.nowNs();
        cluster.freeze(cluster.follower);
        await cluster.sleep(12_000);
        const { changes } = examiner.views.measured;
        const gapsNs = changes.slice(1).map(({ startNs }, i) => startNs - changes[i].endNs);
        const silenceNs = fromNs + 12e9 - changes.at(-1).endNs;
        await examiner.close();
        await Promise.all(clients.map((client) => client.etcd.close()));
        return [...gapsNs, silenceNs];
      };
      const longestMs = Math.max(...(await cluster.run(wholeRun()))) / 1e6;
      ok(longestMs < 700, `no change was seen for ${longestMs} ms with ${first} first`);
    }
  },
);
