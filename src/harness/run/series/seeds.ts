/** Counts seeds. After the highest safe integer they go on with 0, because a sum beyond it would be rounded. */

/** The seed that comes `count` places after `seed`. */
export function seedAfter(seed: number, count: number): number {
  const room = Number.MAX_SAFE_INTEGER - seed;
  return count <= room ? seed + count : count - room - 1;
}

/** How many places `seed` comes after `first`: the inverse of `seedAfter`. */
export function placesAfter(first: number, seed: number): number {
  return seed >= first ? seed - first : Number.MAX_SAFE_INTEGER - first + 1 + seed;
}
