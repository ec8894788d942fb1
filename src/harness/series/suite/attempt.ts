/** One run of a suite as it ended. Everything that is said of a suite run is derived from these records. */
import type { BuildIdentity } from "../../model/build.ts";
import type { Evidence } from "../../model/outcome.ts";
import type { SuiteMetric } from "../../model/suite-run.ts";
import { thresholdSubject } from "../../model/verdict.ts";
import type { Part } from "./suite.ts";

/** A line of the suite run's own file. */
export interface Attempt {
  readonly part: Part;
  /** `SuitePlan.name`. */
  readonly plan: string;
  /** As on the command line. */
  readonly target: string;
  readonly seed: number;
  readonly tookMs: number;
  readonly exitCode: number;
  readonly headline: string;
  /** Reproduces the run. */
  readonly command: string;
  /** As the target reports it; null where no single build ran. */
  readonly version: string | null;
  readonly build: BuildIdentity | null;
  /** The name of its folder in the suite run's; null where it left none, or none worth keeping. */
  readonly folder: string | null;
  /** The run's evidence other than passes. */
  readonly evidence: readonly Evidence[];
  /** Checks that found a violation. */
  readonly broken: readonly string[];
  /** The violated rules of those checks that have several. */
  readonly rules: Readonly<Record<string, readonly string[]>>;
  /** The signature of each crash; null for one without. */
  readonly crashes: readonly (string | null)[];
  /** Missed thresholds, as they were written. */
  readonly missed: readonly string[];
  readonly figures: readonly SuiteMetric[];
}

/** The evidence that no further run can take back: all but missed thresholds, which are measured again. */
export function lastingEvidence({ evidence, missed }: Attempt): readonly Evidence[] {
  const subjects = missed.map(thresholdSubject);
  return evidence.filter(({ kind, subject }) => kind !== "threshold" || !subjects.includes(subject));
}
