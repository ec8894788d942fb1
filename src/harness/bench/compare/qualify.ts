/** Qualifies one build for a comparison: its capacity, the sync probe and the safety run. */

import { type Evidence, statusOf } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import { withTarget } from "../../plan/overrides.ts";
import { peakRate, scaled } from "../../plan/scale.ts";
import type { Progress } from "../../run/hooks.ts";
import { memberFlags } from "../../run/launch/extra-targets.ts";
import { findRuntime } from "../../run/launch/find-runtime.ts";
import type { Runtime } from "../../run/launch/model.ts";
import { refuseOutsideProfile } from "../../run/launch/requirements.ts";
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

/** Finds or builds the target's program. Rejects as `findRuntime` does. */
export async function findBuild(
  named: NamedTarget,
  options: Pick<CompareOptions, "registry" | "plan" | "environment" | "reportsDir" | "progress" | "interruption">,
): Promise<ResolvedBuild> {
  const { plan, environment, reportsDir, progress, interruption } = options;
  const log = (text: string): void => progress.log(text);
  refuseOutsideProfile(withTarget(plan, named.target, options.registry), options.registry);
  const launch = { ...plan, target: named.target, flags: memberFlags(plan, options.registry), keep: false };
  const request = { ...launch, registry: options.registry, environment, log, signal: interruption.signal };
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
  const failures: Evidence[] = [
    ...(cause === null
      ? []
      : [{ subject: safetySubject(name), kind: "violation", summary: `${name} ${cause}` } as const]),
    ...failuresIn(solo, `capacity run of ${name}`),
  ];
  const safety = failures.length > 0 ? failures : await withinCapacity(candidate, capacityPerSecond, folder, options);
  if (!("phases" in safety)) {
    const verdict = cause === null ? "unknown" : "broken";
    const promises = { ...build.promises, verdict, headline: cause ?? build.promises.headline, flushed } as const;
    return { build: { ...build, promises }, evidence: safety };
  }
  progress.log(`${name}: safety run (${safety.name}), to check consistency under a fault`);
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
  return { build: { ...build, promises: safetyResultOf(verdict, flushed) }, evidence };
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

/**
 * The evidence about `subject` that ends a comparison: a proven failure, or anything inconclusive in a run with zero
 * capacity, which may have hung.
 */
export function failuresIn(
  { reasons, capacityPerSecond, durationMs }: BenchResult,
  subject: string,
): readonly Evidence[] {
  return reasons
    .filter(({ kind }) => statusOf(kind) === "FAIL" || capacityPerSecond === 0)
    .map(({ source: _, ...one }, i) => ({
      ...one,
      subject,
      summary: `${subject}: ${one.summary}`,
      durationMs: i === 0 ? durationMs : 0,
    }));
}

/**
 * Scales the safety plan down to a rate that the build can sustain, since overload would fail its liveness check.
 * Returns evidence instead if the run that measures this rate fails. `capacityPerSecond` is for the compared plan,
 * which may be far heavier, so it only decides whether to measure.
 */
async function withinCapacity(
  { name, target, seed }: ComparedBuild,
  capacityPerSecond: number,
  folder: string,
  { safety, durationMs = MEASURED_MS, progress, ...options }: CompareOptions,
): Promise<Plan | readonly Evidence[]> {
  const [phase, planned] = [comparedPhase(safety), peakRate(safety)];
  if (phase === null || 2 * planned <= sustainableRate(capacityPerSecond)) return safety;
  const own = await findBuild({ text: name, target }, { ...options, progress, plan: safety });
  const load = { ...capacityPlan(safety, phase, durationMs / 2), target, seed };
  const solo = await runAlone(folder, own.runtime, load, (state) => progress.status(`${name}: ${state}`), options);
  const failures = failuresIn(solo, `capacity run of ${name}`);
  if (failures.length > 0) return failures;
  return scaled(safety, { ratePerSecond: Math.min(planned, sustainableRate(solo.capacityPerSecond)) }) ?? safety;
}
