/** The placeholders in a target file's commands, such as `{data}`. `{{data}}` stands for the text `{data}` itself. */

const PLACEHOLDER = /\{(\{[A-Za-z][\w.-]*\})\}|\{([A-Za-z][\w.-]*)\}/g;

/** The placeholders that follow a cluster's security features. */
export const SECURITY_PLACEHOLDERS = [
  "scheme",
  "tls.cert",
  "tls.key",
  "tls.ca",
  "tls.clientCa",
  "tls.crl",
  "http",
  "jwt.key",
  "jwt.publicKey",
] as const;

/** The names of the placeholders in these texts, without their braces. */
export function placeholdersIn(texts: readonly string[]): readonly string[] {
  return texts.flatMap((text) => [...text.matchAll(PLACEHOLDER)].flatMap(([, , name]) => name ?? []));
}

/** Replaces the placeholders that have a value. A value is never searched for placeholders itself. */
export function expand(text: string, values: ReadonlyMap<string, string>): string {
  return text.replace(PLACEHOLDER, (whole, escaped?: string, name = "") => escaped ?? values.get(name) ?? whole);
}
