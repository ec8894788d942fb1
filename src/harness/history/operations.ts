/** Columnar in-memory storage for the key-value operations of a history. */
import { assert } from "../../base/assert.ts";
import type { DigestFields } from "../model/calls.ts";
import type {
  Condition,
  ObservedKeyValue,
  OperationOutcome,
  OperationRecord,
  OperationRequest,
  OperationResponse,
  ResponseDetails,
  UnexpectedField,
} from "../model/history.ts";
import { FORMS, type Form, type GetForm, type Operation, type PutForm } from "../model/operations.ts";
import { Columns, type IntColumn } from "./numbers.ts";
import { LeaseColumn, type Texts, TextTable, ValueTexts, withLease } from "./texts.ts";

const KINDS = ["get", "put", "delete"] as const;
const KIND_MASK = 3;
const GET = 0;
const DELETE = 2;
const SERIALIZABLE = 4;
const CONDITIONAL = 8;
const COMPARES_VERSION = 16;
const WANTS_DELETE = 32;
/**
 * In a request's flags, the bits from this position up hold its form's index in FORMS plus one, or 0 for a plain
 * request.
 */
const FORM_SHIFT = 6;

const OPEN = 0;
const FAILED = 1;
const UNKNOWN = 2;
const OK = 3;
/** Outcome of a successful get that returned a value. */
const OK_WITH_VALUE = 4;

/** The reason recorded for a request whose response came after the end of a truncated history. */
export const TRUNCATED_REASON = "the history ends before the response";

/** The string tables that decode the columns. */
export interface OperationTexts {
  readonly keys: Texts;
  readonly values: Texts;
  readonly members: Texts;
  readonly phases: Texts;
  readonly reasons: Texts;
  readonly leases: Texts;
}

export function newTexts(): OperationTexts {
  const [keys, members, phases, reasons] = [new TextTable(), new TextTable(), new TextTable(), new TextTable()];
  return { keys, values: new ValueTexts(), members, phases, reasons, leases: new TextTable() };
}

/**
 * Operations stored in columns, one row each: about 45 bytes, against 1,000 for a record object. Keys, values, members
 * and phases are interned as numbers.
 */
export class Operations {
  readonly #columns = new Columns();
  readonly texts: OperationTexts;
  readonly id: IntColumn = this.#columns.add();
  readonly client: IntColumn = this.#columns.add();
  readonly member: IntColumn = this.#columns.add();
  readonly phase: IntColumn = this.#columns.add();
  readonly key: IntColumn = this.#columns.add();
  /** The value that a put writes or that a get returned. */
  readonly value: IntColumn = this.#columns.add();
  readonly intendedNs: IntColumn = this.#columns.add();
  readonly startNs: IntColumn = this.#columns.add();
  readonly endNs: IntColumn = this.#columns.add();
  /** The header revision; set only for successful operations. */
  readonly revision: IntColumn = this.#columns.add();
  /** `createRevision`, `modRevision` and `version` are set only if `hasValue`. */
  readonly createRevision: IntColumn = this.#columns.add();
  readonly modRevision: IntColumn = this.#columns.add();
  readonly version: IntColumn = this.#columns.add();
  /** Number of keys that a successful delete removed. */
  readonly deleted: IntColumn = this.#columns.add();
  readonly #requestFlags = this.#columns.add();
  readonly #outcome = this.#columns.add();
  readonly #reason = this.#columns.add();
  readonly #compared = this.#columns.add();
  readonly #lease: LeaseColumn;
  /** The summary of a `range` response. Its bounds are key codes, and `#rangeTo` is 0 in a row without a summary. */
  readonly #rangeFrom = this.#columns.add();
  readonly #rangeTo = this.#columns.add({ sparse: true });
  readonly #rangeCount = this.#columns.add();
  readonly #rangeDigest = this.#columns.add({ sparse: true });
  readonly #rangeSums = Array.from({ length: 4 }, () => this.#columns.add({ sparse: true }));
  /** The number of keys that a `rewrite` deleted, plus one; 0 if it was not recorded. */
  readonly #replaced = this.#columns.add({ sparse: true });
  readonly #unexpected = new Map<number, readonly UnexpectedField[]>();
  #length = 0;
  #firstRow = 0;

  constructor(texts: OperationTexts = newTexts()) {
    this.texts = texts;
    this.#lease = new LeaseColumn(texts.leases, this.#columns);
  }

  static of(records: Operations | readonly OperationRecord[]): Operations {
    if (records instanceof Operations) return records;
    const operations = new Operations();
    for (const record of records) operations.add(record);
    return operations;
  }

