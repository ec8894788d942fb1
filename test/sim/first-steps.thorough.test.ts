/**
 * The checkers that need no coincidence, each with a bug whose symptom would need one. Every scenario also runs on the
 * unmodified server, which must pass it.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { Alarms } from "../../src/etcd/cluster/alarms.ts";
import { ETCD_ERRORS } from "../../src/etcd/errors.ts";
import { Lessor } from "../../src/etcd/lease/lessor.ts";
import { LinearizableReads } from "../../src/etcd/member/linearizable-reads.ts";
import { Member } from "../../src/etcd/member/member.ts";
import { Snapshots } from "../../src/etcd/member/snapshots.ts";
import { WalSync } from "../../src/etcd/member/wal-sync.ts";
import { Election } from "../../src/etcd/raft/election.ts";
import { CORRECT_RAFT } from "../../src/etcd/raft/mutation-points.ts";
import { ForwardedProposals } from "../../src/etcd/raft/proposals.ts";
import { Replication } from "../../src/etcd/raft/replication.ts";
import type { Aim, FailureKind, Scenario, SimFault, StrikeFault, Target } from "../../src/sim/model.ts";
import { simulate } from "../../src/sim/simulation.ts";
import type { Transition } from "../../src/sim/situations.ts";
import { quiet } from "./quiet.ts";

type Step = readonly [atMs: number, durationMs: number, fault: SimFault];

function scenarioWith(steps: readonly Step[], changes: Partial<Scenario> = {}): Scenario {
  const faults = steps.map(([atMs, durationMs, fault], number) => ({ number, atMs, durationMs, fault }));
  const healMs = Math.max(2_000, ...steps.map(([atMs, durationMs]) => atMs + durationMs));
  return { ...quiet(faults), electionMs: 500, healMs, endMs: healMs, ...changes };
}

function isolation(target: Target, direction: "both" | "in" = "both"): StrikeFault {
  return { kind: "isolate", target, direction, holds: false };
}

function aim(at: Transition, strike: StrikeFault, lastsMs: number): Aim {
  return { kind: "aim", at, strikes: [strike], probability: 1, times: 1, delayMs: 0, lastsMs };
}

/** Makes n3 miss entries that the others compact. It is no leader by then, so it needs a snapshot. */
function lagging(atMs: number): readonly Step[] {
  return [
    [atMs - 300, 1, { kind: "transfer", target: 0 }],
    [atMs, 900, isolation(2)],
    [atMs, 900, { kind: "compact-log", target: 0, catchUpEntries: 0 }],
    ...Array.from({ length: 12 }, (_, i): Step => [atMs + 50 * i, 1, { kind: "burst", target: 0, of: "mixed" }]),
  ];
}

function caught(bug: string, scenario: Scenario, kind: FailureKind, text: RegExp, plant: (t: TestContext) => unknown) {
  test(`a server that ${bug} is caught`, async (t) => {
    const healthy = await simulate(scenario);
    assert.equal(healthy.failure, null, healthy.failure?.text);
    plant(t);
    const { failure } = await simulate(scenario);
    assert.equal(failure?.kind, kind, failure?.text);
    assert.match(failure.text, text);
  });
}

test("an aim strikes the member that reaches its transition, between that step and the next", async () => {
  const trace: string[] = [];
  const crash = aim("snapshot installation", { kind: "crash", target: "subject", how: "power" }, 100);
  const scenario = scenarioWith([[2_000, 2_500, crash], ...lagging(2_000)]);
  const { failure, coverage } = await simulate(scenario, {}, (line) => void trace.push(line));
  assert.equal(failure, null, failure?.text);
  assert.equal(coverage["snapshot installation: crash"], 1);
  const steps = trace.flatMap(
    (line) => / n3 +(installs a snapshot|loses power|log: applied snapshot)/.exec(line)?.[1] ?? [],
  );
  assert.deepEqual(steps.slice(0, 2), ["installs a snapshot", "loses power"]);
});

caught("responds before its sync", scenarioWith([]), "false message", /before its vote/, (t) => {
  const { persist } = WalSync.prototype;
  let early: ReturnType<WalSync["takeSendable"]> = [];
  t.mock.method(WalSync.prototype, "persist", function (this: WalSync, ...args: Parameters<typeof persist>) {
    early = args[0].messagesAfterPersist;
    persist.apply(this, args);
  });
  t.mock.method(WalSync.prototype, "takeSendable", () => early);
});

