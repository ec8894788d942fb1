/** Tests each target's conformance with etcd, one target after the other, and decides the outcome. */

import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import type { BenchTarget } from "../bench/target.ts";
import { evidenceOfLogs } from "../checks/logs.ts";
import type { ApiRow } from "../model/api-rows.ts";
import type { BuildIdentity } from "../model/build.ts";
import type { RunEvent } from "../model/events.ts";
import { throwOfPreviousBuild } from "../model/exit.ts";
import {
  classified,
  decideOutcome,
  type Evidence,
  failuresIn,
  interruptEvidence,
  type Outcome,
  statusOf,
} from "../model/outcome.ts";
import { isExternal, isFileTarget } from "../model/plan.ts";
import { type Deviation, type Profile, traitsOf } from "../model/store-traits.ts";
import { mustKeepPromises, whyPromisesLess } from "../plan/concessions.ts";
import { evidenceOfFailure, Series, type SeriesContext } from "../run/series/series.ts";
import { RUN_FILES } from "../stored/run-files.ts";
import { namesOf, withPrerequisites } from "./catalogue.ts";
import { cutShortWarning } from "./cut-short.ts";
import { type Declarations, falseLacks, observedDeclarations } from "./declarations.ts";
import { buildOf } from "./differential/build.ts";
import { type DifferentialResult, testDifferential } from "./differential/differential.ts";
import { evidenceOfDifferential } from "./differential/evidence.ts";
import { whyRedundant } from "./gateway.ts";
import { rowsByHarm } from "./harm.ts";
import { isEtcd, observeTarget, whyNotRun } from "./observe.ts";
import { exemptNewlyApplicable, exemptUnchanged, needsPreviousBuild } from "./previous-build.ts";
import { hangs } from "./result.ts";
import type { Row } from "./row.ts";
import { type InapplicableRow, whySecuresLess } from "./secured.ts";
import type { Subject, SubjectOptions } from "./subject.ts";
import {
  evidenceOfRow,
  failedRows,
  failuresOfSetup,
  noteOf,
  type ProfileVerdict,
  type RowResult,
  resultOf,
  unexplainedCrashes,
  verdictOf,
} from "./verdict.ts";

interface ConformanceOptions extends SubjectOptions {
  readonly targets: readonly BenchTarget[];
  /** The previous build of every target. It runs only the rows that a target does not pass. */
  readonly against?: BenchTarget | undefined;
  /** The seed of the differential test with `against`. Default: no such test. */
  readonly differentialSeed?: number | undefined;
  /** The seed of a second differential test. Default: none. */
  readonly extraSeed?: number | undefined;
  /** The rows to run, and those of a complete run. */
  readonly rows: readonly Row[];
  readonly complete: readonly Row[];
  /** The rows, groups and tags that the user has selected by name. */
  readonly only?: readonly string[] | undefined;
  /** The profile that decides the outcome, if the user has named one. Default: each target's own. */
  readonly profile?: Profile | undefined;
  /** How long each guarantee is tested under load. */
  readonly loadMs: number;
  /** Returns the report's folder, which the first call creates. */
  readonly reportFolder: () => string;
}

/** Adds the options that apply to a target, but not to the previous build. */
interface TargetOptions extends ConformanceOptions {
  readonly repeatsIncidents?: true;
  readonly onEvidence?: (evidence: readonly Evidence[]) => void;
  /** Returns where to keep the logs of a cluster on which a row is not supported, or that has crashed. */
  readonly logsFolder?: () => string;
}

export interface TargetConformance {
  /** The target as the user wrote it. */
  readonly target: string;
  readonly description: string;
  /** Absent for an external cluster, and up to 0.10.0. */
  readonly build?: BuildIdentity | undefined;
  /** The version that Status reports. */
  readonly version: string | null;
  readonly disposable: boolean;
  /** The profile that decided the outcome. */
  readonly profile: Profile;
  readonly deviations: readonly Deviation[];
  /** Absent if the target declares none. */
  readonly lacks?: readonly ApiRow[] | undefined;
  /** What the target should declare, going by the rows. Absent for one that cannot declare anything. */
  readonly observed?: Declarations | undefined;
  /** The members that crashed. */
  readonly crashed: readonly string[];
  readonly verdicts: readonly ProfileVerdict[];
  readonly rows: readonly RowResult[];
  /** The selected rows that are not among `rows`. Absent if there are none. */
  readonly inapplicable?: readonly InapplicableRow[];
  /** Present if the differential test has run. */
  readonly differential?: DifferentialResult;
  /** Present if it has also run with an extra seed. */
  readonly extraDifferential?: DifferentialResult;
}

