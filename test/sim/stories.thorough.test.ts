/** Regression tests for bugs that the simulator found, each as a short explicit scenario. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MutationHooks } from "../../src/etcd/service/mutation-hooks.ts";
import { mutantOf } from "../../src/mutants/catalogue.ts";
import type { LeaseMix, PlannedFault, Scenario, SeedResult, SimFault } from "../../src/sim/model.ts";
import { simulate } from "../../src/sim/simulation.ts";
import { quiet } from "./quiet.ts";

async function survives(
  faults: readonly Omit<PlannedFault, "number">[],
  changes: Partial<Scenario> = {},
): Promise<SeedResult> {
  const result = await simulate({ ...quiet(faults.map((fault, number) => ({ number, ...fault }))), ...changes });
  assert.equal(result.failure, null, result.failure?.text);
  return result;
}

test("a member restarted with its wall clock set back serves again", async () => {
  // The bug: forwarded proposals were numbered from the wall clock, so the leader discarded them as old.
  for (const target of [0, 1, 2]) {
    await survives([
      { atMs: 4_000, durationMs: 10, fault: { kind: "wall-jump", target, byMs: -3_600_000 } },
      { atMs: 4_500, durationMs: 500, fault: { kind: "crash", target, how: "kill" } },
    ]);
  }
});

test("a member whose disk fails during a snapshot accepts the next one", async () => {
  // The bug: a failed snapshot installation stayed marked as in progress, which blocked all later snapshots.
  let broken = 0;
  for (const target of [0, 1, 2]) {
    const links = [0, 1, 2].flatMap((other): (readonly [number, number])[] =>
      other === target
        ? []
        : [
            [target, other],
            [other, target],
          ],
    );
    const { coverage } = await survives(
      [
        { atMs: 2_000, durationMs: 2_000, fault: { kind: "cut", shape: "symmetric", links, flapMs: 0, holds: false } },
        { atMs: 3_900, durationMs: 3_000, fault: { kind: "failed-sync", target } },
      ],
      { logCompaction: { snapshotCount: 3, catchUpEntries: 0, commitMs: 100 } },
    );
    broken += coverage["snapshots broken"] ?? 0;
  }
  assert.ok(broken > 0, "a snapshot hit the failing sync");
});

test("a member that is partitioned during a log compaction catches up by snapshot", async () => {
  const links = [0, 1].flatMap((other): (readonly [number, number])[] => [
    [2, other],
    [other, 2],
  ]);
  const cut: SimFault = { kind: "cut", shape: "symmetric", links, flapMs: 0, holds: false };
  const compactions = [0, 1].map((target) => {
    const fault: SimFault = { kind: "compact-log", target, catchUpEntries: 0 };
    return { atMs: 4_000, durationMs: 1_000, fault };
  });
  const changes = { logCompaction: { snapshotCount: 100_000, catchUpEntries: 50, commitMs: 100 } };
  const transfer = { atMs: 2_500, durationMs: 1, fault: { kind: "transfer", target: 0 } } as const;
  const without = await survives([transfer, { atMs: 3_000, durationMs: 3_000, fault: cut }], changes);
  assert.equal(without.coverage["logs cut"], undefined);
  assert.equal(without.coverage["snapshots installed"], undefined);
  const { coverage, faults } = await survives(
    [transfer, { atMs: 3_000, durationMs: 3_000, fault: cut }, ...compactions],
    changes,
  );
  assert.equal(faults["compact-log"], 2);
  assert.ok((coverage["logs cut by a fault on a leader"] ?? 0) > 0, JSON.stringify(coverage));
  assert.equal(coverage["snapshots installed"], 1);
});

test("a leader that was paused and replaced neither renews nor expires leases", async () => {
  // etcd issue 15247: a paused leader's view of time is stale, and only a quorum can reveal that.
  const leaderPause: PlannedFault = {
    number: 0,
    atMs: 3_000,
    durationMs: 3_600,
    fault: { kind: "pause", target: "leader" },
  };
  const scenario: Scenario = {
    ...quiet([leaderPause]),
    electionMs: 500,
    leases: {
      everyMs: 100,
      ttlSeconds: [1, 2, 5],
      keptMs: 4_000,
      checkpointSeconds: 300,
      mix: { grant: 1, keepAlive: 8, timeToLive: 1, revoke: 0, put: 1 },
    },
  };
  const { failure, coverage } = await simulate(scenario);
  assert.equal(failure, null, failure?.text);
  assert.ok((coverage["leases renewed"] ?? 0) > 0 && (coverage["leases expired"] ?? 0) > 0, JSON.stringify(coverage));
  for (const name of ["lease-unproven", "lease-forwarded"]) {
    const broken = await simulate(scenario, mutantOf(name) ?? assert.fail(name));
    assert.notEqual(broken.failure, null, `${name} goes unnoticed`);
  }
});

test("a new leader resumes leases from their checkpoints, never with less time than was acknowledged", async () => {
  const pauses = [4_000, 7_000].map((atMs, number): PlannedFault => {
    return { number, atMs, durationMs: 1_500, fault: { kind: "pause", target: "leader" } };
  });
  const scenario = (everyMs: number, mix: Partial<LeaseMix>): Scenario => ({
    ...quiet(pauses),
    electionMs: 500,
    leases: {
      everyMs,
      ttlSeconds: [4, 600],
      keptMs: 4_000,
      checkpointSeconds: 1,
      mix: { grant: 1, keepAlive: 0, timeToLive: 0, revoke: 0, put: 0, ...mix },
    },
  });
  const queried = await simulate(scenario(300, { timeToLive: 4 }));
  assert.equal(queried.failure, null, queried.failure?.text);
  const kept = await simulate(scenario(800, { keepAlive: 2 }));
  assert.equal(kept.failure, null, kept.failure?.text);
  const covered = [
    ...["checkpoints", "checkpoints that a new leader heeds", "leases expired that a checkpoint had shortened"].map(
      (what) => queried.coverage[what],
    ),
    ...["checkpoints", "checkpoints taken back"].map((what) => kept.coverage[what]),
  ];
  assert.ok(
    covered.every((times) => times !== undefined),
    covered.join(),
  );
  const mutant = mutantOf("lease-checkpoint-kept") ?? assert.fail("there is such a mutant");
  const { failure } = await simulate(scenario(800, { keepAlive: 2 }), mutant);
  assert.equal(failure?.kind, "lease promise", failure?.text);
});

test("a member that was down while another joined catches up from that one as its leader", async () => {
  // The bug: n3 could not respond to n4 without n4's address, and had to respond to get the entry with that address.
  // The request to add n4 is repeated because it goes to a random member and is lost if that is n3. Repeats are skipped
  // once n4 is added.
  const additions = Array.from({ length: 20 }, (_, i) => {
    const fault: SimFault = { kind: "membership", change: "add-voter", leader: false };
    return { atMs: 5_000 + i, durationMs: 1, fault };
  });
  const { coverage } = await survives(
    [
      { atMs: 2_000, durationMs: 8_000, fault: { kind: "crash", target: 2, how: "stop" } },
      ...additions,
      { atMs: 9_000, durationMs: 1, fault: { kind: "transfer", target: 3 } },
    ],
    { spares: 1, endMs: 15_000 },
  );
  assert.deepEqual([coverage["voters added"], coverage["transfers done"]], [1, 1]);
});

/** Drops the entries that a leader sends to one of its two followers between `fromMs` and `untilMs`. */
function withholdEntries(fromMs: number, untilMs: number): MutationHooks {
  return {
    member: (options) => {
      const { transport, clock, identity } = options;
      const lagging = (identity.member % 3n) + 1n;
      const startMs = clock.monotonicMs();
      const send: typeof transport.send = (to, messages) => {
        const nowMs = clock.monotonicMs() - startMs;
        const isWithheld = to === lagging && nowMs >= fromMs && nowMs < untilMs;
        const passing = messages.filter((each) => !(isWithheld && each.kind === "append" && each.entries.length > 0));
        transport.send(to, passing);
      };
      return { ...options, transport: { ...transport, send } };
    },
  };
}

