/** The checks outside the reference model reach the same result whole and in epochs, with a bounded state. */

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { mergeEpochs } from "../../../src/harness/checks/epochs/merge.ts";
import type { CheckKind } from "../../../src/harness/checks/kind.ts";
import type { RunEvent } from "../../../src/harness/model/events.ts";
import {
  FINAL_PHASE,
  type LeaseRecord,
  type LockRecord,
  type OperationRecord,
} from "../../../src/harness/model/history.ts";
import type { Checked, CheckResult, Verdict } from "../../../src/harness/model/verdict.ts";
import { slowTest } from "../../support/effort.ts";
import { agreed, assertFlat, inEpochs } from "./carried-state.ts";
import { toleranceOf } from "./check-one.ts";
import { leaseRecord } from "./simulated-leases.ts";

const S = 1e9;

const resultOf = ({ checks }: Verdict) => checks[0] as CheckResult;
/** The verdict with its cause, and the count of each class of finding. */
function countsOf(verdict: Verdict): string {
  const { verdict: kind, cause = kind, findings } = resultOf(verdict);
  return [cause, ...findings.map((finding) => `${finding.class} ${finding.count}`)].join(", ");
}
const leaseRun = (leases: readonly LeaseRecord[], seconds = 400) => ({
  seconds,
  leases,
  options: { checks: ["lease"] },
});
const identity = (second: number, term: number, member = "n1") =>
  ({
    type: "identity",
    member,
    clusterId: "c",
    memberId: member,
    term,
    startNs: second * S,
    endNs: second * S,
  }) as const;

test("lease: each anomaly is found once, long after the record that it contradicts", () => {
  const renewed = [leaseRecord("grant", 0, 1, 200), leaseRecord("keepalive", 50, 51, 200)];
  const found = (...later: LeaseRecord[]) => agreed(leaseRun([...renewed, ...later]), countsOf);
  equal(found(leaseRecord("keepalive", 251, 252, 0)), "valid");
  equal(found(leaseRecord("keepalive", 240, 241, 0)), "invalid, premature expiry 1");
  equal(found(leaseRecord("keepalive", 240, 241, 0), leaseRecord("revoke", 239, 280, "unknown")), "valid");
  equal(found(leaseRecord("grant", 240, 241, 200)), "invalid, duplicate grant 1");
  equal(found(leaseRecord("keepalive", 150, 151, 9), leaseRecord("keepalive", 300, 301, 9)), "invalid, wrong TTL 1");
  equal(found(leaseRecord("revoke", 60, 61, 0), leaseRecord("time-to-live", 300, 301, 5)), "invalid, revived lease 1");
});

test("lease: a grant of unknown outcome excuses only the responses that end after its start", () => {
  const revived = [
    leaseRecord("grant", 0, 1, 200),
    leaseRecord("revoke", 2, 3, 0),
    leaseRecord("keepalive", 9, 11, 200),
  ];
  const withGrantAt = (second: number) =>
    agreed(leaseRun([...revived, leaseRecord("grant", second, second + 2, "unknown")]), countsOf);
  equal(withGrantAt(10), "valid");
  equal(withGrantAt(12), "invalid, revived lease 1");
});

test("lease: a term that is seen in a later epoch makes a deviation of a violation, which counts once per lease", () => {
  const leases = [44, 144].flatMap((second) => [
    leaseRecord("grant", 0, 1, 200, `${second}`),
    leaseRecord("keepalive", 2, 3, 200, `${second}`),
    leaseRecord("time-to-live", second, second, -1, `${second}`),
  ]);
  const result = agreed({ ...leaseRun(leases), identities: [identity(0, 1), identity(48, 2, "n2")] }, resultOf);
  deepEqual(toleranceOf(result), ["valid", "stale-lease-view 2"]);
  equal(agreed({ ...leaseRun(leases), identities: [identity(0, 1)] }, countsOf), "invalid, premature expiry 2");
});

