/** Which symptoms of a run share a cause, and what it takes to name a known bug. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { memberEntry, peerUrlsEntry } from "../../../src/harness/cluster/metadata/entries.ts";
import { logParser } from "../../../src/harness/diagnosis/timeline.ts";
import type { PowerLoss } from "../../../src/harness/model/events.ts";
import { DEADLINE_REASON } from "../../../src/harness/model/history.ts";
import { matchText } from "../../../src/harness/model/known-bug.ts";
import { BUGS } from "../../../src/harness/policy/known-issues.ts";
import { crashFrames } from "../../../src/harness/targets/crash-signature.ts";
import { failedKeepalives, keepalivesFailedInTurn, unrecovered, unserved, wrongMemberList } from "./checked.ts";
import { crash, diagnosedRun, event, found, logLine, type Part, pause, put, restart, step } from "./runs.ts";

function causesOf(parts: readonly Part[], version?: string): readonly string[] {
  return diagnosedRun(parts, version).diagnoses.map(({ cause }) => cause);
}

function stuck(what: string, since: number): Part {
  return unrecovered(what, { since });
}

const DIVERGED = found(20, "converged/diverged members");
const EXPIRED = found(6, "lease/premature expiry/Expiry");
const LOST = found(6, "linearizable/lost write", step(3, { revision: 9 }));
const MISSED_AT_START = found(6, "watch/missed event/Resumable", step(1, { revision: 9 }), step(5, { revision: 9 }));
const SNAPSHOT = logLine(2, "applying snapshot");
const DEFRAGMENT = logLine(1.9, "starting defragment");
const COMPACTED = logLine(2, "compact tree index", { revision: 9 });
const RESUMED = logLine(4, "resume scheduled compaction", { "scheduled-compact-revision": 9 });
const REJECTED = put(2, "look-back", { kind: "failed", reason: "required revision has been compacted" });
const PROBED = { plan: { api: { permissions: "fixed" } } };
const NOT_SERVING = unserved({ n1: "reads" });
const TOKEN_REJECTED = logLine(3, "invalid auth token");
const TWO_REPLACEMENTS = [
  { plan: { faults: ["f", "g"].map((name) => ({ name, fault: { kind: "upgrade", by: "replacement" } })) } },
  event(1, "fault-injected", { fault: "f", members: [] }),
  logLine(2, "applying snapshot", {}, "n2"),
  event(3, "fault-injected", { fault: "g", members: [] }),
  logLine(4, "applying snapshot", {}, "n3"),
];
const listedAs = (n3: string): Part => event(6, "metadata-compared", { mismatches: [{ values: { n3 } }] });
const RECEIVED = logLine(2, "received and saved database snapshot");

test("a divergence is one cause, whichever request notices it first and whatever follows", () => {
  const later = [found(7, "watch/missed event/Reliable"), found(8, "lock/two lock holders"), DIVERGED, stuck("put", 5)];
  for (const first of [
    "linearizable/stale read",
    "lists/wrong error",
    "watch/wrong event",
    "linearizable/lost write",
  ]) {
    const { diagnoses } = diagnosedRun([...later, found(5, first)]);
    const summaries = diagnoses.map(({ cause, text, symptoms }) => [cause, text, symptoms.length]);
    assert.deepEqual(summaries, [["wrong state in normal operation", first, 5]]);
  }
});

test("a divergence keeps its name if the members' revisions agree again, or a rejected write shows after a restart", () => {
  for (const parts of [
    [found(5, "linearizable/duplicate revision")],
    [...restart(3), found(5, "lists/failed write applied")],
  ])
    assert.deepEqual(causesOf([...parts, LOST]), causesOf([DIVERGED]));
});

test("a wrong state explains no earlier lease expiry, no disorder within a watch, and no crash", () => {
  const parts = [EXPIRED, DIVERGED, found(21, "watch/stale progress notification"), crash(22, "oops")];
  assert.deepEqual(causesOf(parts), [
    "premature expiry",
    "wrong state in normal operation",
    "progress notification out of order",
    "crash (oops)",
  ]);
});

test("wrong states differ by how a member last rebuilt its state before them", () => {
  const histories = [restart(7), [SNAPSHOT], restart(3), [...restart(3), DEFRAGMENT], [...restart(3), RESUMED]];
  assert.deepEqual(
    histories.flatMap((history) => causesOf([...history, LOST])),
    [
      "lost write",
      "wrong state after a snapshot",
      "wrong state after a restart",
      "wrong state after a defragmentation and a restart",
      "wrong state after a restart during a compaction",
    ],
  );
});

test("crashes differ by the store's own frames, and outages by what is stuck", () => {
  const log = `panic: oops

goroutine 1 [running]:
go.uber.org/zap.(*Logger).Panic(0x1)
go.etcd.io/etcd/server/v3/etcdserver.(*zapRaftLogger).Panicf(0x1)
go.etcd.io/raft/v3.(*raftLog).commitTo(0x1)
\tgo.etcd.io/raft/v3/log.go:1 +0x1
go.etcd.io/raft/v3.stepFollower(0x1)
go.etcd.io/raft/v3.(*raft).Step(0x1)
`;
  assert.deepEqual(causesOf([crash(1, "oops"), { frames: { oops: crashFrames(log) } }, stuck("put", 5)]), [
    "crash (oops) in raft.(*raftLog).commitTo < raft.stepFollower",
  ]);
  assert.deepEqual(crashFrames("etcd-ts: oops\n    at f (node:fs:1:1)\n    at Wal.sync (/a/b.js:1:1)"), ["Wal.sync"]);
  const probe = event(9, "recovery-probed", { shapes: ["put", "range"], failures: [{ shape: "range" }] });
  assert.deepEqual(causesOf([probe, stuck("put", 1), stuck("range", 9)]), ["liveness failure of range"]);
  assert.deepEqual(causesOf([unrecovered("lock handover")]), ["liveness failure of lock handover"]);
});

const NO_HANDOVER = [unrecovered("lock handover"), event(4, "fault-healed")];

function wrongAdminResponse(version: string, rule: string, request: string): [string, Part[], Part[]] {
  const finding = { check: "admin", rule, shape: request, text: request, atNs: 6e9, operations: [] };
  return [version, [{ finding }], [event(6, "admin-violation", { rule, request })]];
}

test("21736 is named after the restarts that follow a MemberUpdate, if only the learner's role is wrong", () => {
  const causesAfter = (method: string, ...listed: string[]): string => {
    const finding = { ...found(6, "converged/wrong member list").finding, shape: method };
    const mismatches = listed.map((value) => ({ values: { n1: value, n2: value } }));
    return causesOf([{ finding }, event(6, "metadata-compared", { restart: { method }, mismatches })], "3.6.4").join();
  };
  assert.equal(causesAfter("MemberUpdate", "voter"), "etcd 21736");
  assert.doesNotMatch(causesAfter("MemberUpdate", "voter", "http://127.0.0.1:1"), /etcd/);
  assert.doesNotMatch(causesAfter("MemberAdd", "voter"), /etcd/);
});

test("a change of members that times out after an update has changed a member's role has the same cause", () => {
  const [version, ...update] = wrongAdminResponse("3.6.4", "Unchanged", "MemberUpdate of a learner");
  const [[{ finding }], [violation]] = update;
  const causesWith = (timeoutAt: number): readonly string[] => {
    const timeout = event(timeoutAt, "fault-unproven", { fault: "grow", cause: "membership-timeout", reason: "" });
    return causesOf([{ finding: { ...finding, class: "changed member" } }, violation, timeout], version);
  };
  assert.deepEqual(causesWith(66), ["etcd 21736"]);
  assert.deepEqual(causesWith(5), ["a membership change timed out", "etcd 21736"]);
});

function abandonedWaits(length: number, from: number, interval = 0): Part[] {
  const fields = { type: "lock", action: "campaign", outcome: { kind: "unknown" } };
  return Array.from({ length }, (_, i) => ({ record: step(from + i * interval, fields) }));
}

function storeLoaded(at: number, revision: number, member = "n1"): Part {
  return logLine(at, "kvstore restored", { "current-rev": revision }, member);
}

function wentDown(at: number, powerLoss: PowerLoss, member = "n1"): Part[] {
  return [event(at, "fault-injected", { members: [member], powerLoss }), event(at + 0.5, "member-started", { member })];
}

function backendRace(caller: string): Part {
  const signature = "data race between backend.(*backend).BatchTx and backend.newBackend";
  return event(6, "failure-logged", { signature, lines: [`etcdserver.(*EtcdServer).${caller}()`] });
}

test("a race with a new database is not named after a bug of another caller", () => {
  assert.match(causesOf([backendRace("Defragment"), SNAPSHOT], "3.7.5").join(), /^logged \(data race/);
});

const CORRUPT_ALARM = [
  put(0.5, "plain", { kind: "ok", response: { revision: 2 } }),
  COMPACTED,
  logLine(5, "same compact revision then hashes must match"),
  unrecovered("put", { reason: "etcdserver: corrupt cluster" }),
];
const LAST_KEY_DELETED = put(1, "rewrite", { kind: "ok", response: { revision: 10 } });

const REPLAYED_ON_N3 = [
  logLine(2, "Validation on configuration change failed", { error: "membership: peerURL exists" }),
  logLine(4, "ignored already updated member", {}, "n3"),
];

test("a refused peer URL that was replayed explains forwarded lease requests, and no other outage", () => {
  const causeOf = (shape: string, members: string[], reason = DEADLINE_REASON): string =>
    causesOf([...REPLAYED_ON_N3, unrecovered(shape, { members, reason })], "3.7.5").join();
  assert.equal(causeOf("lease-keepalive", ["n3"]), "etcd refused-url");
  assert.equal(causeOf("lease-keepalive", ["n3"], "unavailable: etcdserver: request timed out"), "etcd refused-url");
  assert.doesNotMatch(causeOf("put", ["n3"]), /etcd/);
  assert.doesNotMatch(causeOf("lease-keepalive", ["n3"], "internal: n3"), /etcd/);
  for (const members of [["n2"], ["n1", "n3"], ["n2", "n3"]])
    assert.doesNotMatch(causeOf("lease-keepalive", members), /etcd/, members.join());
});

test("the bug of a member that a fault has taken out does not explain an outage of the remaining quorum", () => {
  const causeOf = (failing: string[], away: string): string =>
    causesOf([...REPLAYED_ON_N3, failedKeepalives(failing, DEADLINE_REASON, away)], "3.7.5").join();
  assert.equal(causeOf(["n1", "n2", "n3"], "n3"), "liveness failure of lease-keepalive");
  assert.equal(causeOf(["n2"], "n3"), "liveness failure of lease-keepalive");
  assert.equal(causeOf(["n3"], "n2"), "etcd refused-url");
});

test("the bug of one member does not hide a later outage of another", () => {
  const parts = [...REPLAYED_ON_N3, keepalivesFailedInTurn("n3", "n2")];
  assert.deepEqual(causesOf(parts, "3.7.5"), ["liveness failure of lease-keepalive"]);
  const replayedLater = logLine(44, "ignored already updated member", {}, "n2");
  assert.deepEqual(causesOf([...parts, replayedLater], "3.7.5"), ["etcd refused-url"]);
});

test("an outage whose members or error are unknown matches no bug that needs them", () => {
  const { outage } = unrecovered("lease-keepalive", { members: ["n3"], reason: DEADLINE_REASON });
  for (const unknown of [{ members: undefined }, { members: [] }, { errorClass: undefined }]) {
    const vague = { ...outage, outages: [{ ...outage.outages[0], ...unknown }] };
    assert.doesNotMatch(causesOf([...REPLAYED_ON_N3, { outage: vague }], "3.7.5").join(), /etcd/);
  }
});

test("a corruption alarm is no false one if the members diverged, or had keys since the compaction", () => {
  const earlier = put(1, "rewrite", { kind: "ok", response: { revision: 3 } });
  assert.doesNotMatch(causesOf([...CORRUPT_ALARM, earlier], "3.7.5").join(), /empty-hash/);
  assert.doesNotMatch(causesOf([...CORRUPT_ALARM, LAST_KEY_DELETED, DIVERGED], "3.7.5").join(), /empty-hash/);
});

function watched(kind: string, revision: number, fields: object = {}): Part {
  return { record: { type: "event", watcher: 0, member: "n1", kind, key: "k", revision, ...fields } };
}

test("watch events show whether writes without a response emptied the store, in any order of arrival", () => {
  const causeOf = (...parts: Part[]): string => causesOf([...CORRUPT_ALARM, ...parts], "3.7.5").join();
  const other = { key: "other" };
  assert.match(causeOf(watched("delete", 10)), /empty-hash/);
  assert.match(causeOf(watched("put", 10), watched("put", 10, { anew: true })), /empty-hash/);
  assert.match(causeOf(watched("put", 11, other), watched("delete", 10)), /empty-hash/);
  assert.doesNotMatch(causeOf(watched("put", 10)), /empty-hash/);
  assert.doesNotMatch(causeOf(LAST_KEY_DELETED, watched("put", 8, other)), /empty-hash/);
});

test("a compaction between the hash and the logged mismatch does not hide that the store was empty", () => {
  const causeOf = (compacted: number): string => {
    const fields = { "leader-compact-revision": 9, "follower-compact-revision": compacted };
    const mismatch = logLine(4, "same compact revision then hashes must match", fields);
    return causesOf([...CORRUPT_ALARM, mismatch, watched("delete", 7)], "3.7.5").join();
  };
  assert.match(causeOf(5), /empty-hash/);
  assert.doesNotMatch(causeOf(8), /empty-hash/);
  assert.doesNotMatch(causeOf(-1), /empty-hash/);
});

test("a delete that found no key shows an empty store only if its revision put no other key", () => {
  const outcome = { kind: "ok", response: { kind: "delete", deleted: 0, revision: 10 } };
  const absent = { record: { ...step(3), type: "operation", request: { kind: "delete", key: "k" }, outcome } };
  const other = watched("put", 10, { key: "other" });
  assert.match(causesOf([...CORRUPT_ALARM, absent], "3.7.5").join(), /empty-hash/);
  assert.doesNotMatch(causesOf([...CORRUPT_ALARM, absent, other], "3.7.5").join(), /empty-hash/);
});

/** For each bug: an affected release, a run with its symptom, and the trigger that the run lacks. */
const CASES: Readonly<Record<string, readonly [string, readonly Part[], readonly Part[]]>> = {
  11456: [
    "3.4.23",
    [found(7, "lock/two lock holders")],
    [found(6, "lock/holder without a lease/FirstWaiter", step(7))],
  ],
  12292: [
    "3.4.23",
    [unrecovered("lease expiry"), { plan: { faults: [{ name: "f", fault: { jump: 1 } }] } }],
    [event(1, "fault-injected", { fault: "f", members: [] })],
  ],
  13172: ["3.5.4", [NOT_SERVING, storeLoaded(1, 1), SNAPSHOT], [TOKEN_REJECTED]],
  14322: ["3.5.4", [unrecovered("watch-from-revision", { reason: "etcdserver: permission denied" })], [TOKEN_REJECTED]],
  13435: ["3.5.6", [], [unrecovered("remove", { reason: "etcdserver: mvcc: database space exceeded" })]],
  14370: ["3.5.4", [LOST, ...restart(3)], [{ plan: { members: 1 } }]],
  13676: ["3.5.0", [DIVERGED, ...restart(3)], [{ plan: { api: { edgeValues: true, mix: { lease: 1 } } } }]],
  14571: ["3.5.5", [found(5, "auth"), DIVERGED], [SNAPSHOT]],
  14685: ["3.5.4", [LOST, ...restart(3)], [DEFRAGMENT]],
  15220: [
    "3.4.23",
    [found(6, "watch/stale progress notification/Bookmarkable")],
    [{ record: { type: "watcher", what: "progress-requested", member: "n1", atNs: 1 } }],
  ],
  15247: ["3.7.5", [EXPIRED], pause(1)],
  15271: [
    "3.5.4",
    [found(6, "watch/duplicate event/Unique", step(1)), logLine(2, "applying snapshot", {}, "n2")],
    [SNAPSHOT],
  ],
  15619: wrongAdminResponse("3.5.4", "Refused", "RoleGrantPermission of an inverted range"),
  17529: ["3.5.4", [found(6, "watch/missed event/Reliable", step(1, { revision: 8 }))], [COMPACTED]],
  17780: ["3.5.4", [LOST, ...restart(3)], [RESUMED]],
  18055: ["3.7.5", [crash(6, "failed to open snapshot backend"), RECEIVED], [RECEIVED]],
  18089: ["3.5.4", [MISSED_AT_START], [COMPACTED]],
  18667: ["3.6.4", [LOST, DIVERGED], [REJECTED]],
  18810: ["3.5.4", [crash(6, "nil pointer dereference in bbolt.(*Tx).Bucket")], [logLine(5, "failed to defragment")]],
  19179: ["3.5.16", [MISSED_AT_START], [COMPACTED, RESUMED]],
  19557: ["3.5.16", [crash(6, "too many learner members in cluster")], [logLine(1, "promote member")]],
  20051: [
    "3.6.0",
    [
      crash(6, "nil pointer dereference in membership.(*RaftCluster).UpdateRaftAttributes"),
      logLine(2, "removed member"),
    ],
    restart(3),
  ],
  20221: ["3.5.4", [found(6, "watch/early event/Resumable", step(1))], [SNAPSHOT]],
  20271: ["3.5.4", [crash(6, "failed to find database snapshot file"), SNAPSHOT, ...restart(3)], [DEFRAGMENT]],
  20387: [
    "3.6.0",
    [crash(6, "nil pointer dereference in membership.(*RaftCluster).PromoteMember"), logLine(2, "removed member")],
    restart(3),
  ],
  20418: [
    "3.5.4",
    [found(6, "linearizable/stale read"), event(5, "leader", { member: "n2" })],
    [logLine(4, "waiting for ReadIndex response took too long, retrying")],
  ],
  20426: ["3.7.5", [crash(6, "consistent_index isn't equal to snapshot index"), SNAPSHOT], restart(1, "n2")],
  20716: ["3.7.5", NO_HANDOVER, abandonedWaits(129, 3)],
  13144: [
    "3.5.0",
    [unrecovered("health endpoint")],
    [event(6, "health-probed", { mismatches: [{ member: "n1", reason: "RANGE ERROR:auth: user name is empty" }] })],
  ],
  20793: ["3.5.19", [found(6, "converged/diverged member list")], [...TWO_REPLACEMENTS, listedAs("learner")]],
  20874: [
    "3.6.4",
    [unrecovered("MemberPromote"), event(6, "admin-unserved", { member: "n2", method: "MemberPromote" })],
    [{ plan: { clients: { users: 1 } } }],
  ],
  21736: wrongAdminResponse("3.6.4", "Unchanged", "MemberUpdate of a learner"),
  21873: ["3.7.5", [backendRace("monitorKVHash")], [SNAPSHOT]],
  21966: ["3.7.5", [crash(6, "failed to find local ID in cluster")], [logLine(5, "removed member")]],
  22376: [
    "3.7.5",
    [crash(6, "range failed to find revision pair"), put(1, "rewrite", { kind: "ok", response: { revision: 9 } })],
    [COMPACTED],
  ],
  20693: ["3.6.4", [MISSED_AT_START], [{ plan: { api: { edgeValues: true, mix: { watch: 1 } } } }]],
  "15815": ["3.5.5", [found(5, "auth/leaked lease keys"), SNAPSHOT], [PROBED]],
  "CVE-2026-33343": ["3.5.5", [found(5, "auth/forbidden nested operation"), SNAPSHOT], [PROBED]],
  "CVE-2026-33413": ["3.5.5", [found(5, "auth/unguarded call"), SNAPSHOT], [PROBED]],
  "CVE-2026-44283": ["3.5.5", [found(5, "auth/forbidden put option"), SNAPSHOT], [PROBED]],
  "GHSA-xg4h-6gfc-h4m8": ["3.5.5", [found(5, "auth/forbidden open-ended watch"), SNAPSHOT], [PROBED]],
  "auth-snapshot": [
    "3.7.5",
    [crash(6, "nil pointer dereference in bbolt.(*Tx).Bucket"), SNAPSHOT],
    [{ plan: { clients: { users: 1 } } }],
  ],
  "empty-hash": ["3.7.5", CORRUPT_ALARM, [LAST_KEY_DELETED]],
  "lost-snapshot": [
    "3.7.5",
    [LOST, DIVERGED, SNAPSHOT, storeLoaded(2.1, 8), ...wentDown(3, "at-once")],
    [storeLoaded(4, 5)],
  ],
  "prev-kv": [
    "3.7.5",
    [found(6, "watch/wrong prev_kv/PrevKV")],
    [{ record: { type: "event", previous: null, atNs: 6e9 } }],
  ],
  "refused-url": [
    "3.7.5",
    [wrongMemberList(peerUrlsEntry(1n)), logLine(4, "ignored already updated member")],
    [logLine(2, "Validation on configuration change failed", { error: "membership: peerURL exists" })],
  ],
  "late-commit": [
    "3.7.5",
    [crash(6, "nil pointer dereference in common.(*InBucket).RootPage"), logLine(5, "removed member")],
    [logLine(5.9, "Failed compaction", { error: "interrupted due to stop signal" })],
  ],
};

