/** Recognizes crash signatures and log lines that say the same thing. */

/** The text without its numbers, ids and units of time. */
export function shapeOf(text: string): string {
  return text.replace(/[0-9a-f]{8,}|\d+(?:[.,]\d+)*(?: [mµ]?s\b)?/g, "0");
}
