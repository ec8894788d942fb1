/** Turns the counterexample of a failed linearization search into a finding. */
import { assert } from "../../../base/assert.ts";
import type { OperationRecord } from "../../model/history.ts";
import { content, count, describe, describeResponse, type Findings } from "../findings.ts";
import type { KeyState } from "./key-model.ts";
import { type Completed, changesStore, type KeyRecords } from "./key-records.ts";
import type { Counterexample } from "./wgl.ts";

/** Maximum number of concurrent operations that a finding lists; those that returned first are kept. */
const CONCURRENT_MAX = 16;

/** Adds a finding that explains why the operations of one key have no linearization. */
export function explain(
  { key, completed: operations, unknownPuts }: KeyRecords,
  { operation, concurrent, states }: Counterexample<KeyState>,
  findings: Findings,
): void {
  const byId = new Map(operations.map((each) => [each.operation.id, each]));
  const blocked = byId.get(operation);
  const overlapping = concurrent.flatMap((id) => byId.get(id)?.operation ?? []);
  const unknown = unknownPuts.find((put) => put.id === operation);
  const subject = blocked?.operation ?? unknown;
  assert(subject !== undefined, "the counterexample is an operation of this key", { key, operation });
  const firstRead = firstReadOf(subject, blocked, operations);
  const before = `the operations that had completed by then left ${key} ${stateNames(states)}`;
  const also = firstRead === null ? "" : `, and ${describe(firstRead.operation)} saw ${resultOf(firstRead)}`;
  const involved = new Set([
    subject,
    ...(firstRead === null ? [] : [firstRead.operation]),
    ...overlapping.slice(0, CONCURRENT_MAX),
  ]);
  const others = overlapping.length === 0 ? "" : `; ${count(overlapping.length, "concurrent operation")} on this key`;
  findings.add(
    `${nameOf(subject, blocked)}: no linearization exists, because ${before}${also}${others}`,
    [...involved],
    subject.startNs,
  );
}

function nameOf(subject: OperationRecord, blocked: Completed | undefined): string {
  // A write of unknown outcome that a read observed: it must have taken effect before that read ended.
  if (blocked === undefined) return `${describe(subject)} had an unknown outcome but was read`;
  const { response } = blocked;
  const result = response.kind === "get" ? ` and saw ${resultOf(blocked)}` : "";
  const deleted = response.kind === "delete" ? `, ${response.deleted} deleted` : "";
  return `${describeResponse(subject, response.revision)}${result}${deleted}`;
}

/** The first read that observed a write. Its result is part of why the write cannot be linearized. */
function firstReadOf(
  write: OperationRecord,
  blocked: Completed | undefined,
  operations: readonly Completed[],
): Completed | null {
  const { request } = write;
  if (request.kind !== "put" || (blocked !== undefined && !changesStore(blocked.response))) return null;
  const shows = ({ response }: Completed): boolean =>
    response.kind === "get" &&
    response.kv?.value === request.value &&
    (blocked === undefined || response.kv.modRevision === blocked.response.revision);
  return operations.find(shows) ?? null;
}

function resultOf({ operation, response }: Completed): string {
  return content(operation.request.key, response.kind === "get" ? response.kv : null);
}

function stateNames(states: readonly KeyState[]): string {
  const names = states.map(({ top, version }) => {
    if (top === "absent") return "absent";
    return top === "put" ? `at version ${version}` : `at version ${version} by a write of unknown outcome`;
  });
  return [...new Set(names)].join(" or ");
}
