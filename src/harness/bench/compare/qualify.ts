/** Qualifies one build for a comparison: its capacity, the sync probe and the safety run. */

import { type Evidence, statusOf } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import { withTarget } from "../../plan/overrides.ts";
import { peakRate, scaled } from "../../plan/scale.ts";
import { waive } from "../../policy/waivers.ts";
import type { Progress } from "../../run/hooks.ts";
import { memberFlags } from "../../run/launch/extra-targets.ts";
import { findRuntime } from "../../run/launch/find-runtime.ts";
import type { Runtime } from "../../run/launch/model.ts";
import { refuseImpossible } from "../../run/launch/possible.ts";
import { PROFILE_FLAGS } from "../../run/launch/prepare.ts";
import { withCluster } from "../../run/launch/with-cluster.ts";
import type { RunResult } from "../../run/options.ts";
import { runPlan } from "../../run-plan.ts";
import { Bench, type BenchOptions, type BenchResult, stopComparingIfInterrupted } from "./bench.ts";
import type { Build } from "./comparison.ts";
import { capacityPlan, comparedPhase, MEASURED_MS, sustainableRate } from "./load.ts";
import type { CompareOptions, NamedTarget } from "./options.ts";
import { runSafety, safetyResultOf, safetySubject } from "./safety.ts";
import { syncsOf, unsynced } from "./syncs.ts";

export interface ResolvedBuild extends NamedTarget {
  readonly runtime: Runtime;
}

/** A resolved build in its role as A or B. */
interface ComparedBuild extends ResolvedBuild {
  /** The display name, from `namesOf`. */
  readonly name: string;
  /** The user's label, which is recorded with the safety run. */
  readonly label?: string | undefined;
  readonly seed: number;
}

export type FindOptions = BenchOptions & Pick<CompareOptions, "plan" | "environment" | "reportsDir" | "progress">;

/** Finds or builds the target's program. Rejects as `findRuntime` does. */
export async function findBuild(named: NamedTarget, options: FindOptions): Promise<ResolvedBuild> {
  const { plan, registry, environment, reportsDir, progress, interruption } = options;
  const log = (text: string): void => progress.log(text);
  // A comparison applies only the plan's load.
  refuseImpossible({ plan: { ...withTarget(plan, named.target, registry), faults: [] }, registry });
  const flags = { ...memberFlags(plan, registry), ...(options.profile && PROFILE_FLAGS) };
  const launch = { ...plan, target: named.target, flags, profile: options.profile, keep: false };
  const request = { ...launch, registry, environment, log, signal: interruption.signal };
  return { ...named, runtime: await findRuntime(request, reportsDir) };
}

/**
 * Runs the sync probe, the capacity run and the safety run, and stops at the first failure. The build qualifies if
 * `build.promises.verdict` is "kept". Rejects as `withCluster` and `Bench` do.
 */
export async function qualifyBuild(
  candidate: ComparedBuild,
  folder: string,
  options: CompareOptions,
): Promise<{ readonly build: Build; readonly evidence: readonly Evidence[] }> {
  const { name, text, label, target, runtime, seed } = candidate;
  const { plan, phase, durationMs = MEASURED_MS, progress } = options;
  const status = (state: string): void => progress.status(`${name}: ${state}`);
  progress.log(`${name} is ${runtime.label}: measuring its capacity and checking that it syncs`);
  const solo = await runAlone(
    folder,
    runtime,
    { ...capacityPlan(plan, phase, durationMs), target, seed },
    status,
    options,
  );
  const { flushed, capacityPerSecond } = solo;
  const build = { ...untestedBuild(candidate), capacityPerSecond };
  const cause = unsynced(flushed);
  const probed: Evidence[] = [
    ...(cause === null
      ? []
      : [{ subject: safetySubject(name), kind: "violation", summary: `${name} ${cause}` } as const]),
    ...capacityEvidence(solo, name),
  ];
  const fitted = allowsPass(probed) ? await withinCapacity(candidate, capacityPerSecond, folder, options) : null;
  probed.push(...(fitted?.evidence ?? []));
  if (fitted === null || !allowsPass(probed)) {
    const verdict = cause === null ? "unknown" : "broken";
    const promises = { ...build.promises, verdict, headline: cause ?? build.promises.headline, flushed } as const;
    return { build: { ...build, promises }, evidence: probed };
  }
  const { safety } = fitted;
  progress.log(`${name}: safety run (${safety.name}), to check its consistency`);
  const command = (runFolder: string): string => options.runCommand(runFolder, text);
  const attempt = (number: number, attemptProgress: Progress): Promise<RunResult> =>
    runPlan({
      ...options,
      plan: { ...withTarget(safety, target, options.registry), seed: seed + number },
      command,
      label,
      keep: false,
      progress: attemptProgress,
    });
  const { verdict, evidence } = await runSafety(name, attempt, options);
  if (verdict.outcome.status !== "FAIL") stopComparingIfInterrupted(options);
  return { build: { ...build, promises: safetyResultOf(verdict, flushed) }, evidence: [...probed, ...evidence] };
}

