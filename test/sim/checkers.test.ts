/** The simulator's own checkers, fed with hand-written events, in cases that they once got wrong. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClusterId, type LogIndex, NO_MEMBER, type Revision, type Term } from "../../src/base/ids.ts";
import type { Configuration, Entry, MemberStatus } from "../../src/etcd/model.ts";
import { encodeConfigData } from "../../src/etcd/raft/configuration.ts";
import { LeadershipChecker } from "../../src/sim/checkers/leadership.ts";
import { LeaseGuarantees } from "../../src/sim/checkers/lease-guarantees.ts";
import { RaftMessages } from "../../src/sim/checkers/raft-messages.ts";
import { RaftSafety } from "../../src/sim/checkers/raft-safety.ts";
import { ReferenceModel } from "../../src/sim/checkers/reference-model.ts";
import { Watcher } from "../../src/sim/clients/watcher.ts";
import { scenarioOf } from "../../src/sim/scenario.ts";
import { memberId, World } from "../../src/sim/world/world.ts";

const [N1, N2] = [0, 1];
const BOTH: Configuration = { voters: [memberId(N1), memberId(N2)], learners: [] };
const N1_ALONE: Configuration = { voters: [memberId(N1)], learners: [] };
const TERM = 2 as Term;
const NOTHING = new Uint8Array(0);

function noOp(index: number, term = TERM): Entry {
  return { term, index: index as LogIndex, kind: "normal", data: NOTHING };
}

/** The checkers' view of two voters. At time 0, n1 is elected in `TERM` and commits entry 2, which both have synced. */
class TwoVoters {
  readonly world = new World({ ...scenarioOf(1), electionMs: 1_000, clockRates: [1, 1] }, null, () => {});
  readonly model = new ReferenceModel(1 as LogIndex);
  readonly safety = new RaftSafety(
    this.world,
    this.model,
    { index: 1 as LogIndex, term: 1 as Term, configuration: BOTH },
    2,
  );

  constructor() {
    for (const machine of [N1, N2]) {
      this.write(machine, noOp(2));
      this.safety.synced(machine);
    }
    this.commit(2, BOTH);
    assert.equal(this.world.failure, null);
  }

  /** Reports an unsynced WAL write of `entry`, with a vote for n1. */
  write(machine: number, entry: Entry): void {
    const hardState = { term: TERM, vote: memberId(N1), commit: 1 as LogIndex };
    this.safety.written(machine, { snapshot: null, hardState, entries: [entry] });
  }

  /** Reports that n1 leads with `configuration`, and has committed and applied the log up to `index`. */
  commit(index: number, configuration: Configuration): void {
    const status: MemberStatus = {
      identity: { cluster: 1n as ClusterId, member: memberId(N1) },
      role: "leader",
      term: TERM,
      leader: memberId(N1),
      commitIndex: index as LogIndex,
      appliedIndex: index as LogIndex,
      revision: 1 as Revision,
      compactedRevision: 0 as Revision,
      sizeBytes: 0,
      sizeInUseBytes: 0,
      alarms: [],
      downgradeTarget: null,
      leaderChangesTotal: 1,
      proposalsPending: 0,
      proposalsFailedTotal: 0,
    };
    this.safety.observe(N1, { status, configuration }, 0);
  }
}

test("an entry is durable on the quorum of a later configuration that its leader has written but not committed", () => {
  // A configuration takes effect when it is appended, so n1 may commit and acknowledge entry 3 alone.
  const cluster = new TwoVoters();
  cluster.write(N1, noOp(3));
  cluster.safety.synced(N1);
  cluster.write(N1, { ...noOp(4), kind: "config", data: encodeConfigData(N1_ALONE, NOTHING) });
  cluster.commit(3, N1_ALONE);
  assert.equal(cluster.world.failure, null);
  assert.deepEqual(cluster.safety.configuration, BOTH, "the removal of n2 is not committed");
  assert.equal(cluster.safety.whyNotDurableAt(3), null);
});

test("without such a configuration, an entry that only its leader has synced is not durable", () => {
  const cluster = new TwoVoters();
  cluster.write(N1, noOp(3));
  cluster.safety.synced(N1);
  cluster.commit(3, BOTH);
  assert.equal(cluster.world.failure?.kind, "not on a quorum");
  assert.equal(cluster.safety.whyNotDurableAt(3), "only 1 of 2 have synced it");
});

