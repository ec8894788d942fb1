/** The check of serializable reads, and the measurement of their staleness. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../src/base/prng.ts";
import { staleness, stalenessIn } from "../../../src/harness/checks/staleness.ts";
import type { OperationRecord } from "../../../src/harness/model/history.ts";
import fc from "../../support/fast-check.ts";
import { type Fate, HistoryBuilder, kv, type Where } from "./builder.ts";
import { type Anomaly, anomalyOf, checkOne } from "./check-one.ts";
import { simulate } from "./simulated.ts";

const MS = 1e6;

/** A history whose reads are all serializable. */
class Serializable extends HistoryBuilder {
  read(key: string, content: ReturnType<typeof kv> | null, fate: Fate, where: Where): this {
    return this.get(key, content, fate, { ...where, serializable: true });
  }
}

function expect(history: HistoryBuilder, verdict: string, finding?: Anomaly): void {
  const result = checkOne("serializable", history);
  equal(result.verdict, verdict, JSON.stringify(result, null, 1));
  if (finding !== undefined) deepEqual(anomalyOf(result.findings[0]), finding);
}

const written = (): Serializable =>
  new Serializable().put("a", "1", 2, { at: [0, 10] }).put("a", "2", 3, { at: [20, 30] });

test("a serializable read may be arbitrarily stale", () => {
  expect(written().read("a", kv("1", 2), 2, { at: [900, 910] }), "valid");
  expect(written().read("a", null, 1, { at: [900, 910] }), "valid");
});

test("a serializable read must return its key as of its own revision", () => {
  expect(written().read("a", kv("1", 2), 3, { at: [40, 50] }), "invalid", [
    "lost write",
    "revision 3 wrote a = 2 (mod revision 3, version 2)",
  ]);
  expect(written().read("a", null, 2, { at: [40, 50] }), "invalid", [
    "lost write",
    "revision 2 wrote a = 1 (mod revision 2, version 1)",
  ]);
  expect(written().read("a", kv("2", 3, 2, 2), 2, { at: [40, 50] }), "invalid", [
    "future read",
    "revision 3 is later than the revision 2 that it read",
  ]);
  expect(written().read("a", kv("x", 3, 2, 2), 3, { at: [40, 50] }), "invalid", [
    "wrong value",
    "revision 3 did not write that",
  ]);
  expect(written().read("a", kv("2", 3, 1, 2), 3, { at: [40, 50] }), "invalid", [
    "lost write",
    "its version should be 2, not 1",
  ]);
});

test("a serializable read must not return a revision whose write had not started", () => {
  const early = new Serializable().read("b", null, 2, { at: [0, 10] }).put("a", "1", 2, { at: [20, 30] });
  expect(early, "invalid", ["future revision", "revision 2 was written by a request that had not started yet"]);
  expect(written().read("b", null, 9, { at: [40, 50] }), "invalid", [
    "unexplained revision",
    "no write that had started by then can have created revisions 4 to 9",
  ]);
  const possible = written()
    .put("b", "x", "unknown", { at: [40, 50] })
    .read("c", null, 4, { at: [60, 70] });
  expect(possible, "valid");
});

test("two reads of one mod revision must agree", () => {
  const at = { at: [0, 10] } as const;
  const unknown = (): Serializable =>
    new Serializable().put("a", "0", "unknown", at).put("a", "1", "unknown", at).put("b", "2", "unknown", at);
  const same = unknown().read("a", kv("1", 3, 2, 2), 3, { at: [40, 50] });
  expect(same.read("a", kv("1", 3, 2, 2), 4, { at: [40, 50] }), "valid");
  const other = unknown().read("a", kv("1", 3, 2, 2), 3, { at: [40, 50] });
  expect(other.read("a", kv("1", 3, 3, 2), 4, { at: [40, 50] }), "invalid", [
    "wrong metadata",
    "its version should be 2, not 3",
  ]);
});

