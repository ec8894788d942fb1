/** Another client's deletes of a run's keys on a running cluster, and the missing keys that they do not excuse. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import type { CallRecord, LeaseRecord } from "../../../src/harness/model/history.ts";
import { HistoryBuilder, kv } from "./builder.ts";
import { checkOne, checkSome, type PartialHistory } from "./check-one.ts";

const MS = 1e6;
const header = { exclusive: false };

/** The worst result of the checks: "invalid", or the cause of the first doubt, or "valid". */
function resultOf(history: PartialHistory): string {
  const { checks } = checkSome(["linearizable", "watch"], { header, ...history });
  if (checks.some(({ verdict }) => verdict === "invalid")) return "invalid";
  return checks.find(({ cause }) => cause !== undefined)?.cause ?? "valid";
}

/** `a`, `b` and `c` are put at revisions 2 to 4, and a watcher sees revision 5 delete `keys`. */
function cleanedUp(...keys: readonly string[]): HistoryBuilder {
  const history = new HistoryBuilder().opened(0, 2, 0);
  for (const [i, key] of ["a", "b", "c"].entries())
    history.put(key, `${i}`, 2 + i, { at: [2 * i, 2 * i + 1] }).event(0, key, `${i}`, 2 + i, 1, 2 * i + 1);
  for (const key of keys) history.event(0, key, null, 5, 0, 20);
  return history;
}

test("deletes that a watcher saw make every check of the model inconclusive, even if no read notices them", () => {
  const history = cleanedUp("a", "b").get("a", null, 5, { at: [30, 31], serializable: true });
  for (const check of ["linearizable", "serializable", "watch"]) {
    const { cause, summary } = checkOne(check, { ...history, header });
    equal(cause, "other-clients", check);
    match(summary, /a watcher saw the delete of a \(revision 5\)/);
  }
  equal(resultOf(cleanedUp("a")), "other-clients");
});

test("another client's transaction may also put keys, and delete in any order", () => {
  equal(resultOf(cleanedUp("b").event(0, "theirs", "x", 5, 1, 20)), "other-clients");
  const history = cleanedUp().opened(1, 5, 10, { from: "a", to: "b", kinds: "all" }).event(1, "a", null, 5, 0, 15);
  equal(resultOf(history.event(0, "c", null, 5, 0, 20).event(0, "a", null, 5, 0, 20)), "other-clients");
});

test("the same deletes fail on a store of the run's own, even if the plan's applications share it", () => {
  equal(resultOf({ ...cleanedUp("a"), header: {} }), "invalid");
  const events = [{ atNs: 0, kind: "member-started", member: "n1", pid: 1 }] as const;
  equal(resultOf({ ...cleanedUp("a"), events }), "invalid");
});

test("the keys are still checked after the deletes", () => {
  const at = [30, 31] as const;
  equal(resultOf(cleanedUp("a").get("b", null, 5, { at })), "invalid");
  equal(resultOf(cleanedUp("a").get("a", kv("0", 2), 5, { at })), "invalid");
  const putAgain = () => cleanedUp("a").put("a", "9", 6, { at }).event(0, "a", "9", 6, 1, 31);
  equal(resultOf(putAgain().get("a", kv("9", 6), 6, { at: [40, 41] })), "other-clients");
  equal(resultOf(putAgain().get("a", null, 7, { at: [40, 41] })), "invalid");
});

test("a delete that one watcher saw and another missed is a violation", () => {
  const history = cleanedUp("a").opened(1, 5, 10).progress(1, 5, 30);
  const { findings } = checkOne("watch", { ...history, header });
  deepEqual(
    findings.map((finding) => finding.class),
    ["missed event"],
  );
});

test("the run's own delete of unknown outcome is the better explanation", () => {
  equal(resultOf(cleanedUp("a").delete("a", 0, "unknown", { at: [10, 11] })), "valid");
  equal(resultOf(cleanedUp("a", "b").delete("a", 0, "unknown", { at: [10, 11] })), "other-clients");
});

/** The records with which revision 5 puts the key "leased" on a lease of a minute. */
function leasedKey(): PartialHistory {
  const times = { client: 9, member: "n1", startNs: 7 * MS, endNs: 8 * MS };
  const outcome = { kind: "ok", ttlSeconds: 60 } as const;
  const leases = [{ type: "lease", action: "grant", lease: "1", ...times, outcome }] as LeaseRecord[];
  const request = { kind: "put", key: "leased", value: "v", lease: "1" } as const;
  const put = { kind: "ok", response: { kind: "put", revision: 5 } } as const;
  const calls = [{ type: "call", ...times, startNs: 9 * MS, endNs: 10 * MS, request, outcome: put }] as CallRecord[];
  return { leases, calls };
}

test("a key on a valid lease may be deleted only together with one that has none", () => {
  const deleting = (...keys: readonly string[]): string => {
    const history = cleanedUp().event(0, "leased", "v", 5, 1, 10, { lease: "1" });
    for (const key of keys) history.event(0, key, null, 6, 0, 20);
    return resultOf({ ...history, ...leasedKey() });
  };
  deepEqual([deleting(), deleting("leased"), deleting("a", "leased")], ["valid", "invalid", "other-clients"]);
});

test("a put of unknown outcome may have taken the key off its lease before another client deleted it", () => {
  for (const keys of [
    ["a", "leased"],
    ["leased", "a"],
  ]) {
    const history = new HistoryBuilder();
    for (const [i, key] of ["a", "b", "c"].entries()) history.put(key, `${i}`, 2 + i, { at: [2 * i, 2 * i + 1] });
    // One of the two puts has revision 6, which no watcher saw.
    for (const [i, key] of keys.entries()) history.put(key, "w", "unknown", { at: [11 + i, 14], client: 1 + i });
    history.opened(0, 7, 15).event(0, "leased", null, 7, 0, 20);
    equal(resultOf({ ...history, ...leasedKey() }), "other-clients", keys.join());
  }
});
