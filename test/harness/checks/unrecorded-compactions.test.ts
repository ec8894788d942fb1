/** What the compactions that a history does not record excuse, and what they do not. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import type { RunChecksOptions } from "../../../src/harness/checks/run-checks.ts";
import type { ListRecord } from "../../../src/harness/model/history.ts";
import { HistoryBuilder } from "./builder.ts";
import { checkSome, type PartialHistory } from "./check-one.ts";

const OWN = { traits: { profile: "etcd", deviations: ["own-compaction"] } } as const;

/**
 * A key that is written at each of `timesMs`, at the revisions 3, 4 and so on. `lateMs` after each write, its event
 * lacks prev_kv and a page of the revision before it is refused as compacted. `behind` 0 makes that the newest one.
 */
function forgetful(timesMs: readonly number[], { lateMs = 10, behind = 1 } = {}): PartialHistory {
  const history = new HistoryBuilder().put("a", "2", 2, { at: [0, 1] }).opened(0, 3, 2);
  const lists = timesMs.map((ms, i): ListRecord => {
    const [revision, startNs] = [i + 3, (ms + lateMs) * 1e6];
    history.put("a", `${revision}`, revision, { at: [ms, ms + 1] });
    history.event(0, "a", `${revision}`, revision, i + 2, ms + lateMs, { createRevision: 2, previous: null });
    const request = { from: "a", to: "b", limit: 1, revision: revision - behind, countOnly: false, stream: false };
    const outcome = { kind: "failed", reason: "etcdserver: mvcc: required revision has been compacted" } as const;
    return { type: "list", member: "n1", request, startNs, endNs: startNs + 1e6, outcome };
  });
  const { operations, watchEvents, watchers } = history;
  return { operations, watchEvents, watchers, lists };
}

function verdicts(history: PartialHistory, options: Partial<RunChecksOptions> = {}): string[] {
  return ["lists", "watch"].map((check) => checkSome([check], history, options).checks[0]?.verdict ?? "");
}

const [PASS, FAIL] = [
  ["valid", "valid"],
  ["invalid", "invalid"],
];

test("own-compaction does not excuse a store that serves no later page and no prev_kv", () => {
  const history = { ...forgetful([100, 2100, 4100]), header: OWN };
  deepEqual(verdicts(history), FAIL);
  const [finding] = checkSome(["lists"], history).checks[0]?.findings ?? [];
  equal(finding?.class, "lost history");
  match(finding.text, /history under a second old would have been compacted twice within 2/);
});

test("own-compaction excuses rare compactions to the newest revision, and frequent ones that retain a second", () => {
  deepEqual(verdicts({ ...forgetful([100, 61_000]), header: OWN }), PASS);
  deepEqual(verdicts({ ...forgetful([100, 2100, 4100], { lateMs: 1100 }), header: OWN }), PASS);
  // One compaction explains all of these.
  deepEqual(verdicts({ ...forgetful([100, 110, 120], { lateMs: 50 }), header: OWN }), PASS);
});

test("requested compactions do not count towards the store's own", () => {
  const compactions = [100, 2100].map((ms, i) => {
    const times = { startNs: (ms + 2) * 1e6, endNs: (ms + 3) * 1e6 };
    return { type: "compaction", member: "n1", revision: i + 3, ...times, outcome: { kind: "ok" } } as const;
  });
  deepEqual(verdicts({ ...forgetful([100, 2100]), compactions, header: OWN }), PASS);
});

test("no compaction removes the newest revision", () => {
  const history = forgetful([100, 100_000], { behind: 0 });
  equal(verdicts({ ...history, header: OWN })[0], "invalid");
  equal(verdicts(history, { hasUnrecordedCompactions: true })[0], "invalid");
});

test("in a shared store, the same loss of history is inconclusive", () => {
  deepEqual(verdicts(forgetful([100, 2100, 4100]), { isShared: true }), ["unknown", "unknown"]);
  deepEqual(verdicts(forgetful([100, 61_000]), { isShared: true }), PASS);
});

test("a fault excuses the loss of no revision that was written after it had healed", () => {
  const healedAt = (ms: number): string[] => {
    const events = [{ kind: "fault-healed", fault: "compact-1", atNs: ms * 1e6 }] as const;
    return verdicts({ ...forgetful([100, 200, 300]), events }, { compactingFaults: ["compact-1"] });
  };
  deepEqual([healedAt(250), healedAt(350)], [FAIL, PASS]);
  deepEqual(verdicts(forgetful([100, 200, 300]), { compactingFaults: ["never-healed"] }), PASS);
});
