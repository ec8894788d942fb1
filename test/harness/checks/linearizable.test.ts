/** The linearizability check, on hand-written anomalies and against a brute-force model of etcd. */
import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import type { OperationRecord, OperationResponse } from "../../../src/harness/model/history.ts";
import type { CheckResult } from "../../../src/harness/model/verdict.ts";
import { runs } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";
import { HistoryBuilder, kv } from "./builder.ts";
import { type Anomaly, anomalyOf, checkOne, checkSome } from "./check-one.ts";
import { type Shape, simulate } from "./simulated.ts";
import { storeLinearizable } from "./store-model.ts";

function check(history: HistoryBuilder): CheckResult {
  return checkOne("linearizable", history);
}

function expect(history: HistoryBuilder, verdict: string, finding?: Anomaly): void {
  const result = check(history);
  equal(result.verdict, verdict, JSON.stringify(result, null, 1));
  // The brute-force reference model confirms every expected verdict.
  equal(
    storeLinearizable(history.operations),
    verdict === "valid",
    "the reference model disagrees with the expected verdict",
  );
  if (finding !== undefined) deepEqual(anomalyOf(result.findings[0]), finding);
}

const history = (): HistoryBuilder => new HistoryBuilder();

test("a write, a read of it and a read of what was never written", () => {
  const fine = history()
    .put("a", "1", 2, { at: [0, 10] })
    .get("a", kv("1", 2), 2, { at: [20, 30] });
  expect(fine.get("b", null, 2, { at: [20, 30] }), "valid");
});

test("a write in flight may or may not be visible", () => {
  const seen = history()
    .put("a", "1", 2, { at: [0, 100] })
    .get("a", kv("1", 2), 2, { at: [20, 30] });
  expect(seen.get("a", kv("1", 2), 2, { at: [40, 50] }), "valid");
  const unseen = history()
    .put("a", "1", 2, { at: [0, 100] })
    .get("a", null, 1, { at: [20, 30] });
  expect(unseen, "valid");
});

test("a write that was read once stays visible, even while it is still in flight", () => {
  const flicker = history()
    .put("a", "1", 2, { at: [0, 100] })
    .get("a", kv("1", 2), 2, { at: [20, 30] });
  expect(flicker.get("a", null, 1, { at: [40, 50] }), "invalid", [
    "stale read",
    "revision 2 was known 10 ms before the request",
  ]);
});

test("intervals are closed: a response and a request at the same instant are concurrent", () => {
  expect(
    history()
      .put("a", "1", 2, { at: [0, 10] })
      .get("a", null, 1, { at: [10, 20] }),
    "valid",
  );
});

test("a stale read's finding names both revisions and the time between them", () => {
  const stale = history()
    .put("a", "1", 2, { at: [0, 10] })
    .put("a", "2", 3, { at: [20, 1_000], client: 3, member: "n2" })
    .get("a", kv("1", 2), 2, { at: [4_100, 4_110], client: 7 });
  expect(stale, "invalid", ["stale read", "revision 3 was known 3.1 s before the request"]);
});

test("a read that returns an old value at a new revision is a violation", () => {
  const lost = history()
    .put("a", "1", 2, { at: [0, 10] })
    .put("a", "2", 3, { at: [20, 30] })
    .put("b", "3", 4, { at: [40, 50] });
  expect(lost.get("a", kv("1", 2), 4, { at: [60, 70] }), "invalid", [
    "lost write",
    "revision 3 wrote a = 2 (mod revision 3, version 2)",
  ]);
});

test("a lost write: acknowledged, then absent", () => {
  const lost = history()
    .put("a", "1", 2, { at: [0, 10] })
    .get("a", null, 2, { at: [20, 30] });
  expect(lost, "invalid", ["lost write", "revision 2 wrote a = 1 (mod revision 2, version 1)"]);
});

test("one revision given to two writes", () => {
  const twice = history()
    .put("a", "1", 2, { at: [0, 10] })
    .put("b", "2", 2, { at: [0, 10] });
  expect(twice, "invalid", ["duplicate revision", "revision 2 had been assigned already"]);
});

test("a revision gap that no write explains", () => {
  const skipped = history()
    .put("a", "1", 2, { at: [0, 10] })
    .put("a", "2", 4, { at: [20, 30] });
  expect(skipped, "invalid", ["unexplained revision", "no write that had started by then can have created revision 3"]);
});