for (const { id } of BUGS.filter((bug) => bug.symptoms.length > 0 && !["13766", "19710"].includes(bug.id)))
  test(`etcd ${id} is named with its trigger, but not without it or on another store`, () => {
    const [version, symptoms, trigger] = CASES[id];
    assert.deepEqual(causesOf([...symptoms, ...trigger], version), [`etcd ${id}`]);
    assert.doesNotMatch(causesOf(symptoms, version).join(), /etcd/);
    assert.doesNotMatch(causesOf([...symptoms, ...trigger]).join(), /etcd/);
  });

test("an outage is not 13172 on another member, on one that had data, or after a restart", () => {
  for (const parts of [
    [unserved({ n2: "reads" }), storeLoaded(1, 1)],
    [unserved({ n1: "reads", n2: "reads" }), storeLoaded(1, 1)],
    [failedKeepalives(["n2"], DEADLINE_REASON, "n1"), storeLoaded(1, 1)],
    [NOT_SERVING, storeLoaded(1, 8)],
    [NOT_SERVING, storeLoaded(1, 1), ...restart(4)],
  ])
    assert.doesNotMatch(causesOf([...parts, SNAPSHOT, TOKEN_REJECTED], "3.5.4").join(), /etcd/);
});

test("refused-url explains only a wrong peer URL", () => {
  const [version, [, replay], trigger] = CASES["refused-url"];
  assert.doesNotMatch(causesOf([wrongMemberList(memberEntry(1n)), replay, ...trigger], version).join(), /etcd/);
});

