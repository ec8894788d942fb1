/** Shortens a pack's evidence, because a file beyond the size limit of plans could not be run. */

import { clip } from "../../model/format.ts";

/** Each limit applies only if the one before it is not enough. The first cut only stack traces, at their outer ends. */
const TEXT_MAX_CHARACTERS = [8000, 4000, 2000, 1000, 400, 200];

/** Renders `evidence`, which must be redacted, with its longest texts cut until the result has at most `bytesMax`. */
export function renderWithin(bytesMax: number, evidence: object, render: (evidence: object) => string): string {
  let text = render(evidence);
  for (const max of TEXT_MAX_CHARACTERS) {
    if (Buffer.byteLength(text) <= bytesMax) break;
    const clipped = JSON.stringify(evidence, (_, value) => (typeof value === "string" ? clip(value, max) : value));
    text = render(JSON.parse(clipped));
  }
  return text;
}
