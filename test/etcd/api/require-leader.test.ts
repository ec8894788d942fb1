/** Tests that streams with require-leader metadata are ended after three election timeouts without a leader. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { RequireLeaderStreams } from "../../../src/etcd/api/require-leader.ts";
import type { GrpcError } from "../../../src/grpc/status.ts";
import { ManualClock } from "../../support/manual-clock.ts";

const ELECTION_MS = 1000;

function setUp() {
  const state = { hasLeader: true };
  const clock = new ManualClock();
  const streams = new RequireLeaderStreams({ clock, electionMs: ELECTION_MS, hasLeader: () => state.hasLeader });
  const ended: string[] = [];
  const open = (name: string, metadata: Readonly<Record<string, string>>) => {
    const stream = {
      metadata: new Map(Object.entries(metadata)),
      finished: false,
      abort: ({ message }: GrpcError) => {
        stream.finished = true;
        ended.push(`${name}: ${message}`);
      },
    };
    return { stream, isAdmitted: streams.admit(stream) };
  };
  const pass = (elections: number): void => clock.advance(elections * ELECTION_MS);
  return { state, streams, ended, open, pass, clock };
}

test("without a leader, only streams that require one are refused", () => {
  const { state, open, ended } = setUp();
  state.hasLeader = false;
  assert.equal(open("asks", { hasleader: "true" }).isAdmitted, false);
  assert.equal(open("does not", {}).isAdmitted, true);
  assert.equal(open("says no", { hasleader: "false" }).isAdmitted, true);
  // etcd uses the first value of repeated metadata.
  assert.equal(open("says both", { hasleader: "false, true" }).isAdmitted, true);
  assert.equal(open("asks twice", { hasleader: "true, true" }).isAdmitted, false);
  assert.deepEqual(ended, ["asks: etcdserver: no leader", "asks twice: etcdserver: no leader"]);
});

test("open streams end after three consecutive checks without a leader, and a leader resets the count", () => {
  const { state, open, pass, ended } = setUp();
  open("a", { hasleader: "true" });
  open("b", { hasleader: "true" });
  open("c", {});
  pass(5);
  state.hasLeader = false;
  pass(2);
  state.hasLeader = true;
  pass(1);
  state.hasLeader = false;
  pass(2);
  assert.deepEqual(ended, []);
  pass(1);
  assert.deepEqual(ended, ["a: etcdserver: no leader", "b: etcdserver: no leader"]);
});

test("finished streams are not aborted, and the timer stops when no streams are left", () => {
  const { streams, state, open, pass, ended, clock } = setUp();
  open("a", { hasleader: "true" }).stream.finished = true;
  pass(1);
  assert.ok(!clock.runNext(Number.POSITIVE_INFINITY));
  const { stream } = open("b", { hasleader: "true" });
  open("c", { hasleader: "true" });
  state.hasLeader = false;
  stream.finished = true;
  pass(3);
  assert.deepEqual(ended, ["c: etcdserver: no leader"]);
  state.hasLeader = true;
  open("d", { hasleader: "true" });
  streams.close();
  assert.ok(!clock.runNext(Number.POSITIVE_INFINITY));
});