test("19557 explains a diverged member list only after an upgrade", () => {
  const parts = [found(6, "converged/diverged member list"), logLine(1, "promote member")];
  const plan = { faults: [{ name: "f", fault: { kind: "upgrade" } }] };
  const upgrade = [{ plan }, event(2, "fault-injected", { fault: "f", members: [] })];
  assert.deepEqual(causesOf([...parts, ...upgrade], "3.5.16"), ["etcd 19557"]);
  assert.doesNotMatch(causesOf(parts, "3.5.16").join(), /etcd/);
});

test("20793 needs a wrong role, and a snapshot in each of two upgrades", () => {
  const [version, symptoms, trigger] = CASES[20793];
  for (const parts of [[...TWO_REPLACEMENTS, listedAs('""')], trigger.toSpliced(2, 1), trigger.toSpliced(4, 1)])
    assert.deepEqual(causesOf([...symptoms, ...parts], version), ["etcd 19557"]);
});

test("18667 is also named after a denied transaction that reads and writes", () => {
  const denied = (...kinds: string[]): Part => {
    const request = { kind: "txn", compare: [], success: kinds.map((kind) => ({ kind, key: "k" })), failure: [] };
    const outcome = { kind: "failed", reason: "etcdserver: permission denied" };
    return { record: { type: "call", member: "n1", startNs: 1e9, request, outcome } };
  };
  assert.deepEqual(causesOf([DIVERGED, denied("put", "range")], "3.6.17"), ["etcd 18667"]);
  assert.doesNotMatch(causesOf([DIVERGED, denied("put")], "3.6.17").join(), /etcd/);
});

