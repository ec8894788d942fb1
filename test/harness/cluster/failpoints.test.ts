/** Which panics a cluster accepts, and which plans with failpoints are refused before the run. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemberFailpoints } from "../../../src/harness/cluster/failpoints.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { formatTarget, readTarget } from "../../../src/harness/plan/target.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { refuseImpossible } from "../../../src/harness/run/launch/possible.ts";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { crashSignature } from "../../../src/harness/targets/crash-signature.ts";

const failpoints = (): MemberFailpoints => new MemberFailpoints(new Map([["n1", 11_001]]));

test("only the armed panic of the armed member is expected, and only until its fault is over", () => {
  const cluster = failpoints();
  const point = cluster.claim("n1", { point: "raftAfterSave", sleepMs: null });
  cluster.claim("n1", { point: "afterCommit", sleepMs: 10 });
  const own = "failpoint panic: raftAfterSave";
  for (const other of [null, "tocommit(7) is out of range", `${own}Snap`, "failpoint panic: afterCommit"])
    assert.equal(cluster.acceptPanic("n1", other), false, String(other));
  assert.deepEqual([cluster.acceptPanic("n2", own), point.hasPanicked], [false, false]);
  assert.deepEqual([cluster.acceptPanic("n1", own), point.hasPanicked], [true, true]);
  assert.throws(() => cluster.claim("n1", { point: "raftAfterSave", sleepMs: 1 }), /another fault has armed/);
  point.release();
  assert.equal(cluster.acceptPanic("n1", own), false);
});

test("the panic that follows from one in Go etcd's Raft loop stands for it", () => {
  const cluster = failpoints();
  const other = cluster.claim("n1", { point: "afterCommit", sleepMs: null });
  assert.equal(cluster.acceptPanic("n1", "transport stopped"), false);
  const point = cluster.claim("n1", { point: "raftAfterWALRelease", sleepMs: null });
  assert.equal(cluster.acceptPanic("n1", "transport stopped"), true);
  assert.deepEqual([point.hasPanicked, other.hasPanicked], [true, false]);
});

test("a panic that Go etcd recovers and logs keeps its point in the signature", () => {
  const log = '{"level":"fatal","msg":"unexpected panic during defrag","panic":"failpoint panic: defragBeforeCopy"}';
  assert.equal(crashSignature(log), "unexpected panic during defrag: failpoint panic: defragBeforeCopy");
});

test("a point is armed for one start only, and the endpoint is on 127.0.0.1", () => {
  const cluster = failpoints();
  cluster.claim("n1", { point: "afterCommit", sleepMs: null }).armAtNextStart();
  const GOFAIL_HTTP = "127.0.0.1:11001";
  assert.deepEqual(cluster.environmentAtStart("n1"), {
    GOFAIL_HTTP,
    GOFAIL_FAILPOINTS: 'afterCommit=panic("afterCommit")',
  });
  assert.deepEqual(cluster.environmentAtStart("n1"), { GOFAIL_HTTP, GOFAIL_FAILPOINTS: "" });
});

test("+failpoints is part of a target's name, from etcd 3.6 on", () => {
  for (const text of ["etcd@3.7.5+failpoints", "etcd=bin/etcd+failpoints"])
    assert.equal(formatTarget(readTarget(text, TARGET_KINDS, "t"), TARGET_KINDS), text);
  assert.throws(() => readTarget("etcd@3.5.4+failpoints", TARGET_KINDS, "t"), /failpoints need etcd 3.6 or newer/);
});

test("a failpoint that cannot fire is refused before anything is built", () => {
  const prepare = (keys: string, settings = "point: afterCommit", more = ""): void => {
    const phases = "phases: [{ name: p, open: { ratePerSecond: 1 }, duration: 1s, mix: { put: 1 } }]";
    const text = `{ name: p, ${keys}, ${phases}, faults: [{ failpoint: { ${settings} }, phase: p }, ${more}] }`;
    const plan = parsePlan(text, "p", () => 1, BUILT_IN);
    refuseImpossible({ plan, registry: BUILT_IN });
  };
  const withPoints = "target: etcd@3.7.5+failpoints";
  prepare(withPoints);
  assert.throws(() => prepare("target: etcd@3.7.5"), /must have failpoints/);
  assert.throws(
    () => prepare(withPoints, undefined, "{ upgrade: { to: etcd@3.7.3 }, phase: p }"),
    /must have failpoints/,
  );
  const nonBlocking = "point: defragNonBlockBeforeCopy";
  for (const target of [withPoints, "target: ts"]) {
    assert.throws(() => prepare(target, nonBlocking), /needs non-blocking defragmentation, which this build lacks/);
    prepare(target, "point: [defragNonBlockBeforeCopy, defragBeforeCopy]");
  }
  for (const build of ["etcd@3.8.0", "etcd@git:etcd", "etcd=bin/etcd"])
    prepare(`target: "${build}+failpoints"`, nonBlocking);
  assert.throws(() => prepare(withPoints, "point: [afterCommit, defragBeforeCopy]"), /provoked in different ways/);
  assert.throws(() => prepare(withPoints, "point: []"), /point/);
  assert.throws(() => prepare("runtime: docker"), /127\.0\.0\.1 only/);
  assert.throws(() => prepare("members: 2", "point: raftAfterSaveSnap"), /needs at least 3 members/);
  assert.throws(() => prepare("members: 3", "point: raftAfterSaveSnap, member: leader"), /only a follower reaches/);
});