slowTest("lease: random requests get the same verdict", () => {
  const prng = new Prng(60);
  const verdicts = Array.from({ length: 60 }, () => {
    const requests = Array.from({ length: 5 }, () => {
      const second = 2 + prng.float() * 300;
      const action = prng.pick(["keepalive", "keepalive", "time-to-live", "revoke", "grant"] as const);
      const ttl = action === "revoke" ? 0 : action === "grant" ? 40 : prng.pick([40, 40, -1]);
      return leaseRecord(action, second, second + prng.float() * 20, prng.below(5) === 0 ? "unknown" : ttl);
    });
    const leases = [leaseRecord("grant", 0, 1, 40), ...requests.sort((a, b) => a.endNs - b.endNs)];
    return agreed(leaseRun(leases), (verdict) => resultOf(verdict).verdict, [80]);
  });
  equal(new Set(verdicts).size, 3);
});

slowTest("lease: ended leases are forgotten, and one that is then seen alive prevents a pass", () => {
  const leases = Array.from({ length: 3000 }, (_, i) => [
    leaseRecord("grant", i, i, 2, `${i}`),
    leaseRecord("keepalive", i + 0.1, i + 0.1, 2, `${i}`),
    leaseRecord("time-to-live", i + 3, i + 3, -1, `${i}`),
  ]).flat();
  assertFlat(leaseRun(leases, 3000), 600);
  match(agreed(leaseRun(leases, 3000), resultOf, [1500]).summary, /^3,000 leases granted, .* 3,000 leases expired/);
  const revived = leaseRun([...leases, leaseRecord("keepalive", 2000, 2000, 2, "5")], 3000);
  equal(countsOf(inEpochs(revived, 1300).verdict), "history-released");
});

function lockRecord(action: LockRecord["action"], lease: string, second: number, outcome = {}): LockRecord {
  const times = { startNs: second * S, endNs: (second + 0.01) * S };
  return {
    type: "lock",
    name: "l",
    lease,
    action,
    member: "n1",
    ...times,
    outcome: { kind: "ok", revision: 7, ...outcome },
  };
}

test("lease: Revocation is exercised only by a response after the lease's end", () => {
  const revoked = [
    leaseRecord("grant", 0, 1, 200),
    leaseRecord("keepalive", 2, 3, 200),
    leaseRecord("revoke", 4, 5, 0),
  ];
  const idle = (...later: LeaseRecord[]) => agreed(leaseRun([...revoked, ...later]), resultOf).notExercised;
  deepEqual(idle(), ["Revocation"]);
  deepEqual(idle(leaseRecord("keepalive", 150, 151, "unknown")), ["Revocation"]);
  equal(idle(leaseRecord("time-to-live", 150, 151, -1)), undefined);
});

test("lock: the result lists the rules that no epoch has exercised", () => {
  const leases = [leaseRecord("grant", 0, 0, 300, "a"), leaseRecord("grant", 0, 0, 300, "b")];
  const idle = (...locks: LockRecord[]) =>
    agreed({ seconds: 400, leases, locks, options: { checks: ["lock"] } }, resultOf).notExercised?.join();
  const line = lockRecord("line", "a", 2, { line: ["a"] });
  const first = [lockRecord("lock", "a", 1), line, lockRecord("unlock", "a", 3)];
  const second = lockRecord("lock", "b", 4);
  const lateRead = lockRecord("leader", "a", 200);
  equal(idle(...first, second), "MutualExclusion,Release,Proclaimed,Succession");
  equal(idle(...first, { ...second, startNs: 2 * S }, lateRead), "Proclaimed,Succession");
  const election = [
    { ...lockRecord("campaign", "a", 1), value: "v" },
    { ...lockRecord("proclaim", "a", 1.5, { revision: 8 }), value: "w" },
    line,
    lockRecord("leader", "a", 3, { leader: { lease: "a", value: "w", createRevision: 7, modRevision: 8 } }),
    lockRecord("resign", "a", 4),
  ];
  equal(idle(...election), "Release");
  equal(idle(...election, lateRead), undefined);
});

test("lock: a second holder is found once, epochs after the first one's grant", () => {
  const leases = [leaseRecord("grant", 0, 0, 300, "a"), leaseRecord("grant", 0, 0, 300, "b")];
  const locks = [lockRecord("lock", "a", 1), lockRecord("line", "a", 2, { line: ["a"] }), lockRecord("lock", "b", 200)];
  const run = { seconds: 400, leases, locks, options: { checks: ["lock"] } };
  equal(agreed(run, countsOf), "invalid, two lock holders 1");
  const slowUnlock = { ...lockRecord("unlock", "a", 199), endNs: 240 * S };
  equal(
    agreed({ ...run, locks: [...locks, slowUnlock] }, resultOf).summary,
    "2 locks granted: each to the first waiter.",
  );
});

