/** Each declared deviation excuses its own anomaly, only if it is declared, and no other. */
import { deepEqual, equal, throws } from "node:assert/strict";
import { test } from "node:test";
import { checkDocument } from "../../../src/commands/run/verdict-document.ts";
import { terminalText } from "../../../src/commands/shared/outcome-text.ts";
import { amendVerdict } from "../../../src/harness/checks/verdict.ts";
import { readHeader } from "../../../src/harness/history/records.ts";
import { addToDigest } from "../../../src/harness/model/calls.ts";
import type { IdentityRecord, ListRecord, OperationRecord } from "../../../src/harness/model/history.ts";
import { harmOf } from "../../../src/harness/model/outcome.ts";
import { DEVIATIONS, type Deviation, PROFILES, type Profile } from "../../../src/harness/model/store-traits.ts";
import type { Verdict } from "../../../src/harness/model/verdict.ts";
import { mergeEvidence } from "../../../src/harness/policy/series.ts";
import { checksSection } from "../../../src/harness/report/run/checks-section.ts";
import { failuresOf } from "../../../src/harness/reproduce/trials/problems.ts";
import { HistoryBuilder, kv } from "./builder.ts";
import { checkSome, type PartialHistory } from "./check-one.ts";

const at = (ms: number) => ({ at: [ms, ms + 5] }) as const;
const recordsOf = ({ operations, watchEvents, watchers }: HistoryBuilder) => ({ operations, watchEvents, watchers });
/** The key `a` is written at the revisions 2 and `second`. */
const written = (second = 3) => new HistoryBuilder().put("a", "1", 2, at(0)).put("a", "2", second, at(10));
const read = (shown: ReturnType<typeof kv>, revision = 3, second = 3) =>
  recordsOf(written(second).get("a", shown, revision, at(20)));
const watched = () => written().opened(0, 2, 0);

function verdictOf(history: PartialHistory, deviations: readonly Deviation[], profile: Profile = "etcd"): Verdict {
  const header = { traits: { profile, deviations } };
  return checkSome(["linearizable", "serializable", "watch", "lists"], { ...history, header }, { unplanned: true });
}

/** The verdicts under the profiles etcd and kubernetes. */
const byProfile = (history: PartialHistory) => PROFILES.map((profile) => verdictOf(history, [], profile).verdict);

function listed(revision: number, outcome: ListRecord["outcome"]): ListRecord {
  const request = { from: "a", to: "b", limit: 0, revision, countOnly: false, stream: false };
  return { type: "list", member: "n1", request, startNs: 40e6, endNs: 45e6, outcome };
}

function list(revision: number, shown: ReturnType<typeof kv>): PartialHistory {
  const kvs = [{ key: "a", ...shown }];
  return {
    ...recordsOf(written()),
    lists: [listed(revision, { kind: "ok", revision: 3, count: 1, more: false, kvs })],
  };
}

/** A `range` whose sample is right, and whose digest has this value and version. */
function range(value: number, version: number): PartialHistory {
  const [first, second, get] = read(kv("2", 3, 2, 2)).operations as [OperationRecord, OperationRecord, OperationRecord];
  const summary = { from: "a", to: "b", count: 1, digest: addToDigest(0, value, 2, 3, version) };
  const response = { kind: "get", revision: 3, kv: kv("2", 3, 2, 2), range: summary } as const;
  return { operations: [first, second, { ...get, outcome: { kind: "ok", response } }] };
}

function goesBack(shown: ReturnType<typeof kv>, serializable: boolean): PartialHistory {
  const history = written().get("a", kv("2", 3, 2, 2), 3, { ...at(20), client: 9, serializable });
  return recordsOf(history.get("a", shown, 2, { ...at(30), client: 9, serializable }));
}

function identities(...later: readonly Partial<IdentityRecord>[]): PartialHistory {
  const first = { type: "identity", member: "n1", clusterId: "c", memberId: "1", term: 2 } as const;
  const all = [{}, ...later].map((own, i) => ({ ...first, startNs: 10 * i, endNs: 10 * i + 5, ...own }));
  return { ...recordsOf(written()), identities: all, events: [{ atNs: 0, kind: "note", text: "a run" }] };
}

