/**
 * The targets `etcd`, `etcd=BINARY`, `etcd@VERSION`, `etcd@git:DIR` and `etcd@image:REF`: Go etcd, with `+failpoints`
 * if it is built with gofail, `+instrumented` with the hooks of go-overlay.ts, and `+race` with Go's race detector.
 * `etcd@VERSION+official` is the project's own binary of a release.
 */

import { existsSync } from "node:fs";
import { assert } from "../../base/assert.ts";
import { onPath, programIn } from "../host/exec.ts";
import { commitText, downloadOriginOf, ORIGIN_TEXTS } from "../model/build.ts";
import { NEWEST_ETCD } from "../model/newest-etcd.ts";
import {
  type EtcdSource,
  type GitSource,
  type GoEtcdTarget,
  type ImageSource,
  OFFICIAL_SUFFIX,
} from "../model/plan.ts";
import { HTTP_LISTENER_SINCE, hasChange, knownIssuesOf } from "../policy/known-issues.ts";
import { withBuildErrors } from "./build-errors.ts";
import { buildHash, commandChecksums } from "./build-hash.ts";
import { goEtcdFlags, raceBuildFlags } from "./command-line.ts";
import { type BuildVariant, INSTRUMENTED, suffixOf, WITH_FAILPOINTS, WITH_RACE_DETECTOR } from "./go-etcd-build.ts";
import { argumentsInRelease, CATCH_UP_ENTRIES_SINCE } from "./go-etcd-flags.ts";
import { findEtcdImage, memberImageOf, officialLabel, officialRestoreProgram, restoreToolIn } from "./go-etcd-image.ts";
import { findRelease, NO_GO, whyReleaseMissing } from "./go-etcd-release.ts";
import { canBumpRevision, findReleaseRestoreProgram, findRestoreProgram } from "./go-etcd-restore.ts";
import { type GoEtcd, OTHER_BINARY_ADVICE, readVersion, restoreToolName } from "./go-etcd-version.ts";
import { formatImage, IMAGE_NEEDS_DOCKER, parseImage, whyNotImage } from "./image-spec.ts";
import { buildGoSource, buildGoTool } from "./source/build-go.ts";
import { pinned } from "./source/pinned.ts";
import { readSourceFile } from "./source/read-file.ts";
import { formatSource, parseSource, whyNotSource } from "./source/spec.ts";
import {
  type BuildName,
  type ContainerImage,
  type ImageBuilder,
  type MemberSettings,
  type ResolveContext,
  type RestoreTool,
  type ServerCapability,
  TargetError,
  type TargetKind,
} from "./target.ts";
import { resolveUserPath } from "./user-path.ts";
import { goEtcdActivities, goEtcdFeatures, variedFlags } from "./variations.ts";

/**
 * Matches a release version. The pattern is strict, because a version becomes a folder name and a Go module version.
 */
const RELEASE = /^\d{1,3}\.\d{1,3}\.\d{1,3}(-(alpha|beta|rc)\.\d{1,3})?$/;
/** Earlier releases lack many of the points, and the flags that trigger them. */
const HAS_FAILPOINTS = /^3\.([6-9]|\d\d+)\./;
const NO_FAILPOINTS = "failpoints need etcd 3.6 or newer";
const OLDEST_RELEASE = "3.4.0";
/** Where the sources state their version: since 3.5, and before. */
const VERSION_FILES = ["api/version/version.go", "version/version.go"];

/** The sources that lead to a binary on this machine. */
type BinarySource = Exclude<EtcdSource, ImageSource>;

/** The `dataFormat` of every build of Go etcd. */
export const GO_ETCD_FORMAT = "Go etcd";

