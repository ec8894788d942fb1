/** Tests the load driver against a small in-memory store, over real sockets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { readRecord } from "../../../src/harness/history/records.ts";
import { WORKLOAD_KINDS } from "../../../src/harness/load/catalogue.ts";
import { LoadDriver } from "../../../src/harness/load/driver.ts";
import { LoadError } from "../../../src/harness/load/kind.ts";
import type { LoadOptions } from "../../../src/harness/load/options.ts";
import { timedPhases } from "../../../src/harness/metrics/intervals.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import type {
  HistoryRecord,
  ListRecord,
  OperationRecord,
  WatchEventRecord,
  WatcherRecord,
} from "../../../src/harness/model/history.ts";
import type { Phase } from "../../../src/harness/model/plan.ts";
import { eventually } from "../../support/etcd-server.ts";
import { checkOne } from "../checks/check-one.ts";
import { TinyServer } from "./tiny-server.ts";

const MEMBERS = 3;
/** A timeout that never fires in tests that are not about time: a busy host can stall for seconds. */
const LONG_MS = 60_000;
const open: Phase = {
  name: "open",
  loop: { kind: "open", ratePerSecond: 2000, arrivals: "poisson" },
  durationMs: 300,
  mix: { "get-linearizable": 2, "get-serializable": 2, put: 3, delete: 1 },
  measured: true,
};
const closed: Phase = { ...open, name: "closed", loop: { kind: "closed", concurrency: 12 }, durationMs: 150 };
const trickle: Phase = {
  ...open,
  loop: { kind: "open", ratePerSecond: 400, arrivals: "even" },
  durationMs: 100,
  mix: { put: 1 },
};
const plan: LoadOptions["plan"] = {
  keys: { prefix: "k/", count: 20, distribution: "uniform", valueBytes: 64 },
  clients: { connectionsPerMember: 2, deadlineMs: LONG_MS, watchersPerMember: 1 },
  phases: [closed, open],
};

interface Fixture {
  readonly server: TinyServer;
  readonly driver: LoadDriver;
  readonly events: RunEvent[];
  readonly abort: AbortController;
}

async function withDriver(use: (scene: Fixture) => Promise<void>, changes: Partial<LoadOptions> = {}): Promise<void> {
  const server = new TinyServer();
  const abort = new AbortController();
  const events: RunEvent[] = [];
  try {
    const driver = await LoadDriver.open({ ...(await optionsFor(server, events, abort)), ...changes });
    try {
      await use({ server, driver, events, abort });
    } finally {
      driver.close();
    }
  } finally {
    await server.close();
  }
}

async function optionsFor(server: TinyServer, events: RunEvent[], abort: AbortController): Promise<LoadOptions> {
  const names = Array.from({ length: MEMBERS }, (_, i) => `n${i + 1}`);
  return {
    members: await Promise.all(names.map(async (name) => ({ name, address: await server.listen() }))),
    plan,
    workloads: WORKLOAD_KINDS,
    network: nodeStreams,
    clock: nodeClock,
    originMs: nodeClock.monotonicMs(),
    prng: new Prng(42),
    signal: abort.signal,
    onEvent: (event) => events.push(event),
  };
}

function ofType<Type extends HistoryRecord["type"]>(
  driver: LoadDriver,
  type: Type,
): Extract<HistoryRecord, { type: Type }>[] {
  return [...driver.recorder.records()].filter(
    (one): one is Extract<HistoryRecord, { type: Type }> => one.type === type,
  );
}

/** The store's contents after applying the acknowledged writes in revision order. */
function replay(operations: readonly OperationRecord[]): Map<string, string> {
  const writes = operations.flatMap(({ request, outcome }) => {
    if (outcome.kind !== "ok" || request.kind === "get") return [];
    if (outcome.response.kind === "delete" && outcome.response.deleted === 0) return [];
    return [{ request, revision: outcome.response.revision }];
  });
  const store = new Map<string, string>();
  for (const { request } of writes.sort((a, b) => a.revision - b.revision)) {
    if (request.kind === "put") store.set(request.key, request.value);
    else store.delete(request.key);
  }
  return store;
}

test("API servers fall back to Range if RangeStream is unimplemented, with one note per member", async () => {
  const phase = { ...closed, durationMs: 50 };
  const apiServers = 2 * MEMBERS;
  const kubernetes = { apiServers, pageKeys: 5, listEveryMs: 5, compactEveryMs: LONG_MS, keysPerLease: 10 };
  const changes = { plan: { ...plan, phases: [phase], kubernetes } };
  await withDriver(async ({ driver, events }) => {
    const complete = (list: ListRecord): boolean => list.request.limit === 0 && !list.request.countOnly;
    const listed = (): Set<string> =>
      new Set(
        ofType(driver, "list")
          .filter(complete)
          .map(({ member }) => member),
      );
    while (listed().size < MEMBERS) await driver.runPhase(phase);
    await driver.runPhase(phase);
    const notes = events.flatMap((event) => (event.kind === "note" ? [event.text] : []));
    assert.deepEqual(
      notes.sort(),
      ["n1", "n2", "n3"].map(
        (n) => `${n} does not implement RangeStream (new in etcd 3.7); listing with Range instead`,
      ),
    );
    const lists = ofType(driver, "list");
    assert.ok(lists.every(({ request, outcome }) => !request.stream && outcome.kind === "ok"));
  }, changes);
});

