/** The pruning of the searches over imported histories, against brute force on random histories. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { registerProblem } from "../../../../src/harness/checks/imported/keys.ts";
import { type Problem, ProblemSearch } from "../../../../src/harness/checks/imported/problem.ts";
import { checkRegisters } from "../../../../src/harness/checks/imported/registers.ts";
import {
  checkVersioned,
  type VersionedState,
  versionedProblem,
} from "../../../../src/harness/checks/imported/versioned.ts";
import type { Model } from "../../../../src/harness/checks/wgl/search.ts";
import type { ImportedOperation, RegisterAction, VersionedAction } from "../../../../src/harness/history/imported.ts";
import { runs } from "../../../support/effort.ts";
import { linearizableByTryingAll } from "../brute.ts";

const BUDGET = { steps: 1e6, expired: () => false };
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

const VALUES = ["nil", "1", "2", "3"];

function randomOperations(prng: Prng): ImportedOperation<RegisterAction>[] {
  const value = (): string => VALUES[prng.below(4)] as string;
  return Array.from({ length: 5 }, (): ImportedOperation<RegisterAction> => {
    const kind = (["read", "write", "cas"] as const)[prng.below(3)] ?? "read";
    const action = kind === "cas" ? { kind, expected: value(), value: value() } : { kind, value: value() };
    const start = prng.below(20);
    return { action, start, end: kind !== "read" && prng.below(2) === 0 ? null : start + prng.below(5), source };
  });
}

test("dropping unobserved writes of unknown outcome never changes a register's verdict", () => {
  const prng = new Prng(2);
  const seen = new Set<string>();
  for (let run = 0; run < runs(2_000); run++) {
    const operations = randomOperations(prng);
    const problem = registerProblem("", operations);
    const expected = bruteForce(problem.model, operations);
    seen.add(expected);
    assert.equal(verdictOf(problem), expected, JSON.stringify(operations));
  }
  assert.equal(seen.size, 2);
});

test("a violation is said to rest on the initial value exactly if another one removes it", () => {
  const prng = new Prng(3);
  const seen = new Set<boolean>();
  for (let run = 0; run < runs(2_000); run++) {
    const operations = randomOperations(prng);
    const { results, assumption } = checkRegisters(new Map([["", operations]]), null, BUDGET);
    if (results[0]?.verdict !== "invalid") continue;
    const isCured = VALUES.some((value) => bruteForce(registerProblem("", [], value).model, operations) === "valid");
    seen.add(isCured);
    assert.equal(assumption !== null, isCured, JSON.stringify(operations));
  }
  assert.equal(seen.size, 2);
});

test("the shortcuts for versioned registers never change a verdict", () => {
  const step = (state: VersionedState, action: VersionedAction): VersionedState | undefined => {
    const next = action.kind === "read" ? state : { version: state.version + 1, value: action.value };
    const needed = action.kind === "cas" ? action.expected : action.kind === "read" ? action.value : state.value;
    return needed === state.value && (action.version ?? next.version) === next.version ? next : undefined;
  };
  const prng = new Prng(4);
  let valid = 0;
  for (let run = 0; run < runs(10_000); run++) {
    const operations = randomOperations(prng).map(({ action, ...one }) => {
      const version = one.end === null || prng.below(4) === 0 ? null : 1 + prng.below(3);
      return { ...one, action: { ...action, version } };
    });
    const problem = versionedProblem("", operations);
    const expected = bruteForce({ ...problem.model, step }, operations);
    if (expected === "valid") valid++;
    assert.equal(checkVersioned(new Map([["", operations]]), BUDGET)[0]?.verdict, expected, JSON.stringify(operations));
  }
  assert.ok(valid > runs(200) && valid < runs(9_800), `${valid}`);
});

test("a stale version is found although writes of unknown outcome can explain the versions before it in many ways", () => {
  const lost = Array.from({ length: 60 }, (_, i): ImportedOperation<VersionedAction> => {
    return { action: { kind: "write", value: `${i}`, version: null }, start: 0, end: null, source };
  });
  const known = Array.from({ length: 31 }, (_, i): ImportedOperation<VersionedAction> => {
    const action = { kind: i < 30 ? "write" : "read", value: "1", version: i < 30 ? 2 * i + 2 : 2 } as const;
    return { action, start: 2 * i + 1, end: 2 * i + 2, source };
  });
  assert.equal(checkVersioned(new Map([["", [...lost, ...known]]]), BUDGET)[0]?.verdict, "invalid");
});
