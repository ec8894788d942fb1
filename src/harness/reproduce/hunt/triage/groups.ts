/** Deduplicates the failed runs of a hunt by their causes, and decides which symptoms a known bug waives. */

import type { Diagnosis } from "../../../diagnosis/diagnosis.ts";
import type { RunEvent } from "../../../model/events.ts";
import { type Failure, failureKey, failureText } from "../../../model/failure.ts";
import { findBug } from "../../../policy/known-issues.ts";
import { matchesAny } from "../../../policy/match.ts";
import type { ShrunkPlan } from "../../shrink/shrink.ts";
import type { TrialRecord } from "../../trials/trial.ts";
import type { HuntFeedback } from "../feedback/findings.ts";
import type { RunPairs } from "../feedback/pair-coverage.ts";
import type { RunSites } from "../feedback/site-sweep.ts";

export interface DiagnosedRun extends TrialRecord {
  /** Absent if the run has no symptom, or its records could not be read. */
  readonly diagnoses?: readonly Diagnosis[];
  /** With `diagnoses`: the events that are drawn behind a counterexample. */
  readonly events?: readonly RunEvent[];
  readonly sites?: RunSites;
  readonly pairs?: RunPairs;
}

export interface GroupSymptom {
  readonly failure: Failure;
  /** The number of the group's runs that had it. */
  readonly count: number;
  /** The first run in which the match does not explain it. If there is none, the first run that had it. */
  readonly first: DiagnosedRun;
  /** Whether the group's match lists it, or each run proves it to be a consequence. False without a match. */
  readonly isListed: boolean;
  /** Whether the waiver `known-bug` keeps it from failing the hunt. */
  readonly isWaived: boolean;
}

/** The runs that had one cause. Its title and its evidence are those of `first`. */
export interface CauseGroup extends Omit<Diagnosis, "symptoms" | "provenConsequences"> {
  readonly symptoms: readonly GroupSymptom[];
  /** The number of runs. A run with several causes is in the group of each. */
  readonly count: number;
  /** The run that was shrunk, or else the first with a symptom that is not waived, or else the first. */
  readonly first: DiagnosedRun;
  /** Whether none of the earlier hunts that this one continues had the cause. */
  readonly isNew: boolean;
  /** Whether all of its symptoms are waived. */
  readonly isWaived: boolean;
  /** The time from the start of the hunt to the end of the group's first run. */
  readonly foundAfterMs: number;
  readonly shrunk: ShrunkPlan | null;
}

/** The number of folders kept for each cause. A week on a buggy store would otherwise fill any disk. */
export const KEPT_PER_GROUP = 3;

export class CauseGroups {
  readonly #byCause = new Map<string, CauseGroup>();
  readonly #feedback: HuntFeedback;
  readonly #includeKnownBugs: boolean;

  /** Each cause is added to `feedback` too. With `includeKnownBugs`, nothing is waived. */
  constructor(feedback: HuntFeedback, includeKnownBugs: boolean) {
    this.#feedback = feedback;
    this.#includeKnownBugs = includeKnownBugs;
  }

  /** Unknown causes, then known bugs, then waived ones. Within each, the new ones come first. */
  get all(): readonly CauseGroup[] {
    const rank = (group: CauseGroup): number => Number(!isUnknown(group)) + Number(group.isWaived);
    return [...this.#byCause.values()].sort((a, b) => rank(a) - rank(b) || Number(b.isNew) - Number(a.isNew));
  }

  /** Whether the run would be one of a group's first, or the example of one of its symptoms. */
  needsFolderOf(run: DiagnosedRun): boolean {
    return diagnosesOf(run).some((diagnosis) => {
      const group = this.#byCause.get(diagnosis.cause);
      if (group === undefined || group.count < KEPT_PER_GROUP) return true;
      return this.#withSymptoms(group.symptoms, diagnosis, run).some(({ first }) => first === run);
    });
  }

  /** Counts a run that ended `foundAfterMs` into the hunt, and returns its groups. */
  add(run: DiagnosedRun, foundAfterMs: number): readonly CauseGroup[] {
    return diagnosesOf(run).map((diagnosis) => {
      const { provenConsequences: _ofOneRun, ...shared } = diagnosis;
      const earlier = this.#byCause.get(diagnosis.cause) ?? {
        ...shared,
        symptoms: [],
        count: 0,
        first: run,
        isNew: this.#feedback.isNewCause(diagnosis),
        isWaived: false,
        foundAfterMs,
        shrunk: null,
      };
      const symptoms = this.#withSymptoms(earlier.symptoms, diagnosis, run);
      const isWaived = symptoms.every((symptom) => symptom.isWaived);
      // The command of a finding that fails the hunt must not repeat a run in which everything was waived.
      const example = earlier.isWaived && !isWaived ? exampleOf(diagnosis, run) : {};
      const group = { ...earlier, ...example, symptoms, count: earlier.count + 1, isWaived };
      this.#byCause.set(group.cause, group);
      this.#feedback.addCause(group.cause);
      return group;
    });
  }

