/** The pruning of the searches over imported histories, against brute force on random histories. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { registerProblem } from "../../../../src/harness/checks/imported/keys.ts";
import { type Problem, ProblemSearch } from "../../../../src/harness/checks/imported/problem.ts";
import type { Model } from "../../../../src/harness/checks/search/wgl.ts";
import type { ImportedOperation, RegisterAction } from "../../../../src/harness/history/import/imported.ts";
import { linearizableByTryingAll } from "../brute.ts";

const source = { file: "h", line: 1 };

function verdictOf<State, Input>(problem: Problem<State, Input>): string {
  return new ProblemSearch(problem, () => false).run(2_000_000);
}

function bruteForce<State, Input>(model: Model<State, Input>, operations: readonly ImportedOperation<Input>[]): string {
  const all = operations.map(({ action, start, end }, id) => ({ id, input: action, start, end }));
  const known = all.flatMap(({ end, ...rest }) => (end === null ? [] : [{ ...rest, end }]));
  const unknown = all.filter(({ end }) => end === null);
  return linearizableByTryingAll(model, known, unknown) ? "valid" : "invalid";
}

test("dropping unobserved writes of unknown outcome never changes a register's verdict", () => {
  const prng = new Prng(2);
  const seen = new Set<string>();
  const value = (): string => ["nil", "1", "2", "3"][prng.below(4)] as string;
  for (let run = 0; run < 2_000; run++) {
    const operations = Array.from({ length: 5 }, (): ImportedOperation<RegisterAction> => {
      const kind = (["read", "write", "cas"] as const)[prng.below(3)] ?? "read";
      const action = kind === "cas" ? { kind, expected: value(), value: value() } : { kind, value: value() };
      const start = prng.below(20);
      return { action, start, end: kind !== "read" && prng.below(2) === 0 ? null : start + prng.below(5), source };
    });
    const problem = registerProblem("", operations);
    const expected = bruteForce(problem.model, operations);
    seen.add(expected);
    assert.equal(verdictOf(problem), expected, JSON.stringify(operations));
  }
  assert.equal(seen.size, 2);
});
