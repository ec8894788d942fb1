/** The lease check, on hand-written histories and against a brute-force reference. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checkLease, earlyExpiries } from "../../../src/harness/checks/lease.ts";
import { MemberClocks } from "../../../src/harness/checks/member-clocks.ts";
import type { LeaseRecord } from "../../../src/harness/model/history.ts";
import fc from "../../support/fast-check.ts";
import { toleranceOf } from "./check-one.ts";
import { leaseRecord as record, leaseScene as scene, simulateLease } from "./simulated-leases.ts";

const S = 1e9;

const granted = record("grant", 0, 0.1, 4);

function verdict(...records: readonly LeaseRecord[]): string {
  return checkLease([granted, ...records], { planned: 1 }).verdict;
}

test("a lease that expires within its acknowledged TTL is a violation, and the finding names the keepalive", () => {
  const result = checkLease([granted, record("keepalive", 3, 3.2, 4), record("keepalive", 5, 5.1, 0)], { planned: 1 });
  assert.equal(result.verdict, "invalid");
  assert.equal(result.findingsTotal, 1);
  assert.match(
    result.findings[0]?.text ?? "",
    /^lease a1 was gone at 5\.100 s \(n1\), 1\.9 s early: n1 acknowledged its keepalive called at 3\.000 s with a TTL of 4 s$/,
  );
  assert.match(result.summary, /1 lease expired, 1 of them early/);
});

test("a lease may expire one TTL after the start of its last keepalive", () => {
  assert.equal(verdict(record("keepalive", 3, 3.2, 4), record("keepalive", 7, 7.001, 0)), "valid");
  assert.equal(verdict(record("keepalive", 3, 3.2, 4), record("keepalive", 6.9, 6.999, 0)), "invalid");
});

test("a keepalive of unknown outcome guarantees nothing", () => {
  assert.equal(
    verdict(record("keepalive", 1, 1, 4), record("keepalive", 4, 6, "unknown"), record("keepalive", 6, 6.1, 0)),
    "valid",
  );
  assert.equal(
    verdict(record("keepalive", 1, 1, 4), record("keepalive", 4, 4, "failed"), record("keepalive", 6, 6.1, 0)),
    "valid",
  );
});

test("a not-found response that overlaps a successful keepalive is a violation if it ends within the TTL", () => {
  // The renewal in 2..6 s with a TTL of 4 s keeps the lease alive until at least 6 s, but it was "not found" in 3..5 s.
  assert.equal(verdict(record("keepalive", 2, 6, 4), record("keepalive", 3, 5, 0)), "invalid");
  // Here the "not found" may have been produced as late as 7 s, after the lease could have expired.
  assert.equal(verdict(record("keepalive", 2, 6, 4), record("keepalive", 3, 7, 0)), "valid");
});

test("a request that starts at the instant of a grant's response may have come before the grant", () => {
  const grant = record("grant", 1, 1, 4);
  assert.equal(earlyExpiries([grant, record("keepalive", 1, 2, 0)]).length, 0);
  assert.equal(earlyExpiries([grant, record("keepalive", 1.001, 2, 0)]).length, 1);
});

test("renewing a lease after it expired is a violation", () => {
  assert.equal(verdict(record("keepalive", 8, 8.1, 0), record("keepalive", 9, 9.1, 4)), "invalid");
});

test("a time-to-live of 0 means under a second left, and -1 means expired", () => {
  assert.equal(verdict(record("keepalive", 1, 1, 4), record("time-to-live", 2, 2.1, 0)), "valid");
  assert.equal(verdict(record("keepalive", 1, 1, 4), record("time-to-live", 2, 2.1, -1)), "invalid");
});

test("the check is inconclusive without a keepalive, or with fewer leases than planned", () => {
  assert.equal(verdict(), "unknown");
  assert.equal(checkLease([granted, record("keepalive", 1, 1, 4)], { planned: 2 }).verdict, "unknown");
});

test("a correct store is never reported, however its responses overlap", async () => {
  await fc.assert(
    fc.property(scene, (scene) => {
      const records = simulateLease(scene);
      assert.deepEqual(earlyExpiries(records), []);
    }),
    { numRuns: 2000 },
  );
});

test("a store that drops a live lease is reported exactly when no renewal and expiry times explain the responses", async () => {
  await fc.assert(
    fc.property(scene, (scene) => {
      const records = simulateLease(scene, scene.dropMs);
      assert.equal(earlyExpiries(records).length > 0, !explicable(records), JSON.stringify(records));
    }),
    { numRuns: 3000 },
  );
});

/**
 * Brute-force reference: whether there is an expiry time such that every acknowledged renewal can have run out by it,
 * and every "not found" can have come after it. Only the end times of responses need to be tried.
 */
