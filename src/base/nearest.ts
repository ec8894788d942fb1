/** "Did you mean" suggestions for misspelled names. */

/** A larger edit distance is not treated as a typo. */
const DISTANCE_MAX = 3;

/** The candidate closest to `text` by edit distance, or null if none is close enough. */
export function nearest(text: string, candidates: readonly string[]): string | null {
  const distanceMax = Math.min(DISTANCE_MAX, Math.floor(text.length / 2));
  const [best] = candidates
    .filter((candidate) => Math.abs(candidate.length - text.length) <= distanceMax)
    .map((candidate) => ({ candidate, distance: editDistance(text, candidate) }))
    .filter(({ distance }) => distance <= distanceMax)
    .sort((a, b) => a.distance - b.distance);
  return best?.candidate ?? null;
}

/** Counts insertions, deletions, substitutions and adjacent transpositions (Damerau 1964, optimal string alignment). */
function editDistance(a: string, b: string): number {
  let before: number[] = [];
  let above = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let row = 1; row <= a.length; row++) {
    const current = [row];
    for (let column = 1; column <= b.length; column++) {
      const same = a[row - 1] === b[column - 1];
      const swapped = row > 1 && column > 1 && a[row - 1] === b[column - 2] && a[row - 2] === b[column - 1];
      current[column] = Math.min(
        (above[column] as number) + 1,
        (current[column - 1] as number) + 1,
        (above[column - 1] as number) + (same ? 0 : 1),
        swapped ? (before[column - 2] as number) + 1 : Number.POSITIVE_INFINITY,
      );
    }
    before = above;
    above = current;
  }
  return above[b.length] as number;
}
