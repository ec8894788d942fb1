/** A failure's match with a bug in the catalogue of Go etcd's defects. */
import type { Failure } from "./failure.ts";

/**
 * How well a run ties a symptom to a bug's trigger, the strongest first.
 *
 * - `direct`: the symptom concerns the very request, watch or member that met the trigger.
 * - `sufficient`: the trigger came before the symptom, and always damages a build that has the bug.
 * - `circumstantial`: the trigger came before the symptom, but does harm only in a race.
 */
export const STRENGTHS = ["direct", "sufficient", "circumstantial"] as const;

/** A bug of the catalogue whose trigger occurred in the run, followed by one of its symptoms. */
export interface BugMatch {
  /** The bug's id in the catalogue. */
  readonly bug: string;
  readonly summary: string;
  /** Whether the target is a release that has the bug. Otherwise the failure only resembles it. */
  readonly isAffected: boolean;
  /** The first later release without the bug; null if there is none. */
  readonly fixedIn: string | null;
  /** What the run shows of the trigger. */
  readonly evidence: string;
  readonly strength: (typeof STRENGTHS)[number];
  /** The shipped plans that reproduce the bug, as `faultline run` takes them. */
  readonly plans: readonly string[];
}

export interface KnownBug extends BugMatch {
  /** The failures of the run that were traced to it, the earliest first. */
  readonly symptoms: readonly Failure[];
}

/** "matches etcd 18667, fixed in 3.7.0", or "resembles etcd 18667". */
export function matchText({ bug, isAffected, fixedIn }: BugMatch): string {
  if (!isAffected) return `resembles etcd ${bug}`;
  return `matches etcd ${bug}, ${fixedIn === null ? "not fixed in any release" : `fixed in ${fixedIn}`}`;
}

/** The address of a bug's issue, pull request or advisory; null for an unreported bug, whose id is a name. */
export function issueUrl(bug: string): string | null {
  if (/^GHSA(-\w{4}){3}$/.test(bug)) return `https://github.com/etcd-io/etcd/security/advisories/${bug}`;
  return /^\d+$/.test(bug) ? `https://github.com/etcd-io/etcd/issues/${bug}` : null;
}
