/** The targets `etcd`, `etcd=BINARY` and `etcd@VERSION`: Go etcd, with `+failpoints` if it is built with gofail. */

import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { CommandFailure, runCommand } from "../host/exec.ts";
import type { KnownIssue } from "../model/known-issues.ts";
import type { EtcdSource, GoEtcdTarget } from "../model/plan.ts";
import { buildEtcd, cacheFolder } from "./go-etcd-build.ts";
import {
  type BuildName,
  type ContainerImage,
  type ImageBuilder,
  type ResolveContext,
  type ServerCapability,
  TargetError,
  type TargetKind,
} from "./target.ts";
import { variedFlags } from "./variations.ts";

/**
 * Matches a release version. The pattern is strict, because a version becomes a folder name and a Go module version.
 */
const RELEASE = /^\d{1,3}\.\d{1,3}\.\d{1,3}(-(alpha|beta|rc)\.\d{1,3})?$/;
const WITH_FAILPOINTS = "+failpoints";
/** Earlier releases lack many of the points, and the flags that trigger them. */
const HAS_FAILPOINTS = /^3\.([6-9]|\d\d+)\./;
const VERSION_TIMEOUT_MS = 20_000;
const ADVICE = "name another with --target etcd=BINARY, or build one with --target etcd@3.7.3";

/** A Go etcd binary, and what its `--version` prints. */
export interface GoEtcd {
  /** A path, or a name on the PATH. */
  readonly binary: string;
  readonly version: string;
  /** The Go version that built the binary, such as "go1.26.8". Reports show it, because it affects performance. */
  readonly compiler: string;
  /** The `Git SHA` that `--version` prints. Absent if the binary was built without one, as by a plain `go build`. */
  readonly commit?: string;
}

export const GO_ETCD: TargetKind<GoEtcdTarget> = {
  name: "etcd",
  description: "Go etcd: the one on the PATH, a given binary, or a release, which is built on first use.",
  forms: ["etcd", "etcd=BINARY", "etcd@3.7.3", "etcd@3.7.5+failpoints"],
  parse(text) {
    if (!text.endsWith(WITH_FAILPOINTS)) return parsePlain(text);
    const plain = parsePlain(text.slice(0, -WITH_FAILPOINTS.length));
    if (plain === null || (plain.source.kind === "version" && !HAS_FAILPOINTS.test(plain.source.version))) return null;
    return { ...plain, failpoints: true };
  },
  whyInvalid(text) {
    if (text.endsWith(WITH_FAILPOINTS) && parsePlain(text.slice(0, -WITH_FAILPOINTS.length)) !== null)
      return `"${text}": failpoints need etcd 3.6 or newer`;
    const [, minor, suffix = ""] = /^etcd@v?(\d+\.\d+)(?:\.x)?(\+failpoints)?$/.exec(text) ?? [];
    return minor === undefined ? null : `"${text}" lacks the patch version, as in etcd@${minor}.0${suffix}`;
  },
  guess(text) {
    const [, version] = /^(?:etcd[-@:]?)?v?(\d+\.\d+\.\d+(?:[-+].*)?)$/.exec(text) ?? [];
    if (version !== undefined) return `etcd@${version}`;
    return /^[^=:]*\/[^=:]*$/.test(text) ? `etcd=${text}` : null;
  },
  format({ source, failpoints }) {
    const suffix = failpoints ? WITH_FAILPOINTS : "";
    if ("version" in source) return `etcd@${source.version}${suffix}`;
    return source.binary === "etcd" && !failpoints ? "etcd" : `etcd=${source.binary}${suffix}`;
  },
  async resolve({ source, failpoints }, context) {
    const etcd = await findGoEtcd(source, context, failpoints);
    return { command: [etcd.binary], ...nameOf(etcd, failpoints) };
  },
  describe(target, identity) {
    const { source, failpoints } = target;
    const version = identity?.version ?? (source.kind === "version" ? source.version : undefined);
    const [, minor = 0, patch = 0] = (version ?? "").split(".").map(Number);
    const capabilities: ServerCapability[] = [
      "membership",
      "disk-faults",
      "disk-throttling",
      "cpu-profiles",
      "peer-tls",
    ];
    if (minor >= 6) capabilities.push("catch-up-entries");
    if (failpoints) capabilities.push("failpoints");
    return {
      dataFormat: "Go etcd",
      ...(version === undefined ? {} : { version }),
      capabilities,
      knownIssues: knownIssuesOf(minor, patch),
      variations: { ...(minor >= 5 && { assertions: { ETCD_VERIFY: "all" } }), flags: variedFlags(minor, patch) },
      image: (context, builder) => findImage(target, context, builder),
    };
  },
};

