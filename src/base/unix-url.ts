/** etcd's URLs for Unix sockets. */

const SHAPE = /^(unixs?):(?:\/\/|(?!\/\/))([^\s?#,]+)$/;

/** Parses `unix:PATH` or `unix://PATH`, and the same with `unixs` for TLS. Returns null for any other text. */
export function parseUnixUrl(text: string): { readonly path: string; readonly secure: boolean } | null {
  const [, scheme, path] = SHAPE.exec(text) ?? [];
  return path === undefined ? null : { path, secure: scheme === "unixs" };
}
