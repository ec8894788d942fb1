/** The changes of a span of revisions, sorted by key and stored in columns, so that a million keys need no objects. */
import { assert } from "../../../base/assert.ts";
import { type KeyState, type LoggedChange, precedes, UNKNOWN } from "../model/store.ts";

/** A change whose key is known from the context. `ordinal` orders the changes of one revision. */
export interface Row extends KeyState {
  readonly ordinal: number;
}

export type NamedChange = KeyState & { readonly key: { readonly name: string } };

/** The columns with an entry for each key, and those with one for each change. */
const KEY_COLUMNS = ["nameEnds", "rowEnds"] as const;
const ROW_COLUMNS = ["leases", "ordinals"] as const;
const WIDE_COLUMNS = ["values", "createRevisions", "modRevisions", "versions"] as const;

type Columns = Record<(typeof KEY_COLUMNS)[number] | (typeof ROW_COLUMNS)[number], Uint32Array> &
  Record<(typeof WIDE_COLUMNS)[number], Float64Array>;

interface Strings {
  /** The names of all keys, without separators. */
  readonly names: string;
  /** The values that are not numbers. The column `values` has -1 for the first, -2 for the second, and so on. */
  readonly texts: readonly string[];
  /** The column `leases` has indexes of this list. */
  readonly leaseIds: readonly (string | null)[];
}

/** The builder joins this many names at a time, so that it holds few strings. */
const NAMES_PER_PIECE = 4096;
const NEWLINE = 10;

/** A layer never changes. Its keys are numbered from 0 in order, and each has its changes oldest first. */
export class Layer {
  readonly keys: number;
  readonly rows: number;
  /** The keys that have a lease in any of their changes. */
  readonly leasedKeys: readonly number[];
  readonly #strings: Strings;
  readonly #columns: Columns;
  readonly #lastRevision: number;

  constructor(strings: Strings, columns: Columns) {
    this.#strings = strings;
    this.#columns = columns;
    this.keys = columns.nameEnds.length;
    this.rows = columns.modRevisions.length;
    const leasedKeys: number[] = [];
    let lastRevision = Number.NEGATIVE_INFINITY;
    for (let key = 0, row = 0; key < this.keys; key++)
      for (; row < (columns.rowEnds[key] as number); row++) {
        lastRevision = Math.max(lastRevision, columns.modRevisions[row] as number);
        if (strings.leaseIds[columns.leases[row] as number] && leasedKeys.at(-1) !== key) leasedKeys.push(key);
      }
    this.leasedKeys = leasedKeys;
    this.#lastRevision = lastRevision;
  }

  /** `changes` are in the order of the log. */
  static of(changes: readonly NamedChange[]): Layer {
    const changeAt = (ordinal: number): NamedChange => changes[ordinal] as NamedChange;
    const byName = Map.groupBy([...changes.keys()], (ordinal) => changeAt(ordinal).key.name);
    const builder = new LayerBuilder(changes.length);
    for (const name of [...byName.keys()].sort((a, b) => (precedes(a, b) ? -1 : 1))) {
      for (const ordinal of byName.get(name) ?? []) builder.addRow(changeAt(ordinal), ordinal);
      builder.endKey(name);
    }
    return builder.finish();
  }

  /** Reads the concatenated result of `encode`. */
  static decode(bytes: Uint8Array): Layer {
    let offset = bytes.indexOf(NEWLINE) + 1;
    const { keys, rows, ...strings } = JSON.parse(new TextDecoder().decode(bytes.subarray(0, offset)));
    const columns = newColumns(keys, rows);
    for (const column of bytesOf(columns)) {
      column.set(bytes.subarray(offset, offset + column.length));
      offset += column.length;
    }
    assert(offset === bytes.length, "a layer ends with its last column", { offset, length: bytes.length });
    return new Layer(strings, columns);
  }