function explicable(records: readonly LeaseRecord[]): boolean {
  const ok = records.flatMap((each) => (each.outcome.kind === "ok" ? [{ ...each, ttl: each.outcome.ttlSeconds }] : []));
  const gone = ok.filter(({ action, ttl }) => (action === "time-to-live" ? ttl < 0 : ttl <= 0));
  const kept = ok.filter(({ action, ttl }) => action !== "time-to-live" && ttl > 0);
  const moments = [...gone.map(({ endNs }) => endNs), Number.POSITIVE_INFINITY];
  return moments.some(
    (lossNs) =>
      gone.every(({ endNs }) => endNs >= lossNs) &&
      kept.every(({ startNs, endNs, ttl }) => {
        const renewedNs = Math.min(endNs, Math.max(startNs, lossNs - ttl * S));
        return renewedNs >= startNs && renewedNs <= lossNs - ttl * S;
      }),
  );
}

test("a store that drops a live lease is reported whenever the client sees the loss within the TTL", async () => {
  await fc.assert(
    fc.property(scene, fc.integer({ min: 0, max: 900 }), (scene, afterMs) => {
      const responses = simulateLease({ ...scene, requests: scene.requests.map((each) => ({ ...each, ask: false })) });
      const renewed = responses.filter(({ outcome }) => outcome.kind === "ok" && outcome.ttlSeconds > 0);
      const last = renewed.at(-1) as LeaseRecord;
      // The lease is dropped right after its last renewal, and "not found" arrives within one TTL of that renewal's
      // start. Its request starts after the grant at time 0, which it could otherwise have preceded.
      const heardS = Math.max(0.002, last.startNs / S + (scene.ttlSeconds * afterMs) / 1000);
      const records = [...renewed, record("keepalive", heardS - 0.001, heardS, 0)];
      assert.equal(earlyExpiries(records).length, 1);
    }),
    { numRuns: 1000 },
  );
});

/** The terms that members reported: [member, term, second]. */
function termsOf(...seen: readonly (readonly [string, number, number])[]): MemberClocks {
  const identities = seen.map(([member, term, second]) => {
    const times = { startNs: second * S, endNs: second * S };
    return { type: "identity", member, clusterId: "c", memberId: member, term, ...times } as const;
  });
  return new MemberClocks({ identities });
}
const STABLE = termsOf(["n1", 2, 0], ["n2", 2, 0]);
/** n2 reports a new term at 1 s, and n1 never does. */
const N1_DEPOSED = termsOf(["n1", 2, 0], ["n2", 2, 0], ["n2", 3, 1]);
const viaN2 = (one: LeaseRecord): LeaseRecord => ({ ...one, member: "n2" });

function classes(clocks: MemberClocks, ...records: readonly LeaseRecord[]): (string | undefined)[] {
  return checkLease([granted, ...records], { planned: 1, clocks }).findings.map((finding) => finding.class);
}

test("a lease may disappear once a revocation may have reached the store", () => {
  const gone = record("time-to-live", 2, 2.1, -1);
  assert.deepEqual(classes(STABLE, record("revoke", 1, 1.1, 0), gone), []);
  assert.deepEqual(classes(STABLE, gone, record("revoke", 2.05, 3, "unknown")), []);
  assert.deepEqual(classes(STABLE, record("revoke", 1, 1.1, "failed"), gone), ["premature expiry"]);
  assert.deepEqual(classes(STABLE, gone, record("revoke", 2.2, 3, "unknown")), ["premature expiry"]);
  const outcome = { kind: "failed", reason: "not found: etcdserver: requested lease not found" } as const;
  assert.deepEqual(classes(STABLE, { ...record("revoke", 1, 1.1, 0), outcome }), ["premature expiry"]);
});

test("a lease stays gone after an acknowledged revocation or a not-found response", () => {
  const revoked = record("revoke", 1, 1.1, 0);
  const { findings } = checkLease([granted, revoked, viaN2(record("time-to-live", 2, 2.1, 1))], { planned: 1 });
  assert.deepEqual(
    findings[0]?.counterexample?.steps.map(({ member, request, response }) => [member, request, response]),
    [
      ["n1", "revoke a1", "revoked"],
      ["n2", "time-to-live a1", "TTL 1 s"],
    ],
  );
  assert.deepEqual(classes(STABLE, revoked, record("keepalive", 2, 2.1, 4)), ["revived lease"]);
  assert.deepEqual(classes(STABLE, record("time-to-live", 5, 5.1, -1), record("time-to-live", 6, 6.1, 0)), [
    "revived lease",
  ]);
  assert.deepEqual(classes(STABLE, revoked, record("keepalive", 1.05, 2.1, 4)), []);
  assert.deepEqual(classes(STABLE, record("revoke", 1, 1.1, "unknown"), record("keepalive", 2, 2.1, 4)), []);
});

