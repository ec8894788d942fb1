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

/**
 * Splits the rows into groups with the same number. Stable: groups are in order of first appearance, and rows keep
 * their order within a group.
 */
export function groupedBy(rows: Rows, numberOf: (row: number) => number): Rows[] {
  // As an array with small numbers as indexes, this is several times faster than a map.
  const groupOf: number[] = [];
  const sizes: number[] = [];
  for (let i = 0; i < rows.length; i++) {
    const number = numberOf(rows[i] as number);
    const group = groupOf[number];
    if (group === undefined) groupOf[number] = sizes.push(1) - 1;
    else (sizes[group] as number)++;
  }
  const ends = new Int32Array(sizes.length);
  for (let group = 1; group < sizes.length; group++)
    ends[group] = (ends[group - 1] as number) + (sizes[group - 1] as number);
  const gathered = new Int32Array(rows.length);
  for (let i = 0; i < rows.length; i++) {
    const row = rows[i] as number;
    gathered[(ends[groupOf[numberOf(row)] as number] as number)++] = row;
  }
  return sizes.map((size, group) => gathered.subarray((ends[group] as number) - size, ends[group]));
}

const RUN = 32;

/** A stable ascending sort (a merge sort). Close to linear time on nearly sorted input, such as histories. */
export function sortedBy(rows: Rows, numberOf: (row: number) => number): Rows {
  return sortedWith(rows, numbersOf(rows, numberOf));
}

/** Like `sortedBy`, with the number of each row. It sorts `numbers` too, in place. */
export function sortedWith(rows: Rows, numbers: Float64Array): Rows {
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
