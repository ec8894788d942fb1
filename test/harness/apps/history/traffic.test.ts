/** The records that traffic events and reads of the store lead to, above all who ended a lease or removed a key. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { OWNED_MAX } from "../../../../src/harness/apps/history/ownership.ts";
import { TRAFFIC_RECORDS_MAX, TrafficRecorder } from "../../../../src/harness/apps/history/traffic.ts";
import { type TrafficRecord, whyUnobserved } from "../../../../src/harness/apps/model/traffic.ts";

const KEY = { key: "k", rangeEnd: "" };
const CREATE = { kind: "put", key: "k", lease: 1n, revision: 5, asked: true, wasAbsent: true } as const;

/** Instances a and b at 1 s. Since 0 s, a has owned the key k, with a lease of 10 s. */
function held() {
  const clock = { ns: 0 };
  const records: TrafficRecord[] = [];
  const traffic = new TrafficRecorder(() => clock.ns);
  for (const instance of ["a", "b"])
    traffic.started(instance, { hasLocks: true, add: (record) => records.push(record) });
  traffic.read("a", { kind: "leased", lease: 1n, ttlMs: 10_000 });
  traffic.read("a", CREATE);
  clock.ns = 1e9;
  const ends = () =>
    records.flatMap((record) => ("by" in record ? `${record.instance} ${record.kind} ${record.by}` : []));
  const count = (kind: string): number => records.filter((record) => record.kind === kind).length;
  return { clock, records, traffic, store: traffic.ownership, ends, count };
}

test("a confirmed revocation ends the lease and its keys, and names who sent it", () => {
  for (const [instance, by] of Object.entries({ a: "owner", b: "other" })) {
    const { traffic, ends } = held();
    traffic.read(instance, { kind: "revoking", lease: 1n });
    deepEqual(ends(), []);
    traffic.read(instance, { kind: "revoked", lease: 1n });
    deepEqual(ends(), [`a lease-ended ${by}`, `a key-removed ${by}`]);
  }
});

test("a lease that a read misses has expired only if its time was up", () => {
  const causeAt = (seconds: number, before?: (traffic: TrafficRecorder) => void): string | undefined => {
    const { clock, traffic, store, ends } = held();
    before?.(traffic);
    clock.ns = seconds * 1e9;
    store.leaseRead(1n, clock.ns, null);
    return ends()[0]?.split(" ")[2];
  };
  const revoke = (traffic: TrafficRecorder): void => traffic.read("a", { kind: "revoking", lease: 1n });
  deepEqual(
    [causeAt(9), causeAt(10), causeAt(9, revoke), causeAt(10, revoke)],
    ["unknown", "expiry", "owner", "expiry"],
  );
  equal(
    causeAt(2, ({ ownership }) => ownership.revokingByFault(1n)),
    "fault",
  );
  equal(
    causeAt(10, (traffic) => traffic.read("a", { kind: "leased", lease: 1n, ttlMs: 10_000 })),
    "unknown",
  );
  equal(
    causeAt(10, ({ ownership }) => ownership.leaseRead(1n, 1e9, 10_000)),
    "unknown",
  );
});

test("the end of a lease has its owner's last keepalive, unless the owner asked to revoke it within its TTL", () => {
  const keepaliveNs = (revokedAt?: number): number | undefined => {
    const { clock, traffic, store, records } = held();
    traffic.read("a", { kind: "renewing", lease: 1n });
    clock.ns = (revokedAt ?? 2) * 1e9;
    if (revokedAt !== undefined) traffic.read("a", { kind: "revoking", lease: 1n });
    traffic.read("b", { kind: "renewing", lease: 1n });
    clock.ns = 11e9;
    store.leaseRead(1n, clock.ns, null);
    return records.find((record) => record.kind === "lease-ended")?.keepaliveNs;
  };
  deepEqual([keepaliveNs(), keepaliveNs(5), keepaliveNs(10)], [1e9, undefined, 1e9]);
});

test("a key is removed by a delete that covers it, and not by a put", () => {
  const { traffic, ends } = held();
  traffic.read("b", { ...CREATE, lease: 2n, revision: 6, asked: false, wasAbsent: false });
  traffic.read("b", { kind: "deleted", key: "a", rangeEnd: "k", revision: 7 });
  deepEqual(ends(), []);
  traffic.read("b", { kind: "deleted", key: "a", rangeEnd: "\0", revision: 8 });
  deepEqual(ends(), ["a key-removed other", "b key-removed owner"]);
});

test("a late response or read does not remove the successor's key", () => {
  const { traffic, store, ends } = held();
  traffic.read("a", { kind: "deleting", ...KEY });
  traffic.read("b", { ...CREATE, lease: 2n, revision: 7 });
  traffic.read("a", { kind: "deleted", ...KEY, revision: 6 });
  store.keyRead("k", 0.9e9, null);
  deepEqual(ends(), ["a key-removed owner"]);
});

test("a delete whose condition failed does not explain a key that was replaced", () => {
  const { traffic, store, ends } = held();
  traffic.read("a", { kind: "deleting", ...KEY });
  traffic.read("a", { kind: "delete-settled", ...KEY });
  store.keyRead("k", 1e9, 5);
  deepEqual(ends(), []);
  store.keyRead("k", 1e9, 8);
  deepEqual(ends(), ["a key-removed unknown"]);
});

test("the key of a waiting Lock is owned only once a read has found it", () => {
  const { traffic, store, records, count } = held();
  traffic.read("b", { kind: "queuing", key: "l/2", lease: 2n });
  store.keyRead("l/2", 1e9, null);
  equal(count("key-owned"), 1);
  store.keyRead("l/2", 1e9, 9);
  deepEqual(records.at(-1), { kind: "key-owned", instance: "b", key: "l/2", lease: "2", asked: true, revision: 9 });
});

test("leases are read in turn", () => {
  const { clock, traffic, store } = held();
  traffic.read("b", { kind: "leased", lease: 2n, ttlMs: 1000 });
  clock.ns = 2e9;
  deepEqual(
    [1, 1, 1].map((count) => store.due(count, 1e9).leases),
    [[1n], [2n], []],
  );
});

test("repetitions are thinned out, and traffic before an instance's start is not its own", () => {
  const { clock, traffic, count } = held();
  traffic.read("c", { kind: "answered", traffic: "read" });
  for (; clock.ns <= 2e9; clock.ns += 1e8) {
    traffic.read("b", { kind: "asked", key: "k" });
    traffic.read("b", { kind: "answered", traffic: "read" });
  }
  deepEqual([count("asked"), count("contact")], [2, 1]);
});

test("traffic beyond either limit is marked as unobserved, once", () => {
  const leasing = held();
  for (let id = 1n; id <= OWNED_MAX; id++) leasing.store.leased("a", id, 1000);
  equal(whyUnobserved(leasing.records), null);
  leasing.store.leased("a", -1n, 1000);
  match(whyUnobserved(leasing.records) ?? "", /more leases or keys/);
  const { traffic, count } = held();
  for (let index = 0; index < TRAFFIC_RECORDS_MAX + 2; index++) traffic.read("b", { kind: "watch-opened", watch: KEY });
  deepEqual([count("watch-opened"), count("unobserved")], [TRAFFIC_RECORDS_MAX, 1]);
});