  /** A line of JSON with the sizes and strings, and then the bytes of each column. */
  encode(): readonly Uint8Array[] {
    const head = JSON.stringify({ keys: this.keys, rows: this.rows, ...this.#strings });
    return [new TextEncoder().encode(`${head}\n`), ...bytesOf(this.#columns)];
  }

  name(key: number): string {
    const { nameEnds } = this.#columns;
    return this.#strings.names.slice(key === 0 ? 0 : nameEnds[key - 1], nameEnds[key]);
  }

  /** The number of keys that come before `name`. */
  keysBefore(name: string): number {
    let low = 0;
    let high = this.keys;
    // New keys often come in ascending order.
    if (high === 0 || precedes(this.name(high - 1), name)) return high;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (precedes(this.name(middle), name)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Appends the changes of `key` to `rows`, which has its older ones, and drops what is superseded at `floor`. */
  collect(key: number, floor: number, rows: Row[]): void {
    const { rowEnds, modRevisions } = this.#columns;
    const end = rowEnds[key] as number;
    let row = key === 0 ? 0 : (rowEnds[key - 1] as number);
    if (rows.length > 0 && (modRevisions[row] as number) <= floor) rows.length = 0;
    while (row + 1 < end && (modRevisions[row + 1] as number) <= floor) row++;
    for (; row < end; row++) rows.push(this.#row(row));
  }

  /** The changes above revision `above` and up to `through`, in the order of the log. */
  log(above: number, through: number): LoggedChange[] {
    if (this.#lastRevision <= above) return [];
    const { rowEnds, modRevisions, ordinals } = this.#columns;
    const found: (LoggedChange & { readonly ordinal: number })[] = [];
    for (let key = 0, row = 0; key < this.keys; key++)
      for (; row < (rowEnds[key] as number); row++) {
        const modRevision = modRevisions[row] as number;
        if (above < modRevision && modRevision <= through)
          found.push({ name: this.name(key), modRevision, ordinal: ordinals[row] as number });
      }
    return found.sort((a, b) => a.modRevision - b.modRevision || a.ordinal - b.ordinal);
  }

  #row(row: number): Row {
    const { values, createRevisions, modRevisions, versions, leases, ordinals } = this.#columns;
    const value = values[row] as number;
    return {
      value: value >= 0 || value === UNKNOWN ? value : (this.#strings.texts[-1 - value] as string),
      createRevision: createRevisions[row] as number,
      modRevision: modRevisions[row] as number,
      version: versions[row] as number,
      lease: this.#strings.leaseIds[leases[row] as number] as string | null,
      ordinal: ordinals[row] as number,
    };
  }
}

/** Takes the keys in order: first the changes of each, and then its name. */
export class LayerBuilder {
  readonly #columns: Columns;
  readonly #pieces: string[] = [];
  readonly #names: string[] = [];
  readonly #texts: string[] = [];
  readonly #leaseCodes = new Map<string | null, number>();
  #keys = 0;
  #rows = 0;
  #nameEnd = 0;

  constructor(rowsMax: number) {
    this.#columns = newColumns(rowsMax, rowsMax);
  }

  addRow({ value, createRevision, modRevision, version, lease }: KeyState, ordinal: number): void {
    const columns = this.#columns;
    const row = this.#rows++;
    assert(row < columns.values.length, "a layer has room for its changes");
    if (!this.#leaseCodes.has(lease)) this.#leaseCodes.set(lease, this.#leaseCodes.size);
    columns.values[row] = typeof value === "number" ? value : -this.#texts.push(value);
    columns.createRevisions[row] = createRevision;
    columns.modRevisions[row] = modRevision;
    columns.versions[row] = version;
    columns.leases[row] = this.#leaseCodes.get(lease) as number;
    columns.ordinals[row] = ordinal;
  }

  endKey(name: string): void {
    this.#nameEnd += name.length;
    this.#columns.nameEnds[this.#keys] = this.#nameEnd;
    this.#columns.rowEnds[this.#keys] = this.#rows;
    this.#keys++;
    if (this.#names.push(name) === NAMES_PER_PIECE) this.#pieces.push(this.#names.splice(0).join(""));
  }

  finish(): Layer {
    const columns = { ...this.#columns };
    for (const name of KEY_COLUMNS) columns[name] = columns[name].subarray(0, this.#keys);
    for (const name of ROW_COLUMNS) columns[name] = columns[name].subarray(0, this.#rows);
    for (const name of WIDE_COLUMNS) columns[name] = columns[name].subarray(0, this.#rows);
    const names = [...this.#pieces, ...this.#names].join("");
    return new Layer({ names, texts: this.#texts, leaseIds: [...this.#leaseCodes.keys()] }, columns);
  }
}

function newColumns(keys: number, rows: number): Columns {
  return {
    nameEnds: new Uint32Array(keys),
    rowEnds: new Uint32Array(keys),
    leases: new Uint32Array(rows),
    ordinals: new Uint32Array(rows),
    values: new Float64Array(rows),
    createRevisions: new Float64Array(rows),
    modRevisions: new Float64Array(rows),
    versions: new Float64Array(rows),
  };
}

/** Views of the columns' memory, in the order in which they are stored. */
function bytesOf(columns: Columns): Uint8Array[] {
  return [...KEY_COLUMNS, ...ROW_COLUMNS, ...WIDE_COLUMNS].map((name) => {
    const { buffer, byteOffset, byteLength } = columns[name];
    return new Uint8Array(buffer, byteOffset, byteLength);
  });
}