test("against a correct store every operation succeeds, every event arrives, and the final reads match the writes", async () => {
  await withDriver(async ({ driver, events }) => {
    assert.equal(driver.initialRevision, 1);
    const runs = [await driver.runPhase(closed), await driver.runPhase(open), await driver.finalReads(LONG_MS)];
    assert.equal(await driver.watchersCaughtUp(LONG_MS), true);
    driver.close();

    const operations = ofType(driver, "operation");
    assert.ok(operations.every(({ outcome }) => outcome.kind === "ok"));
    const final = operations.filter(({ phase }) => phase === "final");
    assert.equal(final.length, plan.keys.count * MEMBERS);
    const store = replay(operations);
    for (const { request, outcome } of final) {
      assert.ok(outcome.kind === "ok" && outcome.response.kind === "get");
      assert.equal(outcome.response.kv?.value, store.get(request.key));
    }

    const writes = operations.filter(({ request, outcome }) => {
      if (request.kind === "put") return true;
      return (
        request.kind === "delete" &&
        outcome.kind === "ok" &&
        outcome.response.kind === "delete" &&
        outcome.response.deleted > 0
      );
    });
    const seen = ofType(driver, "event");
    assert.equal(seen.length, writes.length * MEMBERS);
    assertInOrder(seen);
    assert.deepEqual(
      ofType(driver, "watcher")
        .map(({ what, watcher }) => `${what} ${watcher}`)
        .sort(),
      ["closed 0", "closed 1", "closed 2", "opened 0", "opened 1", "opened 2"],
    );

    assert.deepEqual(
      events.map((event) => `${event.kind} ${"phase" in event ? event.phase : ""}`),
      ["closed", "open", "final"].flatMap((phase) => [`phase-started ${phase}`, `phase-ended ${phase}`]),
    );
    for (const { startNs, stopNs, endNs, unsent } of runs)
      assert.ok(startNs <= stopNs && stopNs <= endNs && unsent === 0);
    const members = new Set(operations.map(({ client, member }) => `${client} ${member}`));
    assert.deepEqual([...members].sort(), ["0 n1", "1 n2", "2 n3", "3 n1", "4 n2", "5 n3"]);
  });
});

function assertInOrder(events: readonly WatchEventRecord[]): void {
  for (let watcher = 0; watcher < MEMBERS; watcher++) {
    const revisions = events.filter((event) => event.watcher === watcher).map(({ revision }) => revision);
    assert.ok(
      revisions.every((revision, i) => revision === i + 2),
      "revisions from 2 on without a gap",
    );
  }
}

test("a phase can send only to the leader or only to followers, as of its start", async () => {
  const withSetting = (via: "leader" | "follower" | "any"): Phase => ({ ...closed, name: via, durationMs: 30, via });
  const each: Phase = { ...open, name: "each", via: { put: "follower", delete: "leader" } };
  const phases = [withSetting("leader"), withSetting("follower"), withSetting("any"), each];
  let leader: string | null = "n2";
  const changes = { plan: { ...plan, phases }, leader: async () => leader };
  await withDriver(async ({ driver, events }) => {
    for (const phase of phases) await driver.runPhase(phase);
    const members = (name: string, kind = /./): readonly string[] => {
      const ofPhase = ofType(driver, "operation").filter(
        ({ phase, request }) => phase === name && kind.test(request.kind),
      );
      return [...new Set(ofPhase.map(({ member }) => member))].sort();
    };
    assert.deepEqual(
      [members("leader"), members("follower"), members("any")],
      [["n2"], ["n1", "n3"], ["n1", "n2", "n3"]],
    );
    assert.deepEqual(
      [members("each", /put/), members("each", /delete/), members("each", /get/)],
      [["n1", "n3"], ["n2"], ["n1", "n2", "n3"]],
    );
    assert.ok(!events.some((event) => event.kind === "note" && /no leader is known/.test(event.text)));
    leader = "not a member";
    await driver.runPhase(phases[0] as Phase);
    assert.ok(events.some((event) => event.kind === "note" && event.text.startsWith("leader: no leader is known")));
  }, changes);
});