caught(
  "confirms reads without a quorum",
  scenarioWith([], { healMs: 4_000 }),
  "stale read",
  /no leader has heard/,
  (t) => t.mock.method(CORRECT_RAFT, "readConfirmed", () => true),
);

caught("leads without a quorum", scenarioWith([[2_000, 2_000, isolation("leader")]]), "not live", /still leads/, (t) =>
  t.mock.method(Replication.prototype, "takeQuorumActive", () => true),
);

caught("steps down beside a quorum", scenarioWith([]), "disruption", /stepped down/, (t) =>
  t.mock.method(Replication.prototype, "takeQuorumActive", () => false),
);

caught(
  "never gives up on a leader",
  scenarioWith([[2_000, 2_000, isolation("follower")]]),
  "not live",
  /still follows/,
  (t) =>
    t.mock.method(
      CORRECT_RAFT,
      "hasTimedOut",
      (elapsed: number, timeout: number, leader: bigint) => leader === 0n && elapsed >= timeout,
    ),
);

const reads = { put: 0, delete: 0, linearizable: 0, serializable: 1, cas: 0, multi: 0 };
const READ_ONLY = { load: { ...quiet([]).load, mix: reads } };

caught(
  "grants pre-votes beside a live leader",
  scenarioWith([[2_000, 1_500, isolation("follower", "in")]], READ_ONLY),
  "disruption",
  /granted n\d a pre-vote/,
  (t) => t.mock.getter(Election.prototype, "hasRecentLeader", () => false),
);

caught(
  "accepts a forwarded proposal again",
  scenarioWith([2_000, 2_500, 3_000].map((atMs): Step => [atMs, 100, { kind: "replay", target: "leader" }])),
  "applied twice",
  /one request id/,
  (t) => t.mock.method(ForwardedProposals.prototype, "accept", () => true),
);

caught(
  "refuses a write that takes effect",
  scenarioWith([], { healMs: 4_000 }),
  "answer differs from the twin",
  /has no effect/,
  (t) => {
    const { write } = Member.prototype;
    let writes = 0;
    t.mock.method(Member.prototype, "write", async function (this: Member, command: Parameters<typeof write>[0]) {
      const outcome = await write.call(this, command);
      return command.put && ++writes === 2 ? { kind: "refused", error: ETCD_ERRORS.noLeader } : outcome;
    });
  },
);

caught(
  "keeps its alarms across a snapshot",
  scenarioWith([2_000, 3_500, 5_000].flatMap(lagging), { healMs: 7_000 }),
  "members disagree",
  /alarms/,
  (t) => t.mock.method(Alarms.prototype, "load", () => {}),
);

caught(
  "takes no second snapshot, until a restart that would hide it,",
  scenarioWith([
    ...lagging(2_000),
    ...lagging(4_000),
    [5_000, 200, { kind: "respite", isolated: null }],
    [6_000, 100, { kind: "crash", target: 2, how: "kill" }],
  ]),
  "not live",
  /n3 has applied/,
  (t) => t.mock.method(Snapshots.prototype, "installed", () => {}),
);

caught(
  "lets the reads of a lost leader time out",
  scenarioWith([
    [2_000, 1_500, isolation("leader")],
    [2_010, 1, { kind: "burst", target: "leader", of: "reads" }],
  ]),
  "not live",
  /is still waiting/,
  (t) => t.mock.method(LinearizableReads.prototype, "dropped", () => {}),
);

const mix = { grant: 1, keepAlive: 0, timeToLive: 0, revoke: 0, put: 0 };
caught(
  "expires no lease",
  scenarioWith([[6_000, 200, { kind: "respite", isolated: null }]], {
    healMs: 20_000,
    leases: { everyMs: 500, ttlSeconds: [1], keptMs: 0, checkpointSeconds: 300, mix },
  }),
  "not live",
  /without a fault, lease \w+ of 1 s has not expired/,
  (t) => t.mock.method(Lessor.prototype, "tick", () => {}),
);

test("a server that does not sync a directory is caught without a power cut", async () => {
  const scenario = scenarioWith(lagging(2_000));
  assert.equal((await simulate(scenario)).failure, null);
  const { failure } = await simulate(scenario, {
    disk: (disk) => {
      let isReceived = false;
      return {
        ...disk,
        rename: (from, to) => {
          isReceived = to.endsWith(".received");
          return disk.rename(from, to);
        },
        syncDirectory: async (name) => (isReceived ? undefined : disk.syncDirectory(name)),
      };
    },
  });
  assert.match(failure?.text ?? "", /^after a power cut at this moment, n3 fails to start/);
});
