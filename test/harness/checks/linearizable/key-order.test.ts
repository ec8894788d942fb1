/** The fast path of the linearizability check accepts only keys that the full search accepts. */
import { equal } from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { WriteIndex } from "../../../../src/harness/checks/index/key-writes.ts";
import { groupedBy, rowsWhere } from "../../../../src/harness/checks/index/rows.ts";
import { CompletedOps, freeRevisions } from "../../../../src/harness/checks/linearizable/completed-ops.ts";
import { keyProblem } from "../../../../src/harness/checks/linearizable/key-model.ts";
import { keysOutOfOrder } from "../../../../src/harness/checks/linearizable/key-order.ts";
import { recordsOf } from "../../../../src/harness/checks/linearizable/key-records.ts";
import { LinearizationSearch } from "../../../../src/harness/checks/linearizable/wgl.ts";
import { Operations } from "../../../../src/harness/history/operations.ts";
import type { OperationRecord } from "../../../../src/harness/model/history.ts";
import fc, { runs } from "../../../support/fast-check.ts";
import { HistoryBuilder, kv } from "../builder.ts";
import { simulate } from "../simulated.ts";

const SHAPE = {
  operations: 60,
  keys: 2,
  clients: 5,
  members: 1,
  watchers: 0,
  unknown: 25,
  serializable: 0,
  writes: 60,
};
/**
 * Counts the revisions that unobserved writes may have taken. In a store shared with other clients there is no limit.
 */
const unlimited = (): number => Number.POSITIVE_INFINITY;

/** Corrupts about 4% of the operations by delaying them or swapping in another operation's outcome. */
function shuffled(prng: Prng, operations: readonly OperationRecord[]): OperationRecord[] {
  return operations.map((operation) => {
    const { request, startNs, endNs } = operation;
    if (prng.below(25) > 0) return operation;
    const laterNs = prng.below(6e6);
    if (prng.below(2) === 0) return { ...operation, startNs: startNs + laterNs, endNs: endNs + laterNs };
    const alike = operations.filter(
      (other) => other.request.kind === request.kind && other.request.key === request.key,
    );
    return { ...operation, outcome: prng.pick(alike).outcome };
  });
}

test("the fast path accepts only keys that the search accepts, and over a third of those", () => {
  const seen = { ordered: 0, valid: 0, invalid: 0 };
  fc.assert(
    fc.property(fc.nat(), fc.boolean(), fc.boolean(), (seed, isRight, exclusive) => {
      const prng = new Prng(seed);
      const right = simulate(prng, SHAPE).operations;
      const operations = Operations.of(isRight ? right : shuffled(prng, right));
      const index = WriteIndex.of(operations, 1);
      const answered = rowsWhere(operations.length, (row) => operations.isOk(row));
      const completed = new CompletedOps(index, answered);
      const free = exclusive ? freeRevisions(completed) : unlimited;
      const outOfOrder = keysOutOfOrder(completed, free);
      for (const rows of groupedBy(answered, (row) => operations.key.get(row))) {
        const { model, history } = keyProblem(recordsOf(rows, index), 1, free);
        const verdict = new LinearizationSearch(model, history).run(1e6);
        const isOrdered = !outOfOrder.has(operations.key.get(rows[0] as number));
        if (isOrdered) equal(verdict, "valid");
        if (isOrdered) seen.ordered++;
        if (verdict !== "unknown") seen[verdict]++;
      }
    }),
    { numRuns: 200 },
  );
  equal(seen.invalid > runs(200) / 10, true, `${seen.invalid} were invalid`);
  equal(seen.ordered > seen.valid / 3, true, `${seen.ordered} of ${seen.valid} needed no search`);
});

test("the fast path explains a key created by an unobserved put, if that put fits in time", () => {
  const isOrdered = (putMs: number, absentAt: number): boolean => {
    const history = new HistoryBuilder()
      .put("a", "1", 2, { at: [0, 10] })
      .delete("a", 1, 3, { at: [20, 30] })
      .put("a", "2", "unknown", { at: [putMs, putMs + 10] })
      .get("a", null, absentAt, { at: [60, 70] })
      .put("a", "3", 9, { at: [60, 90] })
      .get("a", kv("3", 9, 2, 6), 9, { at: [100, 110] });
    const operations = Operations.of(history.operations);
    const index = WriteIndex.of(operations, 1);
    const answered = rowsWhere(operations.length, (row) => operations.isOk(row));
    const problem = keyProblem(recordsOf(answered, index), 1, unlimited);
    const ordered = keysOutOfOrder(new CompletedOps(index, answered), unlimited).size === 0;
    equal(new LinearizationSearch(problem.model, problem.history).run(1e6), ordered ? "valid" : "invalid");
    return ordered;
  };
  equal(isOrdered(40, 5), true);
  // Illegal: a read at the put's revision found the key absent; or the put's effect was read before it started.
  equal(isOrdered(40, 6), false);
  equal(isOrdered(120, 5), false);
});
