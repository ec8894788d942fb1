/** Checks that each conditional transaction took the branch that its comparison required. */
import type { Operations } from "../../history/operations.ts";
import type { Condition } from "../../model/history.ts";
import { content, describe, describeResponse, type Findings } from "../findings.ts";
import type { WriteIndex } from "../index/key-writes.ts";
import type { Rows } from "../index/rows.ts";

/**
 * A transaction that wrote must have found its comparison true, and one that did not must have found it false. Reports
 * only what the history proves: a key with writes of unknown outcome may be in any state that they can produce. Checks
 * `rows`, and calls `blame` with each offending row.
 */
export function checkConditions(rows: Rows, index: WriteIndex, findings: Findings, blame: (row: number) => void): void {
  const { operations } = index;
  for (const row of rows) {
    const condition = operations.condition(row);
    if (condition === undefined) continue;
    const text = problemOf(condition, row, index);
    if (text === null) continue;
    blame(row);
    const operation = operations.record(row);
    findings.add(
      `${describeResponse(operation, operations.revision.get(row))}, ${text}`,
      [operation],
      operation.startNs,
    );
  }
}

function problemOf(condition: Condition, row: number, index: WriteIndex): string | null {
  const { operations } = index;
  if (operations.isGet(row)) return problemOfElseBranch(condition, row, operations);
  if (operations.changesStore(row)) return problemOfWrite(condition, row, index);
  // A delete that removed nothing is effectively a read that found the key absent.
  if (condition.equals === 0) return null;
  return `although its comparison (${comparisonText(condition)}) was false: it found ${content(keyOf(row, operations), null)}`;
}

function problemOfElseBranch(condition: Condition, row: number, operations: Operations): string | null {
  const { version, modRevision } = operations;
  const actual = operations.hasValue(row) ? (condition.target === "version" ? version : modRevision).get(row) : 0;
  if (actual !== condition.equals) return null;
  const result = content(keyOf(row, operations), operations.observed(row));
  return `after its comparison (${comparisonText(condition)}) failed, although it saw ${result}`;
}

function problemOfWrite(condition: Condition, row: number, index: WriteIndex): string | null {
  const { operations } = index;
  const key = operations.key.get(row);
  const { unknownPuts, unknownDeletes } = index.ofKey(key);
  const last = index.lastWrite(key, operations.revision.get(row) - 1);
  const isUnsure = unknownPuts.length > 0 || unknownDeletes.length > 0;
  const before = last < 0 ? null : (index.rows[last] as number);
  const unwritten = "the key had never been written";
  if (condition.target === "version") {
    const version = last < 0 ? 0 : index.versions[last];
    if (isUnsure || version === condition.equals) return null;
    const text = before === null ? unwritten : describe(operations.record(before));
    return `although its comparison (${comparisonText(condition)}) was false: ${text}`;
  }
  const revision = last < 0 ? 0 : (index.revisions[last] as number);
  const actual = before === null || operations.isDelete(before) ? 0 : revision;
  if (actual === condition.equals) return null;
  // Only a write of unknown outcome can have changed the key since, and only at a later revision.
  if (isUnsure && (condition.equals === 0 ? unknownDeletes.length > 0 : condition.equals > revision)) return null;
  const text = before === null ? unwritten : `rev ${revision} was ${describe(operations.record(before))}`;
  return `although its comparison (${comparisonText(condition)}) was false: ${text}`;
}

function keyOf(row: number, { texts, key }: Operations): string {
  return texts.keys.text(key.get(row));
}

function comparisonText({ target, equals }: Condition): string {
  return `${target === "version" ? "version" : "mod revision"} = ${equals}`;
}