/** Runs one build alone: the sync probe, then the plan's load. */
export function runAlone(
  folder: string,
  runtime: Runtime,
  plan: Plan,
  status: (state: string) => void,
  options: BenchOptions,
): Promise<BenchResult & { readonly flushed: number | null }> {
  const bench = new Bench(folder, runtime, plan, options);
  return withCluster(bench, options.interruption, async (subject) => {
    const flushed = await syncsOf(subject.cluster, folder, plan);
    return { ...(await bench.load(subject, status)), flushed };
  });
}

/** The record of a build that has not been run. */
export function untestedBuild({ text, runtime: { label, identity } }: ResolvedBuild): Build {
  const promises = { verdict: "unknown", headline: "not run", run: null, flushed: null } as const;
  return { target: text, label, build: identity, promises, capacityPerSecond: null };
}

/** The reasons why a run did not pass, as evidence about `subject`. */
export function reasonsIn({ reasons, durationMs }: BenchResult, subject: string): readonly Evidence[] {
  return reasons.map(({ source: _, ...reason }, i) => ({
    ...reason,
    subject,
    summary: `${subject}: ${reason.summary}`,
    durationMs: i === 0 ? durationMs : 0,
  }));
}

/** What was waived in a run, as evidence about `subject`. */
export function waivedIn({ waived }: BenchResult, subject: string): readonly Evidence[] {
  return waived.map((evidence) => ({ ...evidence, subject, summary: `${subject}: ${evidence.summary}` }));
}

/** No doubt about such a run is waived. */
export function mayHaveHung({ capacityPerSecond }: BenchResult): boolean {
  return capacityPerSecond === 0;
}

/** The evidence of a run that only measures the capacity of the build `name`, to choose the rate of other runs. */
export function capacityEvidence(run: BenchResult, name: string): readonly Evidence[] {
  const subject = `capacity run of ${name}`;
  const reasons = reasonsIn(run, subject).map((reason) => (mayHaveHung(run) ? reason : waive("rate-probe", reason)));
  return [...reasons, ...waivedIn(run, subject)];
}

function allowsPass(evidence: readonly Evidence[]): boolean {
  return evidence.every(({ kind }) => statusOf(kind) === "PASS");
}

/**
 * Scales the safety plan down to a rate that the build can sustain, since overload would fail its liveness check.
 * Also returns the evidence of the run that measures this rate. `capacityPerSecond` is for the compared plan,
 * which may be far heavier, so it only decides whether to measure.
 */
async function withinCapacity(
  { name, target, seed }: ComparedBuild,
  capacityPerSecond: number,
  folder: string,
  { safety, durationMs = MEASURED_MS, progress, ...options }: CompareOptions,
): Promise<{ readonly safety: Plan; readonly evidence: readonly Evidence[] }> {
  const [phase, planned] = [comparedPhase(safety), peakRate(safety)];
  if (phase === null || 2 * planned <= sustainableRate(capacityPerSecond)) return { safety, evidence: [] };
  const own = await findBuild({ text: name, target }, { ...options, progress, plan: safety });
  const load = { ...capacityPlan(safety, phase, durationMs / 2), target, seed };
  const solo = await runAlone(folder, own.runtime, load, (state) => progress.status(`${name}: ${state}`), options);
  const evidence = capacityEvidence(solo, name);
  if (!allowsPass(evidence)) return { safety, evidence };
  const ratePerSecond = Math.min(planned, sustainableRate(solo.capacityPerSecond));
  return { safety: scaled(safety, { ratePerSecond }) ?? safety, evidence };
}