/** A transaction at revision 4 that puts `b` and reads `a` twice. `headers` has the revision of each result. */
function transaction(headers: readonly [number, number, number], last = kv("2", 3, 2, 2)): PartialHistory {
  const get = { kind: "range", key: "a" } as const;
  const got = (revision: number, shown: ReturnType<typeof kv>) =>
    ({ kind: "range", revision, kvs: [{ key: "a", ...shown }], count: 1, more: false }) as const;
  const request = { kind: "txn", compare: [], success: [{ kind: "put", key: "b", value: "3" }, get, get], failure: [] };
  const responses = [{ kind: "put", revision: headers[0] }, got(headers[1], kv("2", 3, 2, 2)), got(headers[2], last)];
  const outcome = { kind: "ok", response: { kind: "txn", revision: 4, succeeded: true, responses } };
  const call = { type: "call", client: 9, member: "n1", request, startNs: 20e6, endNs: 25e6, outcome };
  return { ...recordsOf(written()), calls: [call] };
}

const compactions = [
  { type: "compaction", member: "n1", revision: 3, startNs: 20e6, endNs: 25e6, outcome: { kind: "ok" } },
] as const;
const failure = (error: string) =>
  ({ kind: "failed", reason: `out of range: etcdserver: mvcc: required revision ${error}` }) as const;

/** A watch that has both writes, and is cancelled. */
function cancelled(compactRevision: number): PartialHistory {
  const records = recordsOf(watched().event(0, "a", "1", 2, 1, 6).event(0, "a", "2", 3, 2, 16));
  const closed = { ...records.watchers[0]!, what: "closed", atNs: 30e6, revision: 3, compactRevision } as const;
  return { ...records, watchers: [...records.watchers, closed], compactions };
}

/** An API server's first compare-and-swap for the right to compact. */
function claimed(key: string, succeeded: boolean, revision: number): PartialHistory {
  const compare = [{ key, target: "version", result: "=", operand: 0 }] as const;
  const request = { kind: "txn", compare, success: [{ kind: "put", key, value: "0" }], failure: [] } as const;
  const response = {
    kind: "txn",
    revision,
    succeeded,
    responses: succeeded ? [{ kind: "put" } as const] : [],
  } as const;
  const call = { type: "call", client: 9, member: "n1", request, startNs: 20e6, endNs: 25e6 } as const;
  return { ...recordsOf(written()), calls: [{ ...call, outcome: { kind: "ok", response } }] };
}

type Histories = Readonly<Record<string, PartialHistory>>;

const EXCUSED: Readonly<Record<Deviation, Histories>> = {
  "no-key-version": {
    get: read(kv("2", 3, 0, 2)),
    list: list(0, kv("2", 3, 0, 2)),
    range: range(2, 0),
    events: recordsOf(
      watched()
        .event(0, "a", "1", 2, 0, 20, { createRevision: 2, previous: null })
        .event(0, "a", "2", 3, 0, 21, { createRevision: 2, previous: kv("1", 2, 0) }),
    ),
  },
  "revision-gaps": { gap: read(kv("2", 7, 2, 2), 9, 7) },
  "cached-serializable-reads": { "older read": goesBack(kv("1", 2), true) },
  "shared-watches": { "cancelled although up to date": cancelled(3) },
  "own-compaction": {
    "a lost claim without a revision": claimed("compact_rev_key", false, 0),
    "a lost claim that should have won": claimed("compact_rev_key", false, 3),
    "served after a compaction": { ...list(2, kv("1", 2)), compactions },
    "compacted unasked": { ...recordsOf(written()), lists: [listed(2, failure("has been compacted"))] },
  },
  "backend-member-ids": {
    "changed id": identities({ memberId: "2" }),
    "shared id": identities({ member: "n2" }),
    "no ids": identities({ clusterId: "0", memberId: "0", term: 0 }),
    "lower term": identities({ term: 1 }),
  },
  "later-txn-headers": { "later read": transaction([4, 5, 4]) },
  // It changes only the load.
  "paced-keepalives": {},
};

const UNREAD_DEVIATIONS: readonly Deviation[] = ["no-key-version", "backend-member-ids"];