test("an inherited lease must last its TTL plus one election timeout, even if it is renewed on the new leader", () => {
  for (const [expiredMs, kind] of [
    [4_999, "lease promise"],
    [5_000, undefined],
  ] as const) {
    const { world, model, safety } = new TwoVoters();
    const guarantees = new LeaseGuarantees(world, safety);
    model.leases.listen(guarantees);
    model.leases.grant(noOp(1, 1 as Term), 7n, 4);
    world.scheduler.nowUs = 100_000;
    guarantees.renewalSent(7n);
    guarantees.recordResponse(7n, "keepalive", "n1", world.scheduler.nowUs, 4);
    world.scheduler.nowUs = expiredMs * 1000;
    model.leases.revoke(noOp(3), 7n);
    assert.equal(world.failure?.kind, kind, `expired after ${expiredMs} ms`);
  }
});

test("a leader may lag a turn behind a later term that it has heard of, but may not outlast a silent quorum", () => {
  for (const [isHeard, kind] of [
    [true, undefined],
    [false, "not live"],
  ] as const) {
    const { world, safety } = new TwoVoters();
    const checker = new LeadershipChecker(world, safety, 2);
    const machine = { number: N1, name: "n1", runningUs: 0, tap: { isReceiving: true } };
    const status = { identity: { member: memberId(N1) }, role: "leader", term: TERM, leader: memberId(N1) };
    checker.started(machine);
    checker.observed(machine, { configuration: BOTH }, status);
    machine.runningUs = 3_100_000;
    const addressed = { from: memberId(N2), to: memberId(N1), term: TERM + 1 };
    if (isHeard) checker.arrived(machine, { kind: "heartbeat", ...addressed, commit: 0, readRound: 0 });
    checker.observed(machine, { configuration: BOTH }, status);
    assert.equal(world.failure?.kind, kind);
  }
});

test("a response keeps a leader in office only if an earlier turn has stepped it", () => {
  for (const [isEarlier, kind] of [
    [false, undefined],
    [true, "disruption"],
  ] as const) {
    const { world, safety } = new TwoVoters();
    const checker = new LeadershipChecker(world, safety, 2);
    const machine = { number: N1, name: "n1", runningUs: 0, tap: { isReceiving: true } };
    const status = { identity: { member: memberId(N1) }, role: "leader", term: TERM, leader: memberId(N1) };
    const [n1, n2] = [memberId(N1), memberId(N2)];
    checker.started(machine);
    checker.observed(machine, { configuration: BOTH }, status);
    machine.runningUs = 1_500_000;
    checker.arrived(machine, { kind: "heartbeat-response", from: n2, to: n1, term: TERM, readRound: 0 });
    checker.sent(machine, { kind: "heartbeat", from: n1, to: n2, term: TERM, commit: 0, readRound: 0 });
    if (isEarlier) checker.observed(machine, { configuration: BOTH }, status);
    checker.observed(machine, { configuration: BOTH }, { ...status, role: "follower", leader: NO_MEMBER });
    assert.equal(world.failure?.kind, kind);
  }
});

test("the time in which a voter must campaign begins once it has loaded its store", () => {
  const { world, safety } = new TwoVoters();
  const checker = new LeadershipChecker(world, safety, 2);
  const machine = { number: N2, name: "n2" };
  const status = { identity: { member: memberId(N2) }, role: "follower", term: TERM, leader: NO_MEMBER };
  checker.started(machine);
  for (const [runningMs, isReceiving, kind] of [
    [0, false, undefined],
    [3_500, false, undefined],
    [4_000, true, undefined],
    [7_000, true, undefined],
    [7_001, true, "not live"],
  ] as const) {
    const now = { ...machine, runningUs: runningMs * 1000, tap: { isReceiving } };
    checker.observed(now, { configuration: BOTH }, status);
    assert.equal(world.failure?.kind, kind, `after ${runningMs} ms`);
  }
});

test("the target of TimeoutNow may lack the leader's last entry only if it has moved on to a later term", () => {
  for (const [term, kind] of [
    [TERM + 1, undefined],
    [TERM, "stale transfer"],
  ] as const) {
    const cluster = new TwoVoters();
    const { world, safety } = cluster;
    cluster.write(N1, noOp(3));
    if (term > TERM) {
      // n2 acknowledges the entry, and a leader of which n1 has not heard then replaces it.
      cluster.write(N2, noOp(3));
      safety.synced(N2);
      const hardState = { term, vote: NO_MEMBER, commit: 2 };
      safety.written(N2, { snapshot: null, hardState, entries: [noOp(3, term)] });
      safety.synced(N2);
    }
    const message = { kind: "timeout-now", from: memberId(N1), to: memberId(N2), term: TERM };
    new RaftMessages(world, safety, 2).sent(null, message);
    assert.equal(world.failure?.kind, kind);
  }
});

test("a watcher that lacks no event keeps a run from ending until its watch is open", () => {
  // It may have moved to a future revision, and the history would still expect the events that it has skipped.
  const { world, model } = new TwoVoters();
  const machine = { name: "n1" };
  assert.equal(new Watcher(0, machine, () => machine, world, model).lack, "watcher 0 on n1 has no open watch");
});