test("18055 is named although the panic logs the first snapshot as applied, but not if it was applied in time", () => {
  const parts = [RECEIVED, logLine(4, "received and saved database snapshot")];
  const failed = crash(6, "failed to open snapshot backend");
  assert.deepEqual(causesOf([...parts, logLine(5.9, "applied snapshot"), failed], "3.7.5"), ["etcd 18055"]);
  assert.doesNotMatch(causesOf([...parts, logLine(3, "applied snapshot"), failed], "3.7.5").join(), /etcd/);
});

test("20426 is named by the message of 3.6 too", () => {
  const failed = crash(6, "consistent_index(151) isn't equal to snapshot index (144)");
  assert.deepEqual(causesOf([...restart(1), event(2, "leader"), failed], "3.6.0"), ["etcd 20426"]);
});

test("20426 is named on the sender of a snapshot too, but only if it leads after its own restart", () => {
  const failed = crash(6, "consistent_index isn't equal to snapshot index");
  const elected = event(2, "leader");
  const deposed = event(3, "leader", { member: "n2" });
  assert.deepEqual(causesOf([...restart(1), elected, failed], "3.7.5"), ["etcd 20426"]);
  for (const parts of [restart(1, "n2"), restart(1), [...restart(1), elected, deposed]])
    assert.doesNotMatch(causesOf([...parts, failed], "3.7.5").join(), /etcd/);
});