/** Violations that are close to the excused ones: first those in fields that kube-apiserver does not read. */
const UNREAD_VIOLATIONS: Histories = {
  "a wrong version other than 0": read(kv("2", 3, 5, 2)),
  "a wrong create revision without a version": read(kv("2", 3, 0, 3)),
  "a changed cluster id": identities({ clusterId: "d" }),
};
const VIOLATIONS: Histories = {
  "a wrong value without a version": read(kv("1", 3, 0, 2)),
  "a list that lacks a write": list(0, kv("1", 2, 0)),
  "a wrong digest without versions": range(1, 0),
  "a missed event": recordsOf(watched().event(0, "a", "2", 3, 0, 21, { createRevision: 2 })),
  "a lost write after a gap": read(kv("1", 2, 0), 9, 7),
  "a value from nowhere in a gap": read(kv("9", 8, 0, 2), 9, 7),
  "a revision that two writes got": recordsOf(written(2)),
  "a stale linearizable read": goesBack(kv("1", 2), false),
  "a serializable read that is wrong at its revision": goesBack(kv("2", 2), true),
  "a serializable read from before the store began": recordsOf(
    written().get("a", null, 0, { ...at(20), serializable: true }),
  ),
  "a wrong read of a compacted revision": { ...list(2, kv("2", 3, 2, 2)), compactions },
  "an earlier header of a read in a transaction": transaction([4, 3, 4]),
  "a later header of a put in a transaction": transaction([5, 4, 4]),
  "a stale read after a later header": transaction([4, 5, 4], kv("1", 2)),
  "a wrong comparison of another key": claimed("other", false, 3),
  "a claim that wins without a revision of its own": claimed("compact_rev_key", true, 3),
  "a wrong error": { ...recordsOf(written()), lists: [listed(2, failure("is a future revision"))] },
};

test("a deviation's anomalies pass if it is declared, and otherwise only where Kubernetes does not read them", () => {
  for (const deviation of DEVIATIONS)
    for (const [name, history] of Object.entries(EXCUSED[deviation])) {
      const others = DEVIATIONS.filter((one) => one !== deviation);
      equal(verdictOf(history, [deviation]).verdict, "valid", `${deviation}: ${name}`);
      equal(verdictOf(history, others).verdict, "invalid", `without ${deviation}: ${name}`);
      const underKubernetes = UNREAD_DEVIATIONS.includes(deviation) ? "valid" : "invalid";
      equal(verdictOf(history, others, "kubernetes").verdict, underKubernetes, `kubernetes: ${name}`);
    }
});

test("a finding names a deviation only if that covers it", () => {
  const named = (history: PartialHistory) =>
    new Set(verdictOf(history, []).checks.flatMap(({ findings }) => findings.map(({ deviation }) => deviation)));
  for (const deviation of DEVIATIONS)
    for (const [name, history] of Object.entries(EXCUSED[deviation]))
      deepEqual(named(history), new Set([deviation]), name);
  for (const [name, history] of Object.entries({ ...VIOLATIONS, ...UNREAD_VIOLATIONS }))
    equal(named(history).has(undefined), true, name);
});

test("what a deviation covers does not hide the rest of its class", () => {
  const history = written()
    .get("a", kv("2", 3, 0, 2), 3, at(20))
    .get("a", kv("2", 3, 2, 3), 3, at(30));
  deepEqual(
    verdictOf(recordsOf(history), []).checks[0]?.findings.map((finding) => [finding.class, finding.deviation]),
    [
      ["wrong metadata", "no-key-version"],
      ["wrong metadata", undefined],
    ],
  );
});

test("an outage comes after a lost write and before a gap, which keeps its exit code", () => {
  const outage = { subject: "liveness", kind: "liveness", summary: "No write succeeded" } as const;
  const gap = amendVerdict(verdictOf(read(kv("2", 7, 2, 2), 9, 7), []), [outage]);
  deepEqual([gap.exitCode, gap.headline], [2, "No write succeeded. Consistency violation: linearizable"]);
  equal(failuresOf(gap)[0]?.kind, "liveness");
  const lost = amendVerdict(verdictOf(read(kv("1", 2), 9, 7), []), [outage]);
  equal(failuresOf(lost)[0]?.class, "lost write");
  const merged = mergeEvidence([...gap.outcome.reasons, ...lost.outcome.reasons]);
  deepEqual(merged.map(harmOf), ["availability", "data"]);
});

