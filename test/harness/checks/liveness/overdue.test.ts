/** What a healthy cluster must do in time: expire leases, answer progress requests and hand locks over. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { checkLiveness } from "../../../../src/harness/checks/liveness/liveness.ts";
import type { LivenessHistory } from "../../../../src/harness/checks/liveness/overdue.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import type { Call, CallResult } from "../../../../src/harness/model/calls.ts";
import type { RunEvent } from "../../../../src/harness/model/events.ts";
import { formatTimestamp } from "../../../../src/harness/model/format.ts";
import type { LockRecord, OperationRecord, WatcherRecord } from "../../../../src/harness/model/history.ts";
import type { HostStall } from "../../../../src/harness/model/samples.ts";
import { leaseRecord } from "../simulated-leases.ts";

const S = 1e9;
const HEADER = {
  type: "history",
  version: 1,
  run: "r",
  members: ["n1"],
  initialRevision: 5,
  watchers: 0,
  watchEventsLost: 0,
} as const;

/** The evidence for a run with the default election timeout, so that what is due may take 7 s. */
function evidenceOf({ events = [], ...records }: Partial<LivenessHistory>, hostStalls: readonly HostStall[] = []) {
  const end = { atNs: 99 * S, kind: "converged", converged: true, revisions: {}, unserved: {} } as const;
  const [evidence] = checkLiveness(
    { header: HEADER, operations: new Operations(), ...records, events: [...events, end] },
    {
      intervals: [],
      faults: [],
      thresholds: [],
      electionTimeoutMs: 1000,
      deadlineMs: 2000,
      hasQuota: false,
      hostStalls,
    },
  );
  return evidence;
}
const kindOf = (run: Partial<LivenessHistory>, hostStalls?: readonly HostStall[]) => evidenceOf(run, hostStalls)?.kind;
const at = (second: number) => ({ member: "n1", startNs: second * S, endNs: second * S });
const fault = (from: number, to: number): RunEvent[] => [
  { atNs: from * S, kind: "fault-injected", fault: "cut", members: ["n1"], description: "" },
  { atNs: to * S, kind: "fault-healed", fault: "cut" },
];

const GRANT = leaseRecord("grant", 0, 0, 2);
const aliveAt = (second: number) => [GRANT, leaseRecord("time-to-live", second, second, 0)];

test("a lease that outlives its TTL by more than the request timeout is a liveness failure", () => {
  assert.equal(
    evidenceOf({ leases: aliveAt(10) })?.summary,
    "Liveness failure: lease a1 (TTL 2 s, not renewed) did not expire in 10.0 s with no fault or election (0.000 s to 10.000 s, limit 9.0 s)",
  );
  assert.equal(kindOf({ leases: aliveAt(8.9) }), "pass");
  assert.equal(kindOf({ leases: [GRANT, leaseRecord("time-to-live", 10, 10, -1)] }), "pass");
  assert.equal(kindOf({ leases: [GRANT, leaseRecord("keepalive", 10, 10, 2)] }), "liveness");
  assert.equal(kindOf({ leases: aliveAt(10) }, [{ startNs: 3 * S, endNs: 4 * S, resource: "cpu" }]), "inconclusive");
  assert.equal(kindOf({ leases: aliveAt(20) }, [{ startNs: 3 * S, endNs: 4 * S, resource: "cpu" }]), "liveness");
});

test("the deadline restarts with each keepalive that may have arrived, each term and each recovery", () => {
  assert.equal(kindOf({ leases: [...aliveAt(10), leaseRecord("keepalive", 0.5, 2, "unknown")] }), "pass");
  assert.equal(kindOf({ leases: [...aliveAt(10), leaseRecord("keepalive", 0.5, 2, "failed")] }), "liveness");
  const events = [2, 3].map((term, i) => ({ atNs: i * 5 * S, kind: "leader", member: "n1", term }) as const);
  const identities = [2, 3].map(
    (term, i) => ({ type: "identity", clusterId: "c", memberId: "a", term, ...at(i * 5) }) as const,
  );
  for (const [run, deadline] of [
    [{ events }, 17],
    [{ identities }, 17],
    [{ events: fault(1, 3) }, 22],
  ] as const) {
    assert.equal(kindOf({ ...run, leases: aliveAt(deadline - 0.1) }), "pass");
    assert.equal(kindOf({ ...run, leases: aliveAt(deadline + 0.1) }), "liveness");
  }
});