test("a range is recorded as a read of one key, which exposes a single missing key", async () => {
  const phase: Phase = { ...closed, mix: { put: 1, range: 1, connect: 1 }, durationMs: 200 };
  const verdicts: string[] = [];
  for (const omitted of [null, "k/07"])
    await withDriver(
      async ({ server, driver }) => {
        server.omitted = omitted;
        while (driver.recorder.operations.length < 300) await driver.runPhase(phase);
        const operations = ofType(driver, "operation");
        const forms = operations.map(({ request }) => (request.kind === "get" ? request.form : request.kind));
        assert.deepEqual([...new Set(forms)].sort(), ["connect", "put", "range"]);
        assert.ok(operations.every(({ outcome }) => outcome.kind === "ok"));
        verdicts.push(
          checkOne("linearizable", { operations, header: { initialRevision: driver.initialRevision } }).verdict,
        );
      },
      { plan: { ...plan, phases: [phase] } },
    );
  assert.deepEqual(verdicts, ["valid", "invalid"]);
});

test("extra large puts are recorded and checked like other operations", async () => {
  for (const { name, loop } of [closed, open]) {
    const phase: Phase = { ...open, name, loop, mix: { "get-linearizable": 1 } };
    await withDriver(
      async ({ driver }) => {
        assert.equal(driver.putLarge(), false, "no phase runs");
        const run = driver.runPhase(phase);
        let sent = 0;
        let isRunning = true;
        void run.then(() => (isRunning = false));
        for (; isRunning; await new Promise(setImmediate)) if (driver.putLarge()) sent++;
        assert.ok(sent > 0);
        await driver.finalReads(LONG_MS);
        const operations = ofType(driver, "operation");
        assert.ok(operations.every(({ outcome }) => outcome.kind === "ok"));
        assert.equal(
          checkOne("linearizable", { operations, header: { initialRevision: driver.initialRevision } }).verdict,
          "valid",
        );
        assert.equal(operations.filter(({ request }) => request.kind === "put").length, sent);
      },
      { plan: { ...plan, phases: [phase] } },
    );
  }
});

test("final reads continue as long as they make progress", async () => {
  let now = nodeClock.monotonicMs();
  const changes = {
    clock: { ...nodeClock, monotonicMs: () => now },
    plan: { ...plan, keys: { ...plan.keys, count: 200 } },
  };
  await withDriver(async ({ driver }) => {
    const began = now;
    let isOver = false;
    const reads = driver.finalReads(1000).finally(() => (isOver = true));
    // The clock advances 10 ms per response: each step is far below the idle timeout, and the total is six times that
    // timeout.
    for (; !isOver; await new Promise(setImmediate)) now = began + 10 * driver.progress().ok;
    await reads;
    assert.equal(driver.progress().ok, MEMBERS * 200);
  }, changes);
});

test("final reads go only through the given members", async () => {
  for (const through of [["n2"], []])
    await withDriver(async ({ driver }) => {
      await driver.finalReads(LONG_MS, through);
      const reads = ofType(driver, "operation");
      assert.equal(reads.length, through.length * plan.keys.count);
      assert.ok(reads.every(({ member }) => member === "n2"));
    });
});

test("the same seed gives the same requests in an open loop", async () => {
  const sequence = async (): Promise<unknown> => {
    let requests: unknown;
    await withDriver(
      async ({ driver }) => {
        const { startNs } = await driver.runPhase(open);
        requests = ofType(driver, "operation").map(({ request, client, intendedNs }) => [
          request.kind,
          request.key,
          client,
          // The loop starts slightly after the phase, so compare offsets from the first operation.
          intendedNs - (ofType(driver, "operation")[0]?.intendedNs ?? startNs),
        ]);
      },
      { plan: { ...plan, phases: [closed, open] } },
    );
    return requests;
  };
  assert.deepEqual(await sequence(), await sequence());
});

test("after a disconnect, clients and watchers reconnect to their member and miss no event", async () => {
  await withDriver(async ({ driver, server }) => {
    await driver.runPhase(closed);
    const { ok } = driver.progress();
    // Held puts are in flight at the disconnect, even if a stall has taken up the whole phase.
    let release = (): void => {};
    server.gate = new Promise((resolve) => (release = resolve));
    const phase = driver.runPhase(open);
    await until(() => driver.progress().ok > ok + 100);
    server.breakConnections();
    release();
    await phase;
    // Wait for the new watches: a watcher that had seen every event counts as caught up before it reconnects.
    await until(() => opened(driver).length === 2 * MEMBERS);
    await driver.finalReads(LONG_MS);
    assert.equal(await driver.watchersCaughtUp(LONG_MS), true);
    driver.close();
    const operations = ofType(driver, "operation");
    assert.ok(operations.some(({ outcome }) => outcome.kind !== "ok"));
    assert.ok(operations.filter(({ phase }) => phase === "final").every(({ outcome }) => outcome.kind === "ok"));
    assertInOrder(ofType(driver, "event"));
    const lifecycle = ofType(driver, "watcher").filter(({ watcher }) => watcher === 0);
    assert.deepEqual(
      lifecycle.map(({ what }) => what),
      ["opened", "closed", "opened", "closed"],
    );
    assert.equal(lifecycle[2]?.revision, (lifecycle[1]?.revision as number) + 1);
  });
});

