import { partitionPoint } from "../../../base/partition-point.ts";

/** Rows of a table, in an order that somebody chose. */
export type Rows = Int32Array;

/** The rows of a table of this length of which `holds` is true. Each is asked about twice: so the list is as long as it has to be. */
export function rowsWhere(length: number, holds: (row: number) => boolean): Rows {
  let count = 0;
  for (let row = 0; row < length; row++) if (holds(row)) count++;
  const rows = new Int32Array(count);
  for (let row = 0, at = 0; at < count; row++) if (holds(row)) rows[at++] = row;
  return rows;
}

/** A number of each row. */
export function numbersOf(rows: Rows, numberOf: (row: number) => number): Float64Array<ArrayBuffer> {
  const numbers = new Float64Array(rows.length);
  for (let i = 0; i < rows.length; i++) numbers[i] = numberOf(rows[i] as number);
  return numbers;
}

/** Places of a list, [first, end). */
export interface Places {
  readonly first: number;
  readonly end: number;
}

/** The rows with those of one number together, by that number: in the order of their first rows, and the rows of each in theirs. */
export function gatheredBy(
  rows: Rows,
  numberOf: (row: number) => number,
): { readonly rows: Rows; readonly places: ReadonlyMap<number, Places> } {
  const places = new Map<number, { first: number; end: number }>();
  for (let i = 0; i < rows.length; i++) {
    const number = numberOf(rows[i] as number);
    const own = places.get(number);
    if (own === undefined) places.set(number, { first: 0, end: 1 });
    else own.end++;
  }
  let next = 0;
  for (const own of places.values()) {
    own.first = next;
    next += own.end;
    own.end = own.first;
  }
  const gathered = new Int32Array(rows.length);
  for (let i = 0; i < rows.length; i++) {
    const row = rows[i] as number;
    const own = places.get(numberOf(row)) as { end: number };
    gathered[own.end++] = row;
  }
  return { rows: gathered, places };
}

/** The rows apart, by a number that each has: groups in the order of their first rows, rows in theirs. */
export function groupedBy(rows: Rows, numberOf: (row: number) => number): Rows[] {
  const { rows: gathered, places } = gatheredBy(rows, numberOf);
  return Array.from(places.values(), ({ first, end }) => gathered.subarray(first, end));
}

const RUN = 32;

/**
 * The same rows from the least value to the greatest, equal ones in their order. What is nearly in order already, as histories are, takes
 * little more than a look at each, and no memory but that of the answer.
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

/** Two stretches that are in order, [from, middle) and [middle, to): only where they overlap anything moves. */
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