test("reads must be monotonic per client and member, but not across them", () => {
  const forward = (): Serializable =>
    written().read("a", kv("2", 3, 2, 2), 3, { at: [40, 50], client: 7, member: "n2" });
  expect(forward().read("a", kv("1", 2), 2, { at: [60, 70], client: 8, member: "n2" }), "valid");
  expect(forward().read("a", kv("1", 2), 2, { at: [60, 70], client: 7, member: "n3" }), "valid");
  expect(forward().read("a", kv("1", 2), 2, { at: [45, 70], client: 7, member: "n2" }), "valid");
  const back = forward().read("a", kv("1", 2), 2, { at: [60, 70], client: 7, member: "n2" });
  expect(back, "invalid", ["non-monotonic read", "the client had seen revision 3 from this member"]);
});

test("the check is inconclusive without serializable reads", () => {
  expect(new HistoryBuilder().put("a", "1", 2, { at: [0, 10] }).get("a", kv("1", 2), 2, { at: [20, 30] }), "unknown");
});

const SHAPE = {
  operations: 300,
  keys: 5,
  clients: 6,
  members: 3,
  watchers: 0,
  unknown: 5,
  serializable: 80,
  writes: 40,
};

test("reads of a correct store whose members lag are valid, and wrong contents are caught", async () => {
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      const prng = new Prng(seed);
      const { operations } = simulate(prng, SHAPE);
      const result = checkOne("serializable", { operations });
      deepEqual(result.findings, []);
      equal(result.verdict, "valid");
      const reads = operations.filter(
        ({ request, outcome }) =>
          request.kind === "get" &&
          request.serializable &&
          outcome.kind === "ok" &&
          outcome.response.kind === "get" &&
          outcome.response.kv !== null,
      );
      const victim = prng.pick(reads);
      const mutated = operations.map((operation) =>
        operation === victim ? withValue(operation, "phantom") : operation,
      );
      equal(checkOne("serializable", { operations: mutated }).verdict, "invalid");
    }),
    { numRuns: 60 },
  );
});

function withValue(operation: OperationRecord, value: string): OperationRecord {
  const { outcome } = operation;
  if (outcome.kind !== "ok" || outcome.response.kind !== "get" || outcome.response.kv === null) return operation;
  const response = { ...outcome.response, kv: { ...outcome.response.kv, value } };
  return { ...operation, outcome: { kind: "ok", response } };
}

const WINDOWS = [
  { name: "before", startNs: 0, endNs: 1_000 * MS },
  { name: "during", startNs: 1_000 * MS, endNs: 2_000 * MS },
] as const;

test("staleness counts from the first acknowledgement of a higher revision to the read's call", () => {
  const history = written()
    .read("a", kv("2", 3, 2, 2), 3, { at: [100, 110], member: "n1" })
    .read("a", kv("2", 3, 2, 2), 3, { at: [100, 110], member: "n2" })
    .put("a", "3", 4, { at: [1_000, 1_100] })
    .put("a", "4", 5, { at: [1_200, 1_300] })
    .read("a", kv("2", 3, 2, 2), 3, { at: [1_050, 1_060], member: "n1" })
    .read("a", kv("2", 3, 2, 2), 3, { at: [1_400, 1_410], member: "n1" })
    .read("a", kv("3", 4, 3, 2), 4, { at: [1_500, 1_510], member: "n1" })
    .read("a", kv("2", 3, 2, 2), 3, { at: [2_500, 2_510], member: "n1" });
  deepEqual(stalenessIn(staleness(history.operations), WINDOWS), [
    { window: "before", member: "n1", reads: 1, stale: 0, worstNs: 0, worstRevisions: 0, outdated: 0, worstAgeNs: 0 },
    { window: "before", member: "n2", reads: 1, stale: 0, worstNs: 0, worstRevisions: 0, outdated: 0, worstAgeNs: 0 },
    {
      window: "during",
      member: "n1",
      reads: 3,
      stale: 2,
      worstNs: 300 * MS,
      worstRevisions: 2,
      outdated: 2,
      worstAgeNs: 300 * MS,
    },
  ]);
});

/** A serializable range of [from, to) that took 1 ms. Staleness needs only its bounds and its revision. */
function listed(from: string, to: string, revision: number, atMs: number): OperationRecord {
  const request = { kind: "get", key: from, serializable: true, form: "range" } as const;
  const response = { kind: "get", revision, kv: null, range: { from, to, count: 0, digest: 0 } } as const;
  const times = { intendedNs: atMs * MS, startNs: atMs * MS, endNs: (atMs + 1) * MS };
  const outcome = { kind: "ok", response } as const;
  return { type: "operation", id: 1000, client: 0, member: "n1", phase: "load", request, ...times, outcome };
}

