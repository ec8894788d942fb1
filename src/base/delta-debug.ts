/**
 * Leaves out what is not needed: delta debugging (Zeller and Hildebrandt 2002, section 4), of which only the removing half is kept,
 * halves first, then smaller and smaller parts. `suffices` says whether what it is given still does what all of them did; it is asked of
 * nothing at all first. No single one of those that are returned could be left out when it was asked last.
 */
export async function fewest<Item>(
  items: readonly Item[],
  suffices: (left: readonly Item[]) => Promise<boolean>,
): Promise<readonly Item[]> {
  if (items.length === 0 || (await suffices([]))) return [];
  let kept = items;
  for (let size = Math.ceil(kept.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let from = 0; from < kept.length; ) {
      const without = kept.filter((_, i) => i < from || i >= from + size);
      if (without.length > 0 && (await suffices(without))) kept = without;
      else from += size;
    }
  }
  return kept;
}
