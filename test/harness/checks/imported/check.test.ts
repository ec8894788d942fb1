/** The pruning of the searches over imported histories, against brute force on random histories. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../../src/base/prng.ts";
import { registerProblem } from "../../../../src/harness/checks/imported/keys.ts";
import { type Problem, ProblemSearch } from "../../../../src/harness/checks/imported/problem.ts";
import { storeProblem } from "../../../../src/harness/checks/imported/store.ts";
import { EMPTY_STORE, execute, matches, type Store } from "../../../../src/harness/checks/imported/store-model.ts";
import type { Model } from "../../../../src/harness/checks/search/wgl.ts";
import type {
  ImportedOperation,
  RegisterAction,
  StoreAction,
  StoreRequest,
  StoreResponse,
  TxnOperation,
} from "../../../../src/harness/history/import/imported.ts";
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

/** Executes a request on the last of `stores`, and reads past revisions from the earlier ones. */
function executeWithPast(stores: readonly Store[], request: StoreRequest): [Store[], StoreResponse] | null {
  const next = execute(stores.at(-1) as Store, request);
  if (next === null) return null;
  if (request.kind !== "range" || request.revision === 0 || next.response.error !== null)
    return [[...stores, next.store], next.response];
  const past = stores.find(({ revision }) => revision === request.revision) as Store;
  return [
    [...stores],
    { ...next.response, results: execute(past, { ...request, revision: 0 })?.response.results ?? [] },
  ];
}

const UNPRUNED: Model<readonly Store[], StoreAction> = {
  initial: [EMPTY_STORE],
  step(stores, { request, response }) {
    const next = executeWithPast(stores, request);
    return next !== null && (response === null || matches(request, response, next[1], true)) ? next[0] : undefined;
  },
  isPure: () => false,
  stateKey: (stores) => JSON.stringify(stores),
  inputKey: (action) => JSON.stringify(action),
};

function randomRequest(prng: Prng, revision: number, value: () => string): StoreRequest {
  const key = (): string => "ab"[prng.below(2)] as string;
  const range = {
    key: key(),
    end: prng.below(2) === 0 ? "" : "c",
    limit: prng.below(2),
    keysOnly: prng.below(5) === 0,
  };
  const part = (): TxnOperation => {
    const choice = prng.below(6);
    if (choice < 2) return choice === 0 ? { kind: "range", range } : { kind: "delete", key: key() };
    return { kind: "put", key: key(), value: value(), lease: choice === 2 ? "1" : null };
  };
  const choice = prng.below(12);
  if (choice < 4) return { kind: "range", range, revision: choice < 2 ? 0 : 1 + prng.below(revision) };
  if (choice === 4) return { kind: "compact", revision: prng.below(revision + 2) };
  if (choice < 7) return { kind: choice === 5 ? "grant" : "revoke", lease: "1" };
  const compares = choice < 9 ? [{ key: key(), target: "version", equals: prng.below(2) } as const] : [];
  return { kind: "txn", compares, success: choice === 9 ? [part(), part()] : [part()], failure: [part()] };
}

/** A legal history in which about one write in `unknownEvery` has an unknown outcome. */
function legalHistory(
  prng: Prng,
  length: number,
  unknownEvery: number,
  values: number,
): ImportedOperation<StoreAction>[] {
  let stores = [EMPTY_STORE];
  return Array.from({ length }, (_, i) => {
    const request = randomRequest(prng, stores.at(-1)?.revision ?? 1, () => `"${prng.below(values) || ""}"`);
    const next = executeWithPast(stores, request);
    const isUnknown = next === null || (request.kind !== "range" && prng.below(unknownEvery) === 0);
    if (next !== null && (!isUnknown || prng.below(2) === 0)) [stores] = next;
    const action = { request, response: isUnknown ? null : next[1] };
    return { action, start: 10 * i - prng.below(25), end: isUnknown ? null : 10 * i + prng.below(25), source };
  });
}

test("the store search agrees with brute force on legal and corrupted histories", () => {
  const prng = new Prng(1);
  const counts: Record<string, number> = {};
  for (let run = 0; run < 1_500; run++) {
    const operations = legalHistory(prng, 7, 3, 4);
    assert.equal(verdictOf(storeProblem(operations)), "valid", JSON.stringify(operations));
    // Corrupt the history: drop one operation, and move another in time.
    const [moved] = operations.splice(prng.below(7), 1) as [ImportedOperation<StoreAction>];
    const start = prng.below(70);
    operations.splice(prng.below(6), 1, { ...moved, start, end: moved.end === null ? null : start + 5 });
    const expected = bruteForce(UNPRUNED, operations);
    counts[expected] = (counts[expected] ?? 0) + 1;
    assert.equal(verdictOf(storeProblem(operations)), expected, JSON.stringify(operations));
  }
  assert.ok(Math.min(counts["valid"] ?? 0, counts["invalid"] ?? 0) > 200, JSON.stringify(counts));
});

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
