/** Qualifies one build for a comparison: its capacity, the sync probe and the safety run. */

import { downloadOriginOf, labelWithOrigin, ORIGIN_TEXTS } from "../../model/build.ts";
import { throwOfPreviousBuild } from "../../model/exit.ts";
import { type Evidence, statusOf, withPrefix } from "../../model/outcome.ts";
import { isFileTarget, type Plan } from "../../model/plan.ts";
import { mustKeepPromises, whyPromisesLess } from "../../plan/concessions.ts";
import { withTarget } from "../../plan/overrides.ts";
import { peakRate, scaled } from "../../plan/scale.ts";
import { waive } from "../../policy/waivers.ts";
import { exitCodeOfError } from "../../run/error.ts";
import type { Progress } from "../../run/hooks.ts";
import { refuseImpossible } from "../../run/launch/possible.ts";
import { runtimeOfPlan } from "../../run/launch/prepare.ts";
import { withCluster } from "../../run/launch/with-cluster.ts";
import type { RunResult } from "../../run/options.ts";
import { seedAfter } from "../../run/series/seeds.ts";
import { runPlan } from "../../run-plan.ts";
import { UNKNOWN_COMPILER } from "../../targets/go-etcd-version.ts";
import { areSameBuilds, sameBuildText } from "../../targets/same-build.ts";
import { Bench, type BenchBuild, type BenchOptions, type BenchResult, stopComparingIfInterrupted } from "./bench.ts";
import { comparedPlan } from "./compared-plan.ts";
import type { Build, SyncProbe } from "./comparison.ts";
import { capacityPlan, comparedPhase, MEASURED_MS, sustainableRate } from "./load.ts";
import type { CompareOptions, NamedTarget } from "./options.ts";
import { runSafety, safetyResultOf, safetySubject } from "./safety.ts";
import { syncsOf, unsynced } from "./syncs.ts";

export interface ResolvedBuild extends NamedTarget, BenchBuild {}

/** A resolved build in its role as A or B. */
interface ComparedBuild extends ResolvedBuild {
  /** The display name, from `namesOf`. */
  readonly name: string;
  /** The user's label, which is recorded with the safety run. */
  readonly label?: string | undefined;
  readonly seed: number;
}

export type FindOptions = BenchOptions & Pick<CompareOptions, "plan" | "environment" | "reportsDir" | "progress">;

/** Finds or builds the target's program. Rejects as `refuseImpossible` and `runtimeOfPlan` do. */
export async function findBuild(named: NamedTarget, options: FindOptions): Promise<ResolvedBuild> {
  const { registry, environment, reportsDir, progress, interruption, profile } = options;
  const { target } = named;
  const plan = withTarget(options.plan, target, registry);
  refuseImpossible({ plan, registry });
  const log = (text: string): void => progress.log(text);
  const host = { environment, reportsDir, log, signal: interruption.signal };
  return { ...named, runtime: await runtimeOfPlan({ ...host, plan, registry, target, profile, keep: false }) };
}

/** Finds the baseline and then the build under test with `find`, and rejects as that does. */
export async function findBothBuilds(
  { a, b, progress }: Pick<CompareOptions, "a" | "b" | "progress">,
  find: (named: NamedTarget) => Promise<ResolvedBuild>,
): Promise<Readonly<Record<"a" | "b", ResolvedBuild>>> {
  const baseline = { ...(await find(a).catch(throwOfPreviousBuild)), isPrevious: true };
  const tested = await find(b);
  if (areSameBuilds([a.target, b.target], [baseline.runtime.identity, tested.runtime.identity]))
    progress.log(`warning: ${sameBuildText(a.text, b.text)}`);
  const builds = { a: baseline, b: tested };
  for (const { summary } of originEvidence(builds)) progress.log(`warning: ${summary}`);
  return builds;
}

