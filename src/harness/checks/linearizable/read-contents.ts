/** Checks the result of each read against the writes of the history. */
import type { Operations } from "../../history/operations.ts";
import type { ObservedKeyValue } from "../../model/history.ts";
import { answered, content, describe, type Findings, moment } from "../findings.ts";
import type { StoreFacts } from "../index/key-writes.ts";

/**
 * A read at revision R must return its key as of R, in either read mode. Reports only what the history proves, and does
 * not check the order of operations.
 */
export class ContentCheck {
  readonly #operations: Operations;
  readonly #facts: StoreFacts;
  readonly #findings: Findings;
  /**
   * The first read of each write, by the write's position; all later reads must agree with it. `#otherFirstReads` has
   * the same by revision for unacknowledged writes.
   */
  readonly #firstReads: Int32Array;
  readonly #otherFirstReads = new Map<number, number>();

  constructor(facts: StoreFacts, findings: Findings) {
    this.#operations = facts.operations;
    this.#facts = facts;
    this.#findings = findings;
    this.#firstReads = new Int32Array(facts.rows.length).fill(-1);
  }

  /** Checks one successful operation. Adds a finding and returns false if its result is impossible. */
  judge(row: number): boolean {
    const operations = this.#operations;
    const hasValue = operations.hasValue(row);
    if (!hasValue && (!operations.isOk(row) || operations.changesStore(row))) return true;
    const problem = hasValue ? this.#problemOfValue(row) : this.#problemOfAbsence(row);
    if (problem === null) return true;
    const operation = operations.record(row);
    const result = content(operation.request.key, operations.observed(row));
    this.#findings.add(
      `${answered(operation, operations.revision.get(row))} and saw ${result}, but ${problem.text}`,
      [operation, ...problem.rows.map((other) => operations.record(other))],
      operation.startNs,
    );
    return false;
  }

  #problemOfValue(row: number): Problem | null {
    const place = this.#facts.owner(this.#operations.modRevision.get(row));
    return (
      this.#problemOfNumbers(row) ??
      this.#problemOfAuthor(row, place) ??
      this.#problemOfAge(row, place) ??
      this.#problemOfHistory(row, place) ??
      this.#problemOfDisagreement(row, place)
    );
  }

  #problemOfNumbers(row: number): Problem | null {
    const { modRevision, createRevision, version, revision } = this.#operations;
    const [modified, created, count] = [modRevision.get(row), createRevision.get(row), version.get(row)];
    if (modified > revision.get(row)) return { text: "that mod revision is later than the read's own revision", rows: [] };
    if (created > modified || count < 1 || (count === 1) !== (created === modified)) {
      const text = `create revision ${created}, mod revision ${modified} and version ${count} contradict each other`;
      return { text, rows: [] };
    }
    return null;
  }

  /**
   * Here and below, `position` is that of the acknowledged write with the read's mod revision, or -1 if there is none.
   */
  #problemOfAuthor(row: number, place: number): Problem | null {
    const { key, value, modRevision, startNs, endNs } = this.#operations;
    if (modRevision.get(row) <= this.#facts.initialRevision)
      return { text: `nothing had been written by rev ${this.#facts.initialRevision}`, rows: [] };
    if (place >= 0 && this.#facts.isPutOf(place, key.get(row), value.get(row)))
      if (startNs.get(this.#facts.rows[place] as number) <= endNs.get(row)) return null;
    const author = this.#facts.author(key.get(row), value.get(row), modRevision.get(row));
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
        const ended = `after the read had ended at ${moment(endNs.get(row))}`;
        return { text: `${this.#describe(author.row)} started ${ended}`, rows };
      }
    }
  }

  #problemOfAge(row: number, place: number): Problem | null {
    const { key, revision, modRevision } = this.#operations;
    if (place >= 0 && this.#facts.isNewest(place, revision.get(row))) return null;
    const last = this.#facts.lastWrite(key.get(row), revision.get(row));
    if (last < 0 || (this.#facts.revisions[last] as number) <= modRevision.get(row)) return null;
    return { text: `a newer write existed: ${this.#write(last)}`, rows: [this.#facts.rows[last] as number] };
  }

  #problemOfAbsence(row: number): Problem | null {
    const { key, revision, startNs, endNs } = this.#operations;
    const last = this.#facts.lastWrite(key.get(row), revision.get(row));
    if (last < 0) return null;
    const write = this.#facts.rows[last] as number;
    if (this.#operations.isDelete(write)) return null;
    const [unknown] = this.#facts.ofKey(key.get(row)).unknownDeletes;
    if (unknown !== undefined && startNs.get(unknown) <= endNs.get(row)) return null;
    return { text: `${this.#write(last)}, and the key was not deleted since`, rows: [write] };
  }

  /** Versions can be counted exactly if the key has no write of unknown outcome. */
  #problemOfHistory(row: number, place: number): Problem | null {
    if (place < 0) return null;
    const { key, createRevision, version } = this.#operations;
    const [count, created] = [this.#facts.versions[place], this.#facts.createRevisions[place]];
    if (count === version.get(row) && created === createRevision.get(row)) return null;
    const { unknownPuts, unknownDeletes } = this.#facts.ofKey(key.get(row));
    if (unknownPuts.length > 0 || unknownDeletes.length > 0) return null;
    return { text: `that was version ${count} of the key created at rev ${created}`, rows: [] };
  }

  #problemOfDisagreement(row: number, place: number): Problem | null {
    const { key, value, createRevision, version } = this.#operations;
    const first = this.#firstRead(row, place);
    if (first === row) return null;
    const isSame = (column: Operations["key"]): boolean => column.get(first) === column.get(row);
    if (isSame(version) && isSame(createRevision) && isSame(value) && isSame(key)) return null;
    const operation = this.#operations.record(first);
    const kv = this.#operations.observed(first) as ObservedKeyValue;
    const earlier = `${content(operation.request.key, kv)}, created at rev ${kv.createRevision}`;
    return { text: `${describe(operation)} saw ${earlier}`, rows: [first] };
  }

  /** The first read of this row's mod revision; remembers and returns `row` if there was none. */
  #firstRead(row: number, place: number): number {
    const revision = this.#operations.modRevision.get(row);
    const first = place < 0 ? this.#otherFirstReads.get(revision) : (this.#firstReads[place] as number);
    if (first !== undefined && first >= 0) return first;
    if (place < 0) this.#otherFirstReads.set(revision, row);
    else this.#firstReads[place] = row;
    return row;
  }

  #write(place: number): string {
    return `rev ${this.#facts.revisions[place]} was ${this.#describe(this.#facts.rows[place] as number)}`;
  }

  #describe(row: number): string {
    return describe(this.#operations.record(row));
  }
}

interface Problem {
  readonly text: string;
  /** The other operations involved. */
  readonly rows: readonly number[];
}