test("a lease whose grant timed out may appear after it was not found, but only once", () => {
  const ttls = (...values: readonly number[]): LeaseRecord[] => [
    record("grant", 0, 1, "unknown", "b2"),
    ...values.map((ttl, i) => record("time-to-live", 2 + i, 2.1 + i, ttl, "b2")),
  ];
  assert.deepEqual(classes(STABLE, ...ttls(-1, 3)), []);
  assert.deepEqual(classes(STABLE, ...ttls(-1, 3, -1, 1)), ["revived lease"]);
});

test("Go etcd's stale views are excused: a deposed leader's, and a keepalive that overtakes the leader's apply", () => {
  const revoked = viaN2(record("revoke", 2, 2.1, 0));
  assert.deepEqual(classes(N1_DEPOSED, revoked, record("time-to-live", 3, 3.1, 1)), []);
  assert.deepEqual(classes(N1_DEPOSED, revoked, viaN2(record("time-to-live", 3, 3.1, 1))), ["revived lease"]);
  assert.deepEqual(classes(N1_DEPOSED, record("time-to-live", 2, 2.1, -1)), []);
  assert.deepEqual(classes(N1_DEPOSED, record("keepalive", 2, 2.1, 0)), ["premature expiry"]);
  const unseen = [viaN2(record("grant", 1.5, 1.6, 4, "b2")), record("keepalive", 2, 2.1, 0, "b2")];
  assert.deepEqual(classes(N1_DEPOSED, ...unseen), []);
  assert.deepEqual(classes(N1_DEPOSED, ...unseen.map(viaN2)), ["premature expiry"]);
  assert.deepEqual(classes(STABLE, revoked, record("keepalive", 2.2, 2.3, 4)), []);
});

test("a TTL lies within exact bounds under one leader, and may be extended by a new one", () => {
  const left = (clocks: MemberClocks, ttl: number): number =>
    classes(clocks, record("time-to-live", 1.5, 1.6, ttl)).length;
  assert.deepEqual(
    [1, 2, 4, 5].map((ttl) => left(STABLE, ttl)),
    [1, 0, 0, 1],
  );
  assert.deepEqual(
    [0, 5, 55, 9_223_372_036].map((ttl) => left(N1_DEPOSED, ttl)),
    [0, 0, 1, 0],
  );
  assert.deepEqual(classes(N1_DEPOSED, record("keepalive", 1, 1.1, 5)), ["wrong TTL"]);
});

test("waiver deviation stops at a store that is not Go etcd", () => {
  const revoked = viaN2(record("revoke", 2, 2.1, 0));
  const cases = [
    ["endless-ttl", "wrong TTL", N1_DEPOSED, [record("time-to-live", 1.5, 1.6, 9_223_372_036)]],
    ["stale-lease-view", "revived lease", N1_DEPOSED, [revoked, record("time-to-live", 3, 3.1, 1)]],
    ["stale-lease-view", "revived lease", N1_DEPOSED, [revoked, record("keepalive", 3, 3.1, 4)]],
    ["stale-lease-view", "premature expiry", N1_DEPOSED, [record("time-to-live", 2, 2.1, -1)]],
    ["keepalive-after-end", "revived lease", STABLE, [revoked, record("keepalive", 2.2, 2.3, 4)]],
  ] as const;
  for (const [deviation, anomaly, clocks, records] of cases) {
    const history = [granted, record("keepalive", 0.2, 0.3, 4), ...records];
    const twoLeases = [...history, ...history.map((entry) => ({ ...entry, lease: "b2" }))];
    for (const implementation of ["go-etcd", undefined] as const) {
      const result = checkLease(twoLeases, { planned: 2, clocks, implementation });
      assert.deepEqual(toleranceOf(result), ["valid", `${deviation} 2`]);
      assert.equal(result.tolerated?.[0]?.summary.includes("unidentified"), implementation === undefined);
    }
    const other = checkLease(twoLeases, { planned: 2, clocks, implementation: "other" });
    assert.deepEqual(toleranceOf(other), ["invalid", anomaly]);
  }
});

test("292 years left fail Go etcd too while its leader is stable", () => {
  const records = [granted, record("time-to-live", 1.5, 1.6, 9_223_372_036)];
  const result = checkLease(records, { planned: 1, clocks: STABLE, implementation: "go-etcd" });
  assert.deepEqual(toleranceOf(result), ["invalid", "wrong TTL"]);
});
