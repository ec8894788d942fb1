/** Follows one failure through the builds of a bisection. */
import { existsSync, rmSync } from "node:fs";
import { basename } from "node:path";
import { plural } from "../../model/format.ts";
import { type Evidence, statusOf } from "../../model/outcome.ts";
import { withTarget } from "../../plan/overrides.ts";
import type { Registry } from "../../registry.ts";
import { RunError } from "../../run/error.ts";
import { requireConfined } from "../../stored/confined-path.ts";
import { readEvents, readVerdict } from "../../stored/run-files.ts";
import type { Revision } from "../../targets/lineage.ts";
import { type Anomaly, type Failure, failureName, failureText, includesFailure } from "../trials/failure.ts";
import { endingAt, TrialRunner } from "../trials/runner.ts";
import { type Trial, trialOf } from "../trials/trial.ts";
import { type Observation, observationsOf } from "./record.ts";
import type { Session, Symptom } from "./symptom.ts";

/** A violation, a crash or a stuck cluster. */
export type Followed = Failure | Extract<Anomaly, { kind: "liveness" }>;

export interface FailureQuestion {
  /** Null to follow the first failure of the bad end. */
  readonly failure: Followed | null;
  /** Restricts that first failure to a name, or to its first word: "watch (Ordered)", "crash". */
  readonly check: string | undefined;
}

/** The failure to follow in a run's folder. Throws `RunError` if it has none, and `RunFileError` if it is damaged. */
export function failureInRun(folder: string, check: string | undefined): Followed {
  const trial = trialOf(readVerdict(folder), readEvents(folder));
  const failure = firstFailure(trial, check);
  if (failure !== null) return failure;
  const names = [...new Set(followable(trial).map(failureName))];
  const problem =
    names.length > 0
      ? `has no failure "${check}", only ${names.join(", ")}`
      : "has no violation, crash or liveness failure; to bisect a metric, add --limit";
  throw new RunError(`${folder} ${problem}`, "usage");
}

/** Throws `RunError` if `check` names no failure of a plan with these checks, so that every run would seem clean. */
export function requireFollowable(check: string, checks: readonly string[], registry: Registry): void {
  const causes = ["unavailable", "restart-timeout", "membership-timeout"] as const;
  const names = [...checks, "crash", ...causes.map((cause) => failureName({ kind: "liveness", cause }))];
  if (names.some((name) => `${name} `.startsWith(`${check} `)) || check.startsWith("crash (")) return;
  const kind = registry.checks.find(({ name }) => checks.includes(name) && check.startsWith(`${name} (`));
  const expected =
    kind === undefined
      ? [...checks, "crash", "liveness"]
      : [kind.name, ...(kind.rules ?? []).map((rule) => failureName({ kind: "violation", check: kind.name, rule }))];
  if (!expected.includes(check))
    throw new RunError(`--check ${check}: expected one of ${expected.join(", ")}`, "usage");
}

/**
 * What a run says about `wanted`, or while that is null, about any failure that `check` allows. It is clean only if
 * nothing else that went wrong could have hidden that failure.
 */
export function observationOf(trial: Trial, wanted: Followed | null, check?: string): Observation {
  if (wanted !== null && shows(trial, wanted)) return { kind: "failed" };
  const obstacle = trial.evidence.find((evidence) => couldHide(evidence, wanted, check));
  return obstacle === undefined ? { kind: "clean" } : { kind: "inconclusive", reason: obstacle.summary };
}

function shows({ failures, anomalies }: Trial, wanted: Followed): boolean {
  if (wanted.kind !== "liveness") return includesFailure(failures, wanted);
  return anomalies.some(({ cause }) => cause === wanted.cause);
}

/** Checks and thresholds are evaluated independently of each other, so only the followed check's result matters. */
function couldHide({ kind, source }: Evidence, wanted: Followed | null, check: string | undefined): boolean {
  if (statusOf(kind) === "PASS" || source?.type === "threshold") return false;
  if (source?.type !== "check") return true;
  if (wanted === null) return check === undefined || `${check} `.startsWith(`${source.name} `);
  return wanted.kind === "violation" && wanted.check === source.name;
}

function followable({ failures, anomalies }: Trial): readonly Followed[] {
  return [...failures, ...anomalies.filter((anomaly) => anomaly.kind === "liveness")];
}

function firstFailure(trial: Trial, check: string | undefined): Followed | null {
  const isNamed = (failure: Followed): boolean => `${failureName(failure)} `.startsWith(`${check} `);
  return followable(trial).find((failure) => check === undefined || isNamed(failure)) ?? null;
}

export class FailureSymptom implements Symptom {
  readonly kind = "failure";
  /** The policy tests the ends of a failure itself. */
  readonly difference = "accepted";
  readonly #session: Session;
  readonly #check: string | undefined;
  readonly #trials: TrialRunner;
  #wanted: Followed | null;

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
    if (revision.id === bad.id) this.#wanted ??= firstFailure(trial, this.#check);
    // A good end that fails before the bad end ever has is no good end.
    const observation = observationOf(trial, this.#wanted ?? firstFailure(trial, this.#check), this.#check);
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