export interface ConformanceResult {
  readonly outcome: Outcome;
  /** The targets that could be started or reached. */
  readonly targets: readonly TargetConformance[];
}

/** Never rejects: a target that cannot be tested becomes evidence, and does not stop the others. */
export async function testConformance(options: ConformanceOptions, context: SeriesContext): Promise<ConformanceResult> {
  const series = new Series(context);
  const targets: TargetConformance[] = [];
  const evidence: Evidence[] = [];
  for (const index of series.steps(options.targets.length)) {
    const target = options.targets[index] as BenchTarget;
    const logEvents: RunEvent[] = [];
    const watched: TargetOptions = {
      ...options,
      repeatsIncidents: true,
      onLogEvent: (event) => logEvents.push(event),
      onEvidence: (found) => evidence.push(...found),
      logsFolder: () => logsFolder(options, index),
    };
    const { result, error } = await series.run(null, () => testTarget(target, watched, context));
    evidence.push(...evidenceOfLogs(target.name, logEvents));
    if (error !== null) {
      evidence.push(...evidenceOfFailure(target.name, error));
      continue;
    }
    // If the previous build cannot be tested, it excuses nothing.
    const compared = await series.run(null, () =>
      withPreviousBuild(result, options, context).catch(throwOfPreviousBuild),
    );
    if (compared.error !== null) evidence.push(...evidenceOfFailure("--against", compared.error));
    const final = compared.result ?? result;
    // Collect the results one by one, so that an error in the second test does not discard the first result.
    const differentials: DifferentialResult[] = [];
    const { error: untested } = await series.run(null, async () => {
      for await (const one of compareResponses(target, watched, context)) differentials.push(one);
    });
    const [differential, extraDifferential] = differentials;
    if (untested !== null) evidence.push(...evidenceOfFailure("--differential", untested));
    targets.push({ ...final, ...(differential && { differential }), ...(extraDifferential && { extraDifferential }) });
    evidence.push(...evidenceOfConcessions(target, options.against));
    const ofTarget = evidenceOfTarget(final, options.targets.length > 1);
    evidence.push(...ofTarget, ...evidenceOfNames(final, options));
    if (options.profile === "kubernetes" && options.against === undefined)
      evidence.push(...evidenceOfAnswer(final, ofTarget));
    evidence.push(...differentials.flatMap((one) => evidenceOfDifferential(target.name, one, one !== differential)));
  }
  const expected = options.targets.map(({ name }) => name);
  const outcome = decideOutcome(expected, [...interruptEvidence("conformance", context.interruption.by), ...evidence]);
  return { outcome, targets };
}

/** Yields the result of the differential test for each of its seeds. */
async function* compareResponses(
  target: BenchTarget,
  options: TargetOptions,
  context: SeriesContext,
): AsyncGenerator<DifferentialResult> {
  const { against, differentialSeed, extraSeed, reportsDir, timeoutMs } = options;
  if (against === undefined || differentialSeed === undefined || context.interruption.by !== null) return;
  const previous = await buildOf(against, { reportsDir, timeoutMs }, context).catch(throwOfPreviousBuild);
  const actual = await buildOf(target, options, context);
  yield await testDifferential(previous, actual, { seed: differentialSeed }, context);
  if (extraSeed !== undefined && context.interruption.by === null)
    yield await testDifferential(previous, actual, { seed: extraSeed }, context);
}

/** The target's differential tests, each with a name that tells them apart. */
export function differentialsOf({
  target,
  differential,
  extraDifferential: extra,
}: TargetConformance): readonly (DifferentialResult & { readonly target: string })[] {
  return [
    ...(differential ? [{ ...differential, target }] : []),
    ...(extra ? [{ ...extra, target: `${target} with seed ${extra.seed}` }] : []),
  ];
}

/** Several targets each have a folder, which is named after their position. */
function logsFolder({ reportFolder, targets }: ConformanceOptions, index: number): string {
  const logs = join(reportFolder(), RUN_FILES.logs);
  return targets.length === 1 ? logs : join(logs, `target-${index + 1}`);
}

