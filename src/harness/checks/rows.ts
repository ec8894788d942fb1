/** Filters, groups and sorts lists of row numbers in typed arrays, without allocating an object per row. */

/** An ordered list of row numbers of a table. */
export type Rows = Int32Array;

/** The rows in [0, length) that satisfy `matches`. */
export function rowsWhere(length: number, matches: (row: number) => boolean): Rows {
  const rows = new Int32Array(length);
  let count = 0;
  for (let row = 0; row < length; row++) if (matches(row)) rows[count++] = row;
  return count === length ? rows : rows.slice(0, count);
}

/** The rows in [first, end). */
export function rowsFrom(first: number, end: number): Rows {
  const rows = new Int32Array(end - first);
  for (let at = 0; at < rows.length; at++) rows[at] = first + at;
  return rows;
}

/** Maps each row to a number. */
export function numbersOf(rows: Rows, numberOf: (row: number) => number): Float64Array<ArrayBuffer> {
  const numbers = new Float64Array(rows.length);
  for (let i = 0; i < rows.length; i++) numbers[i] = numberOf(rows[i] as number);
  return numbers;
}

/** The half-open range [first, end) of positions in a list. */
interface Positions {
  readonly first: number;
  readonly end: number;
}

/**
 * Reorders the rows so that those with the same number are adjacent, and returns each group's range. Stable: groups are
 * in order of first appearance, and rows keep their order within a group.
 */
function gatheredBy(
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

/** A stable ascending sort (a merge sort). Close to linear time on nearly sorted input, such as histories. */
export function sortedBy(rows: Rows, numberOf: (row: number) => number): Rows {
  const numbers = numbersOf(rows, numberOf);
  let sortedUntil = 1;
  while (sortedUntil < rows.length && (numbers[sortedUntil - 1] as number) <= (numbers[sortedUntil] as number))
    sortedUntil++;
  if (sortedUntil >= rows.length) return rows;
  const sorted = rows.slice();
  for (let from = 0; from < sorted.length; from += RUN) insertInOrder(sorted, numbers, from, from + RUN);
  for (let width = RUN; width < sorted.length; width *= 2)
    for (let from = 0; from + width < sorted.length; from += 2 * width)
      merge(sorted, numbers, from, from + width, Math.min(from + 2 * width, sorted.length));
  return sorted;
}

function insertInOrder(rows: Rows, numbers: Float64Array, from: number, to: number): void {
  for (let i = from + 1; i < to && i < rows.length; i++) {
    const row = rows[i] as number;
    const value = numbers[i] as number;
    let at = i;
    for (; at > from && (numbers[at - 1] as number) > value; at--) {
      rows[at] = rows[at - 1] as number;
      numbers[at] = numbers[at - 1] as number;
    }
    rows[at] = row;
    numbers[at] = value;
  }
}

/** Merges the sorted ranges [from, middle) and [middle, to), moving only the part where their values overlap. */
function merge(rows: Rows, numbers: Float64Array, from: number, middle: number, to: number): void {
  const first = numbers[middle] as number;
  let begin = middle;
  while (begin > from && (numbers[begin - 1] as number) > first) begin--;
  if (begin === middle) return;
  const [left, values] = [rows.slice(begin, middle), numbers.slice(begin, middle)];
  for (let next = 0, right = middle, at = begin; next < left.length; at++) {
    const takesRight = right < to && (numbers[right] as number) < (values[next] as number);
    numbers[at] = (takesRight ? numbers[right] : values[next]) as number;
    rows[at] = (takesRight ? rows[right++] : left[next++]) as number;
  }
}