export const GO_ETCD: TargetKind<GoEtcdTarget> = {
  name: "etcd",
  implementation: "go-etcd",
  description:
    "Go etcd: the one on the PATH, a given binary or image, a checkout, or a release, which is built or downloaded on first use.",
  forms: [
    "etcd",
    "etcd=BINARY",
    `etcd@${NEWEST_ETCD}`,
    `etcd@${NEWEST_ETCD}+official`,
    `etcd@${NEWEST_ETCD}+failpoints`,
    `etcd@${NEWEST_ETCD}+instrumented`,
    `etcd@${NEWEST_ETCD}+race`,
    "etcd@git:DIR[#REVISION]",
    "etcd@image:REF",
  ],
  parse(text) {
    const target = parseVariant(text);
    return target === null || whyImpossible(target) !== null ? null : target;
  },
  whyInvalid(text) {
    const target = parseVariant(text);
    if (target !== null) return `"${text}": ${whyImpossible(target)}`;
    const [, minor, suffix = ""] = /^etcd@v?(\d+\.\d+)(?:\.x)?(\+[a-z+]+)?$/.exec(text) ?? [];
    return minor === undefined
      ? (whyNotSource(text) ?? whyNotImage(text))
      : `"${text}" lacks the patch version, as in etcd@${minor}.0${suffix}`;
  },
  guess(text) {
    const [, version] = /^(?:etcd[-@:]?)?v?(\d+\.\d+\.\d+(?:[-+].*)?)$/.exec(text) ?? [];
    if (version !== undefined) return `etcd@${version}`;
    return /^[^=:]*\/[^=:]*$/.test(text) ? `etcd=${text}` : null;
  },
  format(target) {
    const { source } = target;
    const suffix = suffixOf(target);
    if (source.kind === "git") return `${formatSource("etcd", source)}${suffix}`;
    if (source.kind === "image") return `${formatImage("etcd", source)}${suffix}`;
    if ("version" in source) return `etcd@${source.version}${source.official ? OFFICIAL_SUFFIX : ""}${suffix}`;
    return source.binary === "etcd" && suffix === "" ? "etcd" : `etcd=${source.binary}${suffix}`;
  },
  async resolve(target, context) {
    if (target.source.kind === "image") throw new TargetError(IMAGE_NEEDS_DOCKER);
    const etcd = await findGoEtcd(target.source, context, target);
    return { command: [etcd.binary], ...nameOf(etcd, target, context) };
  },
  whyMissing: (target, context) => whyGoEtcdMissing(target.source, context, target),
  async flagSupport({ source }, context, mayRun) {
    const version = await versionWithoutBuild(source, context, mayRun);
    const possible = version === undefined ? [OLDEST_RELEASE, NEWEST_ETCD] : [version];
    return (argument) => possible.every((release) => argumentsInRelease(release, argument) !== null);
  },
  describe(target, identity) {
    const { source, failpoints, instrumented, race } = target;
    const version = identity?.version ?? (source.kind === "version" ? source.version : undefined);
    const [, minor = 0, patch = 0] = (version ?? "").split(".").map(Number);
    const capabilities: ServerCapability[] = [
      "membership",
      "disk-faults",
      "disk-throttling",
      "cpu-profiles",
      "peer-tls",
      "client-tls",
      "jwt",
      "revocation-list",
      "force-new-cluster",
      "health",
    ];
    // An unknown version is asked about again once the binary has been found.
    if (version === undefined || canBumpRevision(minor, patch)) capabilities.push("revision-bump");
    if (hasChange(version ?? "", HTTP_LISTENER_SINCE)) capabilities.push("http-listener");
    if (hasChange(version ?? "", CATCH_UP_ENTRIES_SINCE)) capabilities.push("catch-up-entries");
    if (failpoints) capabilities.push("failpoints");
    // The version of a checkout or of a given binary does not tell which commits it has.
    if (failpoints && (source.kind !== "version" || minor >= 8)) capabilities.push("defrag-gate");
    if (instrumented) capabilities.push("clock", "lock-sites", "wal-segments");
    return {
      dataFormat: GO_ETCD_FORMAT,
      ...(version === undefined ? {} : { version }),
      ...(version !== undefined && source.kind !== "git" && { release: version }),
      // The unmodified build keeps the race detector, or it could not reproduce a race.
      ...(instrumented && { stock: { kind: "etcd", source, ...(race && { race }) } }),
      flags: (member) => (race ? raceBuildFlags : goEtcdFlags)(withFlagsOfRelease(member, version)),
      parsesFlagsForVersion: true,
      capabilities,
      knownIssues: knownIssuesOf(version),
      variations: {
        ...(minor >= 5 && { assertions: { ETCD_VERIFY: "all" } }),
        flags: variedFlags(minor, patch, race),
        features: goEtcdFeatures(minor, patch),
        activities: goEtcdActivities(instrumented === true),
      },
      image: (context, builder) => findImage(target, context, builder),
      findRestoreTool: (context, builder) => findRestoreTool(target, context, builder),
      ...(source.kind === "image"
        ? { requireGivenImage: (reader) => findEtcdImage(source, reader) }
        : { hasLocalImage: source.kind !== "version" || suffixOf(target) !== "" }),
    };
  },
};

