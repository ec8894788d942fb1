/** Reads what Go etcd prints for `--version`, and tells what follows from its version. */
import { realpathSync } from "node:fs";
import { shellWord } from "../../base/shell-word.ts";
import { onPath, runCommand } from "../host/exec.ts";
import type { BuildOrigin } from "../model/build.ts";
import { NEWEST_ETCD } from "../model/newest-etcd.ts";
import { architectureOptIn } from "./command-line.ts";
import { isForeignProgram, PLATFORM } from "./platform.ts";
import type { SourceIdentity } from "./source/snapshot.ts";
import { throwIfCrashed } from "./start-crash.ts";
import { type ResolveContext, TargetError } from "./target.ts";

const VERSION_TIMEOUT_MS = 20_000;
export const UNKNOWN_COMPILER = "unknown compiler";
export const OTHER_BINARY_ADVICE: string = `name another with --target etcd=BINARY, or get a release with --target etcd@${NEWEST_ETCD}`;

export interface GoEtcdVersion {
  readonly version: string;
  /** The Go version that built the binary, such as "go1.26.8". Reports show it, because it affects performance. */
  readonly compiler: string;
  /** The `Git SHA`. Absent if the binary was built without one, as by a plain `go build`. */
  readonly commit?: string;
}

/** A Go etcd binary, and what its `--version` prints. */
export interface GoEtcd extends GoEtcdVersion {
  /** A path, or a name on the PATH. */
  readonly binary: string;
  /** What a source target was built from. */
  readonly builtFrom?: SourceIdentity;
  /** Where a release came from. */
  readonly origin?: BuildOrigin;
}

/** Runs the binary with `--version`. Resolves with null if there is no such program. Refuses etcd-ts. */
export async function readVersion(binary: string, { environment, signal }: ResolveContext): Promise<GoEtcd | null> {
  const output = await runCommand([binary, "--version"], {
    environment: { ...environment, ...architectureOptIn(environment) },
    signal,
    timeoutMs: VERSION_TIMEOUT_MS,
  }).catch(async (error: unknown) => {
    await throwIfCrashed(error, binary, environment);
    // An emulator may run such a program, so only a failure makes it an error.
    if (!signal.aborted && isForeignProgram(binary.includes("/") ? binary : (onPath(binary, environment) ?? "")))
      throw new TargetError(`${binary} is built for another CPU or system than ${PLATFORM}; ${OTHER_BINARY_ADVICE}`);
    throw error;
  });
  if (output === null) return null;
  if (showsEtcdTs(output))
    throw new TargetError(`${binary} is etcd-ts, not Go etcd: name it as ${etcdTsTargetOf(binary, environment)}`);
  const version = parseVersion(output);
  if (version === null) throw new TargetError(`${binary} does not report an etcd version; ${OTHER_BINARY_ADVICE}`);
  return { binary, ...version };
}

/**
 * Whether the output of `--version` is that of etcd-ts, which must not be forgiven Go etcd's known defects. Every
 * release of it reports an etcd version, and Node's version in place of Go's.
 */
export function showsEtcdTs(output: string): boolean {
  return /^Node Version: v\d/m.test(output) && !/^Go Version: /m.test(output);
}

/** The target for a program that is etcd-ts. A script that starts it does not show where its package is. */
function etcdTsTargetOf(binary: string, environment: NodeJS.ProcessEnv): string {
  const path = binary.includes("/") ? binary : onPath(binary, environment);
  const [, root] = /^(.+)\/dist\/src\/etcd\/main\.js$/.exec(path === null ? "" : realpathSync(path)) ?? [];
  return root === undefined ? "ts=DIR, where DIR is the folder of its package" : shellWord(`ts=${root}`);
}

/** The program that restores the backups of a release. etcdutl came with 3.5. */
export function restoreToolName(version: string): string {
  return /^3\.[0-4]\./.test(version) ? "etcdctl" : "etcdutl";
}

/** Null if the output has no etcd version. */
export function parseVersion(output: string): GoEtcdVersion | null {
  const version = /^etcd Version: (\S+)$/m.exec(output)?.[1];
  if (version === undefined) return null;
  const compiler = /^Go Version: (\S+)$/m.exec(output)?.[1] ?? UNKNOWN_COMPILER;
  const commit = /^Git SHA: ([0-9a-f]{7,64})\b/m.exec(output)?.[1];
  return { version, compiler, ...(commit === undefined ? {} : { commit }) };
}