test("a backlog of expiries extends the deadline", () => {
  const others = Array.from({ length: 1500 }, (_, i) => leaseRecord("grant", 0, 0, 2, `b${i}`));
  assert.equal(kindOf({ leases: [...aliveAt(10), ...others] }), "pass");
});

const KV = { key: "k", value: "v", createRevision: 2, modRevision: 2, version: 1, lease: "a1" };
function get(second: number, revision: number, serializable = false): OperationRecord {
  const outcome = { kind: "ok", response: { kind: "get", revision, kv: KV } } as const;
  const request = { kind: "get", key: "k", serializable } as const;
  return { type: "operation", id: 0, client: 0, phase: "p", request, intendedNs: second * S, ...at(second), outcome };
}

test("a lease's keys show it alive in puts and current linearizable reads, but not in stale or historical ones", () => {
  const kind = (run: Partial<LivenessHistory>) => kindOf({ leases: [GRANT], ...run });
  assert.equal(kind({ operations: Operations.of([get(10, 2)]) }), "liveness");
  assert.equal(kind({ operations: Operations.of([get(10, 2, true)]) }), "pass");
  const found = { kvs: [KV], count: 1, more: false };
  const list = (revision: number) => {
    const request = { from: "a", to: "z", limit: 0, revision, countOnly: false, stream: false };
    return kind({ lists: [{ type: "list", request, ...at(10), outcome: { kind: "ok", revision: 2, ...found } }] });
  };
  assert.deepEqual([list(0), list(2)], ["liveness", "pass"]);
  const inElse = (call: Call, result: CallResult) => {
    const request = { kind: "txn", compare: [], success: [], failure: [call] } as const;
    const response = { kind: "txn", succeeded: false, responses: [result], revision: 2 } as const;
    return kind({ calls: [{ type: "call", client: 0, request, ...at(10), outcome: { kind: "ok", response } }] });
  };
  assert.equal(inElse({ kind: "put", key: "k", value: "v", lease: "a1" }, { kind: "put" }), "liveness");
  const read = (more: object) => inElse({ kind: "range", key: "k", ...more }, { kind: "range", ...found });
  assert.deepEqual([{}, { revision: 2 }, { serializable: true }].map(read), ["liveness", "pass", "pass"]);
});

function watcher(
  what: WatcherRecord["what"],
  second: number,
  revision: number,
  more: Partial<WatcherRecord> = {},
): WatcherRecord {
  return { type: "watcher", watcher: 0, member: "n1", atNs: second * S, what, revision, reason: "", ...more };
}
/** One progress request per second, from 1 s to 10 s. */
const requests = (delivered: (second: number) => number = () => 5) =>
  Array.from({ length: 10 }, (_, i) => watcher("progress-requested", i + 1, delivered(i + 1)));
const watching = (...records: readonly WatcherRecord[]) => ({ watchers: records.toSorted((a, b) => a.atNs - b.atNs) });

test("repeated progress requests on a caught-up stream must be answered", () => {
  const opened = watcher("opened", 0, 5);
  assert.match(
    evidenceOf(watching(opened, ...requests()))?.summary ?? "",
    /^Liveness failure: watcher 0 on n1 had caught up, but none of 10 progress requests was answered in 9\.0 s/,
  );
  assert.equal(kindOf(watching(opened, ...requests(), watcher("closed", 11, 5))), "liveness");
  assert.equal(kindOf(watching(opened, ...requests(), watcher("progress", 5.5, 5))), "pass");
  assert.equal(kindOf(watching(opened, ...requests().filter((_, i) => i % 9 === 0))), "pass");
  assert.equal(kindOf({ ...watching(opened, ...requests()), events: fault(5, 6) }), "pass");
  const operations = Operations.of(Array.from({ length: 10 }, (_, i) => get(i + 0.5, 101 + i)));
  assert.equal(kindOf({ ...watching(opened, ...requests((second) => 100 + second)), operations }), "liveness");
  assert.equal(kindOf({ ...watching(opened, ...requests((second) => 50 + second)), operations }), "pass");
  assert.equal(kindOf({ ...watching(opened, ...requests((second) => Math.max(5, second))), operations }), "pass");
});

