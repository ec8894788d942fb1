/** Identifies the build of the store that a run tested, and formats it for display. */

export interface BuildIdentity {
  /** The store's version, such as "3.7.3". A comma-separated list if the endpoints run different versions. */
  readonly version: string;
  /** A git hash, full or abbreviated. Null if the build does not report one. */
  readonly commit: string | null;
  /** The checkout had uncommitted changes. */
  readonly dirty: boolean;
}

/**
 * Whether two builds have the same version and commit. Ignores `dirty`, which a run's own output in a checkout can
 * change.
 */
export function isSameBuild(a: BuildIdentity, b: BuildIdentity): boolean {
  return a.version === b.version && a.commit === b.commit;
}

const SHORT_HASH_DIGITS = 7;

/** Formats a build: "0.1.0 (f09421d)", "0.1.0 (f09421d-dirty)" or "3.7.3". */
export function buildText(build: BuildIdentity): string {
  return build.commit === null ? build.version : `${build.version} (${commitText(build)})`;
}

/** Formats a build's commit: "f09421d" or "f09421d-dirty". Null if it has none. */
export function commitText({ commit, dirty }: BuildIdentity): string | null {
  return commit === null ? null : `${commit.slice(0, SHORT_HASH_DIGITS)}${dirty ? "-dirty" : ""}`;
}

/** Formats a run's build and label: "0.1.0 (f09421d), label rc1". Null for a run of a release that recorded neither. */
export function labelledBuildText(run: { readonly build?: BuildIdentity; readonly label?: string }): string | null {
  const parts = [run.build && buildText(run.build), run.label && `label ${run.label}`];
  return parts.filter(Boolean).join(", ") || null;
}
