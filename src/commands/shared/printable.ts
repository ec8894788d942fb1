/** A control character, and what makes a colour of `paint` of it. */
const CONTROL = /\p{Cc}(?:\[(?:0|1|31|32|33)m)?/gu;

/** The colon or hash sign that would complete a CI log command: `::name` at a line's start, `##[name` anywhere. */
const LOG_COMMAND = /:(?=:)(?<=^[^\S\n]*:)|#(?<=##)(?=(?:vso)?\[)/gm;

/**
 * Keys, names and lines of files are untrusted text: whatever a terminal or a CI runner would obey in them is written
 * as an escape, "\u001b", which also keeps JSON valid and unchanged in value. Line breaks, tabs and the colours of
 * `paint` stay.
 */
export function printable(text: string): string {
  const isKept = (found: string): boolean => /^[\n\t]/.test(found) || (found.length > 1 && found.startsWith("\u001b"));
  return text.replace(CONTROL, (found) => (isKept(found) ? found : escaped(found))).replace(LOG_COMMAND, escaped);
}

function escaped(found: string): string {
  return `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}${found.slice(1)}`;
}