test("a failure has the window that its text gives", () => {
  const { summary = "", window } = evidenceOf({ leases: aliveAt(10) }) ?? {};
  assert.ok(window && summary.includes(`(${formatTimestamp(window.startNs)} to ${formatTimestamp(window.endNs)},`));
});

test("a failure names each duty that was overdue", () => {
  const leases = aliveAt(10);
  const unanswered = watching(watcher("opened", 0, 5), ...requests());
  const dutiesOf = (records) =>
    evidenceOf(records)
      ?.outages.map(({ what }) => what)
      .sort();
  assert.deepEqual(dutiesOf({ leases }), ["lease expiry"]);
  assert.deepEqual(dutiesOf({ leases, ...unanswered }), ["lease expiry", "progress requests"]);
});

test("a stream need not answer while one of its watches starts in the future or was cancelled as compacted", () => {
  assert.equal(kindOf(watching(watcher("opened", 0, 6), ...requests())), "pass");
  const second = { watcher: 1, stream: 7 };
  const both = [watcher("opened", 0, 5, { stream: 7 }), watcher("opened", 0, 900, second), ...requests()];
  assert.equal(kindOf(watching(...both, ...requests(() => 899).map((one) => ({ ...one, watcher: 1 })))), "pass");
  assert.equal(kindOf(watching(...both, watcher("closed", 0.5, 899, second))), "liveness");
  assert.equal(kindOf(watching(...both, watcher("closed", 0.5, 899, { ...second, compactRevision: 3 }))), "pass");
});

test("the first waiter must get the lock", () => {
  const leader = { lease: "b2", value: "", createRevision: 3, modRevision: 3 };
  const waitsUntil = (second: number): LockRecord[] => [
    { type: "lock", name: "l", lease: "a1", action: "leader", ...at(20), outcome: { kind: "ok", revision: 4, leader } },
    {
      type: "lock",
      name: "l",
      lease: "b2",
      action: "lock",
      ...at(second),
      startNs: 0,
      outcome: { kind: "unknown", reason: "cancelled" },
    },
  ];
  assert.match(
    evidenceOf({ locks: waitsUntil(28) })?.summary ?? "",
    /^Liveness failure: lease b2 was first in the wait queue of l, but n1 did not answer its lock call in 8\.0 s/,
  );
  assert.equal(kindOf({ locks: waitsUntil(26) }), "pass");
  const unlock = { ...waitsUntil(40)[1], action: "unlock" };
  assert.equal(kindOf({ locks: [...waitsUntil(26), unlock] }), "pass");
  assert.equal(kindOf({ locks: waitsUntil(35), events: fault(21, 22) }), "pass");
});

test("a call must not stay blocked while its wait queue is empty", () => {
  const record = { type: "lock", name: "l", lease: "b2", outcome: { kind: "ok", revision: 4 } } as const;
  const empty = (...seconds: number[]) => seconds.map((second) => ({ ...record, action: "leader", ...at(second) }));
  const leader = { lease: "a1", value: "", createRevision: 3, modRevision: 3 };
  const held = (second: number) => ({ ...empty(second)[0], outcome: { ...record.outcome, leader } });
  const call = { ...record, action: "lock", ...at(40), startNs: 0 };
  const reads = empty(2, 4, 6, 8, 10);
  assert.match(
    evidenceOf({ locks: [...reads, call] })?.summary ?? "",
    /^Liveness failure: the wait queue of l was empty, but n1 did not answer the lock call of lease b2 in 8\.0 s/,
  );
  assert.equal(kindOf({ locks: [...reads, held(11), ...empty(12), call] }), "liveness");
  assert.equal(kindOf({ locks: [...empty(2, 4, 6, 8), call] }), "pass");
  assert.equal(kindOf({ locks: [...empty(2, 4), held(5), ...empty(6, 8, 10), call] }), "pass");
  assert.equal(kindOf({ locks: [...empty(2, 39), call] }), "pass");
  assert.equal(kindOf({ locks: [...reads, { ...call, startNs: 4 * S }] }), "pass");
  assert.equal(kindOf({ locks: [...reads, { ...call, name: "other" }] }), "pass");
  assert.equal(kindOf({ locks: [...reads, call], events: fault(5, 6) }), "pass");
  const failed = reads.map((read) => ({ ...read, outcome: { kind: "failed", reason: "not connected" } }));
  assert.equal(kindOf({ locks: [...failed, call] }), "pass");
});

