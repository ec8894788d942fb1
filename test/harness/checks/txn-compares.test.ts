/** A conditional transaction must write if and only if its comparison is true. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Condition, OperationRecord } from "../../../src/harness/model/history.ts";
import { HistoryBuilder, kv } from "./builder.ts";
import { checkOne } from "./check-one.ts";

function verdictOf(builder: HistoryBuilder, conditions: Readonly<Record<number, Condition>>): string {
  const operations = builder.operations.map((operation): OperationRecord => {
    const condition = conditions[operation.id];
    return condition === undefined ? operation : { ...operation, request: { ...operation.request, condition } };
  });
  return checkOne("linearizable", { operations }).verdict;
}

const put = (equals: number, target: Condition["target"] = "mod-revision"): Condition => ({
  target,
  equals,
  wanted: "put",
});

test("an update is valid only if its comparison matches the key's previous state", () => {
  const builder = new HistoryBuilder().put("a", "1", 2, { at: [0, 1] }).put("a", "2", 3, { at: [2, 3] });
  assert.equal(verdictOf(builder, { 0: put(0), 1: put(2) }), "valid");
  assert.equal(verdictOf(builder, { 1: put(0) }), "invalid");
  assert.equal(verdictOf(builder, { 0: put(2) }), "invalid");
  assert.equal(verdictOf(builder, { 1: put(1, "version") }), "valid");
  assert.equal(verdictOf(builder, { 1: put(2, "version") }), "invalid");
});

test("after a delete, a key's mod revision and version compare as 0", () => {
  const builder = new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 1] })
    .delete("a", 1, 3, { at: [2, 3] })
    .put("a", "2", 4, { at: [4, 5] });
  assert.equal(verdictOf(builder, { 1: { target: "mod-revision", equals: 2, wanted: "delete" }, 2: put(0) }), "valid");
  assert.equal(verdictOf(builder, { 2: put(2) }), "invalid");
  assert.equal(verdictOf(builder, { 2: put(0, "version") }), "valid");
});

test("a conditional delete that finds nothing must have compared with 0", () => {
  const builder = new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 1] })
    .delete("a", 1, 3, { at: [2, 3] })
    .delete("a", 0, 3, { at: [4, 5] });
  const removal = (equals: number, target: Condition["target"] = "mod-revision"): Condition => ({
    target,
    equals,
    wanted: "delete",
  });
  assert.equal(verdictOf(builder, { 2: removal(0) }), "valid");
  assert.equal(verdictOf(builder, { 2: removal(0, "version") }), "valid");
  assert.equal(verdictOf(builder, { 2: removal(2) }), "invalid");
  assert.equal(verdictOf(builder, { 2: removal(1, "version") }), "invalid");
});

test("a failed comparison must return a state that differs from the expected one", () => {
  const builder = new HistoryBuilder().put("a", "1", 2, { at: [0, 1] }).get("a", kv("1", 2), 2, { at: [2, 3] });
  assert.equal(verdictOf(builder, { 1: put(0) }), "valid");
  assert.equal(verdictOf(builder, { 1: put(2) }), "invalid");
  const absent = new HistoryBuilder().get("a", null, 1, { at: [0, 1] });
  assert.equal(verdictOf(absent, { 0: put(7) }), "valid");
  assert.equal(verdictOf(absent, { 0: put(0) }), "invalid");
});

test("a write of unknown outcome can satisfy a comparison, but only with a later revision", () => {
  const builder = new HistoryBuilder()
    .put("a", "1", 2, { at: [0, 1] })
    .put("a", "lost", "unknown", { at: [2, 3] })
    .put("a", "3", 4, { at: [4, 5] });
  assert.equal(verdictOf(builder, { 2: put(3) }), "valid");
  assert.equal(verdictOf(builder, { 2: put(1) }), "invalid");
  assert.equal(verdictOf(builder, { 2: put(0) }), "invalid", "the key was never deleted");
});