test("a write that got a revision not above one acknowledged before its call", () => {
  const low = history()
    .put("a", "1", 3, { at: [0, 10] })
    .put("b", "2", 2, { at: [20, 30] });
  expect(low, "invalid", ["future revision", "revision 2 was written by a request that had not started yet"]);
});

test("a read of a value that was never written, whose write failed, or that has another revision", () => {
  const written = (): HistoryBuilder =>
    history()
      .put("a", "1", 2, { at: [0, 10] })
      .put("b", "1", 3, { at: [20, 30] });
  const at = { at: [40, 50] } as const;
  expect(written().get("c", kv("9", 3), 3, at), "invalid", ["wrong value", "revision 3 did not write that"]);
  const failed = history()
    .put("a", "1", "failed", { at: [0, 10] })
    .get("a", kv("1", 2), 2, at);
  expect(failed, "invalid", ["failed write applied", "that write had failed"]);
  const phantom = history()
    .put("b", "x", "unknown", { at: [0, 10] })
    .get("a", kv("1", 2), 2, at);
  expect(phantom, "invalid", ["phantom write", "no request wrote that"]);
});

test("a read of a write that had not begun", () => {
  const early = history()
    .get("a", kv("1", 2), 2, { at: [0, 10] })
    .put("a", "1", 2, { at: [20, 30] });
  expect(early, "invalid", ["future revision", "revision 2 was written by a request that had not started yet"]);
  const unknown = history()
    .get("a", kv("1", 2), 2, { at: [0, 10] })
    .put("a", "1", "unknown", { at: [20, 30] });
  expect(unknown, "invalid");
});

test("a version that was skipped or repeated", () => {
  const two = (): HistoryBuilder =>
    history()
      .put("a", "1", 2, { at: [0, 10] })
      .put("a", "2", 3, { at: [20, 30] });
  expect(two().get("a", kv("2", 3, 2, 2), 3, { at: [40, 50] }), "valid");
  expect(two().get("a", kv("2", 3, 3, 2), 3, { at: [40, 50] }), "invalid", [
    "duplicate write",
    "its version should be 2, not 3",
  ]);
  expect(two().get("a", kv("2", 3), 3, { at: [40, 50] }), "invalid");
});

test("deletes of an existing key, of an absent key, and with the wrong count", () => {
  const deleted = history()
    .put("a", "1", 2, { at: [0, 10] })
    .delete("a", 1, 3, { at: [20, 30] });
  expect(deleted.get("a", null, 3, { at: [40, 50] }).delete("a", 0, 3, { at: [60, 70] }), "valid");
  const again = history()
    .put("a", "1", 2, { at: [0, 10] })
    .delete("a", 1, 3, { at: [20, 30] });
  expect(again.put("a", "2", 4, { at: [40, 50] }).get("a", kv("2", 4), 4, { at: [60, 70] }), "valid");
  expect(
    history()
      .put("a", "1", 2, { at: [0, 10] })
      .delete("a", 0, 2, { at: [20, 30] }),
    "invalid",
  );
  expect(
    history()
      .put("b", "1", 2, { at: [0, 10] })
      .delete("a", 1, 3, { at: [20, 30] }),
    "invalid",
    ["wrong result", "deleted is 1 and should be 0, since the store had no a"],
  );
});

test("an unknown write may become visible late, but then stays visible", () => {
  const unknown = (): HistoryBuilder =>
    history()
      .put("a", "1", 2, { at: [0, 10] })
      .put("a", "2", "unknown", { at: [20, 30] });
  expect(unknown().get("a", kv("1", 2), 2, { at: [900, 910] }), "valid");
  const late = unknown().get("a", kv("1", 2), 2, { at: [900, 910] });
  expect(late.get("a", kv("2", 3, 2, 2), 3, { at: [950, 960] }), "valid");
  const unseen = unknown().get("a", kv("2", 3, 2, 2), 3, { at: [900, 910] });
  expect(unseen.get("a", kv("1", 2), 2, { at: [950, 960] }), "invalid");
  const twoRevisions = unknown()
    .get("a", kv("2", 3, 2, 2), 3, { at: [900, 910] })
    .put("b", "x", 4, { at: [920, 930] });
  expect(twoRevisions.get("a", kv("2", 5, 3, 2), 5, { at: [950, 960] }), "invalid");
});

test("an unknown write cannot have a revision that was acknowledged before its call", () => {
  const backwards = history()
    .put("b", "1", 2, { at: [0, 10] })
    .put("b", "2", 4, { at: [20, 30] })
    .put("a", "1", "unknown", { at: [40, 50] })
    .put("c", "1", "unknown", { at: [0, 5] });
  const read = backwards.get("a", kv("1", 3), 4, { at: [60, 70] });
  expect(read, "invalid", ["future read", "revision 3 existed before that write started"]);
});