/** Warns of two builds of Go etcd whose origins or compilers differ, because that may explain a change. */
export function originEvidence({ a, b }: Readonly<Record<"a" | "b", ResolvedBuild>>): readonly Evidence[] {
  const [first, second] = [a.runtime.identity, b.runtime.identity];
  const describe = ({ text, runtime: { identity } }: ResolvedBuild): string =>
    `${text} (${[identity.origin && ORIGIN_TEXTS[identity.origin], identity.compiler].filter(Boolean).join(", ")})`;
  const warning = (subject: string, remedy: string | null): readonly Evidence[] => {
    const advice = remedy === null ? "" : `; to compare like with like, ${remedy}`;
    const summary = `${describe(a)} and ${describe(b)} have different ${subject}, so a change may come from how they were compiled${advice}`;
    return [{ subject, kind: "warning", summary }];
  };
  if (first.origin !== undefined && second.origin !== undefined && first.origin !== second.origin) {
    const hasChoice = !isFileTarget(b.target) && first.origin !== "image" && second.origin !== "image";
    return warning("origins", hasChoice ? "add +official to both" : null);
  }
  const areKnown = [first, second].every(({ compiler }) => compiler !== undefined && compiler !== UNKNOWN_COMPILER);
  // The compiler of a published binary is part of its release.
  const arePublished = [first, second].every((build) => downloadOriginOf(build) !== null);
  if (!areKnown || arePublished || first.compiler === second.compiler) return [];
  return warning("compilers", "build both with one version of Go");
}

/**
 * Runs the sync probe, the capacity run and the safety run. The build qualifies if
 * `build.promises.verdict` is "kept". Rejects as `withCluster` and `Bench` do.
 */
export async function qualifyBuild(
  candidate: ComparedBuild,
  folder: string,
  options: CompareOptions,
): Promise<{ readonly build: Build; readonly evidence: readonly Evidence[] }> {
  const { name, label, target, runtime, seed } = candidate;
  const { plan, phase, durationMs = MEASURED_MS, progress } = options;
  const status = (state: string): void => progress.status(`${name}: ${state}`);
  progress.log(
    `${name} is ${labelWithOrigin(runtime.label, runtime.identity)}: measuring its capacity and checking that it syncs`,
  );
  const solo = await runAlone(folder, candidate, { ...capacityPlan(plan, phase, durationMs), seed }, status, options);
  const { syncs, capacityPerSecond } = solo;
  const build = { ...untestedBuild(candidate), capacityPerSecond };
  const cause = unsynced(syncs);
  const probed: Evidence[] = [
    ...(cause === null
      ? []
      : [{ subject: safetySubject(name), kind: "violation", summary: `${name} ${cause}` } as const]),
    ...capacityEvidence(solo, name),
  ];
  const isRunnable = cause === null && allowsSafetyRun(probed);
  const fitted = isRunnable ? await withinCapacity(candidate, capacityPerSecond, folder, options) : null;
  probed.push(...(fitted?.evidence ?? []));
  const violation = cause ?? probed.find(({ kind }) => kind === "violation")?.summary;
  const broken = violation === undefined ? {} : ({ verdict: "broken", headline: violation } as const);
  const unqualified = { build: { ...build, promises: { ...build.promises, ...broken, ...syncs } }, evidence: probed };
  if (fitted === null || !allowsSafetyRun(probed)) return unqualified;
  const { safety } = fitted;
  progress.log(`${name}: safety run (${safety.name}), to check its consistency`);
  const attempt = (number: number, attemptProgress: Progress): Promise<RunResult> =>
    runPlan({
      ...options,
      plan: { ...withTarget(safety, target, options.registry), seed: seedAfter(seed, number) },
      // The comparison's command would not repeat this run.
      command: undefined,
      label,
      keep: false,
      progress: attemptProgress,
    });
  const ended = await runSafety(name, attempt, options).catch((error: unknown) => {
    // An interrupt or a failed launch must not discard a violation that is already proven.
    if (violation === undefined || exitCodeOfError(error) === null) throw error;
    return null;
  });
  if (ended === null) return unqualified;
  const { verdict, evidence } = ended;
  if (verdict.outcome.status !== "FAIL" && violation === undefined) stopComparingIfInterrupted(options);
  const result = safetyResultOf(verdict, syncs);
  const promises: Build["promises"] = violation === undefined ? result : { ...result, verdict: "broken" };
  return { build: { ...build, promises }, evidence: [...evidence, ...probed] };
}

