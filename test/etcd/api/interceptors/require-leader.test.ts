/** Tests that streams with require-leader metadata are ended after three election timeouts without a leader. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { requireLeader } from "../../../../src/etcd/api/interceptors/require-leader.ts";
import type { GrpcError } from "../../../../src/grpc/status.ts";
import { Watch } from "../../../../src/proto/gen/rpc.ts";
import { ManualClock } from "../../../support/manual-clock.ts";
import { callOf, hooksOf } from "./calls.ts";

const ELECTION_MS = 1000;

function setUp() {
  const state = { hasLeader: true };
  const clock = new ManualClock();
  const interceptor = requireLeader({ clock, electionMs: ELECTION_MS, hasLeader: () => state.hasLeader });
  const hooks = hooksOf(interceptor, Watch.Watch);
  const ended: string[] = [];
  const open = (name: string, metadata: Readonly<Record<string, string>>) => {
    const finish = (): void => hooks.ended?.(call, 0, 0);
    const abort = ({ message }: GrpcError): void => {
      ended.push(`${name}: ${message}`);
      finish();
    };
    const call = callOf({ metadata: new Map(Object.entries(metadata)), abort });
    const refusal = hooks.admit?.(call, null) as GrpcError | null;
    if (refusal !== null) abort(refusal);
    return { finish, isAdmitted: refusal === null };
  };
  const pass = (elections: number): void => clock.advance(elections * ELECTION_MS);
  return { state, ended, open, pass, clock };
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
  const { state, open, pass, ended, clock } = setUp();
  open("a", { hasleader: "true" }).finish();
  assert.ok(!clock.runNext(Number.POSITIVE_INFINITY));
  const { finish } = open("b", { hasleader: "true" });
  open("c", { hasleader: "true" });
  state.hasLeader = false;
  finish();
  pass(3);
  assert.deepEqual(ended, ["c: etcdserver: no leader"]);
  assert.ok(!clock.runNext(Number.POSITIVE_INFINITY));
});
