/** "Did you mean" suggestions for misspelled names. */

/** A larger edit distance is not treated as a typo. */
const DISTANCE_MAX = 3;

/** The candidate closest to `text` by edit distance, or null if none is close enough. */
export function nearest(text: string, candidates: readonly string[]): string | null {
  let best: string | null = null;
  let distanceMax = Math.min(DISTANCE_MAX, Math.floor(text.length / 2));
  for (const candidate of candidates) {
    const distance = editDistance(text, candidate, distanceMax);
    // Of equally close candidates, the first one wins.
    if (distance <= distanceMax) [best, distanceMax] = [candidate, distance - 1];
  }
  return best;
}

/**
 * Counts insertions, deletions, substitutions and adjacent transpositions (Damerau 1964, optimal string alignment) from
 * the positions `i` and `j` on. Any result above `max` only means that there are more. The search is exponential in
 * `max`, but for a few edits it is far cheaper than the usual table, because most candidates differ early.
 */
function editDistance(a: string, b: string, max: number, i = 0, j = 0): number {
  while (i < a.length && a[i] === b[j]) {
    i++;
    j++;
  }
  const least = Math.abs(a.length - i - (b.length - j));
  if (least > max || i === a.length || j === b.length) return least;
  if (max === 0) return 1;
  const isSwapped = a[i] === b[j + 1] && a[i + 1] === b[j];
  return (
    1 +
    Math.min(
      editDistance(a, b, max - 1, i + 1, j + 1),
      editDistance(a, b, max - 1, i + 1, j),
      editDistance(a, b, max - 1, i, j + 1),
      isSwapped ? editDistance(a, b, max - 1, i + 2, j + 2) : max,
    )
  );
}
