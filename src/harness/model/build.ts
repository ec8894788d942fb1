/** Identifies the build of the store that a run tested, and formats it for display. */

export const BUILD_ORIGINS = ["source", "path", "official", "mirror", "image"] as const;
/** Where a release of Go etcd came from. One release behaves differently if it was compiled differently. */
export type BuildOrigin = (typeof BUILD_ORIGINS)[number];

export const ORIGIN_TEXTS: Readonly<Record<BuildOrigin, string>> = {
  source: "built from source",
  path: "found on the PATH",
  official: "official binary",
  mirror: "binary from a mirror",
  image: "release image",
};

export interface BuildIdentity {
  /** The store's version, such as "3.7.3". A comma-separated list if the endpoints run different versions. */
  readonly version: string;
  /** A git hash, full or abbreviated. Null if the build does not report one. */
  readonly commit: string | null;
  /** The checkout had uncommitted changes. */
  readonly dirty: boolean;
  /**
   * A hash of what runs, after its scope: "files:9f2c41d07be3a516". Absent if faultline cannot see what runs, and in
   * the records of releases up to 4da1c54c.
   */
  readonly hash?: string;
  /** For a source target, the hash of the git tree that was built, with any uncommitted changes. */
  readonly tree?: string;
  /** Only for a release of Go etcd. Absent in the records up to 0.7.0, whose releases count as built from source. */
  readonly origin?: BuildOrigin;
  /** The Go version that built Go etcd, such as "go1.26.8". Absent for an image, and in the records up to 0.7.0. */
  readonly compiler?: string;
}

/** The origin of a build that faultline has downloaded as an archive. Null for any other. */
export function downloadOriginOf({ origin }: Pick<BuildIdentity, "origin">): BuildOrigin | null {
  return origin === "official" || origin === "mirror" ? origin : null;
}

/** The origin that gives a build's values a series of their own. Null for the builds that older records count as. */
export function seriesOriginOf(build: BuildIdentity | undefined): BuildOrigin | null {
  const origin = build?.origin ?? "source";
  return origin === "source" || origin === "image" ? null : origin;
}

/**
 * What a hash covers. One build has a different hash in each scope, because a plan decides whether it runs from files,
 * an engine's image or a registry's digest, and a plugin's target may have another program for faults that need hooks.
 */
export type HashScope = "files" | "files-with-hooks" | "image" | "image-with-hooks" | "digest";

/** The scope of a build's hash. Null if it has no hash. */
export function hashScopeOf({ hash }: BuildIdentity): string | null {
  return hash?.split(":", 1)[0] ?? null;
}

/**
 * Whether two builds have the same version, commit and origin of a download, and the same hash if both have one of the
 * same scope. Ignores `dirty`, which a run's own output in a checkout can change.
 */
export function isSameBuild(a: BuildIdentity, b: BuildIdentity): boolean {
  if (downloadOriginOf(a) !== downloadOriginOf(b)) return false;
  return a.version === b.version && a.commit === b.commit && (hashScopeOf(a) !== hashScopeOf(b) || a.hash === b.hash);
}

/** Like `isSameBuild`, but also accepts two builds of one clean commit, which two machines may compile differently. */
export function isSameSource(a: BuildIdentity, b: BuildIdentity): boolean {
  const isSameCleanCommit = a.commit !== null && a.commit === b.commit && !a.dirty && !b.dirty;
  return isSameCleanCommit ? a.version === b.version && downloadOriginOf(a) === downloadOriginOf(b) : isSameBuild(a, b);
}

const SHORT_HASH_DIGITS = 7;

/** Formats a build: "0.1.0 (f09421d)", "0.1.0 (f09421d-dirty)" or "3.7.3". */
export function buildText(build: BuildIdentity): string {
  return build.commit === null ? build.version : `${build.version} (${commitText(build)})`;
}

/** Formats a build with how it was made: "3.7.5 (0a1b2c3), official binary, go1.26.8". */
export function fullBuildText(build: BuildIdentity): string {
  return [buildText(build), build.origin && ORIGIN_TEXTS[build.origin], build.compiler].filter(Boolean).join(", ");
}

/** Adds the origin to the label of a build that lacks it. */
export function labelWithOrigin(label: string, build: BuildIdentity | undefined): string {
  const origin = build?.origin;
  return origin === "source" || origin === "path" ? `${label}, ${ORIGIN_TEXTS[origin]}` : label;
}

/** Formats a build so that it can be told from a rebuild: "3.7.3 [files:9f2c41d07be3a516]". */
export function hashedBuildText(build: BuildIdentity): string {
  const download = downloadOriginOf(build);
  const text = download === null ? buildText(build) : `${buildText(build)}, ${ORIGIN_TEXTS[download]}`;
  return build.hash === undefined ? text : `${text} [${build.hash}]`;
}

/** Formats a build's commit: "f09421d" or "f09421d-dirty". Null if it has none. */
export function commitText({ commit, dirty }: Pick<BuildIdentity, "commit" | "dirty">): string | null {
  return commit === null ? null : `${commit.slice(0, SHORT_HASH_DIGITS)}${dirty ? "-dirty" : ""}`;
}

/** Formats a run's build and label: "0.1.0 (f09421d), label rc1". Null for a run of a release that recorded neither. */
export function labelledBuildText(run: { readonly build?: BuildIdentity; readonly label?: string }): string | null {
  const parts = [run.build && buildText(run.build), run.label && `label ${run.label}`];
  return parts.filter(Boolean).join(", ") || null;
}

/** A store as a page names it. */
export interface TestedStore {
  /** Such as "etcd-ts" or "etcd 3.7.3 (go1.26.8)". For a store that never started, the target as the user wrote it. */
  readonly name: string;
  /** Absent if it is not known. */
  readonly build?: BuildIdentity | undefined;
  /** The user's name for the build, from `--label`. */
  readonly label?: string | undefined;
  /** What the page calls it, beside other stores: "previous", "ts=old". */
  readonly role?: string | undefined;
  /** How it ran, as the end of its description: ", without proxies". */
  readonly suffix?: string | undefined;
}

interface RecordedStore extends Pick<TestedStore, "build" | "label"> {
  readonly target: string;
  readonly buildName?: string | undefined;
}

/** The store of a run, from its environment. */
export function testedStoreOf({ target, buildName = target, build, label }: RecordedStore): TestedStore {
  return { name: buildName, ...(build && { build }), ...(label !== undefined && { label }) };
}

/** Like `testedStoreOf`, but named with its members and its runtime, for a page about that one cluster. */
export function describedStore(environment: RecordedStore, suffix?: string): TestedStore {
  return { ...testedStoreOf(environment), name: environment.target, suffix };
}

/** Adds to the name what it lacks of the build: "etcd-ts, build 0.1.0 (f09421d), label rc1". */
export function testedStoreText({ name, build, label, role, suffix = "" }: TestedStore): string {
  const parts = [name, build && unnamedPartOf(build, name), label && `label ${label}`];
  return `${role === undefined || role === name ? "" : `${role}: `}${parts.filter(Boolean).join(", ")}${suffix}`;
}

function unnamedPartOf(build: BuildIdentity, name: string): string | null {
  if (!name.includes(build.version)) return `build ${buildText(build)}`;
  const commit = commitText(build);
  return commit === null || name.includes(commit) ? null : `commit ${commit}`;
}

/** Leaves out those that would be described as an earlier one is. */
export function distinctStores(stores: readonly TestedStore[]): readonly TestedStore[] {
  return [...new Map(stores.map((store) => [testedStoreText(store), store])).values()];
}