test("a watcher records the first of several refusals of each kind, and keeps trying", async () => {
  await withDriver(async ({ driver, server }) => {
    await until(() => opened(driver).length === MEMBERS);
    server.brokenWatches = 2;
    server.refusals = 3;
    [...server.streams][0]?.end();
    await until(() => opened(driver).length === MEMBERS + 1);
    const later = ofType(driver, "watcher").slice(MEMBERS);
    assert.deepEqual(
      later.map(({ what, reason }) => [what, reason]),
      [
        ["closed", "ended by the member"],
        ["refused", "ended by the member"],
        ["refused", "canceled: full"],
        ["opened", ""],
      ],
    );
    assert.deepEqual(JSON.parse(JSON.stringify(later)).map(readRecord), later);
  });
});

test("a watcher of half the keys is waited for like the others", async () => {
  const clients = { ...plan.clients, watchersPerMember: 2 };
  await withDriver(
    async ({ driver, server }) => {
      let release = (): void => {};
      const released = new Promise<void>((resolve) => {
        release = resolve;
      });
      server.late = { from: "k/10", until: released };
      await driver.runPhase(closed);
      const newest = (): number =>
        ofType(driver, "event").filter(({ revision }) => revision === server.revision).length;
      await until(() => newest() === MEMBERS);
      assert.equal(await driver.watchersCaughtUp(0), false);
      release();
      assert.equal(await driver.watchersCaughtUp(LONG_MS), true);
    },
    { plan: { ...plan, clients } },
  );
});

/** The watch check's verdict on the recorded history. */
function watchVerdict(driver: LoadDriver): string {
  const [operations, events, watchers] = [
    ofType(driver, "operation"),
    ofType(driver, "event"),
    ofType(driver, "watcher"),
  ];
  const waited = [{ atNs: 0, kind: "watchers-waited", caughtUp: false }] as const;
  const records = { operations, watchEvents: events, watchers, compactions: ofType(driver, "compaction") };
  return checkOne("watch", { ...records, events: waited, header: { watchers: MEMBERS } }).verdict;
}

test("with a fence, events dropped at the end are a violation, and late events are not", async () => {
  const options = { fenceAfterMs: 20 };
  await withDriver(async ({ driver, server }) => {
    server.dropsEvents = true;
    await driver.runPhase(closed);
    server.dropsEvents = false;
    assert.equal(await driver.watchersCaughtUp(LONG_MS, [], options), true);
    assert.equal(watchVerdict(driver), "invalid");
  });
  await withDriver(async ({ driver, server }) => {
    let release = (): void => {};
    server.late = { from: "k/", until: new Promise((resolve) => (release = resolve)) };
    await driver.runPhase(closed);
    const loaded = server.revision;
    const caughtUp = driver.watchersCaughtUp(LONG_MS, [], options);
    await until(() => server.revision > loaded);
    release();
    assert.equal(await caughtUp, true);
    assert.equal(watchVerdict(driver), "valid");
  });
});

test("a watcher that keeps receiving events is waited for beyond the idle timeout", async () => {
  await withDriver(
    async ({ driver, server }) => {
      // One event every 10 ms, on the driver's own clock, so that a slow host delays both alike.
      const next = (): Promise<void> => new Promise((resolve) => nodeClock.after(10, resolve));
      let release = (): void => {};
      let queue = new Promise<void>((resolve) => (release = resolve));
      server.late = {
        from: "k/",
        get until() {
          queue = queue.then(next);
          return queue;
        },
      };
      while (server.revision < 40) await driver.runPhase(trickle);
      release();
      assert.equal(await driver.watchersCaughtUp(300, [], { timeoutMs: LONG_MS }), true);
      assert.equal(watchVerdict(driver), "valid");
    },
    { plan: { ...plan, phases: [trickle] } },
  );
});

function opened(driver: LoadDriver): readonly WatcherRecord[] {
  return ofType(driver, "watcher").filter(({ what }) => what === "opened");
}

test("each watch that starts at the oldest revision receives all events from there on", async () => {
  const clients = { ...plan.clients, rewatchEveryMs: 20, watchFrom: "oldest" } as const;
  await withDriver(
    async ({ driver, server }) => {
      await driver.runPhase(closed);
      await until(() => opened(driver).length > 2 * MEMBERS);
      server.compacted = server.revision;
      const atNs = opened(driver).at(-1)?.atNs as number;
      const compaction = { type: "compaction", member: "n1", revision: server.compacted } as const;
      driver.recorder.finishedRequest({
        ...compaction,
        startNs: atNs,
        endNs: atNs,
        outcome: { kind: "unknown", reason: "" },
      });
      const left = (): boolean => opened(driver).filter(({ revision }) => revision === server.compacted).length > 3;
      await until(left);
      assert.equal(await driver.watchersCaughtUp(LONG_MS), true);
      const watches = opened(driver).length;
      assert.deepEqual(new Set(opened(driver).map(({ revision }) => revision)), new Set([2, server.compacted]));
      await driver.runPhase(open);
      assert.equal(await driver.watchersCaughtUp(LONG_MS), true);
      assert.equal(opened(driver).length, watches, "a watcher that is catching up no longer recreates its watch");
      driver.close();
      assert.equal(watchVerdict(driver), "valid");
    },
    { plan: { ...plan, clients } },
  );
});

