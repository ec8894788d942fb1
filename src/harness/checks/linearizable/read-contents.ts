/** Checks the result of each read against the writes of the history. */
import type { Operations } from "../../history/operations.ts";
import type { ObservedKeyValue } from "../../model/history.ts";
import { content, describe, describeResponse, type Findings, timestamp } from "../findings.ts";
import type { WriteIndex } from "../index/key-writes.ts";

/**
 * A read at revision R must return its key as of R, in either read mode. Reports only what the history proves, and does
 * not check the order of operations.
 */
export class ContentCheck {
  readonly #operations: Operations;
  readonly #index: WriteIndex;
  readonly #findings: Findings;
  /**
   * The first read of each write, by the write's position; all later reads must agree with it. `#otherFirstReads` has
   * the same by revision for unacknowledged writes.
   */
  readonly #firstReads: Int32Array;
  readonly #otherFirstReads = new Map<number, number>();

  constructor(index: WriteIndex, findings: Findings) {
    this.#operations = index.operations;
    this.#index = index;
    this.#findings = findings;
    this.#firstReads = new Int32Array(index.rows.length).fill(-1);
  }

  /** Checks one successful operation. Adds a finding and returns false if its result is impossible. */
  check(row: number): boolean {
    const operations = this.#operations;
    const hasValue = operations.hasValue(row);
    if (!hasValue && (!operations.isOk(row) || operations.changesStore(row))) return true;
    const problem = hasValue ? this.#problemOfValue(row) : this.#problemOfAbsence(row);
    if (problem === null) return true;
    const operation = operations.record(row);
    const result = content(operation.request.key, operations.observed(row));
    this.#findings.add(
      `${describeResponse(operation, operations.revision.get(row))} and saw ${result}, but ${problem.text}`,
      [operation, ...problem.rows.map((other) => operations.record(other))],
      operation.startNs,
    );
    return false;
  }

  #problemOfValue(row: number): Problem | null {
    const position = this.#index.owner(this.#operations.modRevision.get(row));
    return (
      this.#problemOfNumbers(row) ??
      this.#problemOfAuthor(row, position) ??
      this.#problemOfAge(row, position) ??
      this.#problemOfHistory(row, position) ??
      this.#problemOfDisagreement(row, position)
    );
  }

  #problemOfNumbers(row: number): Problem | null {
    const { modRevision, createRevision, version, revision } = this.#operations;
    const [modified, created, count] = [modRevision.get(row), createRevision.get(row), version.get(row)];
    if (modified > revision.get(row))
      return { text: "that mod revision is later than the read's own revision", rows: [] };
    if (created > modified || count < 1 || (count === 1) !== (created === modified)) {
      const text = `create revision ${created}, mod revision ${modified} and version ${count} contradict each other`;
      return { text, rows: [] };
    }
    return null;
  }

  /**
   * Checks that a write in the history produced the value that a read returned. `position` is that of the acknowledged
   * write with the read's mod revision, or -1 if there is none.
   */
  #problemOfAuthor(row: number, position: number): Problem | null {
    const { key, value, modRevision, startNs, endNs } = this.#operations;
    if (modRevision.get(row) <= this.#index.initialRevision)
      return { text: `nothing had been written by rev ${this.#index.initialRevision}`, rows: [] };
    if (position >= 0 && this.#index.isPutOf(position, key.get(row), value.get(row)))
      if (startNs.get(this.#index.rows[position] as number) <= endNs.get(row)) return null;
    const author = this.#index.author(key.get(row), value.get(row), modRevision.get(row));
    if (author.kind === "none") return { text: "that value was never written", rows: [] };
    const rows = [author.row];
    switch (author.kind) {
      case "conflict":
        return { text: `that revision belongs to ${this.#describe(author.row)}`, rows };
      case "failed":
        return { text: `${this.#describe(author.row)} had failed`, rows };
      case "other-revision":
        return { text: `${this.#describe(author.row)} got a different revision`, rows };
      default: {
        if (startNs.get(author.row) <= endNs.get(row)) return null;
        const ended = `after the read had ended at ${timestamp(endNs.get(row))}`;
        return { text: `${this.#describe(author.row)} started ${ended}`, rows };
      }
    }
  }

  #problemOfAge(row: number, position: number): Problem | null {
    const { key, revision, modRevision } = this.#operations;
    if (position >= 0 && this.#index.isNewest(position, revision.get(row))) return null;
    const last = this.#index.lastWrite(key.get(row), revision.get(row));
    if (last < 0 || (this.#index.revisions[last] as number) <= modRevision.get(row)) return null;
    return { text: `a newer write existed: ${this.#write(last)}`, rows: [this.#index.rows[last] as number] };
  }

  #problemOfAbsence(row: number): Problem | null {
    const { key, revision, startNs, endNs } = this.#operations;
    const last = this.#index.lastWrite(key.get(row), revision.get(row));
    if (last < 0) return null;
    const write = this.#index.rows[last] as number;
    if (this.#operations.isDelete(write)) return null;
    const [unknown] = this.#index.ofKey(key.get(row)).unknownDeletes;
    if (unknown !== undefined && startNs.get(unknown) <= endNs.get(row)) return null;
    return { text: `${this.#write(last)}, and the key was not deleted since`, rows: [write] };
  }

  /** Versions can be counted exactly if the key has no write of unknown outcome. */
  #problemOfHistory(row: number, position: number): Problem | null {
    if (position < 0) return null;
    const { key, createRevision, version } = this.#operations;
    const [count, created] = [this.#index.versions[position], this.#index.createRevisions[position]];
    if (count === version.get(row) && created === createRevision.get(row)) return null;
    const { unknownPuts, unknownDeletes } = this.#index.ofKey(key.get(row));
    if (unknownPuts.length > 0 || unknownDeletes.length > 0) return null;
    return { text: `that was version ${count} of the key created at rev ${created}`, rows: [] };
  }

  #problemOfDisagreement(row: number, position: number): Problem | null {
    const { key, value, createRevision, version } = this.#operations;
    const first = this.#firstRead(row, position);
    if (first === row) return null;
    const isSame = (column: Operations["key"]): boolean => column.get(first) === column.get(row);
    if (isSame(version) && isSame(createRevision) && isSame(value) && isSame(key)) return null;
    const operation = this.#operations.record(first);
    const kv = this.#operations.observed(first) as ObservedKeyValue;
    const earlier = `${content(operation.request.key, kv)}, created at rev ${kv.createRevision}`;
    return { text: `${describe(operation)} saw ${earlier}`, rows: [first] };
  }

  /** The first read of this row's mod revision; remembers and returns `row` if there was none. */
  #firstRead(row: number, position: number): number {
    const revision = this.#operations.modRevision.get(row);
    const first = position < 0 ? this.#otherFirstReads.get(revision) : (this.#firstReads[position] as number);
    if (first !== undefined && first >= 0) return first;
    if (position < 0) this.#otherFirstReads.set(revision, row);
    else this.#firstReads[position] = row;
    return row;
  }

  #write(position: number): string {
    return `rev ${this.#index.revisions[position]} was ${this.#describe(this.#index.rows[position] as number)}`;
  }

  #describe(row: number): string {
    return describe(this.#operations.record(row));
  }
}

interface Problem {
  readonly text: string;
  /** The rows of the other operations that demonstrate the problem. */
  readonly rows: readonly number[];
}
