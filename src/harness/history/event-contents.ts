/** Columnar in-memory storage for what watch events say, apart from who received them and when. */
import type { EventContent, ObservedKeyValue } from "../model/history.ts";
import { Columns, type IntColumn } from "./numbers.ts";
import type { OperationTexts } from "./operations.ts";
import { LeaseColumn, withLease } from "./texts.ts";

/** An event's content, with its key and values as numeric codes. */
export interface CodedContent extends Omit<EventContent, "key" | "value" | "previous"> {
  readonly key: number;
  /** The event's value; ignored for a delete. */
  readonly value: number;
  /** The event's prev_kv: null if it had none, absent if the watch did not request it. */
  readonly previous?: (Omit<ObservedKeyValue, "value"> & { readonly value: number }) | null;
}

const DELETION = 1;
const HAS_CREATE_REVISION = 2;
const REQUESTED_PREVIOUS = 4;
const HAS_PREVIOUS = 8;
const RECREATED = 16;

/** One row for each content. `WatchEvents` describes the columns and the methods that read them. */
export class EventContents {
  readonly #columns = new Columns();
  readonly #texts: OperationTexts;
  readonly key: IntColumn = this.#columns.add();
  readonly value: IntColumn = this.#columns.add();
  readonly revision: IntColumn = this.#columns.add();
  readonly version: IntColumn = this.#columns.add();
  readonly #createRevision = this.#columns.add();
  readonly #flags = this.#columns.add();
  readonly #previousValue = this.#columns.add();
  readonly #previousCreateRevision = this.#columns.add();
  readonly #previousModRevision = this.#columns.add();
  readonly #previousVersion = this.#columns.add();
  readonly #lease: LeaseColumn;
  readonly #previousLease: LeaseColumn;
  #length = 0;

  constructor(texts: OperationTexts) {
    this.#texts = texts;
    this.#lease = new LeaseColumn(texts.leases, this.#columns);
    this.#previousLease = new LeaseColumn(texts.leases, this.#columns);
  }

  get length(): number {
    return this.#length;
  }

  /** Frees the rows before `row`. The other rows keep their numbers. */
  release(row: number): void {
    this.#columns.release(row);
  }

  isDelete(row: number): boolean {
    return (this.#flags.get(row) & DELETION) !== 0;
  }

  recreatesKey(row: number): boolean {
    return (this.#flags.get(row) & RECREATED) !== 0;
  }

  createRevision(row: number): number | undefined {
    return (this.#flags.get(row) & HAS_CREATE_REVISION) === 0 ? undefined : this.#createRevision.get(row);
  }

  lease(row: number): string {
    return this.#lease.get(row);
  }

  hasPrevious(row: number): boolean {
    return (this.#flags.get(row) & HAS_PREVIOUS) !== 0;
  }

  previous(row: number): CodedContent["previous"] {
    if ((this.#flags.get(row) & REQUESTED_PREVIOUS) === 0) return undefined;
    if (!this.hasPrevious(row)) return null;
    const previous = {
      value: this.#previousValue.get(row),
      createRevision: this.#previousCreateRevision.get(row),
      modRevision: this.#previousModRevision.get(row),
      version: this.#previousVersion.get(row),
    };
    return withLease(previous, this.#previousLease.get(row));
  }

  /** Appends a content, and returns its row. `key` is its key's column code. */
  write(content: CodedContent, key: number): number {
    const row = this.#length++;
    const { kind, createRevision, previous } = content;
    this.key.set(row, key);
    if (kind === "put") this.value.set(row, content.value);
    this.revision.set(row, content.revision);
    this.version.set(row, content.version);
    if (content.lease !== undefined) this.#lease.set(row, content.lease);
    let flags = (kind === "delete" ? DELETION : 0) | (content.anew === true ? RECREATED : 0);
    if (createRevision !== undefined) {
      this.#createRevision.set(row, createRevision);
      flags |= HAS_CREATE_REVISION;
    }
    if (previous !== undefined) flags |= REQUESTED_PREVIOUS;
    if (previous != null) {
      this.#previousValue.set(row, previous.value);
      this.#previousCreateRevision.set(row, previous.createRevision);
      this.#previousModRevision.set(row, previous.modRevision);
      this.#previousVersion.set(row, previous.version);
      if (previous.lease !== undefined) this.#previousLease.set(row, previous.lease);
      flags |= HAS_PREVIOUS;
    }
    this.#flags.set(row, flags);
    return row;
  }

  /** Appends a copy of a row, and returns the copy's row. */
  duplicate(row: number): number {
    this.#columns.copyRow(row, this.#length);
    return this.#length++;
  }

  /** Like `write`, for a content with texts. */
  add(content: EventContent): number {
    const { keys, values } = this.#texts;
    const { kind, previous } = content;
    const key = keys.code(content.key);
    // Naming every field gives all contents one shape, which is much faster than spreading the record.
    const coded = {
      kind,
      previous: previous && { ...previous, value: values.code(previous.value) },
      key,
      value: kind === "put" ? values.code(content.value) : 0,
      revision: content.revision,
      version: content.version,
      createRevision: content.createRevision,
      lease: content.lease,
      anew: content.anew,
    };
    return this.write(coded as CodedContent, key);
  }

  record(row: number): EventContent {
    const { keys, values } = this.#texts;
    const isDelete = this.isDelete(row);
    const lease = this.lease(row);
    const createRevision = this.createRevision(row);
    const previous = this.previous(row);
    const decoded = previous == null ? previous : { ...previous, value: values.text(previous.value) };
    return {
      kind: isDelete ? "delete" : "put",
      key: keys.text(this.key.get(row)),
      value: isDelete ? "" : values.text(this.value.get(row)),
      revision: this.revision.get(row),
      version: this.version.get(row),
      ...(createRevision === undefined ? {} : { createRevision }),
      ...(lease === "" ? {} : { lease }),
      ...(decoded === undefined ? {} : { previous: decoded }),
      ...(this.recreatesKey(row) ? { anew: true } : {}),
    };
  }
}