test("a wrong state is not lost-snapshot unless a power loss alone took that member back before it", () => {
  for (const parts of [
    [...wentDown(3, "at-once"), storeLoaded(4, 8)],
    [...wentDown(3, "at-once"), storeLoaded(4, 5, "n2")],
    [...wentDown(3, "at-once"), storeLoaded(4, 5), DEFRAGMENT],
    [...wentDown(3, "never"), ...wentDown(1, "at-once"), ...wentDown(3, "at-once", "n2"), storeLoaded(4, 5)],
    [...wentDown(7, "at-once"), storeLoaded(8, 5)],
  ])
    assert.doesNotMatch(causesOf([LOST, SNAPSHOT, storeLoaded(2.1, 8), ...parts], "3.7.5").join(), /etcd/);
});

test("a power loss at a site counts from when the site was reached, and not at all if it never was", () => {
  const armed = (at: number): Part =>
    event(at, "fault-injected", { fault: "f", members: ["n1"], powerLoss: "at-site" });
  const reached = (fault: string): Part => event(3, "lock-sites", { fault, sites: ["after rename snap.Save:1"] });
  const undone = [LOST, DIVERGED, SNAPSHOT, storeLoaded(2.1, 8), event(3.5, "member-started"), storeLoaded(4, 5)];
  assert.deepEqual(causesOf([armed(1), reached("f"), ...undone], "3.7.5"), ["etcd lost-snapshot"]);
  assert.doesNotMatch(causesOf([armed(2.5), reached("other"), ...undone], "3.7.5").join(), /etcd/);
});