/** A flag that the release lacks is passed on, so that the member's refusal names what the plan has. */
function withFlagsOfRelease(member: MemberSettings, version: string | undefined): MemberSettings {
  if (version === undefined) return member;
  return { ...member, extraFlags: member.extraFlags.flatMap((flag) => argumentsInRelease(version, flag) ?? flag) };
}

/** Undefined if it cannot be told. The first run then reports what is wrong with the target. */
async function versionWithoutBuild(
  source: EtcdSource,
  context: ResolveContext,
  mayRun: boolean,
): Promise<string | undefined> {
  if (source.kind === "version") return source.version;
  if (source.kind === "git") {
    const texts = await Promise.all(VERSION_FILES.map((file) => readSourceFile(source, file, context)));
    return /^\s*Version\s*=\s*"(\d[^"]*)"/m.exec(texts.join("\n"))?.[1];
  }
  if (source.kind === "image") {
    if (!mayRun || context.readImage === undefined) return undefined;
    const found = await findEtcdImage(source, context.readImage).catch(() => null);
    return found?.version;
  }
  if (!mayRun && source.binary !== "etcd") return undefined;
  const found = await findBinary(source.binary, context).catch(() => null);
  return found?.version;
}

/** Parses a target and its suffixes, whether or not they can be combined. */
function parseVariant(text: string): GoEtcdTarget | null {
  for (const [suffix, variant] of [
    [WITH_FAILPOINTS, { failpoints: true }],
    [INSTRUMENTED, { instrumented: true }],
    [WITH_RACE_DETECTOR, { race: true }],
  ] as const) {
    if (!text.endsWith(suffix)) continue;
    const rest = parseVariant(text.slice(0, -suffix.length));
    return rest && { ...rest, ...variant };
  }
  const release = text.endsWith(OFFICIAL_SUFFIX) ? parseVariant(text.slice(0, -OFFICIAL_SUFFIX.length)) : null;
  // After a path or a branch, the suffix is part of its name.
  if (release?.source.kind === "version" && release.source.official === undefined)
    return { ...release, source: { ...release.source, official: true } };
  return parsePlain(text);
}

function whyImpossible(target: GoEtcdTarget): string | null {
  const { source, failpoints, instrumented } = target;
  if (source.kind === "git") return null;
  if (source.kind !== "version")
    return instrumented
      ? `only a release or a checkout can be instrumented, as in etcd@${NEWEST_ETCD}${INSTRUMENTED}`
      : null;
  if (source.official && suffixOf(target) !== "")
    return `${suffixOf(target)} needs a build with Go, so leave out ${OFFICIAL_SUFFIX}`;
  return failpoints && !HAS_FAILPOINTS.test(source.version) ? NO_FAILPOINTS : null;
}

function parsePlain(text: string): GoEtcdTarget | null {
  const source = parseSource(text) ?? parseImage(text);
  if (source !== null) return { kind: "etcd", source };
  const argument = text.slice("etcd=".length);
  if (text === "etcd" || (text.startsWith("etcd=") && argument !== ""))
    return { kind: "etcd", source: { kind: "binary", binary: argument || "etcd" } };
  const isRelease = text.startsWith("etcd@") && RELEASE.test(argument);
  return isRelease ? { kind: "etcd", source: { kind: "version", version: argument } } : null;
}

/**
 * Finds the container image for a Go etcd: the one that it names, the release's official image if available, or else
 * one built from the binary.
 */
async function findImage(
  target: GoEtcdTarget,
  context: ResolveContext,
  builder: ImageBuilder,
): Promise<ContainerImage> {
  const { source } = target;
  if (source.kind === "image") return await memberImageOf(source, suffixOf(target), builder);
  if (source.kind === "version" && suffixOf(target) === "") {
    const { version } = source;
    const image = await builder.fromRelease(version);
    const identity = { version, commit: null, dirty: false, origin: "image" } as const;
    if (image !== null) return { image, label: officialLabel(version, context.environment), identity };
  }
  const etcd = await findGoEtcd(source, context, target);
  return { image: await builder.fromBinary(etcd.binary, etcd.version), ...nameOf(etcd, target, context) };
}

