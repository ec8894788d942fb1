/** The result of one run within a suite run. The suite run's outcome and history are derived from these records. */

import type { BuildIdentity } from "../model/build.ts";
import type { DoubtCause } from "../model/doubts.ts";
import { EXIT } from "../model/exit.ts";
import type { Failure } from "../model/failure.ts";
import type { KnownBug } from "../model/known-bug.ts";
import { type Evidence, sourceName } from "../model/outcome.ts";
import type { EntryComparison, SuiteMetric } from "../model/suite-run.ts";
import type { TrialProblem } from "../reproduce/trials/problems.ts";
import type { BisectEnds } from "../targets/bisect-ends.ts";
import type { Part } from "./entry.ts";
import type { ServiceLevel } from "./previous/service-levels.ts";

/** Records that a failure ended a run, or one of its faults, early. */
export interface EarlyEnding {
  /** A pattern for that failure. */
  readonly failure: { readonly kind: Failure["kind"]; readonly check?: string; readonly stuck?: string };
  /** Absent if the whole run ended. */
  readonly fault?: string;
  /** What did not run, for display. */
  readonly untested: string;
}

/** The result of one run. It is stored in the suite run's journal, so the field names are part of that format. */
export interface Attempt {
  readonly part: Part;
  /** The entry's name. */
  readonly plan: string;
  /** The target as written on the command line. */
  readonly target: string;
  readonly seed: number;
  readonly tookMs: number;
  readonly exitCode: number;
  readonly headline: string;
  /** The command line that reproduces the run. */
  readonly command: string;
  /** The version that the target reports. Null if the run did not test exactly one build. */
  readonly version: string | null;
  readonly build: BuildIdentity | null;
  /** The previous build and the target's, if this one run has both. */
  readonly bothBuilds?: readonly [BuildIdentity, BuildIdentity];
  /** The run's folder inside the suite run's folder. Null if it left none, or if it was not kept. */
  readonly folder: string | null;
  /** The run's evidence other than passes. */
  readonly evidence: readonly Evidence[];
  /** Checks that found a violation. */
  readonly broken: readonly string[];
  /** The violated rules, for each failed check that has several rules. */
  readonly rules: Readonly<Record<string, readonly string[]>>;
  /** The failures of a plan's run. Absent for other parts, and in journals of earlier releases. */
  readonly failures?: readonly Failure[];
  /** For a bug plan: the bugs of Go etcd to which its failures were traced. */
  readonly knownBugs?: readonly Pick<KnownBug, "bug" | "symptoms">[];
  /** The signature of each crash, or null for a crash without one. */
  readonly crashes: readonly (string | null)[];
  /** The causes of doubt that the crashes do not explain. Absent without a crash, and in earlier releases. */
  readonly doubtsBesideCrashes?: readonly DoubtCause[];
  /** Absent if neither the run nor any fault ended early, and in journals up to 0.6.0. */
  readonly earlyEnds?: readonly EarlyEnding[];
  /** The `failures` of a hunt's evidence by subject, for other readers of the journal. Not lists up to 4da1c54c. */
  readonly causes?: Readonly<Record<string, TrialProblem | readonly TrialProblem[]>>;
  /** For a hunt, and for a comparison's safety run: the folder of a run with each failure that is not waived. */
  readonly findings?: readonly { readonly failure: Failure; readonly folder: string }[];
  /** Missed thresholds, as they were written. */
  readonly missed: readonly string[];
  /** Those of `missed` that a slow host cannot explain. Absent if there are none. */
  readonly missedBeyondTiming?: readonly string[];
  /** Those of `missed` that no repeat can make up for (wide-misses.ts). Absent if there are none. */
  readonly missedWidely?: readonly string[];
  readonly figures: readonly SuiteMetric[];
  /** Replaces `figures` if a stall of the host left the run undecided. */
  readonly stalledFigures?: readonly SuiteMetric[];
  /** What is compared between the builds, if its entry has `comparePrevious` and the run has a result. */
  readonly serviceLevels?: readonly ServiceLevel[];
  /** The result of an entry of `compare`. */
  readonly comparison?: EntryComparison;
  /** Set if that comparison has failed a limit, and its builds can be bisected. */
  readonly bisectEnds?: BisectEnds;
  /** For a simulation that has failed: the command that shrinks its first failing seed. */
  readonly shrinkCommand?: string;
  /** Set if it ran on the previous build, only so that the entry's targets can be compared with it. */
  readonly isPrevious?: true;
  /** The shard of a fan-out that ran it, from 1. Absent in a local run. */
  readonly pod?: number;
  /** Set if its measurements must not be compared with any others (noise.ts). */
  readonly isNoisy?: true;
}

export function hasNoVerdict({ exitCode }: Attempt): boolean {
  return exitCode >= EXIT.usage;
}

/**
 * Whether the run fails this threshold whatever other runs measure. A shared node may have taken it out of `missed`.
 */
export function hasMissedWidely({ missed, missedWidely = [] }: Attempt, threshold: string): boolean {
  return missed.includes(threshold) && missedWidely.includes(threshold);
}

/** The evidence that another run cannot change: everything except missed thresholds, which are measured again. */
export function lastingEvidence({ evidence, missed }: Attempt): readonly Evidence[] {
  return evidence.filter(
    (one) => one.kind !== "threshold" || !missed.some((text) => text === sourceName(one, "threshold")),
  );
}