test("an undeclared version 0 is wrong metadata, not a lost write", () => {
  const report = JSON.stringify(verdictOf(read(kv("2", 3, 0, 2)), []));
  equal(/"class":"(.*?)"/.exec(report)?.[1], "wrong metadata");
});

test("waiver declared-deviation stops at the other rules, even with every deviation declared", () => {
  const verdicts = (history: PartialHistory) => PROFILES.map((one) => verdictOf(history, DEVIATIONS, one).verdict);
  for (const [name, history] of Object.entries(VIOLATIONS)) deepEqual(verdicts(history), ["invalid", "invalid"], name);
  for (const [name, history] of Object.entries(UNREAD_VIOLATIONS))
    deepEqual(verdicts(history), ["invalid", "valid"], name);
});

test("a store that has no need of its declared deviations passes", () => {
  for (const history of [read(kv("2", 3, 2, 2)), range(2, 2)]) equal(verdictOf(history, DEVIATIONS).verdict, "valid");
});

test("a pass counts the declared deviations as waived", () => {
  const { status, waived } = verdictOf(read(kv("2", 3, 0, 2)), ["no-key-version", "revision-gaps"]).outcome;
  deepEqual([status, waived], ["PASS", [{ by: "declared-deviation", count: 2 }]]);
});

test("the profile kubernetes ignores only the fields of an event that kube-apiserver does not read", () => {
  const deleted = (createRevision: number, previous: ReturnType<typeof kv>): PartialHistory => {
    const history = new HistoryBuilder().put("a", "1", 2, at(0)).delete("a", 1, 3, at(10)).opened(0, 3, 0);
    return recordsOf(history.event(0, "a", null, 3, 0, 20, { createRevision, previous }));
  };
  deepEqual(byProfile(deleted(0, kv("1", 2))), ["valid", "valid"]);
  deepEqual(byProfile(deleted(2, kv("1", 2))), ["invalid", "valid"]);
  deepEqual(byProfile(deleted(0, { ...kv("1", 2), lease: "a" })), ["invalid", "valid"]);
  deepEqual(byProfile(deleted(0, kv("7", 2))), ["invalid", "invalid"]);
});

test("the profile kubernetes requires of a put event only that it tells a creation from an update", () => {
  const events = (first: number, second: number, previous: ReturnType<typeof kv> | null): PartialHistory =>
    recordsOf(
      watched()
        .event(0, "a", "1", 2, 7, 20, { createRevision: first, previous: kv("", 0, 0, 0) })
        .event(0, "a", "2", 3, 7, 21, { createRevision: second, previous }),
    );
  deepEqual(byProfile(events(2, 0, kv("1", 0, 0, 0))), ["invalid", "valid"]);
  deepEqual(byProfile(events(0, 0, kv("1", 2))), ["invalid", "invalid"]);
  deepEqual(byProfile(events(2, 3, kv("1", 2))), ["invalid", "invalid"]);
  deepEqual(byProfile(events(2, 0, kv("2", 2))), ["invalid", "invalid"]);
  deepEqual(byProfile(events(2, 0, null)), ["invalid", "invalid"]);
});

test("the profile kubernetes accepts a low count on a last page, and a list's own revision in its header", () => {
  const page = (from: number, revision: number, count: number, limit = 0): PartialHistory => {
    const history = written().put("aa", "3", 4, at(30));
    const kvs = [{ key: "a", ...kv("2", 3, 2, 2) }, ...(from === 3 || limit > 0 ? [] : [{ key: "aa", ...kv("3", 4) }])];
    const list = listed(from, { kind: "ok", revision, count, more: limit > 0, kvs });
    return { ...recordsOf(history), lists: [{ ...list, request: { ...list.request, limit } }] };
  };
  deepEqual(byProfile(page(0, 4, 2, 1)), ["valid", "valid"]);
  deepEqual(byProfile(page(0, 4, 0)), ["invalid", "valid"]);
  deepEqual(byProfile(page(0, 4, 3)), ["invalid", "invalid"]);
  deepEqual(byProfile(page(0, 4, 1, 1)), ["invalid", "invalid"]);
  deepEqual(byProfile(page(3, 3, 1)), ["invalid", "valid"]);
  deepEqual(byProfile(page(3, 2, 1)), ["invalid", "invalid"]);
});

