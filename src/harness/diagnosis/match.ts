/** Matches a symptom of a run with the catalogue of Go etcd's bugs. */

import { type BugMatch, STRENGTHS } from "../model/known-bug.ts";
import { affects, BUGS, firstFixAfter } from "../policy/known-issues.ts";
import { matchesAny } from "../policy/match.ts";
import { GO_ETCD_FORMAT } from "../targets/go-etcd.ts";
import type { ServerBuild } from "../targets/target.ts";
import type { RunFacts } from "./facts.ts";
import type { Onset } from "./onsets.ts";
import { TRIGGERS } from "./triggers.ts";

/** A build of Go etcd that a run used. */
export interface EtcdBuild {
  readonly version: string;
  /** A build from a checkout is no release, whatever version it reports. */
  readonly isRelease: boolean;
}

/** Those of `builds` that are Go etcd. */
export function etcdBuildsOf(builds: readonly ServerBuild[]): readonly EtcdBuild[] {
  return builds.flatMap(({ dataFormat, version, release }) =>
    dataFormat === GO_ETCD_FORMAT && version !== undefined ? { version, isRelease: release !== undefined } : [],
  );
}

/**
 * The bug that lists the symptom and has the strongest evidence of its trigger; null if there is none, or if the
 * evidence does not tell several apart. `all` are the onsets of the run.
 */
export function matchOf(
  onset: Onset,
  all: readonly Onset[],
  facts: RunFacts,
  builds: readonly EtcdBuild[],
): BugMatch | null {
  if (builds.length === 0) return null;
  const candidates = BUGS.flatMap((bug) => {
    const evidence = matchesAny(onset.symptom, bug.symptoms) ? TRIGGERS[bug.id]?.(onset, facts, all) : undefined;
    if (evidence === undefined) return [];
    return { bug, evidence, build: builds.find(({ version }) => affects(bug, version)) };
  });
  const expected = candidates.filter(({ build }) => build !== undefined);
  const strength = STRENGTHS.find((name) => expected.some(({ evidence }) => evidence.strength === name));
  const strongest = expected.filter(({ evidence }) => evidence.strength === strength);
  if (strength === "circumstantial" && strongest.length > 1) return null;
  // A fixed build meets a trigger all the time without harm, so only direct evidence suggests that the bug is back.
  const best = strongest[0] ?? candidates.find(({ evidence }) => evidence.strength === "direct");
  if (best === undefined) return null;
  const { bug, evidence, build } = best;
  return {
    bug: bug.id,
    summary: bug.summary,
    isAffected: build?.isRelease === true,
    fixedIn: firstFixAfter(bug, build?.version),
    evidence: evidence.text,
    strength: evidence.strength,
    plans: bug.plans.map((plan) => `bugs/${plan}`),
  };
}