  get length(): number {
    return this.#length;
  }

  /** @internal The first row that may be read. It is 0 except in the recorder of a run in epochs. */
  get firstRow(): number {
    return this.#firstRow;
  }

  /** @internal Frees the rows before `row`, which must have ended. The other rows keep their numbers. */
  release(row: number): void {
    if (row <= this.#firstRow) return;
    this.#firstRow = row;
    this.#columns.release(row);
    for (const released of this.#unexpected.keys()) if (released < row) this.#unexpected.delete(released);
  }

  /** The request's kind and options as a small integer, equal for requests that differ only in key and value. */
  requestFlags(row: number): number {
    return this.#requestFlags.get(row);
  }

  isGet(row: number): boolean {
    return (this.#requestFlags.get(row) & KIND_MASK) === GET;
  }

  isDelete(row: number): boolean {
    return (this.#requestFlags.get(row) & KIND_MASK) === DELETE;
  }

  isSerializable(row: number): boolean {
    return (this.#requestFlags.get(row) & SERIALIZABLE) !== 0;
  }

  /** Whether any operation is a serializable read. */
  hasSerializable(): boolean {
    for (let row = 0; row < this.#length; row++) if (this.isSerializable(row)) return true;
    return false;
  }

  /** The request's variant, such as `range` or `look-back`; null for a plain single-key get, put or delete. */
  form(row: number): Form | null {
    const position = this.#requestFlags.get(row) >> FORM_SHIFT;
    return position === 0 ? null : (FORMS[position - 1] as Form);
  }

  /** Whether the operation is a put that first deletes its key in the same transaction. */
  recreatesKey(row: number): boolean {
    return this.form(row) === "rewrite";
  }

  isConditional(row: number): boolean {
    return (this.#requestFlags.get(row) & CONDITIONAL) !== 0;
  }

  isOk(row: number): boolean {
    return this.#outcome.get(row) >= OK;
  }

  isUnknown(row: number): boolean {
    return this.#outcome.get(row) === UNKNOWN;
  }

  /** Whether the operation is a get that returned a value. */
  hasValue(row: number): boolean {
    return this.#outcome.get(row) === OK_WITH_VALUE;
  }

  /** Whether the operation is a successful get, put or delete without a condition, form, lease or details. */
  isPlainSuccess(row: number): boolean {
    const isPlain = (this.#requestFlags.get(row) & ~(KIND_MASK | SERIALIZABLE)) === 0;
    return isPlain && this.isOk(row) && this.lease(row) === "" && this.details(row) === undefined;
  }

  /** Whether the operation created a revision: a successful put, or a delete that removed a key. */
  changesStore(row: number): boolean {
    if (!this.isOk(row) || this.isGet(row)) return false;
    return !this.isDelete(row) || this.deleted.get(row) > 0;
  }

  outcome(row: number): OperationOutcome["kind"] {
    const outcome = this.#outcome.get(row);
    assert(outcome !== OPEN, "every operation has ended when the history is read");
    if (outcome >= OK) return "ok";
    return outcome === FAILED ? "failed" : "unknown";
  }

  reason(row: number): string {
    return this.texts.reasons.text(this.#reason.get(row));
  }

  condition(row: number): Condition | undefined {
    const flags = this.#requestFlags.get(row);
    if ((flags & CONDITIONAL) === 0) return undefined;
    return {
      target: (flags & COMPARES_VERSION) === 0 ? "mod-revision" : "version",
      equals: this.#compared.get(row),
      wanted: (flags & WANTS_DELETE) === 0 ? "put" : "delete",
    };
  }

  /** For a `look-back` (a transaction that puts a key and reads it at a past revision), the revision that it read. */
  lookBackRevision(row: number): number {
    return this.#compared.get(row);
  }

  setLookBackRevision(row: number, revision: number): void {
    this.#compared.set(row, revision);
  }

  /** The lease that a put attaches or that a get returned, in hex; "" for none. */
  lease(row: number): string {
    return this.#lease.get(row);
  }

  setLease(row: number, lease: string): void {
    this.#lease.set(row, lease);
  }

  /** The rarely present parts of a successful operation's response; undefined if it has none. */
  details(row: number): ResponseDetails | undefined {
    const to = this.#rangeTo.get(row);
    const replaced = this.#replaced.get(row) - 1;
    const unexpected = this.#unexpected.size === 0 ? undefined : this.#unexpected.get(row);
    if ((to === 0 && replaced === -1 && unexpected === undefined) || !this.isOk(row)) return undefined;
    const details = unexpected === undefined ? {} : { unexpected };
    if (to === 0) return replaced === -1 ? details : { ...details, replaced };
    const { keys } = this.texts;
    const [count, digest] = [this.#rangeCount.get(row), this.#rangeDigest.get(row)];
    const range = { from: keys.text(this.#rangeFrom.get(row)), to: keys.text(to), count, digest };
    const sums = this.#rangeSums.map((column) => column.get(row)) as [number, number, number, number];
    return { ...details, range: sums.some((sum) => sum !== 0) ? Object.assign(range, { sums }) : range };
  }

  /** Sets the summary of a `range` response. `from` and `to` are key codes. */
  setRange(row: number, from: number, to: number, count: number, digest: number): void {
    this.#rangeFrom.set(row, from);
    this.#rangeTo.set(row, to);
    this.#rangeCount.set(row, count);
    this.#rangeDigest.set(row, digest);
  }

  /** @internal */
  setRangeSums(row: number, sums: DigestFields): void {
    for (const [at, column] of this.#rangeSums.entries()) column.set(row, sums[at] as number);
  }

  setReplaced(row: number, keys: number): void {
    this.#replaced.set(row, keys + 1);
  }

  setUnexpected(row: number, fields: readonly UnexpectedField[]): void {
    this.#unexpected.set(row, fields);
  }

  /** Appends an operation that is still in flight, and returns its row. */
  begin(
    client: number,
    member: number,
    phase: number,
    key: number,
    intendedNs: number,
    startNs: number,
    traits: Pick<Operation, "request" | "serializable" | "form">,
  ): number {
    const row = this.#length++;
    this.id.set(row, row);
    this.client.set(row, client);
    this.member.set(row, member);
    this.phase.set(row, phase);
    this.key.set(row, key);
    this.intendedNs.set(row, intendedNs);
    this.startNs.set(row, startNs);
    const form = traits.form === null ? 0 : FORMS.indexOf(traits.form) + 1;
    const flags = (traits.serializable ? SERIALIZABLE : 0) | (form << FORM_SHIFT);
    this.#requestFlags.set(row, KINDS.indexOf(traits.request) | flags);
    this.#outcome.set(row, OPEN);
    return row;
  }

  setCondition(row: number, { target, equals, wanted }: Condition): void {
    const flags =
      CONDITIONAL | (target === "version" ? COMPARES_VERSION : 0) | (wanted === "delete" ? WANTS_DELETE : 0);
    this.#requestFlags.set(row, this.#requestFlags.get(row) | flags);
    this.#compared.set(row, equals);
  }

  /** Turns a transaction whose comparison failed into the get of its else branch. */
  failComparison(row: number): void {
    assert(this.isConditional(row), "only a conditional transaction can fail its comparison");
    this.#requestFlags.set(row, this.#requestFlags.get(row) & ~KIND_MASK);
    this.#lease.set(row, "");
  }

  complete(row: number, endNs: number, revision: number): void {
    this.#end(row, endNs, OK);
    this.revision.set(row, revision);
  }

  /** Sets the key-value pair that a successful get returned. */
  setResult(row: number, value: number, createRevision: number, modRevision: number, version: number): void {
    this.#outcome.set(row, OK_WITH_VALUE);
    this.value.set(row, value);
    this.createRevision.set(row, createRevision);
    this.modRevision.set(row, modRevision);
    this.version.set(row, version);
  }

  fail(row: number, endNs: number, outcome: "failed" | "unknown", reason: string): void {
    this.#end(row, endNs, outcome === "failed" ? FAILED : UNKNOWN);
    this.#reason.set(row, this.texts.reasons.code(reason));
  }

  #end(row: number, endNs: number, outcome: number): void {
    assert(row < this.#length, "an operation ends after it began");
    assert(this.#outcome.get(row) === OPEN, "an operation ends once", { row });
    assert(endNs >= this.startNs.get(row), "an operation ends after it starts", { row });
    this.#outcome.set(row, outcome);
    this.endNs.set(row, endNs);
  }

  /** Truncates the history at `ns`: operations that ended later get an unknown outcome. */
  endAt(ns: number): void {
    const reason = this.texts.reasons.code(TRUNCATED_REASON);
    for (let row = 0; row < this.#length; row++) {
      if (this.isUnknown(row) || this.endNs.get(row) <= ns) continue;
      if (this.isGet(row)) this.#lease.set(row, "");
      this.#outcome.set(row, UNKNOWN);
      this.#reason.set(row, reason);
    }
  }

  isOpen(row: number): boolean {
    return this.#outcome.get(row) === OPEN;
  }

  add({ id, client, member, phase, request, intendedNs, startNs, endNs, outcome }: OperationRecord): void {
    const { keys, values, members, phases } = this.texts;
    const serializable = request.kind === "get" && request.serializable;
    const form = (request.kind !== "delete" && request.form) || null;
    const traits = { request: request.kind, serializable, form };
    const [memberCode, phaseCode, key] = [members.code(member), phases.code(phase), keys.code(request.key)];
    const row = this.begin(client, memberCode, phaseCode, key, intendedNs, startNs, traits);
    this.id.set(row, id);
    if (request.condition !== undefined) this.setCondition(row, request.condition);
    if (request.kind === "put") this.value.set(row, values.code(request.value));
    if (request.kind === "put" && request.lease !== undefined) this.setLease(row, request.lease);
    if (request.kind === "put" && request.at !== undefined) this.setLookBackRevision(row, request.at);
    if (outcome.kind === "ok") this.#addResponse(row, endNs, outcome.response);
    else this.fail(row, endNs, outcome.kind, outcome.reason);
  }

  #addResponse(row: number, endNs: number, response: OperationResponse): void {
    const { keys, values } = this.texts;
    const { revision, unexpected, range, replaced } = response;
    this.complete(row, endNs, revision);
    if (unexpected !== undefined) this.setUnexpected(row, unexpected);
    if (range !== undefined) this.setRange(row, keys.code(range.from), keys.code(range.to), range.count, range.digest);
    if (range?.sums !== undefined) this.setRangeSums(row, range.sums);
    if (replaced !== undefined) this.setReplaced(row, replaced);
    if (response.kind === "delete") this.deleted.set(row, response.deleted);
    if (response.kind !== "get" || response.kv === null) return;
    const { value, createRevision, modRevision, version, lease } = response.kv;
    if (lease !== undefined) this.setLease(row, lease);
    this.setResult(row, values.code(value), createRevision, modRevision, version);
  }

  /** The row as a history record. */
  record(row: number): OperationRecord {
    const { members, phases } = this.texts;
    return {
      type: "operation",
      id: this.id.get(row),
      client: this.client.get(row),
      member: members.text(this.member.get(row)),
      phase: phases.text(this.phase.get(row)),
      request: this.#request(row),
      intendedNs: this.intendedNs.get(row),
      startNs: this.startNs.get(row),
      endNs: this.endNs.get(row),
      outcome: this.#outcomeOf(row),
    };
  }

  /** The key-value pair that a get returned, or null if it returned none. */
  observed(row: number): ObservedKeyValue | null {
    if (!this.hasValue(row)) return null;
    const kv = {
      value: this.texts.values.text(this.value.get(row)),
      createRevision: this.createRevision.get(row),
      modRevision: this.modRevision.get(row),
      version: this.version.get(row),
    };
    return withLease(kv, this.lease(row));
  }

  #request(row: number): OperationRequest {
    const { keys, values } = this.texts;
    const flags = this.#requestFlags.get(row);
    const kind = KINDS[flags & KIND_MASK] as (typeof KINDS)[number];
    const key = keys.text(this.key.get(row));
    const condition = this.condition(row);
    const compared = condition === undefined ? {} : { condition };
    const form = this.form(row);
    if (kind === "get") {
      const formed = form === null ? {} : { form: form as GetForm };
      return { kind, key, serializable: (flags & SERIALIZABLE) !== 0, ...compared, ...formed };
    }
    if (kind === "put") {
      const looked = form === "look-back" ? { at: this.lookBackRevision(row) } : {};
      const formed = form === null ? {} : { form: form as PutForm, ...looked };
      return withLease({ kind, key, value: values.text(this.value.get(row)), ...compared, ...formed }, this.lease(row));
    }
    return { kind, key, ...compared };
  }

  #outcomeOf(row: number): OperationOutcome {
    const kind = this.outcome(row);
    if (kind !== "ok") return { kind, reason: this.reason(row) };
    const [response, details] = [this.#response(row), this.details(row)];
    return { kind, response: details === undefined ? response : { ...response, ...details } };
  }

  #response(row: number): OperationResponse {
    const revision = this.revision.get(row);
    if (this.isGet(row)) return { kind: "get", revision, kv: this.observed(row) };
    return this.isDelete(row)
      ? { kind: "delete", revision, deleted: this.deleted.get(row) }
      : { kind: "put", revision };
  }
}
