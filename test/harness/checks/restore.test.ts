/** Tests the checks on the two histories of a restored cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runChecks } from "../../../src/harness/checks/run-checks.ts";
import { MetadataLedger } from "../../../src/harness/cluster/metadata/ledger.ts";
import { effectiveBump } from "../../../src/harness/faults/members/restored-state.ts";
import { readCustomData } from "../../../src/harness/history/restore-entries.ts";
import { ETCD_MESSAGES } from "../../../src/harness/model/etcd-errors.ts";
import type { CallRecord, LeaseRecord, ObservedKeyValue } from "../../../src/harness/model/history.ts";
import {
  RESTORE_ENTRY,
  RESTORED_PAGE_ENTRY,
  type Restore,
  type RestoredMetadata,
} from "../../../src/harness/model/restore.ts";
import { compareListings, settledSince } from "../../../src/harness/run/observe/restored-metadata.ts";
import { Auth } from "../../../src/proto/gen/rpc.ts";
import { HistoryBuilder, kv } from "./builder.ts";

type Keys = Readonly<Record<string, ObservedKeyValue>>;

const AT_3: Keys = { a: kv("1", 2), b: kv("2", 3) };
const RESTORE: Restore = {
  from: "backup",
  member: "n1",
  shownRevision: 3,
  bump: 0,
  keptRevision: 3,
  revision: 3,
  isCompacted: false,
  listedMembers: 1,
  startedMembers: 1,
  client: 99,
};
const BUMPED = { bump: 1000, revision: 1003, isCompacted: true };
const AFTER = { at: [300, 301] } as const;

/** Revisions 2 to 4, and a write of unknown outcome. The cluster is lost at 100 ms, and restored at 200 ms. */
function lostCluster(): HistoryBuilder {
  return new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 1] })
    .put("b", "2", 3, { at: [2, 3] })
    .put("a", "3", 4, { at: [4, 5] })
    .put("c", "4", "unknown", { at: [6, 400] });
}

/** The checks that do not pass, each with its violated rules or its doubt. */
function failures(
  keys: Keys,
  changes: Partial<Restore> = {},
  history?: HistoryBuilder,
  exclusive = true,
  requests: readonly (LeaseRecord | CallRecord)[] = [],
): string[] {
  const restore = { ...RESTORE, ...changes };
  const { operations, watchEvents, watchers } = history ?? lostCluster().put("z", "9", restore.revision + 1, AFTER);
  const entry = { type: "custom", startNs: 100e6, endNs: 200e6 } as const;
  const kvs = Object.entries(keys).map(([key, state]) => ({ key, ...state }));
  const custom = [
    { ...entry, name: RESTORED_PAGE_ENTRY, data: { revision: restore.revision, kvs } },
    { ...entry, name: RESTORE_ENTRY, data: restore },
  ];
  const header = {
    type: "history",
    version: 1,
    run: "r",
    members: ["n1"],
    initialRevision: 1,
    watchers: 0,
    watchEventsLost: 0,
    exclusive,
  } as const;
  const leases = requests.filter((record) => record.type === "lease");
  const calls = requests.filter((record) => record.type === "call");
  const names = ["linearizable", "restore"];
  if (watchers.length > 0) names.push("watch");
  if (calls.length > 0) names.push("serializable");
  const { checks } = runChecks(
    { header, operations, watchEvents, watchers, leases, calls, events: [], custom },
    { checks: names, windows: [], interruptedBy: null, nowMs: () => 0 },
  );
  return checks
    .filter(({ verdict }) => verdict !== "valid")
    .map(({ check, rules = [], cause }) => [check, ...rules, ...(cause ? [cause] : [])].join(" "));
}

test("a restored cluster may lose later writes, and use their revisions again", () => {
  assert.deepEqual(failures(AT_3), []);
  assert.deepEqual(failures(AT_3, BUMPED), []);
  assert.deepEqual(failures(AT_3, {}, lostCluster().get("a", kv("1", 2), 3, AFTER)), []);
});

test("the restored state may include a write of unknown outcome", () => {
  const keys = { ...AT_3, a: kv("3", 4, 2, 2), c: kv("4", 5) };
  assert.deepEqual(failures(keys, { keptRevision: 5, revision: 5 }), []);
});

for (const [what, keys] of Object.entries({
  "a missing key": { a: kv("1", 2) },
  "no keys": {},
  "a later write": { ...AT_3, a: kv("3", 4, 2, 2) },
  "another value": { ...AT_3, b: kv("7", 3) },
  "another version": { ...AT_3, b: kv("2", 3, 2) },
  "a key that was never written": { ...AT_3, d: kv("8", 3) },
}))
  test(`a restored state with ${what} is no prefix`, () => {
    assert.deepEqual(failures(keys), ["restore Prefix"]);
    assert.deepEqual(failures(keys, BUMPED), ["restore Prefix"]);
    assert.deepEqual(failures(keys, {}, undefined, false), ["restore Prefix"]);
  });