test("a range is outdated from the acknowledgement of the first write to any of its keys that it missed", () => {
  const { operations } = new Serializable()
    .put("c", "1", 2, { at: [0, 10] })
    .put("b", "created", 3, { at: [90, 100] })
    .delete("c", 1, 4, { at: [190, 200] })
    .put("e", "1", 5, { at: [290, 300] });
  const ageMs = (...list: Parameters<typeof listed>) => staleness([...operations, listed(...list)]).agesNs[0] / MS;
  equal(ageMs("a", "z", 2, 500), 400, "a creation");
  equal(ageMs("c", "z", 2, 500), 300, "a deletion");
  equal(ageMs("a", "z", 3, 500), 300, "a write that the range shows");
  equal(ageMs("a", "b", 2, 500), 0, "the end of a range is not part of it");
  equal(ageMs("d", "f", 2, 295), 0, "a write that was not yet acknowledged");
  equal(ageMs("a", "z", 5, 500), 0, "a current range");
});

test("gets and ranges are summarized apart", () => {
  const { operations } = written().read("b", null, 2, { at: [100, 110], member: "n1" });
  const row = { window: "before", member: "n1", reads: 1, stale: 1, worstRevisions: 1 };
  deepEqual(stalenessIn(staleness([...operations, listed("a", "c", 2, 50)]), WINDOWS), [
    { ...row, worstNs: 70 * MS, outdated: 0, worstAgeNs: 0 },
    { ...row, class: "range-serializable", worstNs: 20 * MS, outdated: 1, worstAgeNs: 20 * MS },
  ]);
});

test("the ages of ranges agree with comparing every range with every write", () => {
  for (let seed = 0; seed < 50; seed++) {
    const prng = new Prng(seed);
    const key = (): string => `k${10 + prng.below(1 + seed)}`;
    // The responses arrive out of the order of their revisions.
    const writes = Array.from({ length: 60 }, (_, i) => ({ key: key(), revision: i + 2, ms: 10 * i + prng.below(40) }));
    const history = new Serializable();
    for (const { key, revision, ms } of writes) history.put(key, "v", revision, { at: [0, ms] });
    const lists = Array.from({ length: 40 }, (_, i) => {
      const [from, to] = [key(), key()].sort();
      return [from, to, 1 + prng.below(61), 17 * i] as const;
    });
    const expected = lists.map(([from, to, revision, atMs]) => {
      const missed = writes.filter((write) => write.key >= from && write.key < to && write.revision > revision);
      return Math.max(0, ...missed.map(({ ms }) => (atMs - ms) * MS));
    });
    deepEqual([...staleness([...history.operations, ...lists.map((list) => listed(...list))]).agesNs], expected);
  }
});

test("staleness agrees with comparing every read with every response", async () => {
  await fc.assert(
    fc.property(fc.nat(), (seed) => {
      const { operations } = simulate(new Prng(seed), SHAPE);
      const windows = [{ name: "during" as const, startNs: 0, endNs: Number.MAX_SAFE_INTEGER }];
      for (const { member, reads, stale, worstNs, worstRevisions } of stalenessIn(staleness(operations), windows)) {
        const expected = { reads: 0, stale: 0, worstNs: 0, worstRevisions: 0 };
        for (const read of operations) {
          const { request, outcome, startNs } = read;
          if (request.kind !== "get" || !request.serializable || outcome.kind !== "ok" || read.member !== member)
            continue;
          expected.reads++;
          const newer = operations.flatMap(({ endNs, outcome: other }) =>
            other.kind === "ok" && endNs < startNs && other.response.revision > outcome.response.revision
              ? [{ lagNs: startNs - endNs, revisions: other.response.revision - outcome.response.revision }]
              : [],
          );
          if (newer.length > 0) expected.stale++;
          expected.worstNs = Math.max(expected.worstNs, ...newer.map(({ lagNs }) => lagNs));
          expected.worstRevisions = Math.max(expected.worstRevisions, ...newer.map(({ revisions }) => revisions));
        }
        deepEqual({ reads, stale, worstNs, worstRevisions }, expected);
      }
    }),
    { numRuns: 20 },
  );
});
