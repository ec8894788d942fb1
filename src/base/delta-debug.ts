/** Delta debugging (Zeller and Hildebrandt 2002, section 4), using only the "reduce to complement" step. */

/**
 * Returns a small subset of `items` for which `reproduces` still holds. Tries the empty list first, then removes ever
 * smaller chunks, starting with halves. Each returned item was needed at the time its removal was last tried.
 */
export async function deltaDebug<Item>(
  items: readonly Item[],
  reproduces: (subset: readonly Item[]) => Promise<boolean>,
): Promise<readonly Item[]> {
  if (items.length === 0 || (await reproduces([]))) return [];
  let kept = items;
  for (let size = Math.ceil(kept.length / 2); size >= 1; size = size === 1 ? 0 : Math.ceil(size / 2)) {
    for (let from = 0; from < kept.length;) {
      const without = kept.filter((_, i) => i < from || i >= from + size);
      if (without.length > 0 && (await reproduces(without))) kept = without;
      else from += size;
    }
  }
  return kept;
}
