/** Reads what Go etcd prints for `--version`. */

export interface GoEtcdVersion {
  readonly version: string;
  /** The Go version that built the binary, such as "go1.26.8". Reports show it, because it affects performance. */
  readonly compiler: string;
  /** The `Git SHA`. Absent if the binary was built without one, as by a plain `go build`. */
  readonly commit?: string;
}

/** Null if the output is not that of Go etcd. */
export function parseVersion(output: string): GoEtcdVersion | null {
  const version = /^etcd Version: (\S+)$/m.exec(output)?.[1];
  if (version === undefined) return null;
  const compiler = /^Go Version: (\S+)$/m.exec(output)?.[1] ?? "unknown compiler";
  const commit = /^Git SHA: ([0-9a-f]{7,64})\b/m.exec(output)?.[1];
  return { version, compiler, ...(commit === undefined ? {} : { commit }) };
}