test("the API servers' leases outlast the plan by a day", async () => {
  const kubernetes = { apiServers: 1, pageKeys: 5, listEveryMs: 5, compactEveryMs: LONG_MS, keysPerLease: 10 };
  const phases = [trickle, { ...closed, durationMs: 48 * 3_600_000 }];
  await withDriver(
    async ({ driver, server }) => {
      server.grantLeases();
      while (driver.recorder.leases.length === 0) await driver.runPhase(trickle);
      assert.deepEqual(driver.recorder.leases[0].outcome, { kind: "ok", ttlSeconds: 72 * 3600 });
    },
    { plan: { ...plan, kubernetes, phases } },
  );
});

test("watches require a leader beside API servers, and otherwise not", async () => {
  const kubernetes = { apiServers: 1, pageKeys: 5, listEveryMs: 5, compactEveryMs: LONG_MS, keysPerLease: 10 };
  for (const [changes, expected] of [
    [{}, undefined],
    [{ plan: { ...plan, kubernetes } }, "true"],
    [{ profile: "kubernetes" }, "true"],
  ] as const)
    await withDriver(async ({ server }) => {
      const sent = [...server.streams].map(({ metadata }) => metadata.get("hasleader"));
      assert.deepEqual(sent, Array(MEMBERS).fill(expected));
    }, changes);
});

test("rewrite and look-back operations are recorded so that all checks pass", async () => {
  const phase: Phase = { ...closed, mix: { put: 1, delete: 1, rewrite: 3, "look-back": 3, "get-linearizable": 1 } };
  const clients = { ...plan.clients, watchersPerMember: 2 };
  const keys = { ...plan.keys, count: 3 };
  await withDriver(
    async ({ driver }) => {
      while (driver.recorder.operations.length < 100) await driver.runPhase(phase);
      assert.equal(await driver.watchersCaughtUp(LONG_MS), true);
      driver.close();
      const [operations, lists] = [ofType(driver, "operation"), ofType(driver, "list")];
      const withSetting = (form: string): OperationRecord[] =>
        operations.filter(({ request }) => request.kind === "put" && request.form === form);
      assert.ok(withSetting("rewrite").every(({ request }) => request.key === "k/2"));
      assert.ok(ofType(driver, "event").some(({ anew }) => anew === true));
      assert.equal(lists.length, withSetting("look-back").length);
      assert.equal(checkOne("linearizable", { operations }).verdict, "valid");
      assert.equal(checkOne("lists", { operations, lists }).verdict, "valid");
      const miscounted = operations.map((one) => {
        if (one.outcome.kind !== "ok" || one.outcome.response.replaced === undefined) return one;
        const response = { ...one.outcome.response, replaced: 1 - one.outcome.response.replaced };
        return readRecord({ ...one, outcome: { kind: "ok", response } }) as OperationRecord;
      });
      const [finding] = checkOne("linearizable", { operations: miscounted }).findings;
      assert.match(finding?.text ?? "", /deleted \D*[01] \D*[01]/);
      assert.equal(watchVerdict(driver), "valid");
    },
    { plan: { ...plan, keys, clients, phases: [phase] } },
  );
});

test("compactions go up to the newest change that is known, as often as the plan says", async () => {
  const changes = { plan: { ...plan, compactions: { everyMs: 1 } } };
  await withDriver(async ({ driver, server }) => {
    while (ofType(driver, "compaction").length < 5) await driver.runPhase(closed);
    driver.close();
    const revisions = ofType(driver, "compaction").map(({ revision }) => revision);
    assert.deepEqual(
      revisions,
      [...new Set(revisions)].sort((a, b) => a - b),
    );
    assert.equal(revisions.at(-1), server.compacted);
    const writes = new Set(ofType(driver, "event").map(({ revision }) => revision));
    assert.ok(revisions.every((revision) => writes.has(revision)));
  }, changes);
});

test("watches can start at a future revision and cover only some keys", async () => {
  const clients = { ...plan.clients, watchFrom: 5, watchedKeys: 3 };
  await withDriver(
    async ({ driver }) => {
      await driver.runPhase(open);
      assert.equal(await driver.watchersCaughtUp(LONG_MS), true);
      driver.close();
      assert.deepEqual(
        opened(driver).map(({ revision }) => revision),
        Array.from({ length: MEMBERS }, () => 7),
      );
      for (const { watcher, selects } of opened(driver)) {
        const seen = ofType(driver, "event").filter((event) => event.watcher === watcher);
        assert.equal(new Set(seen.map(({ key }) => key)).size, 3);
        assert.ok(selects != null && seen.every(({ key }) => key >= selects.from && key < (selects.to ?? "l")));
      }
      assert.equal(watchVerdict(driver), "valid");
    },
    { plan: { ...plan, clients } },
  );
});