test("a stuck handover is not 20716 after few or gradual cancellations, or those at the end of the load", () => {
  for (const parts of [
    abandonedWaits(128, 3),
    abandonedWaits(200, 1, 0.01),
    [...abandonedWaits(200, 9), event(9, "phase-ended", { phase: "steady" }), event(10, "fault-healed")],
  ])
    assert.deepEqual(causesOf([...NO_HANDOVER, ...parts], "3.7.5"), ["liveness failure of lock handover"]);
});

test("an early expiry is not 15247 after a follower's pause, before the leader resumes, or long afterwards", () => {
  const late = found(15, "lease/premature expiry/Expiry");
  for (const parts of [
    [...pause(1, "n2"), EXPIRED],
    [...pause(5), EXPIRED],
    [...pause(1), late],
  ])
    assert.deepEqual(causesOf(parts, "3.7.5"), ["premature expiry"]);
});

test("a bug of the store is named even if a watch is the first to show it", () => {
  assert.deepEqual(causesOf([REJECTED, found(3, "watch/failed write applied/Reliable"), LOST], "3.5.4"), [
    "etcd 18667",
  ]);
  assert.deepEqual(causesOf([...pause(1), found(5, "watch/premature expiry/Reliable"), EXPIRED], "3.7.5"), [
    "etcd 15247",
  ]);
});