slowTest(
  "lock: old attempts are released, but a stale leader is still found, and a lagging stream prevents a pass",
  () => {
    const locks = Array.from({ length: 1000 }, (_, i) => [
      { ...lockRecord("campaign", `${i}`, i, { revision: i + 2 }), value: `v${i}` },
      lockRecord("line", `${i}`, i + 0.1, { line: [`${i}`] }),
      lockRecord("resign", `${i}`, i + 0.2),
    ]).flat();
    const run = { seconds: 1000, locks, options: { checks: ["lock"] } };
    assertFlat(run, 100);
    const leader = { lease: "5", value: "v5", createRevision: 7, modRevision: 7 };
    const observed = lockRecord("observe", "", 800, { leader });
    equal(countsOf(inEpochs({ ...run, locks: [...locks, observed] }, 100).verdict), "invalid, stale leader 1");
    equal(
      countsOf(inEpochs({ ...run, locks: [...locks, { ...observed, startNs: 0 }] }, 100).verdict),
      "history-released",
    );
  },
);

function operation(second: number, request: OperationRecord["request"], response: object): OperationRecord {
  const startNs = Math.round(second * S);
  const outcome = { kind: "ok", response: { kind: request.kind, ...response } } as OperationRecord["outcome"];
  const times = { intendedNs: startNs, startNs, endNs: startNs + 1e6 };
  return {
    type: "operation",
    id: Math.round(second * 100),
    client: 0,
    member: "n1",
    phase: "load",
    request,
    ...times,
    outcome,
  };
}
const PUT = operation(1, { kind: "put", key: "k", value: "v" }, { revision: 2 });
const observed = (check: string, second: number, members: Record<string, string>): RunEvent => ({
  atNs: second * S,
  kind: "observed",
  check,
  members,
  text: "",
});
const runOf = (check: string, events: readonly RunEvent[], ...later: OperationRecord[]) => ({
  seconds: 300,
  operations: [PUT, ...later],
  events,
  options: { checks: [check] },
});

test("identity: a term that falls epochs later is found once, unless the member restarted", () => {
  const identities = [identity(1, 3), identity(150, 2)];
  equal(agreed({ ...runOf("linearizable", []), identities }, countsOf), "invalid, term regression 1");
  const restart = { atNs: 90 * S, kind: "member-started", member: "n1", pid: 1 } as const;
  equal(agreed({ ...runOf("linearizable", [restart]), identities }, countsOf), "valid");
});

test("hashes and auth: an early violation counts once, and missing evidence is decided at the end", () => {
  const equalHashes = observed("hashes", 299, { n1: "a", n2: "a" });
  equal(agreed(runOf("hashes", [equalHashes]), resultOf).verdict, "valid");
  equal(agreed(runOf("hashes", []), resultOf).cause, "missing-data");
  equal(agreed(runOf("hashes", [observed("hashes", 9, { n1: "a", n2: "b" }), equalHashes]), resultOf).findingsTotal, 1);
  const refused = [observed("auth", 299, { n1: "refused" })];
  equal(agreed(runOf("auth", refused), resultOf).verdict, "valid");
  const outcome = { kind: "failed", reason: "etcdserver: permission denied" } as const;
  const denied = Array.from({ length: 50 }, (_, i) => ({ ...operation(2 + 5 * i, PUT.request, {}), outcome }));
  const found = agreed(runOf("auth", refused, ...denied), (verdict) => ({
    ...resultOf(verdict),
    summary: "",
    silent: verdict.silentPhases,
  }));
  deepEqual([found.findings.length, found.findingsTotal, found.silent?.[0]?.requests], [20, 50, 51]);
});

