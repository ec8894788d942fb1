/** Follows one failure or missed threshold through the builds of a bisection. */
import { existsSync, rmSync } from "node:fs";
import { basename } from "node:path";
import { measureOf } from "../../metrics/measures.ts";
import { readThresholds } from "../../metrics/thresholds.ts";
import type { Failure } from "../../model/failure.ts";
import { plural } from "../../model/format.ts";
import { statusOf } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import type { Threshold } from "../../model/threshold.ts";
import { withUpgradeTargets } from "../../plan/faults.ts";
import { withTarget } from "../../plan/overrides.ts";
import { formatTarget } from "../../plan/target.ts";
import { surelyIncludesFailure } from "../../policy/match.ts";
import { RunError } from "../../run/error.ts";
import { thresholdEvidence } from "../../run/evaluate/gate.ts";
import { requireConfined } from "../../stored/confined-path.ts";
import { readEvents, readVerdict } from "../../stored/run-files.ts";
import type { Revision } from "../../targets/revision.ts";
import { chooseFollowed, type Followed, followedAfter, textOf } from "../trials/followed.ts";
import { endingAt, TrialRunner } from "../trials/runner.ts";
import { selectFailure } from "../trials/selection.ts";
import { rangeText, reproductionIn } from "../trials/thresholds.ts";
import { type Trial, trialOf } from "../trials/trial.ts";
import { type Observation, observationsOf } from "./record.ts";
import type { Session, Symptom } from "./symptom.ts";
import { onlyMissedAmong, waiveUnrelated } from "./waived.ts";

export interface FailureQuestion {
  /** Null to follow the first failure of the bad end. */
  readonly failure: Followed | null;
  /** Restricts that first failure to a name, as `selectFailure` reads it. */
  readonly check: string | undefined;
  /** Set if each run starts on the plan's own target, and is upgraded to the build under test. */
  readonly isUpgrade?: true;
}

/** What to follow in a run's folder. Throws `RunError` if it has nothing, and `RunFileError` if it is damaged. */
export function failureInRun(folder: string, plan: Plan, check: string | undefined): Followed {
  const followed = chooseFollowed(folder, trialIn(folder), plan, check);
  if (followed !== null) return followed;
  throw new RunError(
    `${folder} has no violation, crash, liveness failure or missed threshold; to bisect a metric, add --limit`,
    "usage",
  );
}

function trialIn(folder: string): Trial {
  return trialOf(readVerdict(folder), readEvents(folder));
}

/**
 * What a run says about `wanted`, or while that is null, about any failure that `check` allows. It is clean only if
 * nothing else that went wrong could have hidden that failure.
 */
export function observationOf(trial: Trial, wanted: Followed | null, check?: string): Observation {
  const result = wanted?.kind === "threshold" ? reproductionIn(trial, wanted) : null;
  const measured = result?.value == null ? {} : { value: result.value };
  if (result?.verdict === "missed") return { kind: "failed", ...measured };
  // One failed run marks a build as bad, so a report that may be of another race does not suffice.
  if (wanted !== null && wanted.kind !== "threshold" && surelyIncludesFailure(trial.failures, wanted))
    return { kind: "failed" };
  const evidence = waiveUnrelated(trial.evidence, wanted, check);
  const undecided = result?.verdict === "inconclusive" ? thresholdEvidence(result) : undefined;
  // The run's own evidence of a miss would not say why that miss does not count.
  const obstacle =
    evidence.find(({ kind }) => statusOf(kind) !== "PASS" && !(undecided && kind === "threshold")) ?? undecided;
  if (obstacle !== undefined) return { kind: "inconclusive", reason: obstacle.summary };
  const waived = evidence.filter((piece) => piece.waived !== undefined).map(({ details: _details, ...piece }) => piece);
  return { kind: "clean", ...(waived.length > 0 && { waived }), ...measured };
}

export class FailureSymptom implements Symptom {
  readonly kind = "failure";
  /** The policy tests the ends of a failure itself. */
  readonly difference = "accepted";
  readonly #session: Session;
  readonly #check: string | undefined;
  readonly #isUpgrade: boolean;
  readonly #trials: TrialRunner;
  #wanted: Followed | null;

  /** Throws as `failureInRun` does, if a resumed folder lacks a run. */
  constructor(session: Session, { failure, check, isUpgrade }: FailureQuestion) {
    const { plan, series, registry, folder, record, bad } = session;
    const firstRun = observationsOf(record, bad.id).find((observation) => observation.kind === "failed")?.run;
    this.#session = session;
    this.#check = check;
    this.#isUpgrade = isUpgrade === true;
    this.#wanted = failure;
    // A resumed bisection follows what the first failed run of its bad end has shown.
    if (firstRun !== undefined && failure === null)
      this.#wanted = failureInRun(requireConfined(folder, firstRun), plan, check);
    if (firstRun !== undefined && failure?.kind === "threshold" && failure.mishaps === undefined)
      this.#wanted = followedAfter(trialIn(requireConfined(folder, firstRun)), failure);
    const endsAt = (crash: Failure): boolean => this.#wanted?.kind === "crash" && endingAt(this.#wanted)(crash);
    this.#trials = new TrialRunner(series, { registry, reportsDir: folder, endsAt });
  }

  get name(): string | null {
    const wanted = this.#wanted;
    // Any shape of request counts as the same failure.
    return wanted && textOf(wanted.kind === "violation" ? { ...wanted, shape: undefined } : wanted);
  }

  get onlyMissed(): Threshold | null {
    const { plan, record, bad } = this.#session;
    return onlyMissedAmong(observationsOf(record, bad.id), readThresholds(plan).thresholds);
  }

  async observe(revision: Revision): Promise<Observation> {
    const { plan, registry, record, bad } = this.#session;
    const { target } = await this.#session.build(revision);
    const upgraded = (): Plan["faults"] =>
      withUpgradeTargets(plan.faults, () => formatTarget(target, registry.targets));
    const trial = await this.#trials.run(
      this.#isUpgrade ? { ...plan, faults: upgraded() } : withTarget(plan, target, registry),
    );
    if (revision.id === bad.id)
      this.#wanted = this.#wanted ? followedAfter(trial, this.#wanted) : selectFailure(trial.failures, this.#check);
    // A good end that fails before the bad end ever has is no good end.
    const observation = observationOf(trial, this.#wanted ?? selectFailure(trial.failures, this.#check), this.#check);
    if (!existsSync(trial.folder)) return observation;
    // One run of each kind is enough to see what a build does.
    const isFirst = !observationsOf(record, revision.id).some(({ kind }) => kind === observation.kind);
    if (isFirst && (observation.kind === "failed" || observation.kind === "inconclusive"))
      return { ...observation, run: basename(trial.folder) };
    rmSync(trial.folder, { recursive: true, force: true });
    return observation;
  }

  countShown(observations: readonly Observation[]): number {
    return observations.filter(({ kind }) => kind === "failed").length;
  }

  levels(observations: readonly Observation[]): string | null {
    const unit = this.#wanted?.kind === "threshold" ? measureOf(this.#wanted.limits[0].figure)?.unit : undefined;
    const values = observations.flatMap((observation) => ("value" in observation ? (observation.value ?? []) : []));
    return unit === undefined ? null : rangeText(values, unit);
  }

  summarize(observations: readonly Observation[]): string {
    const failed = this.countShown(observations);
    const clean = observations.filter(({ kind }) => kind === "clean").length;
    return `${failed} of ${plural(failed + clean, "run")} failed`;
  }
}