function parsePlain(text: string): GoEtcdTarget | null {
  const argument = text.slice("etcd=".length);
  if (text === "etcd" || (text.startsWith("etcd=") && argument !== ""))
    return { kind: "etcd", source: { kind: "binary", binary: argument || "etcd" } };
  const isRelease = text.startsWith("etcd@") && RELEASE.test(argument);
  return isRelease ? { kind: "etcd", source: { kind: "version", version: argument } } : null;
}

function knownIssuesOf(minor: number, patch: number): readonly KnownIssue[] {
  /** `fixedIn` has the first fixed patch release of each affected minor release. Nothing was fixed before 3.4. */
  const predates = (fixedIn: Readonly<Record<number, number>>): boolean => minor < 4 || patch < (fixedIn[minor] ?? 0);
  const issues: KnownIssue[] = [
    "compaction-loses-rewrite",
    "removed-member-panics",
    "deposed-leader-revokes",
    "no-checksums",
  ];
  if (predates({ 4: 31, 5: 13 })) issues.push("progress-overtakes-events");
  if (predates({ 4: 38, 5: 22, 6: 2 })) issues.push("watch-start-revision");
  if (minor < 5) issues.push("lock-without-lease");
  if (minor < 7) issues.push("compacted-read-in-txn");
  return issues;
}

/**
 * Finds the container image for a Go etcd: the release's official image if available, or else one built from the
 * binary.
 */
async function findImage(
  { source, failpoints }: GoEtcdTarget,
  context: ResolveContext,
  builder: ImageBuilder,
): Promise<ContainerImage> {
  if (source.kind === "version" && !failpoints) {
    const { version } = source;
    const image = await builder.fromRelease(version);
    const identity = { version, commit: null, dirty: false };
    if (image !== null) return { image, label: `etcd ${version} (official image)`, identity };
  }
  const etcd = await findGoEtcd(source, context, failpoints);
  return { image: await builder.fromBinary(etcd.binary, etcd.version), ...nameOf(etcd, failpoints) };
}

function nameOf({ version, compiler, commit }: GoEtcd, failpoints = false): BuildName {
  const label = `etcd ${version}${failpoints ? WITH_FAILPOINTS : ""} (${compiler})`;
  return { label, identity: { version, commit: commit ?? null, dirty: false } };
}

/**
 * Finds the binary and reads its version. A release comes from the user's cache or from the PATH, or else is built into
 * the cache, which takes minutes. Rejects with `TargetError`, or with the signal's reason.
 */
export async function findGoEtcd(source: EtcdSource, context: ResolveContext, failpoints = false): Promise<GoEtcd> {
  try {
    return await (source.kind === "binary"
      ? findBinary(source.binary, context)
      : findRelease(source.version, failpoints, context));
  } catch (error) {
    context.signal.throwIfAborted();
    if (error instanceof CommandFailure) throw new TargetError(error.message);
    // A failed system call means that the cache is not writable.
    if (error instanceof Error && "syscall" in error)
      throw new TargetError(`${error.message}; set XDG_CACHE_HOME to a writable folder`);
    throw error;
  }
}

/** Finds the binary that `etcd=BINARY` names. A relative path starts at the working directory. */
async function findBinary(name: string, context: ResolveContext): Promise<GoEtcd> {
  const binary = name.includes("/") ? resolve(name) : name;
  const etcd = await readVersion(binary, context);
  if (etcd === null) throw new TargetError(`${binary} is not an executable program; ${ADVICE}`);
  return etcd;
}

async function findRelease(version: string, failpoints: boolean, context: ResolveContext): Promise<GoEtcd> {
  const folder = join(cacheFolder(context.environment), `${version}${failpoints ? WITH_FAILPOINTS : ""}`);
  const cached = join(folder, "etcd");
  if (!existsSync(cached)) {
    const installed = failpoints ? null : await readVersion("etcd", context).catch(() => null);
    if (installed?.version === version) return installed;
    await buildEtcd(version, folder, context, failpoints);
  }
  const etcd = await readVersion(cached, context);
  if (etcd?.version === version) return etcd;
  throw new TargetError(`${cached} is not etcd ${version}: remove ${folder} and run again`);
}

/** Runs the binary with `--version`. Resolves with null if there is no such program. */
async function readVersion(binary: string, { environment, signal }: ResolveContext): Promise<GoEtcd | null> {
  const output = await runCommand([binary, "--version"], { environment, signal, timeoutMs: VERSION_TIMEOUT_MS });
  if (output === null) return null;
  const version = /^etcd Version: (\S+)$/m.exec(output)?.[1];
  if (version === undefined) throw new TargetError(`${binary} does not report an etcd version; ${ADVICE}`);
  const compiler = /^Go Version: (\S+)$/m.exec(output)?.[1] ?? "unknown compiler";
  const commit = /^Git SHA: ([0-9a-f]{7,64})\b/m.exec(output)?.[1];
  return { binary, version, compiler, ...(commit === undefined ? {} : { commit }) };
}