test("converged: a key of the first epoch needs a final read, and diverged members count once", () => {
  const converged = (n2: number): RunEvent[] => [
    { atNs: 200 * S, kind: "converged", converged: n2 === 2, revisions: { n1: 2, n2 } },
  ];
  const kv = { value: "v", createRevision: 2, modRevision: 2, version: 1 };
  const read = {
    ...operation(250, { kind: "get", key: "k", serializable: false }, { revision: 2, kv }),
    phase: FINAL_PHASE,
  };
  equal(agreed(runOf("converged", converged(2), read), resultOf).verdict, "valid");
  match(agreed(runOf("converged", converged(2)), resultOf).summary, /1 written key had no final read/);
  equal(agreed(runOf("converged", converged(1), read), countsOf), "invalid, diverged members 1");
});

slowTest("staleness: a member that stands still is measured exactly after its revisions were released", () => {
  const operations = Array.from({ length: 6000 }, (_, i) =>
    i % 100 === 50
      ? operation(i / 10, { kind: "get", key: `k${i % 7}`, serializable: true }, { revision: 1, kv: null })
      : operation(i / 10, { kind: "put", key: `k${i % 5}`, value: `${i}` }, { revision: i + 2 - Math.round(i / 100) }),
  );
  const run = {
    seconds: 600,
    operations,
    options: { windows: [{ name: "before", startNs: 0, endNs: 600 * S } as const] },
  };
  const [row] = agreed(run, ({ staleness }) => staleness, [130]);
  ok(row?.stale === 60 && row.worstNs > 590 * S);
  assertFlat(run, 130);
});

slowTest("staleness: ranges of a member that stands still are measured exactly, and apart from its gets", () => {
  const get = { kind: "get", key: "k5", serializable: true } as const;
  const operations = Array.from({ length: 6000 }, (_, i) => {
    const range = { from: `k${i % 7}`, to: "l", count: 0, digest: 0 };
    if (i % 100 === 50) return operation(i / 10, { ...get, form: "range" }, { revision: 1, kv: null, range });
    if (i % 100 === 51) return operation(i / 10, get, { revision: 1, kv: null });
    const revision = i + 2 - 2 * Math.round(i / 100);
    return operation(i / 10, { kind: "put", key: `k${i % 5}`, value: `${i}` }, { revision });
  });
  const windows = [{ name: "before", startNs: 0, endNs: 600 * S } as const];
  const run = { seconds: 600, operations, options: { windows } };
  const [gets, ranges] = agreed(run, ({ staleness }) => staleness, [130]);
  // Only k0 to k4 are written, and 17 of the ranges begin after them.
  deepEqual([gets.stale, gets.outdated, ranges.stale, ranges.outdated], [60, 0, 60, 43]);
  assertFlat(run, 130);
});

test("staleness: the reads between two faults end up in the window `during`", () => {
  const healedAt = (afterStartNs: number): Checked => {
    const row = { window: "after", member: "n1", reads: 1, stale: 0, worstNs: 0, worstRevisions: 0 } as const;
    const none = { checks: [], silentPhases: [], stretchStaleness: [], liveness: [] };
    return { ...none, staleness: [row], afterStartNs, hasSerializableReads: true, readsVerdict: "valid" };
  };
  const { staleness } = [10, 10, 90].map(healedAt).reduce(mergeEpochs);
  equal(staleness.map(({ window, reads }) => `${window} ${reads}`).join(), "during 2,after 1");
});

test("a check that threw in one epoch stays inconclusive", () => {
  const check: CheckKind["check"] = ({ operations }) => {
    if (operations.length > 0) throw new Error("boom");
    return { checked: 1, findings: [] };
  };
  const options = { checks: ["own"], kinds: [{ name: "own", check } as CheckKind] };
  equal(agreed({ ...runOf("own", []), options }, countsOf), "check-threw");
});

test("a doubt about released records stays, even if its check had counted nothing by then", () => {
  const elections = Array.from({ length: 300 }, (_, i) => [
    { ...lockRecord("campaign", `${i}`, i, { revision: i + 2 }), value: `v${i}` },
    lockRecord("resign", `${i}`, i + 0.2),
  ]).flat();
  const leader = { lease: "5", value: "never proclaimed", createRevision: 7, modRevision: 7 };
  const locks = [
    ...elections,
    { ...lockRecord("observe", "", 450, { leader }), startNs: 0 },
    lockRecord("lock", "a", 550),
    lockRecord("line", "a", 551, { line: ["a"] }),
  ];
  equal(countsOf(inEpochs({ seconds: 600, locks, options: { checks: ["lock"] } }, 100).verdict), "history-released");
});
