/** Binary search over a partitioned array. */

/**
 * The index of the first item that fails `predicate`, or `items.length` if none does. All items that satisfy it must
 * come first.
 */
export function partitionPoint<Item>(items: ArrayLike<Item>, predicate: (item: Item) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (predicate(items[middle] as Item)) low = middle + 1;
    else high = middle;
  }
  return low;
}