  /** Whether the group in which `run` had this failure has a shrunk plan. */
  isShrunk(run: DiagnosedRun, failure: Failure): boolean {
    const group = this.#byCause.get(diagnosisWith(run, failure)?.cause ?? "");
    return group !== undefined && group.shrunk !== null;
  }

  /** Makes `run` the example of the group in which it had this failure, since its folder has the shrunk plan. */
  addShrunk(run: DiagnosedRun, failure: Failure, shrunk: ShrunkPlan): void {
    const diagnosis = diagnosisWith(run, failure);
    const group = this.#byCause.get(diagnosis?.cause ?? "");
    if (diagnosis === undefined || group === undefined) return;
    this.#byCause.set(group.cause, { ...group, ...exampleOf(diagnosis, run), shrunk });
  }

  #withSymptoms(earlier: readonly GroupSymptom[], diagnosis: Diagnosis, run: DiagnosedRun): GroupSymptom[] {
    const { symptoms, provenConsequences = [], match } = diagnosis;
    const proven = provenConsequences.map(failureKey);
    const bug = match === null ? undefined : findBug(match.bug);
    const mayWaive = !this.#includeKnownBugs && match?.isAffected === true && bug?.trigger !== undefined;
    const byKey = new Map(earlier.map((symptom) => [failureKey(symptom.failure), symptom]));
    for (const failure of symptoms) {
      const seen = byKey.get(failureKey(failure));
      const isOfBug =
        bug !== undefined &&
        (proven.includes(failureKey(failure)) || matchesAny(failure, [...bug.symptoms, ...(bug.consequences ?? [])]));
      // A consequence needs its proof in every run. The first run without one becomes the symptom's example.
      const isListed = isOfBug && (seen?.isListed ?? true);
      const first = seen?.isListed === isListed ? seen.first : run;
      const symptom = { failure, count: (seen?.count ?? 0) + 1, first, isListed, isWaived: isListed && mayWaive };
      byKey.set(failureKey(failure), symptom);
    }
    return [...byKey.values()];
  }
}

/** All that a group takes from its example, so that nothing of the previous one remains. */
function exampleOf({ title, divergence, text, counterexample, after, match }: Diagnosis, first: DiagnosedRun) {
  return { title, divergence, text, counterexample, after, match, first };
}

/** What people are shown as the name of a finding. */
export function titleOf({ title, cause }: CauseGroup): string {
  return title ?? cause;
}

/** A known bug explains only the symptoms that it lists, and its proven consequences. */
export function isUnknown({ match, symptoms }: CauseGroup): boolean {
  return match?.isAffected !== true || symptoms.some(({ isListed }) => !isListed);
}

/** Without a diagnosis, each symptom is its own cause. */
function diagnosesOf({ diagnoses, failures }: DiagnosedRun): readonly Diagnosis[] {
  if (diagnoses !== undefined) return diagnoses;
  return failures.map((symptom) => ({
    cause: failureText(symptom),
    symptoms: [symptom],
    text: "",
    counterexample: null,
    match: null,
  }));
}

function diagnosisWith(run: DiagnosedRun, failure: Failure): Diagnosis | undefined {
  return diagnosesOf(run).find(({ symptoms }) => symptoms.map(failureKey).includes(failureKey(failure)));
}