test("an unobserved unknown write explains a revision and a version, but only once", () => {
  const hidden = (): HistoryBuilder =>
    history()
      .put("a", "1", 2, { at: [0, 10] })
      .put("a", "2", "unknown", { at: [20, 30] })
      .put("a", "3", 4, { at: [40, 50] });
  expect(hidden().get("a", kv("3", 4, 3, 2), 4, { at: [60, 70] }), "valid");
  expect(hidden().get("a", kv("3", 4, 4, 2), 4, { at: [60, 70] }), "invalid", [
    "duplicate write",
    "its version should be 3, not 4",
  ]);
  const crowded = history()
    .put("a", "1", 2, { at: [0, 10] })
    .put("a", "2", "unknown", { at: [20, 30] })
    .put("a", "3", 3, { at: [40, 50] });
  // There is no free revision between 2 and 3 for a hidden write, so version 3 is impossible.
  expect(crowded.get("a", kv("3", 3, 3, 2), 3, { at: [60, 70] }), "invalid");
});

test("an unknown delete explains an absence and a new creation", () => {
  const deleted = (): HistoryBuilder =>
    history()
      .put("a", "1", 2, { at: [0, 10] })
      .delete("a", 0, "unknown", { at: [20, 30] });
  expect(deleted().get("a", null, 3, { at: [40, 50] }), "valid");
  expect(deleted().get("a", kv("1", 2), 2, { at: [40, 50] }), "valid");
  expect(
    deleted()
      .put("a", "2", 4, { at: [40, 50] })
      .get("a", kv("2", 4), 4, { at: [60, 70] }),
    "valid",
  );
});

test("values that are not unique: several unknown puts share several revisions", () => {
  const same = (): HistoryBuilder =>
    history()
      .put("a", "1", "unknown", { at: [0, 10] })
      .put("a", "1", "unknown", { at: [0, 10] });
  const seen = same().get("a", kv("1", 2), 2, { at: [20, 30] });
  expect(seen.get("a", kv("1", 3, 2, 2), 3, { at: [40, 50] }), "valid");
  const thrice = same()
    .get("a", kv("1", 2), 2, { at: [20, 30] })
    .get("a", kv("1", 3, 2, 2), 3, { at: [40, 50] });
  expect(thrice.get("a", kv("1", 4, 3, 2), 4, { at: [60, 70] }), "invalid");
});

test("a create revision that only a later version reveals needs a write too", () => {
  const created = (): HistoryBuilder =>
    history()
      .put("a", "1", "unknown", { at: [0, 10] })
      .put("a", "2", 3, { at: [20, 30] });
  expect(created().get("a", kv("2", 3, 2, 2), 3, { at: [40, 50] }), "valid");
  expect(
    history()
      .put("a", "2", 3, { at: [20, 30] })
      .get("a", kv("2", 3, 2, 2), 3, { at: [40, 50] }),
    "invalid",
  );
});

test("a history without any successful operation is inconclusive", () => {
  const nothing = history()
    .get("a", null, "unknown", { at: [0, 10] })
    .put("a", "1", "failed", { at: [0, 10] });
  equal(check(nothing).verdict, "unknown");
  equal(check(history()).verdict, "unknown");
});

test("an exhausted budget is inconclusive, unless an anomaly is proven without a search", () => {
  // The first choice for revision 2 is the latest write, but the count needs the other one.
  const fine = history()
    .put("a", "1", "unknown", { at: [0, 10] })
    .delete("b", 0, "unknown", { at: [0, 10] })
    .put("z", "2", "unknown", { at: [20, 30] });
  const request = { kind: "range", key: "a", rangeEnd: "c", countOnly: true } as const;
  const count = { kind: "range", revision: 2, kvs: [], count: 1, more: false } as const;
  const times = { client: 9, member: "n1", startNs: 40e6, endNs: 50e6 };
  const calls = [{ type: "call", ...times, request, outcome: { kind: "ok", response: count } }] as const;
  equal(checkOne("lists", { ...fine, calls }).verdict, "valid");
  const undecided = checkOne("lists", { ...fine, calls }, { steps: 0 });
  equal(undecided.verdict, "unknown");
  match(undecided.summary, /1 response could not be decided/);
  const stale = fine.get("a", null, 1, { at: [60, 70] });
  equal(checkOne("linearizable", { ...stale, calls }, { steps: 0 }).verdict, "invalid");
});