test("two bugs in one run stay apart, and two equally likely ones give no name", () => {
  const divergence = [REJECTED, found(3, "linearizable/lost write")];
  assert.deepEqual(causesOf([...divergence, COMPACTED, MISSED_AT_START], "3.5.4"), ["etcd 18667", "etcd 18089"]);
  assert.doesNotMatch(causesOf([LOST, ...restart(3), DEFRAGMENT, { plan: { members: 1 } }], "3.5.4").join(), /etcd/);
});

test("a stale read is not 22376 if it is of another key, or came before the compaction", () => {
  const rewritten = [put(1, "rewrite", { kind: "ok", response: { revision: 9 } }), ...restart(3)];
  const staleRead = (key: string) => found(6, "linearizable/stale read", step(2, { entries: [{ key }] }));
  const compactedLater = logLine(8, "compact tree index", { revision: 9 });
  assert.deepEqual(causesOf([...rewritten, COMPACTED, staleRead("k")], "3.7.5"), ["etcd 22376"]);
  assert.deepEqual(causesOf([...rewritten, COMPACTED, staleRead("other")], "3.7.5"), ["stale read"]);
  assert.deepEqual(causesOf([...rewritten, compactedLater, staleRead("k")], "3.7.5"), ["stale read"]);
});

test("a fixed release and a checkout only resemble a bug, and the former only on direct evidence", () => {
  const parts = [REJECTED, found(3, "linearizable/failed write applied", step(2, { operation: 1 }))];
  const textOn = (version: string, isRelease = true) =>
    matchText(diagnosedRun(parts, version, isRelease).diagnoses[0].match);
  assert.equal(textOn("3.6.4"), "matches etcd 18667, fixed in 3.7.0");
  assert.equal(textOn("3.6.4", false), "resembles etcd 18667");
  assert.equal(textOn("3.7.5"), "resembles etcd 18667");
  assert.deepEqual(causesOf([REJECTED, LOST], "3.7.5"), ["lost write"]);
});