async function findRestoreTool(
  target: GoEtcdTarget,
  context: ResolveContext,
  builder?: ImageBuilder,
): Promise<RestoreTool> {
  const { source } = target;
  if (source.kind === "image") return await restoreToolIn(source, builder);
  if (builder !== undefined && source.kind === "version" && suffixOf(target) === "") {
    const image = await builder.fromRelease(source.version);
    if (image !== null) return { image, command: [officialRestoreProgram(source.version)] };
  }
  const etcd = await findGoEtcd(source, context, target);
  const program = await withBuildErrors(restoreProgramOf(source, etcd, context), context.signal);
  if (builder === undefined) return { command: [program] };
  assert(builder.fromTool !== undefined, "a restore in pods is refused");
  return { command: [], image: await builder.fromTool(program, etcd.version) };
}

/** A checkout's restore tool is under test too, so no stock one may stand in for it. */
async function restoreProgramOf(source: BinarySource, etcd: GoEtcd, context: ResolveContext): Promise<string> {
  const { binary, version, builtFrom } = etcd;
  if (source.kind === "binary") return await findRestoreProgram(binary, version, context);
  if (source.kind === "version") return await findReleaseRestoreProgram(etcd, context);
  assert(builtFrom !== undefined, "a source build has an identity");
  const tool = restoreToolName(version);
  const built = await pinned(`${tool} ${builtFrom.tree}`, () => buildGoTool(tool, source, builtFrom, context));
  return built.binary;
}

function nameOf(
  { binary, version, compiler, commit, builtFrom, origin }: GoEtcd,
  variant: BuildVariant,
  context: ResolveContext,
): BuildName {
  const made = { ...(origin !== undefined && { origin }), compiler };
  const download = downloadOriginOf(made);
  const details = [builtFrom && commitText(builtFrom), download && ORIGIN_TEXTS[download], compiler];
  const label = `etcd ${version}${suffixOf(variant)} (${details.filter(Boolean).join(", ")})`;
  const hash = buildHash("files", commandChecksums([binary], context.environment));
  return { label, identity: { version, commit: commit ?? null, dirty: false, ...builtFrom, hash, ...made } };
}

/** Finds, builds or downloads the binary, and reads its version. Rejects with `TargetError` or the signal's reason. */
export async function findGoEtcd(
  source: BinarySource,
  context: ResolveContext,
  variant: BuildVariant = {},
): Promise<GoEtcd> {
  const { signal } = context;
  if (source.kind === "binary") return await withBuildErrors(findBinary(source.binary, context), signal);
  if (source.kind === "version") return await findRelease(source, variant, context);
  return await withBuildErrors(findSourceBuild(source, variant, context), signal);
}

async function findSourceBuild(source: GitSource, variant: BuildVariant, context: ResolveContext): Promise<GoEtcd> {
  const text = `${formatSource("etcd", source)}${suffixOf(variant)}`;
  const { binary, identity } = await pinned(text, () => buildGoSource(source, variant, context));
  const etcd = await findBinary(binary, context);
  if (variant.failpoints && !HAS_FAILPOINTS.test(etcd.version))
    throw new TargetError(`${text} is etcd ${etcd.version}, but ${NO_FAILPOINTS}`);
  return { ...etcd, builtFrom: identity };
}

/** Finds the binary that `etcd=BINARY` names. A relative path starts at the working directory. */
async function findBinary(name: string, context: ResolveContext): Promise<GoEtcd> {
  const binary = name.includes("/") ? resolveUserPath(name, context.environment) : name;
  const etcd = await readVersion(binary, context);
  if (etcd === null) throw new TargetError(`${binary} is not an executable program; ${OTHER_BINARY_ADVICE}`);
  return etcd;
}

/** Why `findGoEtcd` is sure to fail, or null. The only program that this may run is the `etcd` on the PATH. */
export async function whyGoEtcdMissing(
  source: EtcdSource,
  context: ResolveContext,
  variant: BuildVariant = {},
): Promise<string | null> {
  const { environment } = context;
  if (source.kind === "image") return IMAGE_NEEDS_DOCKER;
  if (source.kind === "binary") {
    const { binary } = source;
    if (binary.includes("/"))
      return programIn(["."], resolveUserPath(binary, environment)) === null
        ? `${binary} is not an executable program`
        : null;
    return onPath(binary, environment) === null ? `there is no ${binary} on the PATH` : null;
  }
  if (source.kind === "version") return await whyReleaseMissing(source, variant, context);
  if (!existsSync(resolveUserPath(source.repository, environment))) return `${source.repository} does not exist`;
  return onPath("go", environment) === null ? NO_GO : null;
}
