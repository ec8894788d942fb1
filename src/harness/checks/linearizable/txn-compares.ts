import type { Operations } from "../../history/operations.ts";
import type { Condition } from "../../model/history.ts";
import { answered as answeredWith, content, describe, type Findings } from "../findings.ts";
import type { StoreFacts } from "../index/key-writes.ts";
import type { Rows } from "../index/rows.ts";

/**
 * Transactions that compared before they wrote: one that wrote found its key as it had to be, one that did not write found it
 * otherwise. Says only what the history proves: a key that writes of unknown outcome touched may have been anything they can have made.
 * Calls `blame` with the row of each that cannot be. `answered`: the rows to judge.
 */
export function checkConditions(
  answered: Rows,
  facts: StoreFacts,
  findings: Findings,
  blame: (row: number) => void,
): void {
  const { operations } = facts;
  for (const row of answered) {
    const condition = operations.condition(row);
    if (condition === undefined) continue;
    const text = problemOf(condition, row, facts);
    if (text === null) continue;
    blame(row);
    const operation = operations.record(row);
    findings.add(`${answeredWith(operation, operations.revision.get(row))}, ${text}`, [operation], operation.startNs);
  }
}

function problemOf(condition: Condition, row: number, facts: StoreFacts): string | null {
  const { operations } = facts;
  if (operations.isGet(row)) return problemOfRefusal(condition, row, operations);
  if (operations.changesStore(row)) return problemOfWrite(condition, row, facts);
  // A delete that found nothing: its revision is that of a read, and what it says of the key is that it was not there.
  if (condition.equals === 0) return null;
  return `though ${named(condition)} did not hold: it found ${content(keyOf(row, operations), null)}`;
}

function problemOfRefusal(condition: Condition, row: number, operations: Operations): string | null {
  const { version, modRevision } = operations;
  const held = operations.hasValue(row) ? (condition.target === "version" ? version : modRevision).get(row) : 0;
  if (held !== condition.equals) return null;
  const shown = content(keyOf(row, operations), operations.observed(row));
  return `because ${named(condition)} did not hold, but it was shown ${shown}`;
}

function problemOfWrite(condition: Condition, row: number, facts: StoreFacts): string | null {
  const { operations } = facts;
  const key = operations.key.get(row);
  const { unknownPuts, unknownDeletes } = facts.ofKey(key);
  const last = facts.lastWrite(key, operations.revision.get(row) - 1);
  const isUnsure = unknownPuts.length > 0 || unknownDeletes.length > 0;
  const before = last < 0 ? null : (facts.rows[last] as number);
  const nobody = "nobody had written it";
  if (condition.target === "version") {
    const version = last < 0 ? 0 : facts.versions[last];
    if (isUnsure || version === condition.equals) return null;
    const text = before === null ? nobody : describe(operations.record(before));
    return `though ${named(condition)} did not hold: ${text}`;
  }
  const revision = last < 0 ? 0 : (facts.revisions[last] as number);
  const held = before === null || operations.isDelete(before) ? 0 : revision;
  if (held === condition.equals) return null;
  // What came between can only have been made by somebody of unknown outcome, and later than what is known.
  if (isUnsure && (condition.equals === 0 ? unknownDeletes.length > 0 : condition.equals > revision)) return null;
  const text = before === null ? nobody : `rev ${revision} was ${describe(operations.record(before))}`;
  return `though ${named(condition)} did not hold: ${text}`;
}

function keyOf(row: number, { texts, key }: Operations): string {
  return texts.keys.text(key.get(row));
}

function named({ target, equals }: Condition): string {
  return `${target === "version" ? "version" : "mod revision"} ${equals}`;
}