test("a write that times out has an unknown outcome, and its event may still arrive", async () => {
  const puts: Phase = {
    ...open,
    name: "puts",
    mix: { put: 1 },
    durationMs: 50,
    loop: { kind: "open", ratePerSecond: 200, arrivals: "even" },
  };
  const changed = { ...plan, phases: [puts], clients: { ...plan.clients, deadlineMs: 50 } };
  await withDriver(
    async ({ driver, server }) => {
      let release = (): void => {};
      server.gate = new Promise((resolve) => {
        release = resolve;
      });
      await driver.runPhase(puts);
      release();
      await until(() => server.revision > 1);
      await driver.finalReads(LONG_MS);
      await driver.watchersCaughtUp(LONG_MS);
      const operations = ofType(driver, "operation").filter(({ phase }) => phase === "puts");
      assert.ok(operations.length > 0 && operations.every(({ outcome }) => outcome.kind === "unknown"));
      assert.ok(ofType(driver, "event").length > 0);
    },
    { plan: changed },
  );
});

test("an abort ends a phase early and keeps what was recorded", async () => {
  const long: Phase = { ...open, durationMs: 60_000 };
  await withDriver(
    async ({ driver, abort }) => {
      const phase = driver.runPhase(long);
      await until(() => driver.progress().ok > 20);
      abort.abort();
      await phase;
      const { phase: running, inFlight, ok } = driver.progress();
      assert.deepEqual([running, inFlight], [null, 0]);
      assert.equal(ofType(driver, "operation").length, ok);
    },
    { plan: { ...plan, phases: [long] } },
  );
});

test("a store that already has keys under the run's prefix is refused", async () => {
  const server = new TinyServer();
  try {
    const options = await optionsFor(server, [], new AbortController());
    const first = await LoadDriver.open(options);
    await first.runPhase(closed);
    first.close();
    await assert.rejects(
      LoadDriver.open(options),
      (error) => error instanceof LoadError && /already exist under/.test(error.message),
    );
  } finally {
    await server.close();
  }
});

test("a member that cannot be reached is named", async () => {
  const server = new TinyServer();
  try {
    const options = await optionsFor(server, [], new AbortController());
    const closedPort = await nodeStreams.listen({ host: "127.0.0.1", port: 0 }, (stream) => stream.destroy());
    await closedPort.close();
    const members = [...options.members.slice(0, 2), { name: "n3", address: closedPort.address }];
    await assert.rejects(LoadDriver.open({ ...options, members, openMs: 200 }), /no connection to n3 within 200 ms/);
  } finally {
    await server.close();
  }
});

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await new Promise((resolve) => setTimeout(resolve, 2));
}

test("API servers list as soon as they are connected, not an interval later", async () => {
  const long: Phase = { ...open, durationMs: LONG_MS };
  const rarelyMs = 10 * LONG_MS;
  const kubernetes = { apiServers: 1, pageKeys: 5, listEveryMs: rarelyMs, compactEveryMs: rarelyMs, keysPerLease: 10 };
  await withDriver(
    async ({ driver, abort }) => {
      const phase = driver.runPhase(long);
      await until(() => driver.recorder.otherRecords.some(({ type }) => type === "list")).finally(() => abort.abort());
      await phase;
    },
    { plan: { ...plan, phases: [long], kubernetes } },
  );
});

for (const workers of [1, 2])
  test(`with ${workers} workers, alternating phases send only in their own slices, and continue their key sequence`, async () => {
    const warmUp: Phase = { ...closed, measured: false, durationMs: 100, untilSteadyMs: 200 };
    // A long duration is cut short after the first two rounds, so that a slow host cannot end the rounds early.
    const a: Phase = { ...closed, name: "a", mix: { "get-serializable": 1 }, durationMs: 2000, slices: 50 };
    const b: Phase = { ...a, name: "b", mix: { "get-linearizable": 1 } };
    const keys = { ...plan.keys, count: 1_000_000, distribution: "sequential" } as const;
    const changed = { keys, clients: { ...plan.clients, workers }, phases: [warmUp, a, b] };
    const [abort, events] = [new AbortController(), [] as RunEvent[]];
    const onEvent = (event: RunEvent): void => {
      events.push(event);
      if (events.filter(({ kind }) => kind === "slice-ended").length === 4) abort.abort();
    };
    await withDriver(
      async ({ driver }) => {
        await driver.runPhase(warmUp);
        await driver.alternate([a, b]);
        assert.match(
          events.flatMap((event) => (event.kind === "note" ? event.text : [])).join(),
          /not yet steady at the limit of 200 ms/,
        );
        const slices = timedPhases([a, b], events, 0);
        assert.deepEqual(
          slices.map(({ phase }) => phase.name),
          ["a", "b", "b", "a"],
        );
        const sent = ofType(driver, "operation").filter(({ phase }) => phase !== warmUp.name);
        for (const { phase, startNs, endNs } of sent)
          assert.ok(slices.some((one) => one.phase.name === phase && one.startNs <= startNs && endNs <= one.endNs));
        const read = sent.flatMap(({ phase, request }) => (phase === "a" ? request.key : []));
        assert.ok(read.length > 0 && new Set(read).size === read.length);
      },
      { plan: changed, signal: abort.signal, onEvent },
    );
  });

