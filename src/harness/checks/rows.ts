/** Filters, groups and sorts lists of row numbers in typed arrays, without allocating an object per row. */
import { partitionPoint } from "../../base/partition-point.ts";

/** An ordered list of row numbers of a table. */
export type Rows = Int32Array;

/** The rows in [0, length) that satisfy `matches`. Calls it twice per row, to allocate exactly the right size. */
export function rowsWhere(length: number, matches: (row: number) => boolean): Rows {
  let count = 0;
  for (let row = 0; row < length; row++) if (matches(row)) count++;
  const rows = new Int32Array(count);
  for (let row = 0, at = 0; at < count; row++) if (matches(row)) rows[at++] = row;
  return rows;
}

/** Maps each row to a number. */
export function numbersOf(rows: Rows, numberOf: (row: number) => number): Float64Array<ArrayBuffer> {
  const numbers = new Float64Array(rows.length);
  for (let i = 0; i < rows.length; i++) numbers[i] = numberOf(rows[i] as number);
  return numbers;
}

/** The half-open range [first, end) of positions in a list. */
export interface Positions {
  readonly first: number;
  readonly end: number;
}

/**
 * Reorders the rows so that those with the same number are adjacent, and returns each group's range. Stable: groups are
 * in order of first appearance, and rows keep their order within a group.
 */
export function gatheredBy(
  rows: Rows,
  numberOf: (row: number) => number,
): { readonly rows: Rows; readonly positions: ReadonlyMap<number, Positions> } {
  const positions = new Map<number, { first: number; end: number }>();
  for (let i = 0; i < rows.length; i++) {
    const number = numberOf(rows[i] as number);
    const own = positions.get(number);
    if (own === undefined) positions.set(number, { first: 0, end: 1 });
    else own.end++;
  }
  let next = 0;
  for (const own of positions.values()) {
    own.first = next;
    next += own.end;
    own.end = own.first;
  }
  const gathered = new Int32Array(rows.length);
  for (let i = 0; i < rows.length; i++) {
    const row = rows[i] as number;
    const own = positions.get(numberOf(row)) as { end: number };
    gathered[own.end++] = row;
  }
  return { rows: gathered, positions };
}

/** Splits the rows into groups with the same number, in the order of `gatheredBy`. */
export function groupedBy(rows: Rows, numberOf: (row: number) => number): Rows[] {
  const { rows: gathered, positions } = gatheredBy(rows, numberOf);
  return Array.from(positions.values(), ({ first, end }) => gathered.subarray(first, end));
}

const RUN = 32;

/**
 * A stable ascending sort (a merge sort). Close to linear time and little extra memory on nearly sorted input, such as
 * histories.
 */
export function sortedBy(rows: Rows, numberOf: (row: number) => number): Rows {
  if (isSortedBy(rows, numberOf)) return rows;
  const sorted = rows.slice();
  for (let from = 0; from < sorted.length; from += RUN) insertInOrder(sorted, numberOf, from, from + RUN);
  for (let width = RUN; width < sorted.length; width *= 2)
    for (let from = 0; from + width < sorted.length; from += 2 * width)
      merge(sorted, numberOf, from, from + width, Math.min(from + 2 * width, sorted.length));
  return sorted;
}

function isSortedBy(rows: Rows, numberOf: (row: number) => number): boolean {
  let last = Number.NEGATIVE_INFINITY;
  for (let i = 0; i < rows.length; i++) {
    const value = numberOf(rows[i] as number);
    if (value < last) return false;
    last = value;
  }
  return true;
}

function insertInOrder(rows: Rows, numberOf: (row: number) => number, from: number, to: number): void {
  let greatest = numberOf(rows[from] as number);
  for (let i = from + 1; i < to && i < rows.length; i++) {
    const row = rows[i] as number;
    const value = numberOf(row);
    if (value >= greatest) {
      greatest = value;
      continue;
    }
    let at = i;
    for (; at > from && numberOf(rows[at - 1] as number) > value; at--) rows[at] = rows[at - 1] as number;
    rows[at] = row;
  }
}

/** Merges the sorted ranges [from, middle) and [middle, to), moving only the part where their values overlap. */
function merge(rows: Rows, numberOf: (row: number) => number, from: number, middle: number, to: number): void {
  const [first, last] = [numberOf(rows[middle] as number), numberOf(rows[middle - 1] as number)];
  if (last <= first) return;
  const begin = from + partitionPoint(rows.subarray(from, middle), (row) => numberOf(row) <= first);
  const end = middle + partitionPoint(rows.subarray(middle, to), (row) => numberOf(row) < last);
  const left = rows.slice(begin, middle);
  let [next, right, at] = [0, middle, begin];
  let [value, other] = [numberOf(left[0] as number), first];
  while (next < left.length) {
    if (right < end && other < value) {
      rows[at++] = rows[right++] as number;
      if (right < end) other = numberOf(rows[right] as number);
    } else {
      rows[at++] = left[next++] as number;
      if (next < left.length) value = numberOf(left[next] as number);
    }
  }
}