/** The result, with an exemption for each row that the previous build does not pass either. */
async function withPreviousBuild(
  result: TargetConformance,
  options: ConformanceOptions,
  context: SeriesContext,
): Promise<TargetConformance> {
  const compared = await compareRows(result, options, context);
  // A hang may depend on chance, such as which member leads, so it is new only if the previous build responds twice.
  const newHangs = compared.rows.filter((row) => hangs(row) && row.exemption === undefined);
  const retried = await compareRows({ ...compared, rows: newHangs }, options, context);
  return { ...compared, rows: compared.rows.map((row) => retried.rows.find(({ id }) => id === row.id) ?? row) };
}

async function compareRows(
  result: TargetConformance,
  options: ConformanceOptions,
  context: SeriesContext,
): Promise<TargetConformance> {
  const { against } = options;
  // A hang that needs the state of earlier rows may need it on the previous build too.
  const open = new Set(
    result.rows.filter(needsPreviousBuild).flatMap(({ id, repeated }) => [id, ...(repeated?.after ?? [])]),
  );
  if (against === undefined || open.size === 0) return result;
  const again = { ...options, rows: withPrerequisites(options.rows.filter(({ id }) => open.has(id))) };
  const previous = await testTarget(against, again, context);
  const rows = exemptUnchanged(result.rows, previous.rows, against.name);
  return { ...result, rows: exemptNewlyApplicable(rows, previous.inapplicable ?? [], against.name) };
}

function evidenceOfConcessions(target: BenchTarget, against: BenchTarget | undefined): readonly Evidence[] {
  if (against === undefined) return [];
  const { name, plan } = target;
  const old = against.plan.target;
  const kind = mustKeepPromises(old, plan.target) ? "threshold" : "warning";
  return [whyPromisesLess(old, plan.target, [against.name, name]), whySecuresLess(against, target)]
    .filter((summary) => summary !== null)
    .map((summary) => ({ subject: `promise of ${name}`, kind, summary }));
}

function evidenceOfQuota(subject: string, { nearQuota }: Subject): readonly Evidence[] {
  if (nearQuota?.aborted !== true) return [];
  return [{ subject, kind: "inconclusive", cause: "near-quota", summary: `The test ended early: ${nearQuota.reason}` }];
}

const SELECTION_ADVICE = "Select rows that apply to the store and belong to its profile. `--list` shows all rows.";

/** A name under `--only` is a request, so other rows that pass do not make up for it if none of its rows applies. */
export function evidenceOfNames(
  { target, rows, inapplicable = [] }: TargetConformance,
  { only = [], rows: selected }: ConformanceOptions,
): readonly Evidence[] {
  // Without any row, the evidence of the target has this doubt already.
  if (rows.length === 0) return [];
  return [...new Set(only)].flatMap((name): readonly Evidence[] => {
    const ids = selected.filter((row) => namesOf(row).includes(name)).map(({ id }) => id);
    const first = inapplicable.find(({ id }) => ids.includes(id));
    if (first === undefined || rows.some(({ id }) => ids.includes(id))) return [];
    const subject = `${name} on ${target}`;
    const summary = `${subject} is not tested: ${first.reason}`;
    const advice = "Remove that name from `--only`, or test a target to which its rows apply.";
    return [{ subject, kind: "inconclusive", cause: "no-result", summary, advice }];
  });
}

/** The evidence of each row, and one piece under the target's own name. `isOneOfMany` adds that name to the rows'. */
export function evidenceOfTarget(result: TargetConformance, isOneOfMany: boolean): readonly Evidence[] {
  const { target: subject, profile, rows, crashed } = result;
  const failed = failedRows(result);
  const ofRows = rowsByHarm(rows).flatMap((row) =>
    evidenceOfRow(isOneOfMany ? `${row.id} on ${subject}` : row.id, row, profile).map((evidence) => ({
      ...failuresOfSetup(row, failed),
      ...evidence,
    })),
  );
  const own = (
    kind: Evidence["kind"],
    text: string,
    facts: Pick<Evidence, "failures" | "advice"> = {},
  ): readonly Evidence[] => [
    ...ofRows,
    ...cutShortWarning(ofRows, "unchanged-row"),
    ...falseLacks(subject, result.lacks ?? [], rows),
    { subject, ...classified(kind, "nothing-to-check"), summary: `${subject}: ${text}`, ...facts },
  ];
  if (crashed.length > 0) {
    const failures = failuresIn(ofRows.filter(({ kind }) => kind === "crash"));
    return own("crash", `${crashed.join(", ")} crashed`, { failures });
  }
  const untested = (text: string): readonly Evidence[] => own("inconclusive", text, { advice: SELECTION_ADVICE });
  if (rows.length === 0) return untested("no selected row applies to it");
  const relevant = rows.filter(({ profiles }) => profiles.includes(profile));
  if (relevant.length === 0) return untested(`no selected row belongs to the profile ${profile}`);
  if (relevant.every(({ exemption }) => ["lack", "optional", "previous-build"].includes(exemption?.kind ?? "")))
    return untested("it lacks or fails every selected row, so nothing was shown to work");
  const hasKnownCrash = rows.some(({ exited }) => exited !== undefined);
  return own("pass", `no member was seen to crash${hasKnownCrash ? ", except through a known bug" : ""}`);
}

