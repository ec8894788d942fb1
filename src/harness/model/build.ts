/** Which build of the store a run tested, and how it is written for people. */

export interface BuildIdentity {
  /** "3.7.3". Of endpoints that run different versions: all of them, separated by commas. */
  readonly version: string;
  /** A git hash, full or abbreviated. Null if the build does not tell. */
  readonly commit: string | null;
  /** The checkout had uncommitted changes. */
  readonly dirty: boolean;
}

/** Ignores `dirty`: a run's own output in a checkout can change it. */
export function isSameBuild(a: BuildIdentity, b: BuildIdentity): boolean {
  return a.version === b.version && a.commit === b.commit;
}

const SHORT_HASH_DIGITS = 7;

/** "0.1.0 (f09421d)", "0.1.0 (f09421d-dirty)" or "3.7.3". */
export function buildText({ version, commit, dirty }: BuildIdentity): string {
  return commit === null ? version : `${version} (${commit.slice(0, SHORT_HASH_DIGITS)}${dirty ? "-dirty" : ""})`;
}

/** "0.1.0 (f09421d), label rc1". Null for a run of a release that recorded neither. */
export function labelledBuildText(run: { readonly build?: BuildIdentity; readonly label?: string }): string | null {
  const parts = [run.build && buildText(run.build), run.label && `label ${run.label}`];
  return parts.filter(Boolean).join(", ") || null;
}
