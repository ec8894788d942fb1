/** The linearizability search, against brute force. */
import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { runPartitions } from "../../../src/harness/checks/budget.ts";
import { uncertainClasses } from "../../../src/harness/checks/imported/problem.ts";
import { type RegisterInput, registerModel } from "../../../src/harness/checks/wgl/models.ts";
import {
  type KnownOperation,
  LinearizationSearch,
  type SearchHistory,
} from "../../../src/harness/checks/wgl/search.ts";
import { runs } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";
import { linearizableByTryingAll } from "./brute.ts";

const GENEROUS = 50_000_000;

function verdictOf(history: SearchHistory<RegisterInput>): string {
  return new LinearizationSearch(registerModel, history).run(GENEROUS);
}

const value = fc.constantFrom("1", "2", "3");
const input: fc.Arbitrary<RegisterInput> = fc.oneof(
  { weight: 4, arbitrary: fc.record({ kind: fc.constant("read" as const), value: fc.option(value) }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("write" as const), value }) },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant("cas" as const), expected: value, value }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("cas-refused" as const), expected: value }) },
);
const interval = fc.tuple(fc.nat(14), fc.nat(6)).map(([start, length]) => ({ start, end: start + length }));
const history = fc
  .tuple(fc.array(fc.tuple(interval, input), { maxLength: 7 }), fc.array(fc.tuple(fc.nat(14), input), { maxLength: 4 }))
  .map(([known, unknown]) => ({
    known: known.map(([times, what], id) => ({ id, ...times, input: what })),
    unknown: unknown
      .filter(([, what]) => what.kind === "write" || what.kind === "cas")
      .map(([start, what], i) => ({ id: 100 + i, start, input: what })),
  }));

test("the search agrees with trying every order, unknown outcomes included", async () => {
  const counts = { valid: 0, invalid: 0 };
  await fc.assert(
    fc.property(history, ({ known, unknown }) => {
      const expected = linearizableByTryingAll(registerModel, known, unknown) ? "valid" : "invalid";
      counts[expected]++;
      equal(verdictOf({ known, uncertain: uncertainClasses(unknown) }), expected);
    }),
    { numRuns: 8_000 },
  );
  equal(Math.min(counts.valid, counts.invalid) > runs(8_000) / 8, true, JSON.stringify(counts));
});

test("a search run in slices reaches the same verdict as an uninterrupted one", async () => {
  await fc.assert(
    fc.property(history, fc.integer({ min: 1, max: 5 }), ({ known, unknown }, slice) => {
      const cut = { known, uncertain: uncertainClasses(unknown) };
      const search = new LinearizationSearch(registerModel, cut);
      let verdict = search.run(slice);
      for (let i = 0; i < 100_000 && verdict === "unknown"; i++) verdict = search.run(slice);
      equal(verdict, verdictOf(cut));
    }),
    { numRuns: 2_000 },
  );
});

test("the operations that returned before the counterexample are linearizable", async () => {
  await fc.assert(
    fc.property(history, ({ known, unknown }) => {
      const uncertain = uncertainClasses(unknown);
      const search = new LinearizationSearch(registerModel, { known, uncertain });
      if (search.run(GENEROUS) !== "invalid") return;
      const { operation, concurrent } = search.counterexample();
      const blocked = known.find((candidate) => candidate.id === operation) as KnownOperation<RegisterInput>;
      for (const id of concurrent) {
        const other = known.find((candidate) => candidate.id === id) as KnownOperation<RegisterInput>;
        equal(other.start <= blocked.end && other.end >= blocked.end, true);
      }
      // An operation still in flight at the counterexample may have taken effect, so treat it as unknown.
      const order = [...known].sort((a, b) => a.end - b.end || a.start - b.start || a.id - b.id);
      const before = order.slice(0, order.indexOf(blocked));
      const later = order.slice(order.indexOf(blocked)).filter(({ input }) => !registerModel.isPure(input));
      equal(linearizableByTryingAll(registerModel, before, [...unknown, ...later]), true);
    }),
    { numRuns: 2_000 },
  );
});

test("running out of steps, time or memory gives the verdict unknown", () => {
  // Twelve concurrent writes and a read of a value that was never written: every subset has to be tried.
  const known: KnownOperation<RegisterInput>[] = Array.from({ length: 12 }, (_, id) => ({
    id,
    start: 0,
    end: 100,
    input: { kind: "write", value: String(id) },
  }));
  known.push({ id: 12, start: 0, end: 100, input: { kind: "read", value: "phantom" } });
  const tight = { known, uncertain: [] };
  equal(new LinearizationSearch(registerModel, tight).run(1_000), "unknown");
  const limited = new LinearizationSearch(registerModel, tight, 100);
  equal(limited.run(GENEROUS), "unknown");
  equal(limited.run(GENEROUS), "unknown");
  deepEqual(runPartitions([new LinearizationSearch(registerModel, tight)], { steps: GENEROUS, expired: () => true }), [
    "unknown",
  ]);
  equal(verdictOf(tight), "invalid");
});

test("one hard partition does not keep the others from being decided", () => {
  const writes = (count: number): KnownOperation<RegisterInput>[] =>
    Array.from({ length: count }, (_, id) => ({ id, start: 0, end: 9, input: { kind: "write", value: String(id) } }));
  const phantom: KnownOperation<RegisterInput> = {
    id: 99,
    start: 0,
    end: 9,
    input: { kind: "read", value: "phantom" },
  };
  const hard = { known: [...writes(28), phantom], uncertain: [] };
  const easy = { known: writes(28), uncertain: [] };
  const searches = [hard, easy, easy].map((each) => new LinearizationSearch(registerModel, each));
  deepEqual(runPartitions(searches, { steps: 1_000_000, expired: () => false }), ["unknown", "valid", "valid"]);
});
