/** Tests the evidence itself: brute force on histories with known verdicts, and what the generated cases cover. */

import { deepEqual, equal, ok } from "node:assert/strict";
import { test } from "node:test";
import { WATCHER_EVENTS } from "../../../../src/harness/model/history.ts";
import { slowTest } from "../../../support/effort.ts";
import { HistoryBuilder, kv, type Where } from "../builder.ts";
import { isLegal } from "./brute-force.ts";
import { FAMILIES, UNCHANGED } from "./cases.ts";
import { ERRORS } from "./store.ts";

function at(startMs: number, endMs: number, more: { client?: number; serializable?: boolean } = {}): Where {
  return { at: [startMs, endMs], ...more };
}

function legal({ operations, watchers, watchEvents }: HistoryBuilder): boolean {
  return isLegal([...operations, ...[...watchers, ...watchEvents].sort((a, b) => a.atNs - b.atNs)]);
}

test("intervals are closed", () => {
  const readAt = (ms: number) => new HistoryBuilder().put("a", "1", 2, at(0, 5)).get("a", null, 1, at(ms, 9));
  deepEqual([legal(readAt(5)), legal(readAt(6))], [true, false]);
});

test("a write of unknown outcome takes effect once, at any time after its call, or never", () => {
  const timedOut = () => new HistoryBuilder().put("a", "1", "unknown", at(5, 6));
  ok(legal(timedOut().get("a", null, 1, at(7, 8))));
  ok(legal(timedOut().get("a", null, 1, at(7, 8)).get("a", kv("1", 2), 2, at(9, 9))));
  ok(!legal(timedOut().get("a", kv("1", 2), 2, at(3, 4))));
  ok(!legal(timedOut().get("a", kv("1", 3, 2, 2), 3, at(7, 8))));
});

test("a serializable read may be stale, but not early and not older than the session's previous one", () => {
  const local = { serializable: true, client: 1 };
  const written = () => new HistoryBuilder().put("a", "1", 2, at(2, 3));
  const readNew = () => written().get("a", kv("1", 2), 2, at(4, 5, local));
  ok(legal(readNew().get("a", null, 1, at(6, 7, { ...local, client: 2 }))));
  ok(!legal(readNew().get("a", null, 1, at(6, 7, local))));
  ok(!legal(written().get("a", kv("1", 2), 2, at(0, 1, local))));
});

test("a watch may be behind, but leaves no gap before an event or a progress notification", () => {
  const watched = () => new HistoryBuilder().opened(0, 2, 0).put("a", "1", 2, at(1, 2)).put("b", "2", 3, at(3, 4));
  const first = () => watched().event(0, "a", "1", 2, 1, 5, { createRevision: 2 });
  ok(legal(first().progress(0, 2, 6)));
  ok(!legal(first().progress(0, 3, 6)));
  ok(!legal(watched().event(0, "b", "2", 3, 1, 5, { createRevision: 3 })));
});

slowTest("generated histories are legal, and cover the API", () => {
  const cases = Array.from({ length: 1000 }, (_, seed) => ({ seed, ...FAMILIES.histories(seed) }));
  const unchanged = cases.filter(({ change }) => change === UNCHANGED);
  for (const { seed, history } of unchanged) ok(isLegal(history), `seed ${seed}`);
  const text = JSON.stringify(unchanged);
  const wanted = [
    ...Object.values(ERRORS),
    ...["condition", "prevKvs", "ignoreValue", "keysOnly", "anew", "fromNow", "look-back", "progress", "revoke"],
    ...['"more":true', '"succeeded":false', '"responses":[{"kind":"txn"', '"kind":"unknown"', '"previous":{'],
  ];
  deepEqual(
    wanted.filter((part) => !text.includes(part)),
    [],
  );
});

slowTest("generated sessions are legal, and have every record of watches and leases", () => {
  const cases = Array.from({ length: 600 }, (_, seed) => ({ seed, ...FAMILIES.sessions(seed) }));
  const verdictsOf = (name: string): boolean[] =>
    [...new Set(cases.filter(({ change }) => change === name).map(({ history }) => isLegal(history)))].sort();
  deepEqual(verdictsOf(UNCHANGED), [true]);
  for (const change of ["cancellation", "future revision"]) deepEqual(verdictsOf(change), [false, true], change);
  const text = JSON.stringify(cases.map(({ history }) => history));
  for (const part of [...WATCHER_EVENTS, "compactRevision", "grant", "keepalive", "time-to-live", "revoke"])
    ok(text.includes(`"${part}"`), part);
});

slowTest("most changes of one field are violations, but not all", () => {
  const verdicts = Array.from({ length: 300 }, (_, seed) => isLegal(FAMILIES.mutations(seed).history));
  const accepted = verdicts.filter(Boolean).length;
  equal(accepted > 0 && accepted < 60, true, `${accepted} of 300 are legal`);
});
