/** Shortens the details of evidence for outputs with little space. */

/**
 * The maximum number of details shown. GitHub truncates an annotation at 4,096 characters, and a pull request comment
 * should be short.
 */
const DETAILS_MAX = 4;

/** The first few details and always the last one, which is the command that reproduces the result. */
export function trimDetails(details: readonly string[]): readonly string[] {
  return details.filter((_, i) => i < DETAILS_MAX - 1 || i === details.length - 1);
}