test("a revision that the lost cluster cannot have reached is no prefix", () => {
  assert.deepEqual(failures({ ...AT_3, a: kv("3", 4, 2, 2) }, { keptRevision: 9, revision: 9 }), ["restore Prefix"]);
});

test("a true prefix must have what its source had reported", () => {
  assert.deepEqual(failures(AT_3, { shownRevision: 4 }), ["restore Recency"]);
  assert.deepEqual(failures(AT_3, { ...BUMPED, shownRevision: 4 }), ["restore Recency"]);
  assert.deepEqual(failures({}, { keptRevision: 1, revision: 1 }), ["restore Recency"]);
});

test("a bump must raise the revision and compact the older ones", () => {
  assert.deepEqual(failures(AT_3, { bump: 1000, keptRevision: -997 }), ["restore Bump"]);
  assert.deepEqual(failures(AT_3, { ...BUMPED, isCompacted: false }), ["restore Bump"]);
});

test("a bump may count from revision 0 only in the backup of a store that was never written", () => {
  const emptyAt = (revision: number, shownRevision: number): string[] => {
    const bump = effectiveBump(BUMPED.bump, revision);
    return failures({}, { ...BUMPED, bump, revision, keptRevision: revision - bump, shownRevision });
  };
  assert.deepEqual(emptyAt(1000, 1), []);
  assert.deepEqual(emptyAt(1001, 1), []);
  assert.deepEqual(emptyAt(999, 1), ["restore Bump"]);
  assert.deepEqual(emptyAt(1000, 2), ["restore Recency"]);
});

test("a new cluster must not list a member of the lost one", () => {
  assert.deepEqual(failures(AT_3, { from: "member", listedMembers: 2 }), ["restore Members"]);
});

/** The source is listed at 50 ms, and its backup is complete at 60 ms. */
const METADATA: RestoredMetadata = {
  listedNs: 50e6,
  savedNs: 60e6,
  leases: [{ lease: "a1", isRestored: false }],
  authEntries: 0,
  changedAuth: [],
};

function leaseRequest(
  action: LeaseRecord["action"],
  startMs: number,
  endMs: number,
  result: number | "failed" | "unknown",
): LeaseRecord {
  const outcome: LeaseRecord["outcome"] =
    typeof result === "number" ? { kind: "ok", ttlSeconds: result } : { kind: result, reason: "" };
  return {
    type: "lease",
    lease: "00000000000000a1",
    action,
    member: "n1",
    startNs: startMs * 1e6,
    endNs: endMs * 1e6,
    outcome,
  };
}

const GRANT = leaseRequest("grant", 10, 11, 60);
/** It lasts until the very moment at which the restored state has been read. */
const SHORT_GRANT = leaseRequest("grant", 10, 11, 0.19);

for (const [what, records, isExcused] of [
  ["is within its TTL", [GRANT], false],
  ["may just have expired", [SHORT_GRANT], true],
  ["outlasts the restore by a millisecond", [leaseRequest("grant", 11, 12, 0.19)], false],
  ["was renewed before the listing", [SHORT_GRANT, leaseRequest("keepalive", 40, 41, 0.19)], false],
  ["was renewed only after the listing", [SHORT_GRANT, leaseRequest("keepalive", 49, 51, 0.19)], true],
  ["may not have been renewed", [SHORT_GRANT, leaseRequest("keepalive", 40, 41, "unknown")], true],
  ["was revoked during the backup", [GRANT, leaseRequest("revoke", 59, 70, 0)], true],
  ["may have been revoked", [GRANT, leaseRequest("revoke", 20, 900, "unknown")], true],
  ["was revoked only after the backup", [GRANT, leaseRequest("revoke", 61, 70, 0)], false],
  ["had its revocation refused", [GRANT, leaseRequest("revoke", 55, 56, "failed")], false],
  ["is not the load's", [], true],
] as const)
  test(`a restore ${isExcused ? "may" : "must not"} lose a lease that ${what}`, () => {
    assert.deepEqual(
      failures(AT_3, { metadata: METADATA }, undefined, true, records),
      isExcused ? [] : ["restore Leases"],
    );
    const metadata = { ...METADATA, leases: [{ lease: "a1", isRestored: true }] };
    assert.deepEqual(failures(AT_3, { metadata }, undefined, true, records), []);
  });

test("a restore must keep each user that no request may have changed since the listing", async () => {
  const ledger = new MetadataLedger();
  const send = (method: string, name: string, response: Promise<object> = Promise.resolve({})): unknown =>
    ledger.interceptor({ method, request: { name } } as never, (() => response) as never);
  for (const name of ["kept", "lost", "deleted", "deleting"]) await send(Auth.UserAdd.path, name);
  const since = ledger.now;
  await send(Auth.UserDelete.path, "deleted");
  void send(Auth.UserDelete.path, "deleting", new Promise(() => {}));
  const listing = (...users: string[]) => ({
    leases: [],
    auth: new Map(users.map((name) => [`user "${name}"`, "present"])),
  });
  const source = listing("kept", "lost", "deleted", "deleting", "foreign");
  const compared = compareListings(source, listing("kept"), settledSince(ledger, since));
  assert.equal(compared.authEntries, 2);
  assert.deepEqual(compared.changedAuth, [{ entry: 'user "lost"', listed: "present", restored: "absent" }]);
  assert.deepEqual(failures(AT_3, { metadata: { ...METADATA, ...compared } }), ["restore Users"]);
});