test("only a granted lease is due, and neither a read, a revoked lease nor the first term extends its deadline", () => {
  assert.equal(
    kindOf({ leases: [leaseRecord("grant", 0, 0, "unknown"), ...[1, 20].map((second) => aliveAt(second)[1])] }),
    "pass",
  );
  assert.equal(kindOf({ leases: [...aliveAt(10), leaseRecord("time-to-live", 5, 5, 0)] }), "liveness");
  assert.equal(
    kindOf({ leases: aliveAt(10), events: [{ atNs: 0, kind: "leader", member: "n1", term: 2 }] }),
    "liveness",
  );
  const kindBeside = (revocation: 0 | "failed") => {
    const others = Array.from({ length: 200 }, (_, i) => [
      leaseRecord("grant", 0, 0, 2, `b${i}`),
      leaseRecord("revoke", 1, 1, revocation, `b${i}`),
    ]);
    return kindOf({ leases: [...aliveAt(9.1), ...others.flat()] });
  };
  assert.deepEqual([kindBeside(0), kindBeside("failed")], ["liveness", "pass"]);
});

test("requests that failed, and a watch that never opened, show nothing overdue", () => {
  const failed = { ...at(10), outcome: { kind: "failed", reason: "" } };
  const lists = [{ ...failed, request: { revision: 0 } }];
  const calls = [{ ...failed, request: { kind: "put", lease: "a1" } }];
  assert.equal(kindOf({ leases: [GRANT], lists, calls, ...watching(watcher("refused", 0, 5)) }), "pass");
});

test("a progress notification is due after three requests of each watch, in one healthy period", () => {
  const opened = watcher("opened", 0, 5, { stream: 7 });
  const sentAt = (seconds: readonly number[], more = {}) =>
    seconds.map((second) => watcher("progress-requested", second, 4, more));
  assert.equal(kindOf(watching(opened, watcher("progress", 0.5, 4), ...sentAt([1, 5, 10]))), "liveness");
  assert.equal(kindOf({ ...watching(opened, ...sentAt([1, 2, 3, 30, 31, 32])), events: fault(10, 11) }), "pass");
  for (const seconds of [
    [1, 10],
    [1, 2, 3],
    [8, 9, 10],
  ])
    assert.equal(
      kindOf(watching(opened, { ...opened, watcher: 1 }, ...requests(), ...sentAt(seconds, { watcher: 1 }))),
      "pass",
    );
});

test("an election suspends a deadline from three election timeouts before its leader was seen", () => {
  const kindWithLeaderAt = (second: number) => {
    const events = [0, second].map((seen, term) => ({ atNs: seen * S, kind: "leader", member: "n1", term: term + 2 }));
    return kindOf({ leases: aliveAt(10), events });
  };
  assert.deepEqual([11.9, 12.1].map(kindWithLeaderAt), ["pass", "liveness"]);
});

test("a watch without a stream id is not excused by a watch on a numbered stream", () => {
  for (const stream of [0, 1]) {
    const future = watcher("opened", 0, 900, { watcher: 1, stream });
    assert.equal(kindOf(watching(future, watcher("opened", 0, 5), ...requests())), "liveness");
  }
});

test("while a member is away, its own clients may wait, but not those of the quorum", () => {
  const header = { ...HEADER, members: ["n1", "n2", "n3"] };
  const [injected, healed] = fault(-20, 50);
  for (const run of [{ leases: aliveAt(10) }, watching(watcher("opened", 0, 5), ...requests())]) {
    const under = (consequence) => evidenceOf({ ...run, header, events: [{ ...injected, consequence }, healed] });
    assert.equal(under({ members: ["n1"] }).kind, "pass");
    assert.equal(under({ clients: ["n1"] }).kind, "pass");
    assert.equal(under({ errors: ["timeout"] }).kind, "pass");
    assert.match(under({ members: ["n2"] }).summary, /^Liveness failure: .* on the quorum that remained without n2/);
  }
});
