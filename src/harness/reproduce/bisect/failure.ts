/** Follows one failure through the builds of a bisection. */
import { existsSync, rmSync } from "node:fs";
import { basename } from "node:path";
import { type Failure, failureText } from "../../model/failure.ts";
import { plural } from "../../model/format.ts";
import { statusOf } from "../../model/outcome.ts";
import { inWording, worded } from "../../model/wording.ts";
import { withTarget } from "../../plan/overrides.ts";
import { surelyIncludesFailure } from "../../policy/match.ts";
import { RunError } from "../../run/error.ts";
import { requireConfined } from "../../stored/confined-path.ts";
import { readEvents, readVerdict } from "../../stored/run-files.ts";
import type { Revision } from "../../targets/revision.ts";
import { endingAt, TrialRunner } from "../trials/runner.ts";
import { selectFailure, selectRecorded } from "../trials/selection.ts";
import { type Trial, trialOf } from "../trials/trial.ts";
import { type Observation, observationsOf } from "./record.ts";
import type { Session, Symptom } from "./symptom.ts";
import { waiveUnrelated } from "./waived.ts";

export interface FailureQuestion {
  /** Null to follow the first failure of the bad end. */
  readonly failure: Failure | null;
  /** Restricts that first failure to a name, as `selectFailure` reads it. */
  readonly check: string | undefined;
}

/** The failure to follow in a run's folder. Throws `RunError` if it has none, and `RunFileError` if it is damaged. */
export function failureInRun(folder: string, check: string | undefined): Failure {
  const { failures } = trialOf(readVerdict(folder), readEvents(folder));
  if (failures.length > 0) return selectRecorded(folder, failures, check);
  throw new RunError(`${folder} has no violation, crash or liveness failure; to bisect a metric, add --limit`, "usage");
}

/**
 * What a run says about `wanted`, or while that is null, about any failure that `check` allows. It is clean only if
 * nothing else that went wrong could have hidden that failure.
 */
export function observationOf(trial: Trial, wanted: Failure | null, check?: string): Observation {
  // One failed run marks a build as bad, so a report that may be of another race does not suffice.
  if (wanted !== null && surelyIncludesFailure(trial.failures, wanted)) return { kind: "failed" };
  const evidence = waiveUnrelated(trial.evidence, wanted, check);
  const obstacle = evidence.find(({ kind }) => statusOf(kind) !== "PASS");
  if (obstacle !== undefined)
    return { kind: "inconclusive", ...worded((wording) => ({ reason: inWording(obstacle, wording).summary })) };
  const waived = evidence.filter((piece) => piece.waived !== undefined).map(({ details: _details, ...piece }) => piece);
  return { kind: "clean", ...(waived.length > 0 && { waived }) };
}

export class FailureSymptom implements Symptom {
  readonly kind = "failure";
  /** The policy tests the ends of a failure itself. */
  readonly difference = "accepted";
  readonly #session: Session;
  readonly #check: string | undefined;
  readonly #trials: TrialRunner;
  #wanted: Failure | null;

  /** `pluginArguments` are those of `TrialOptions`. Throws as `failureInRun` does, if a resumed folder lacks a run. */
  constructor(session: Session, { failure, check }: FailureQuestion, pluginArguments: readonly string[]) {
    const { series, registry, folder, record, bad } = session;
    const firstRun = observationsOf(record, bad.id).find((observation) => observation.kind === "failed")?.run;
    this.#session = session;
    this.#check = check;
    this.#wanted = failure ?? (firstRun === undefined ? null : failureInRun(requireConfined(folder, firstRun), check));
    const endsAt = (crash: Failure): boolean => this.#wanted?.kind === "crash" && endingAt(this.#wanted)(crash);
    this.#trials = new TrialRunner(series, { registry, reportsDir: folder, pluginArguments, endsAt });
  }

  get name(): string | null {
    const wanted = this.#wanted;
    // Any shape of request counts as the same failure.
    return wanted && failureText(wanted.kind === "violation" ? { ...wanted, shape: undefined } : wanted);
  }

  async observe(revision: Revision): Promise<Observation> {
    const { plan, registry, record, bad } = this.#session;
    const { target } = await this.#session.build(revision);
    const trial = await this.#trials.run(withTarget(plan, target, registry));
    if (revision.id === bad.id) this.#wanted ??= selectFailure(trial.failures, this.#check);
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

  summarize(observations: readonly Observation[]): string {
    const failed = this.countShown(observations);
    const clean = observations.filter(({ kind }) => kind === "clean").length;
    return `${failed} of ${plural(failed + clean, "run")} failed`;
  }
}
