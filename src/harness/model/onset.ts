/** When a failure of a target that is built from git began, as a suite run stores it, so that no reader needs git. */
import type { Failure } from "./failure.ts";

/** The builds between which one of an entry's failures began. */
export interface Onset {
  /** The subject of the failure among the suite run's evidence. */
  readonly subject: string;
  /** The metric, if the failure is that of a limit or of a baseline. */
  readonly metric?: string;
  /** Set if the failure is an unresolved regression against the previous build. */
  readonly isPaired?: true;
  /** The path of the repository, as the target has it. */
  readonly repository: string;
  /** The last build that passed or was only too slow, or else the previous build. Absent if neither is known. */
  readonly good?: TestedCommit;
  /** The first build since `good` that had the failure. The failure is new if that is the suite run's own. */
  readonly bad: TestedCommit;
  /** Absent without `good`, and if the repository could not be read. */
  readonly range?: CommitRange;
  /** Set if the runs that passed had other seeds, and so may have missed the failure. */
  readonly mayBeOlder?: true;
  /** Set if `good` passed with another version of the entry or its plan, which may not have shown the failure. */
  readonly hasPlanChanged?: true;
  /** Set if an earlier suite run has reported the failure. */
  readonly isReported?: true;
  /** The start of the last suite run before `good` that had the same failure. */
  readonly seenBefore?: string;
  /** The command that finds the commit. */
  readonly bisect?: string;
}

export interface TestedCommit {
  readonly commit: string;
  /** The start of the suite run that tested it. Absent for the previous build. */
  readonly startedAt?: string;
  /** The hash of the tree that was built, if that had uncommitted changes. */
  readonly dirtyTree?: string;
}

interface ListedCommit {
  readonly id: string;
  readonly subject: string;
  readonly author: string;
}

/** The commits that a bad build has, and a good one lacks. */
export type CommitRange =
  | {
      /** `diverged` if `from` is no ancestor of the bad build. */
      readonly kind: "ancestor" | "diverged";
      /** The good build's commit. If that is gone or newer than the bad one, that of an earlier build that passed. */
      readonly from: string;
      readonly count: number;
      /** Set if `count` is only a lower bound. */
      readonly isCut?: true;
      /** The newest of them. */
      readonly commits: readonly ListedCommit[];
    }
  /**
   * Why there is no list: the builds have the `same` commit, the bad one is `older`, the good one is `gone` from the
   * repository, or it lies beyond what a `shallow` clone has or is too `distant` for the log that was read.
   */
  | { readonly kind: "same" | "older" | "gone" | "shallow" | "distant" };

/** The newest commits of a target's repository. No commit precedes one of its children. */
export interface CommitLog {
  readonly target: string;
  readonly commits: readonly (ListedCommit & { readonly parents: readonly string[] })[];
  /** Those of them whose parents a shallow clone lacks. */
  readonly shallow: readonly string[];
}

/** The `bisect` commands that repeat an entry's runs, without the seed, the two builds and what to search for. */
export interface BisectCommands {
  /** For a failure or a threshold of the entry's plan. */
  readonly run?: string;
  /** For those of the entry's tracked metrics that `--limit` accepts. */
  readonly paired?: { readonly command: string; readonly metrics: readonly string[] };
  /** For the failures that another plan has shown: a hunt's, or that of a comparison's safety run. */
  readonly findings?: readonly { readonly failure: Failure; readonly command: string }[];
}

/** The bisection of a suite run's gravest new failure. */
export interface SuiteBisection {
  readonly subject: string;
  readonly command: string;
  /** The words of `command` after the program, for a caller that has no shell. */
  readonly args: readonly string[];
}

/** A function whose own CPU time per request grew from the previous build to the target. */
export interface SlowerFunction {
  readonly name: string;
  /** Its file, or "". */
  readonly place: string;
  readonly caller: string | null;
  readonly aNs: number;
  readonly bNs: number;
}
