/** Boolean values in flags, variables and HTTP parameters. */

/** Parses like Go's strconv.ParseBool. Returns null if the text is invalid. */
export function parseBoolean(text: string): boolean | null {
  if (/^(1|t|T|true|True|TRUE)$/.test(text)) return true;
  return /^(0|f|F|false|False|FALSE)$/.test(text) ? false : null;
}