test("the log of etcd 3.4 is read in any time zone", () => {
  const parse = logParser("n1", Date.parse("2026-01-01T10:00:00Z"));
  const entry = parse("2026-01-01 15:30:02.500000 I | mvcc: store.index: compact 7");
  assert.deepEqual(entry, { activity: "compacted", member: "n1", atNs: 2.5e9, revision: 7 });
});

test("an outage is not filed under a later divergence or crash, unless its requests were still under way", () => {
  assert.deepEqual(causesOf([DIVERGED, stuck("MemberPromote", 1)]), [
    "liveness failure of MemberPromote",
    "wrong state in normal operation",
  ]);
  assert.deepEqual(causesOf([stuck("put", 1), crash(20, "oops")]), ["liveness failure of put", "crash (oops)"]);
  assert.deepEqual(causesOf([stuck("put", 19), crash(20, "oops")]), ["crash (oops)"]);
});

test("shapes that fail together are one cause in any order, but each method and duty is its own", () => {
  const named = (...all: string[]) =>
    causesOf(all.map(stuck)).map((cause) => cause.replace("liveness failure of ", ""));
  assert.deepEqual(named("update", "put"), ["put"]);
  assert.deepEqual(named("put", "update"), ["put"]);
  assert.deepEqual(named("put", "all writes", "lease expiry"), ["all writes"]);
  const separate = ["Defragment", "put", "MemberPromote", "lease expiry", "lock handover"];
  assert.deepEqual(named(...separate), separate);
});

test("a known bug explains only the outage that it lists, even if another began earlier", () => {
  const [version, symptoms, trigger] = CASES[20874];
  const parts = [...symptoms, ...trigger, stuck("put", 1), stuck("Defragment", 9)];
  assert.deepEqual(causesOf(parts, version), [
    "liveness failure of put",
    "etcd 20874",
    "liveness failure of Defragment",
  ]);
  assert.deepEqual(causesOf([stuck("put", 1), ...CASES[14322][1], TOKEN_REJECTED], "3.5.4"), ["etcd 14322"]);
});

test("a wrong prev_kv is not taken for a missing one because its response also creates a key", () => {
  const [version, symptoms] = CASES["prev-kv"];
  const creation = { record: { type: "event", version: 1, previous: null, atNs: 6e9 } };
  assert.deepEqual(causesOf([...symptoms, creation], version), causesOf(symptoms, version));
});