/**
 * A user who names the profile `kubernetes` asks whether the store is safe under it. A known bug or a declaration
 * excuses a row, but does not make the store safe. Adds nothing if `ofRows` already has the status of the answer.
 */
function evidenceOfAnswer(
  { target, verdicts, rows }: TargetConformance,
  ofRows: readonly Evidence[],
): readonly Evidence[] {
  const verdict = verdicts.find(({ profile }) => profile === "kubernetes");
  assert(verdict !== undefined, "a target has a verdict on every profile", { target });
  const statuses = ofRows.map(({ kind }) => statusOf(kind));
  if (verdict.answer === "yes" || statuses.includes("FAIL")) return [];
  const answer = { subject: answerSubject(target), summary: `${target}: ${verdict.summary}` };
  const details = rows.filter(({ id }) => verdict.failed.includes(id)).map((row) => `${row.id}: ${noteOf(row)}`);
  if (verdict.answer === "no") return [{ ...answer, kind: "threshold", details }];
  if (statuses.includes("INCONCLUSIVE")) return [];
  const advice =
    "Test every row of the profile: leave none out with `--only` or `--skip`. A running cluster must be `--disposable` for that.";
  return [{ ...answer, kind: "inconclusive", cause: "no-result", advice }];
}

export function answerSubject(target: string): string {
  return `profile kubernetes on ${target}`;
}

function crashedIn(rows: readonly RowResult[]): readonly string[] {
  return [...new Set(rows.flatMap(unexplainedCrashes).map(({ member }) => member))];
}

async function testTarget(
  target: BenchTarget,
  options: TargetOptions,
  context: SeriesContext,
): Promise<TargetConformance> {
  const { name, plan } = target;
  const { rows: selected, logsFolder, profile = traitsOf(plan.target).profile } = options;
  const setup = { repeatsIncidents: false, ...options, target, context };
  const { subject, observations } = await observeTarget(selected, setup, logsFolder);
  options.onEvidence?.(evidenceOfQuota(name, subject));
  const { store, description, build, version, deviations } = subject;

  const whyLeftOut = (row: Row): string | null => whyNotRun(row, target, subject) ?? whyRedundant(row, observations);
  const applies = (row: Row): boolean => whyLeftOut(row) === null;
  const inapplicable = selected.flatMap((row) => {
    const reason = whyLeftOut(row);
    return reason === null ? [] : { id: row.id, reason };
  });
  const rows = selected.filter(applies).map((row) => {
    const observation = observations.get(row);
    assert(observation !== undefined, "every row that applies has an observation", { id: row.id });
    return resultOf(row, observation, { ...subject, isEtcd: isEtcd(target) });
  });

  const crashed = crashedIn(rows);
  // A crash says nothing about Kubernetes if a request that it never sends provoked it.
  const underKubernetes = crashedIn(rows.filter(({ profiles }) => profiles.includes("kubernetes")));
  const complete = options.complete.filter(applies);
  const verdicts = [
    verdictOf("etcd", rows, complete, crashed),
    verdictOf("kubernetes", rows, complete, underKubernetes),
  ];
  const disposable = store.isDisposable;
  const { lacks } = traitsOf(plan.target);
  const canDeclare = isFileTarget(plan.target) || isExternal(plan.target);
  const observed = canDeclare
    ? observedDeclarations({ lacks: lacks ?? [], deviations }, traitsOf(plan.target).profile, rows, selected)
    : undefined;
  return {
    target: name,
    description,
    build,
    version,
    disposable,
    profile,
    deviations,
    lacks,
    observed,
    crashed,
    verdicts,
    rows,
    ...(inapplicable.length > 0 && { inapplicable }),
  };
}