test("under the profile kubernetes, a failed comparison may return a later state, but only one from before its end", () => {
  /** A comparison fails at revision 2, between 8 and 20 ms. */
  const failed = (history: HistoryBuilder, equals: number, shown: ReturnType<typeof kv> | null): PartialHistory => {
    const records = recordsOf(history.get("a", shown, 2, { at: [8, 20] }));
    const conditions = {
      get: { condition: { target: "mod-revision", equals, wanted: "put" } },
      delete: { condition: { target: "mod-revision", equals: 2, wanted: "delete" } },
      put: {},
    } as const;
    const operations = records.operations.map((one) => ({
      ...one,
      request: { ...one.request, ...conditions[one.request.kind] },
    }));
    return { operations };
  };
  const created = () => new HistoryBuilder().put("a", "1", 2, at(0));
  deepEqual(byProfile(failed(written(), 0, kv("2", 3, 2, 2))), ["invalid", "valid"]);
  deepEqual(byProfile(failed(created().delete("a", 1, 3, at(10)), 0, null)), ["invalid", "valid"]);
  deepEqual(byProfile(failed(written(), 0, kv("7", 3, 2, 2))), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(written(), 0, null)), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(created(), 2, kv("1", 2))), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(created().put("a", "2", 3, at(30)), 0, kv("2", 3, 2, 2))), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(created().delete("a", 1, 3, at(30)), 0, null)), ["invalid", "invalid"]);
});

test("under the profile kubernetes, a failed comparison's header may be as old as its key's last change", () => {
  const conditional = (record: OperationRecord, equals: number): OperationRecord => {
    const condition = { target: "mod-revision", equals, wanted: "put" } as const;
    return { ...record, request: { ...record.request, condition } };
  };
  /** After `a` is updated at revision 3 and `b` is created at 4, a comparison of `a` with `equals` fails. */
  const failed = (shown: ReturnType<typeof kv>, revision: number, equals = 2): PartialHistory => {
    const history = written().put("b", "3", 4, at(20)).get("a", shown, revision, at(30));
    const [create, update, other, read] = history.operations as OperationRecord[];
    return { operations: [create!, conditional(update!, 2), other!, conditional(read!, equals)] };
  };
  deepEqual(byProfile(failed(kv("2", 3, 2, 2), 4)), ["valid", "valid"]);
  deepEqual(byProfile(failed(kv("2", 3, 2, 2), 3)), ["invalid", "valid"]);
  deepEqual(byProfile(failed(kv("2", 3, 2, 2), 3, 0)), ["invalid", "valid"]);
  deepEqual(byProfile(failed(kv("2", 3, 2, 2), 2)), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(kv("7", 3, 2, 2), 3)), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(kv("2", 3, 2, 2), 3, 3)), ["invalid", "invalid"]);
  const stale = verdictOf(failed(kv("1", 2), 2, 0), [], "kubernetes");
  equal(stale.checks[0]?.findings[0]?.class, "stale read");
});

test("under the profile kubernetes, a get must match its header, from which a list of one object is watched", () => {
  const other = written().put("b", "3", 4, at(20));
  deepEqual(byProfile(recordsOf(other.get("a", kv("2", 3, 2, 2), 3, at(30)))), ["invalid", "invalid"]);
  const overlapping = (revision: number) => recordsOf(written().get("a", kv("1", 2), revision, { at: [8, 20] }));
  deepEqual(byProfile(overlapping(2)), ["valid", "valid"]);
  deepEqual(byProfile(overlapping(3)), ["invalid", "invalid"]);
});

