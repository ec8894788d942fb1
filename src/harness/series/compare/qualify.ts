/** Qualifies one build for a comparison: its capacity, the sync probe and the safety run. */

import { type Evidence, statusOf } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import { scaled } from "../../plan/scale.ts";
import { memberFlags } from "../../run/extra-targets.ts";
import type { Progress } from "../../run/hooks.ts";
import { type RunResult, runPlan } from "../../run/run.ts";
import { findRuntime, type Runtime } from "../../run/runtime.ts";
import type { Bench, Loaded } from "./bench.ts";
import type { Build } from "./comparison.ts";
import { capacityPlan, comparedPhase, MEASURED_MS, peakRate, sustainableRate } from "./load.ts";
import type { AskedTarget, CompareOptions } from "./options.ts";
import { promisesOf, runSafety, safetySubject } from "./safety.ts";
import { syncsOf, unsynced } from "./syncs.ts";

export interface Found extends AskedTarget {
  readonly runtime: Runtime;
}

/** A found build in one comparison. */
export interface Candidate extends Found {
  /** See `namesOf`. */
  readonly name: string;
  /** Recorded with its safety run. */
  readonly label?: string | undefined;
  readonly seed: number;
}

/** Rejects as `findRuntime` does. */
export async function findBuild(
  asked: AskedTarget,
  options: Pick<CompareOptions, "registry" | "plan" | "environment" | "reportsDir" | "progress" | "interruption">,
): Promise<Found> {
  const { plan, environment, reportsDir, progress, interruption } = options;
  const say = (text: string): void => progress.say(text);
  const made = { ...plan, target: asked.target, flags: memberFlags(plan, options.registry), keep: false };
  const wanted = { ...made, registry: options.registry, environment, say, signal: interruption.signal };
  return { ...asked, runtime: await findRuntime(wanted, reportsDir) };
}

/** Stops at the first failure. The build qualifies if `build.promises.verdict` is "kept". Rejects as `Bench` does. */
export async function knowBuild(
  candidate: Candidate,
  bench: Bench,
  options: CompareOptions,
): Promise<{ readonly build: Build; readonly evidence: readonly Evidence[] }> {
  const { name, text, label, target, runtime, seed } = candidate;
  const { plan, phase, durationMs = MEASURED_MS, progress } = options;
  const show = (state: string): void => progress.show(`${name}: ${state}`);
  progress.say(`${name} is ${runtime.label}: measuring its capacity, and whether it syncs`);
  const solo = await soloOf(bench, runtime, { ...capacityPlan(plan, phase, durationMs), target, seed }, show);
  const { flushed, capacityPerSecond } = solo;
  const build = { ...untried(candidate), capacityPerSecond };
  const cause = unsynced(flushed);
  const failures: Evidence[] = [
    ...(cause === null
      ? []
      : [{ subject: safetySubject(name), kind: "violation", summary: `${name} ${cause}` } as const]),
    ...failuresIn(solo, `capacity run of ${name}`),
  ];
  const safety = failures.length > 0 ? failures : await withinCapacity(candidate, capacityPerSecond, bench, options);
  if (!("phases" in safety)) {
    const verdict = cause === null ? "unknown" : "broken";
    const promises = { ...build.promises, verdict, headline: cause ?? build.promises.headline, flushed } as const;
    return { build: { ...build, promises }, evidence: safety };
  }
  progress.say(`${name}: safety run (${safety.name}), to check that it keeps its promises under a fault`);
  const command = (folder: string): string => options.runCommand(folder, text);
  const attempt = (number: number, status: Progress): Promise<RunResult> =>
    runPlan({
      ...options,
      plan: { ...safety, target, seed: seed + number },
      command,
      label,
      keep: false,
      progress: status,
    });
  const { verdict, evidence } = await runSafety(name, attempt, options);
  if (verdict.outcome.status !== "FAIL") bench.throwIfInterrupted();
  return { build: { ...build, promises: promisesOf(verdict, flushed) }, evidence };
}

/** One build alone: the sync probe, then the plan's load. */
export async function soloOf(
  bench: Bench,
  runtime: Runtime,
  plan: Plan,
  show: (state: string) => void,
): Promise<Loaded & { readonly flushed: number | null }> {
  try {
    const flushed = await syncsOf(await bench.launch(runtime, plan), bench.folder, plan);
    return { ...(await bench.load(show)), flushed };
  } finally {
    await bench.end();
  }
}

/** A build of which nothing has been measured. */
export function untried({ text, runtime: { label, identity } }: Found): Build {
  const promises = { verdict: "unknown", headline: "not run", run: null, flushed: null } as const;
  return { target: text, label, build: identity, promises, capacityPerSecond: null };
}

/**
 * What ends a comparison after a measured run, as evidence about `subject`: a proven failure, or any doubt about a run
 * without capacity, which may have hung.
 */
export function failuresIn({ reasons, capacityPerSecond, durationMs }: Loaded, subject: string): readonly Evidence[] {
  return reasons
    .filter(({ kind }) => statusOf(kind) === "FAIL" || capacityPerSecond === 0)
    .map((one, i) => ({
      ...one,
      subject,
      summary: `${subject}: ${one.summary}`,
      durationMs: i === 0 ? durationMs : 0,
    }));
}

/**
 * The safety plan at a rate that the build can sustain, since overload would fail its liveness check; or the failures
 * of the run that measured this rate. The compared plan may be far heavier, so its capacity only says whether to look.
 */
async function withinCapacity(
  { name, target, seed }: Candidate,
  capacityPerSecond: number,
  bench: Bench,
  { safety, durationMs = MEASURED_MS, progress, ...options }: CompareOptions,
): Promise<Plan | readonly Evidence[]> {
  const [phase, planned] = [comparedPhase(safety), peakRate(safety)];
  if (phase === null || 2 * planned <= sustainableRate(capacityPerSecond)) return safety;
  const own = await findBuild({ text: name, target }, { ...options, progress, plan: safety });
  const load = { ...capacityPlan(safety, phase, durationMs / 2), target, seed };
  const solo = await soloOf(bench, own.runtime, load, (state) => progress.show(`${name}: ${state}`));
  const failures = failuresIn(solo, `capacity run of ${name}`);
  if (failures.length > 0) return failures;
  return scaled(safety, { ratePerSecond: Math.min(planned, sustainableRate(solo.capacityPerSecond)) }) ?? safety;
}