test("kept watchers deliver a continued load on their old streams, outside the history", async () => {
  // Beyond 100 on a member, a watcher shares the connection of a kept one. Beyond 1,000 in all, they share events too.
  const clients = { ...plan.clients, watchersPerMember: 334 };
  await withDriver(
    async ({ driver }) => {
      driver.endWorkloads(MEMBERS);
      const recorded = () => structuredClone([[...driver.recorder.records()], driver.recorder.account.entries]);
      const before = recorded();
      await driver.continueLoad({ ...open, durationMs: Number.MAX_SAFE_INTEGER }, (_, deliveries) =>
        eventually(() => new Set(deliveries.map(({ member }) => member)).size === MEMBERS, "an event from each member"),
      );
      driver.endWorkloads();
      assert.deepEqual(recorded(), before);
      assert.equal(driver.recorder.watchers.filter(({ what }) => what === "closed").length, 334 * MEMBERS);
    },
    { plan: { ...plan, clients } },
  );
});

test("a continued load reaches the store, but neither the history nor the counters", async () => {
  await withDriver(async ({ driver, events }) => {
    await driver.continueLoad({ ...open, durationMs: Number.MAX_SAFE_INTEGER }, (operations) =>
      eventually(() => operations.length > 20 && operations.isOk(20), "a response"),
    );
    assert.deepEqual([driver.recorder.operations.length, driver.progress().ok, events], [0, 0, []]);
  });
});

for (const workers of [1, 2])
  test(`after a preload, ${workers} thread(s) find every key and know its revision, and watchers start`, async () => {
    const phase = { ...trickle, mix: { "get-serializable": 1, update: 1 } };
    const keys = { ...plan.keys, count: 300, preload: true };
    await withDriver(
      async ({ driver, server }) => {
        await driver.preload(false);
        assert.equal(server.revision, 301);
        await driver.runPhase(phase);
        const operations = ofType(driver, "operation");
        assert.equal(replay(operations.filter((operation) => operation.phase === "preload")).size, 300);
        const measured = operations.filter((operation) => operation.phase === phase.name);
        assert.equal(driver.progress().ok, measured.length);
        for (const { request, outcome } of measured) {
          assert.ok(outcome.kind === "ok");
          assert.ok(outcome.response.kind === "get" ? outcome.response.kv : request.condition?.equals);
        }
        assert.deepEqual(
          ofType(driver, "watcher").map(({ revision }) => revision),
          [302, 302, 302],
        );
      },
      { plan: { keys, clients: { ...plan.clients, workers }, phases: [phase] }, openMs: LONG_MS },
    );
  });

test("the final ranges cover a large preloaded data set, and expose one lost key", async () => {
  const keys = { ...plan.keys, count: 10_001, preload: true };
  await withDriver(
    async ({ driver, server, events: recorded }) => {
      const verdict = (): string => {
        const header = {
          type: "history",
          version: 1,
          run: "r",
          members: ["n1"],
          initialRevision: 1,
          watchers: 0,
          watchEventsLost: 0,
        } as const;
        const events = [
          ...recorded,
          { atNs: 0, kind: "converged", converged: true, revisions: { n1: server.revision } },
        ] as const;
        const { operations, watchEvents } = driver.recorder;
        return checkOne("converged", { header, events, operations, watchEvents, ...driver.recorder.lists() }).verdict;
      };
      await driver.preload(false);
      assert.equal(server.revision, 1 + Math.ceil(10_001 / 128));
      assert.equal(verdict(), "unknown");
      await driver.finalReads(LONG_MS, ["n1"]);
      assert.deepEqual([verdict(), driver.progress().ok], ["valid", 11]);
      server.omitted = "k/04321";
      await driver.finalReads(LONG_MS, ["n1"]);
      assert.equal(verdict(), "invalid");
      const { findings } = checkOne("linearizable", {
        operations: ofType(driver, "operation"),
        ...driver.recorder.lists(),
      });
      const reasons = findings.map(({ counterexample }) => counterexample?.conflict.reason);
      assert.match(reasons.join("\n"), /^it lacks k\/04321 /m, "the finding about the range's summary names the key");
    },
    { plan: { ...plan, keys } },
  );
});