test("under the profile kubernetes, a failed create may return either side of a change only if it raced with it", () => {
  /** A create fails between 8 and 20 ms, with `revision` in its header. */
  const failed = (
    history: HistoryBuilder,
    revision = 3,
    shown: ReturnType<typeof kv> | null = null,
  ): PartialHistory => {
    const records = recordsOf(history.get("a", shown, revision, { at: [8, 20] }));
    const condition = { target: "mod-revision", equals: 0, wanted: "put" } as const;
    const operations = records.operations.map((one) =>
      one === records.operations.at(-1) ? { ...one, request: { ...one.request, condition } } : one,
    );
    return { ...records, operations };
  };
  const created = () => new HistoryBuilder().put("a", "1", 2, { at: [0, 1] });
  const deleted = (startMs: number) => created().delete("a", 1, 3, at(startMs));
  deepEqual(byProfile(failed(deleted(10))), ["invalid", "valid"]);
  deepEqual(byProfile(failed(deleted(5))), ["invalid", "valid"]);
  deepEqual(byProfile(failed(deleted(2))), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(deleted(30))), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(deleted(5).opened(0, 3, 0).event(0, "a", null, 3, 0, 7))), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(deleted(2).put("a", "2", 4, at(12)), 4)), ["invalid", "valid"]);

  const createdAt = (startMs: number) => new HistoryBuilder().put("a", "1", 2, at(startMs));
  deepEqual(byProfile(failed(createdAt(10), 2)), ["invalid", "valid"]);
  deepEqual(byProfile(failed(createdAt(10).put("a", "2", 3, at(16)))), ["invalid", "valid"]);
  deepEqual(byProfile(failed(createdAt(2), 2)), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(createdAt(30), 2)), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(created().put("a", "2", 3, at(10)))), ["invalid", "invalid"]);

  const updated = (startMs: number) => created().put("a", "2", 3, at(startMs));
  deepEqual(byProfile(failed(updated(10), 3, kv("1", 2))), ["invalid", "valid"]);
  deepEqual(byProfile(failed(updated(10), 3, kv("7", 2))), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(updated(2), 3, kv("1", 2))), ["invalid", "invalid"]);
  const overtaken = updated(5).get("a", kv("2", 3, 2, 2), 3, { at: [6, 7] });
  deepEqual(byProfile(failed(overtaken, 3, kv("1", 2))), ["invalid", "invalid"]);
  deepEqual(byProfile(failed(new HistoryBuilder().put("b", "1", 2, at(0)), 2)), ["invalid", "invalid"]);
});

test("an earlier wrong version of the same key neither hides a harmful anomaly nor comes before it", () => {
  const versionless = () =>
    written()
      .get("a", kv("2", 3, 0, 2), 3, at(20))
      .put("a", "3", 4, at(30))
      .put("a", "4", 5, at(40));
  const lost = verdictOf(recordsOf(versionless().get("a", kv("3", 4, 0, 2), 5, at(50))), []);
  deepEqual(
    lost.checks[0]?.findings.map((finding) => finding.class),
    ["lost write", "wrong metadata"],
  );
  const history = versionless()
    .opened(0, 3, 0)
    .event(0, "a", "2", 3, 0, 21, { createRevision: 2 })
    .event(0, "a", "4", 5, 0, 50, { createRevision: 2 });
  const { headline, outcome, checks } = verdictOf(recordsOf(history), []);
  equal(headline, "Consistency violation: watch, linearizable");
  equal(outcome.reasons[0]?.subject, "check watch");
  equal(checks.find(({ check }) => check === "watch")?.findings[0]?.class, "missed event");
});

test("the terminal and the report show the traits, and a verdict without any has no such field", () => {
  const verdict = verdictOf(read(kv("2", 3, 0, 2)), ["no-key-version"], "kubernetes");
  for (const shown of [
    terminalText(checkDocument(verdict, null), { verbose: true }),
    checksSection(verdict, []).markup,
  ])
    for (const note of [/Profile kubernetes: /g, /Declared deviation no-key-version: /g])
      equal(shown.match(note)?.length, 1, shown);
  equal("traits" in verdictOf(read(kv("2", 3, 2, 2)), []), false);
});

test("a history's header stores the traits, and an unknown name is refused", () => {
  const headerWith = (traits: string) =>
    readHeader(JSON.parse(`{"type":"history","initialRevision":2,"traits":${traits}}`));
  deepEqual(headerWith('{"profile":"kubernetes","deviations":["revision-gaps"]}').traits, {
    profile: "kubernetes",
    deviations: ["revision-gaps"],
  });
  throws(() => headerWith('{"profile":"k8s"}'), /traits\.profile: expected etcd or kubernetes/);
  throws(() => headerWith('{"deviations":["toString"]}'), /traits\.deviations: expected a list of these names/);
});
