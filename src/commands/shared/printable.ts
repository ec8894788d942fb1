/** Escapes untrusted text before it reaches a terminal or a CI log. */

/** Matches a control character, including the rest of the sequence if it starts one of `paint`'s colours. */
const CONTROL = /\p{Cc}(?:\[(?:1|22|31|32|33|39)m)?/gu;

/** The colon or hash sign that would complete a CI log command: `::name` at a line's start, `##[name` anywhere. */
const LOG_COMMAND = /:(?=:)(?<=^[^\S\n]*:)|#(?<=##)(?=(?:vso)?\[)/gm;

/**
 * Escapes control characters and CI log commands in the form "\u001b", which keeps JSON valid and unchanged in value.
 * Keys, names and file contents are untrusted, and a terminal or CI runner would interpret them. Line breaks, tabs and
 * the colours of `paint` are kept.
 */
export function printable(text: string): string {
  const isKept = (found: string): boolean => /^[\n\t]/.test(found) || (found.length > 1 && found.startsWith("\u001b"));
  return text.replace(CONTROL, (found) => (isKept(found) ? found : escaped(found))).replace(LOG_COMMAND, escaped);
}

function escaped(found: string): string {
  return `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}${found.slice(1)}`;
}