test("the final states are compared only after a lease checkpoint has reached every member", async () => {
  // The bug: lease checkpoints continue after the load has stopped, and a follower that lacked the last one was
  // reported as diverged.
  const endMs = 16_000;
  const scenario: Scenario = {
    ...quiet([]),
    // Without log compaction, the follower cannot catch up early by snapshot.
    logCompaction: { snapshotCount: 100_000, catchUpEntries: 50, commitMs: 100 },
    leases: {
      everyMs: 300,
      ttlSeconds: [600],
      keptMs: 0,
      checkpointSeconds: 1,
      mix: { grant: 1, keepAlive: 0, timeToLive: 0, revoke: 0, put: 0 },
    },
    healMs: 0,
    endMs,
  };
  const { failure, simulatedMs } = await simulate(scenario, withholdEntries(endMs - 2_000, endMs + 1_000));
  assert.equal(failure, null, failure?.text);
  assert.ok(simulatedMs >= endMs + 1_000, `the run ended at ${simulatedMs} ms, before the follower could catch up`);
});

test("a deposed leader that resumes behind a partition serves stale reads only if it skips the quorum", async () => {
  // A paused leader does not tick, so afterwards it believes for another election timeout that it leads.
  const faults: readonly PlannedFault[] = [
    {
      number: 0,
      atMs: 4_000,
      durationMs: 5_500,
      fault: { kind: "isolate", target: "leader", direction: "both", holds: false },
    },
    { number: 1, atMs: 4_000, durationMs: 4_000, fault: { kind: "pause", target: "leader" } },
  ];
  const mix = { put: 1, delete: 0, linearizable: 3, serializable: 0, cas: 0, multi: 0 };
  const load = { ...quiet([]).load, clients: 6, deadlineMs: 300, keys: 1, mix };
  await survives(faults, { load });
  const mutant = mutantOf("read-unconfirmed") ?? assert.fail("there is such a mutant");
  const { failure } = await simulate({ ...quiet(faults), load }, mutant);
  assert.equal(failure?.kind, "stale read");
});
