/** Finds the mode of a list. */

/** The text that occurs most often, and the first of those in a tie. Undefined for an empty list. */
export function mostFrequent(texts: readonly string[]): string | undefined {
  return [...Map.groupBy(texts, (text) => text).values()].sort((a, b) => b.length - a.length)[0]?.[0];
}