/** Runs one build alone: the sync probe, then the plan's load. */
export async function runAlone(
  folder: string,
  build: BenchBuild,
  plan: Plan,
  status: (state: string) => void,
  options: BenchOptions,
): Promise<BenchResult & { readonly syncs: SyncProbe }> {
  const bench = new Bench(folder, build, plan, options);
  const syncs = await withCluster(bench, options.interruption, async (subject) => {
    const probe = await syncsOf(subject.cluster, folder, bench.plan);
    await bench.load(subject, status);
    return probe;
  });
  return { ...(await bench.evaluate(folder)), syncs };
}

/** Reports the guarantees that A declares and B's target file does not. */
export function promiseEvidence(
  { a, b }: Pick<CompareOptions, "a" | "b">,
  names: readonly [string, string],
): readonly Evidence[] {
  const summary = whyPromisesLess(a.target, b.target, names);
  const kind = mustKeepPromises(a.target, b.target) ? "threshold" : "warning";
  return summary === null ? [] : [{ subject: "promise", kind, summary }];
}

/** The record of a build that has not been run. */
export function untestedBuild({ text, runtime: { label, identity } }: ResolvedBuild): Build {
  const promises = { verdict: "unknown", headline: "not run", run: null, flushed: null } as const;
  return { target: text, label, build: identity, promises, capacityPerSecond: null };
}

/** The reasons why a run did not pass, as evidence about `subject`. */
export function reasonsIn({ reasons, durationMs }: BenchResult, subject: string): readonly Evidence[] {
  return reasons.map(({ source: _, ...reason }, i) => ({
    ...withPrefix(subject, reason),
    subject,
    durationMs: i === 0 ? durationMs : 0,
  }));
}

/** What was waived in a run, as evidence about `subject`. */
export function waivedIn({ waived }: Pick<BenchResult, "waived">, subject: string): readonly Evidence[] {
  return waived.map(({ source: _, ...evidence }) => withPrefix(subject, { ...evidence, subject }));
}

/** Whether no request succeeded in the capacity phase. Such a run may have hung, so its evidence is never waived. */
export function mayHaveHung({ capacityPerSecond }: BenchResult): boolean {
  return capacityPerSecond === 0;
}

/** The evidence of a run that only measures the capacity of the build `name`, to choose the rate of other runs. */
export function capacityEvidence(run: BenchResult, name: string): readonly Evidence[] {
  const subject = `capacity run of ${name}`;
  const reasons = reasonsIn(run, subject).map((reason) => (mayHaveHung(run) ? reason : waive("rate-probe", reason)));
  return [...reasons, ...waivedIn(run, subject)];
}

/** A build that gave wrong responses can still run, and its safety run shows whether it does so under other load. */
function allowsSafetyRun(evidence: readonly Evidence[]): boolean {
  return evidence.every(({ kind }) => kind === "violation" || statusOf(kind) === "PASS");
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
  const compared = comparedPlan(safety, phase, options.registry);
  const own = await findBuild({ text: name, target }, { ...options, progress, plan: compared.plan });
  const load = { ...capacityPlan(compared.plan, compared.phase, durationMs / 2), seed };
  const solo = await runAlone(folder, own, load, (state) => progress.status(`${name}: ${state}`), options);
  const evidence = capacityEvidence(solo, name);
  if (!allowsSafetyRun(evidence)) return { safety, evidence };
  const ratePerSecond = Math.min(planned, sustainableRate(solo.capacityPerSecond));
  return { safety: scaled(safety, { ratePerSecond }) ?? safety, evidence };
}