test("the summary counts the harness's final reads separately", () => {
  const kept = history()
    .put("a", "1", 2, { at: [0, 10] })
    .get("a", kv("1", 2), 2, { at: [20, 30], phase: "final" });
  const scope = "1 operation on 1 key (0 writes of unknown outcome) and 1 final read";
  equal(check(kept).summary, `${scope}: linearizable.`);
  const lost = kept.get("a", null, 2, { at: [40, 50], phase: "final" });
  equal(check(lost).summary, `${scope.replace("1 final read", "2 final reads")}: 1 anomaly.`);
});

test("serializable reads are left out unless asked for", () => {
  const stale = history()
    .put("a", "1", 2, { at: [0, 10] })
    .get("a", null, 1, { at: [20, 30], serializable: true });
  equal(check(stale).verdict, "valid");
  equal(checkSome([], stale).serializableAsLinearizable, "invalid");
});

test("in a shared store revision gaps are allowed, but other anomalies are still found", () => {
  const header = { exclusive: false };
  const skipped = history().put("a", "1", 7, { at: [0, 10] });
  equal(checkOne("linearizable", { ...skipped, header }).verdict, "valid");
  equal(checkOne("linearizable", { ...skipped.get("a", null, 8, { at: [20, 30] }), header }).verdict, "invalid");
});

const SMALL: Shape = {
  operations: 6,
  keys: 2,
  clients: 4,
  members: 1,
  watchers: 0,
  unknown: 0,
  serializable: 0,
  writes: 60,
  conditional: 40,
  tickNs: 2.5e5,
};

/** Slightly alters up to two responses. Most results are not linearizable, but some are. */
function disturb(prng: Prng, operations: readonly OperationRecord[]): OperationRecord[] {
  const disturbed = [...operations];
  for (let i = prng.below(3); i > 0; i--) {
    const at = prng.below(disturbed.length);
    const operation = disturbed[at] as OperationRecord;
    if (operation.outcome.kind !== "ok") continue;
    disturbed[at] = { ...operation, outcome: { kind: "ok", response: nudge(prng, operation.outcome.response) } };
  }
  return disturbed;
}

function nudge(prng: Prng, response: OperationResponse): OperationResponse {
  const by = prng.pick([-2, -1, 1, 2]);
  const revision = response.revision + by;
  if (response.kind === "delete" && prng.below(2) === 0) return { ...response, deleted: 1 - response.deleted };
  if (response.kind !== "get" || prng.below(3) === 0) return { ...response, revision };
  const { kv: seen } = response;
  if (seen === null || prng.below(3) === 0) return { ...response, kv: seen === null ? kv("v0", 2) : null };
  const field = prng.pick(["version", "modRevision", "createRevision"] as const);
  return { ...response, kv: { ...seen, [field]: seen[field] + by } };
}

function smallHistory(seed: number, unknown: number): OperationRecord[] {
  const prng = new Prng(seed);
  const { operations } = simulate(prng, { ...SMALL, unknown, values: prng.pick([2, 100]), anew: prng.pick([0, 40]) });
  return disturb(
    prng,
    operations.filter((operation) => operation.phase !== "final"),
  ).filter((operation) => operation.outcome.kind !== "failed");
}

for (const unknown of [0, 40])
  test(`with ${unknown} % unknown outcomes the check agrees exactly with brute force`, async () => {
    const counts = { valid: 0, invalid: 0 };
    await fc.assert(
      fc.property(fc.nat(), (seed) => {
        const operations = smallHistory(seed, unknown);
        if (operations.every((operation) => operation.outcome.kind !== "ok")) return;
        const expected = storeLinearizable(operations) ? "valid" : "invalid";
        counts[expected]++;
        equal(checkOne("linearizable", { operations }).verdict, expected);
      }),
      { numRuns: 3_000 },
    );
    equal(Math.min(counts.valid, counts.invalid) > runs(3_000) / 10, true, JSON.stringify(counts));
  });

const MEDIUM: Shape = {
  operations: 400,
  keys: 8,
  clients: 8,
  members: 3,
  watchers: 0,
  unknown: 10,
  serializable: 50,
  writes: 50,
};

test("histories of a correct store are valid", async () => {
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      const { operations } = simulate(new Prng(seed), MEDIUM);
      const result = checkOne("linearizable", { operations });
      deepEqual(result.findings, []);
      equal(result.verdict, "valid");
    }),
    { numRuns: 60 },
  );
});