test("a preload finds a store's limit on transactions, and its refusals are in no total", async () => {
  const phase = { ...trickle, mix: { update: 1 } };
  const keys = { ...plan.keys, count: 10_001, preload: true };
  await withDriver(
    async ({ driver, server, events }) => {
      server.maxTxnOps = 40;
      await driver.preload(true);
      const refused = 128 + 64;
      assert.equal(server.revision, 1 + refused + Math.ceil((keys.count - refused) / 32));
      assert.equal(events.find((event) => event.kind === "preloaded")?.keys, keys.count);
      const { ok, failed, unknown } = driver.progress();
      assert.deepEqual([ok, failed, unknown], [0, 0, 0]);
      await driver.runPhase(phase);
      const updates = ofType(driver, "operation").filter((operation) => operation.phase === phase.name);
      assert.ok(updates.length > 0 && updates.every(({ request }) => request.condition?.equals));
      const { operations, watchEvents } = driver.recorder;
      assert.equal(checkOne("linearizable", { operations, watchEvents, ...driver.recorder.lists() }).verdict, "valid");
    },
    { plan: { ...plan, keys, phases: [phase] }, openMs: LONG_MS },
  );
});

test("above 100 per member, watchers share connections, and each gets its events", async () => {
  const clients = { ...plan.clients, watchersPerMember: 205 };
  const loop = { kind: "open", ratePerSecond: 200, arrivals: "even" } as const;
  const puts = { ...closed, loop, durationMs: 50, mix: { put: 1 } };
  let connections = 0;
  const connect = (address) => {
    connections++;
    return nodeStreams.connect(address);
  };
  await withDriver(
    async ({ driver }) => {
      assert.equal(connections, MEMBERS * (100 + clients.connectionsPerMember));
      await driver.runPhase(puts);
      assert.equal(await driver.watchersCaughtUp(LONG_MS), true);
      driver.endWorkloads();
      assert.equal(new Set(ofType(driver, "event").map(({ watcher }) => watcher)).size, MEMBERS * 205);
      assert.equal(ofType(driver, "watcher").filter(({ reason }) => reason === "the run ended").length, MEMBERS * 205);
    },
    { plan: { ...plan, clients, phases: [puts] }, network: { ...nodeStreams, connect } },
  );
});

test("watchers and final reads move from a removed member to the one that joins later", async (t) => {
  const server = new TinyServer();
  const options = await optionsFor(server, [], new AbortController());
  const spares = [{ name: "n4", address: await server.listen() }];
  const driver = await LoadDriver.open({ ...options, spares, plan: { ...plan, phases: [trickle] } });
  t.after(async () => {
    driver.close();
    await server.close();
  });
  const watched = (): string =>
    driver.recorder.watchers
      .flatMap(({ watcher, what, member }) => (watcher === 0 && what === "opened" ? member : []))
      .join();
  driver.roster.onEvent({ atNs: 0, kind: "member-removed", member: "n1" });
  driver.roster.onEvent({ atNs: 0, kind: "member-added", member: "n4", isLearner: true });
  await eventually(() => watched() === "n1,n2", watched);
  driver.roster.onEvent({ atNs: 0, kind: "member-promoted", member: "n4" });
  await eventually(() => watched() === "n1,n2,n4", watched);
  await driver.runPhase(trickle);
  assert.ok(await driver.watchersCaughtUp(LONG_MS));
  await driver.finalReads(LONG_MS);
  const reads = [...driver.recorder.records()].filter(({ type, phase }) => type === "operation" && phase === "final");
  assert.deepEqual([...new Set(reads.map(({ member }) => member))].sort(), ["n2", "n3", "n4"]);
});

test("watchPrevKv decides for all watchers whether they request prev_kv", async () => {
  for (const watchPrevKv of [true, false])
    await withDriver(
      async ({ driver }) => {
        await driver.runPhase(closed);
        assert.equal(await driver.watchersCaughtUp(LONG_MS), true);
        const requested = ofType(driver, "event").map(({ previous }) => previous !== undefined);
        assert.deepEqual(new Set(requested), new Set([watchPrevKv]));
      },
      { plan: { ...plan, clients: { ...plan.clients, watchPrevKv } } },
    );
});

test("plainWatcher exempts each member's first watcher from the settings of the others", async () => {
  const clients = { ...plan.clients, watchersPerMember: 2, watchedKeys: 1, watchPrevKv: true, plainWatcher: true };
  await withDriver(
    async ({ driver }) => {
      await driver.runPhase(closed);
      assert.equal(await driver.watchersCaughtUp(LONG_MS), true);
      const events = Map.groupBy(ofType(driver, "event"), ({ watcher }) => watcher < MEMBERS);
      const kindsOf = (own) =>
        [...Map.groupBy(own, ({ watcher }) => watcher).values()].map(
          (all) => `${new Set(all.map(({ key }) => key)).size > 1} ${all[0].previous !== undefined}`,
        );
      assert.deepEqual(kindsOf(events.get(true)), Array(MEMBERS).fill("true false"));
      assert.deepEqual(new Set(kindsOf(events.get(false))), new Set(["false true"]));
    },
    { plan: { ...plan, clients } },
  );
});