test("the record of a restore that loses a large store's metadata fits into a history entry", () => {
  const leases = Array.from({ length: 100_000 }, (_, i) => String(i).padStart(16, "f"));
  const auth = new Map(leases.slice(0, 1000).map((name) => [name.repeat(60), "present"]));
  const compared = compareListings({ leases, auth }, { leases: [], auth: new Map() }, () => true);
  assert.equal(compared.leases.length, 500);
  assert.ok(JSON.stringify(compared).length < 32 * 1024);
});

test("one missing lease among many is not left out of the sample", () => {
  const leases = Array.from({ length: 5000 }, (_, i) => String(i));
  const auth = new Map();
  const compared = compareListings({ leases, auth }, { leases: leases.toSpliced(7, 1), auth }, () => true);
  const missing = compared.leases.filter(({ isRestored }) => !isRestored);
  assert.deepEqual(missing, [{ lease: "7", isRestored: false }]);
});

test("after the restore, no discarded write may return and no restored key may vanish", () => {
  assert.deepEqual(failures(AT_3, {}, lostCluster().get("a", kv("3", 4, 2, 2), 4, AFTER)), ["linearizable"]);
  assert.deepEqual(failures(AT_3, {}, lostCluster().get("c", kv("4", 4), 4, AFTER)), ["linearizable"]);
  assert.deepEqual(failures(AT_3, {}, lostCluster().get("b", null, 3, AFTER)), ["linearizable"]);
});

test("a watch that was up to date in the lost cluster may be cancelled for a bump, unless it starts there", () => {
  const resumedAt = (start: number): string[] => {
    const history = lostCluster().opened(0, 4, 0).event(0, "a", "3", 4, 2, 5).opened(0, start, 250);
    history.watchers.push({ ...history.watchers[1]!, what: "closed", atNs: 260e6, compactRevision: BUMPED.revision });
    history.opened(0, 1004, 270).put("z", "9", 1004, AFTER).event(0, "z", "9", 1004, 1, 302);
    return failures(AT_3, BUMPED, history);
  };
  assert.deepEqual(resumedAt(5), []);
  assert.deepEqual(resumedAt(BUMPED.revision), ["watch Resumable"]);
});

test("a revision that only the lost cluster has shown to a client is a future one", () => {
  const refused = (revision: number): string[] => {
    const history = lostCluster().get("a", kv("1", 2), 3, AFTER);
    const { client, member } = history.operations[2]!;
    const read = (atNs: number, wanted: number, outcome: CallRecord["outcome"]): CallRecord => {
      const request = { kind: "range", key: "none", revision: wanted, serializable: true } as const;
      return { type: "call", client, member, request, startNs: atNs, endNs: atNs + 1e6, outcome };
    };
    const empty = { kind: "range", kvs: [], count: 0, more: false } as const;
    return failures(AT_3, {}, history, true, [
      read(50e6, 4, { kind: "ok", response: { ...empty, revision: 4 } }),
      read(250e6, revision, { kind: "failed", reason: `out of range: ${ETCD_MESSAGES.futureRevision}` }),
      read(260e6, 3, { kind: "ok", response: { ...empty, revision: 3 } }),
    ]);
  };
  assert.deepEqual(refused(4), []);
  assert.deepEqual(refused(3), ["serializable"]);
});

test("a violation before the restore stays one, and is not charged to the restore", () => {
  const history = lostCluster()
    .get("a", kv("1", 2), 3, { at: [10, 11] })
    .put("z", "9", 4, AFTER);
  assert.deepEqual(failures(AT_3, {}, history), ["linearizable", "restore missing-data"]);
});

test("a restored cluster that got no request does not pass", () => {
  assert.deepEqual(failures(AT_3, {}, lostCluster()), ["linearizable nothing-to-check"]);
});

test("the stored entries of a restore are validated", () => {
  const unbumped = { ...RESTORE, keptRevision: -997 };
  assert.deepEqual(readCustomData({ name: RESTORE_ENTRY, data: unbumped }), unbumped);
  assert.throws(() => readCustomData({ name: RESTORE_ENTRY, data: { ...RESTORE, revision: "3" } }), /revision/);
  const listed = { ...RESTORE, metadata: METADATA };
  assert.deepEqual(readCustomData({ name: RESTORE_ENTRY, data: listed }), listed);
  assert.throws(() => readCustomData({ name: RESTORE_ENTRY, data: { ...RESTORE, metadata: {} } }), /listedNs/);
  assert.throws(() => readCustomData({ name: RESTORED_PAGE_ENTRY, data: { revision: 3 } }), /kvs/);
});
