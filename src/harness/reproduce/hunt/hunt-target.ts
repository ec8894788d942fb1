/** Runs a hunt on real clusters of one target. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { fileMode } from "../../../env/node/file-mode.ts";
import { replaceFile } from "../../../env/node/replace-file.ts";
import type { DiskFaultType } from "../../cluster/disk-faults.ts";
import { whyNoDiskFault, whyNoRoleDiskFault } from "../../cluster/disks/process-disks.ts";
import { diagnose } from "../../diagnosis/diagnose.ts";
import { etcdBuildsOf } from "../../diagnosis/match.ts";
import { readFacts } from "../../diagnosis/read-facts.ts";
import { CUT_CLIENTS } from "../../faults/kinds/cut-clients.ts";
import { whyNoUpgrade } from "../../faults/members/upgrades.ts";
import type { RunEvent } from "../../model/events.ts";
import { isSystemError } from "../../model/exit.ts";
import { type Failure, failureText } from "../../model/failure.ts";
import {
  isFileTarget,
  type LaunchedTarget,
  loadDurationMs,
  type Plan,
  type ProxyChoice,
  type Runtime,
} from "../../model/plan.ts";
import { withProxies } from "../../model/proxies.ts";
import { planText } from "../../plan/plan.ts";
import { sharedPlan } from "../../plan/secrets.ts";
import type { Registry } from "../../registry.ts";
import { BACKDROP_EVENTS } from "../../report/run/time-axis.ts";
import { RunError } from "../../run/error.ts";
import { unlessInterrupted } from "../../run/hooks.ts";
import { refuseImpossible } from "../../run/launch/possible.ts";
import { networkNeedOf } from "../../run/launch/private-network.ts";
import type { LoadedPlan } from "../../run/plan-file.ts";
import { seedAfter } from "../../run/series/seeds.ts";
import { Series, type SeriesContext } from "../../run/series/series.ts";
import { suppliesSecret } from "../../secrets/private-run.ts";
import { RunFileError } from "../../stored/run-file-error.ts";
import { readAppRecords } from "../../stored/run-files.ts";
import { describeTarget, findProgram } from "../../targets/resolve.ts";
import type { Program } from "../../targets/target.ts";
import type { ShrunkPlan } from "../shrink/shrink.ts";
import { shrinkWith } from "../shrink/shrink-run.ts";
import { Controls, isOfVerify } from "../trials/controls.ts";
import { type TrialOptions, TrialRunner } from "../trials/runner.ts";
import type { TrialRecord } from "../trials/trial.ts";
import { baselinePlan, plainPlan, trafficIn } from "./baseline.ts";
import type { RunRecords } from "./feedback/activity-spans.ts";
import { HuntFeedback, type StoredFindings } from "./feedback/findings.ts";
import { loggedIn } from "./feedback/logged-activities.ts";
import { type NextPlan, nextPlan, PLAN_NAME_PREFIX } from "./feedback/next-plan.ts";
import { coveredPairs, type RunPairs } from "./feedback/pair-coverage.ts";
import { sitesOfRun } from "./feedback/site-sweep.ts";
import { statesOf } from "./feedback/states.ts";
import { SweepQueue } from "./feedback/sweep-queue.ts";
import { possiblePairs } from "./generate/directed/pairs.ts";
import { emptyPlan, FAULT_PHASE, type SearchSpace, searchSpaceOf } from "./generate/search-space.ts";
import { type HuntResult, hunt } from "./hunt.ts";
import type { DiagnosedRun } from "./triage/groups.ts";
import { KeptData } from "./triage/kept-data.ts";

const SHRINK_RUNS_MAX = 200;

export interface HuntRequest {
  readonly target: LaunchedTarget;
  /** The target as the user wrote it. */
  readonly targetText: string;
  /** The seed of the first plan. Each further plan uses the next one. */
  readonly seed: number;
  /** The difference between the seeds of consecutive plans. Default: 1. */
  readonly seedStep?: number;
  /** The total time limit, including shrinking. */
  readonly budgetMs: number;
  /** The maximum number of plans. Default: unlimited. */
  readonly plansMax?: number | undefined;
  /** A second build, and how the user wrote it. Some plans upgrade to it. Default: none. */
  readonly upgrade?: { readonly target: LaunchedTarget; readonly text: string } | undefined;
  /** Whether the builds' known bugs are triggered at the full rate, and fail the hunt. Default: false. */
  readonly includeKnownBugs?: boolean | undefined;
  /** Whether some partitions drop packets. Default: false. */
  readonly drawsBlackholes?: boolean | undefined;
  /** The plan whose cluster, workloads and applications all plans keep. Default: none. */
  readonly base?: Plan | undefined;
  /** Where the members run if there is no `base`, which has its own runtime. Default: as processes. */
  readonly runtime?: Runtime | undefined;
  /** The proxy, if there is no `base`. Default: auto. */
  readonly proxy?: ProxyChoice | undefined;
  /** What the earlier hunts found that this one continues. Default: nothing. */
  readonly findings?: StoredFindings | undefined;
  /** Gets `findings` with this hunt's runs added, after each run. */
  readonly saveFindings?: ((findings: StoredFindings) => void) | undefined;
  /** Gets the result so far after each plan. */
  readonly onProgress?: (result: TargetHuntResult) => Promise<void>;
  /** The most runs at a time. Default: 1. */
  readonly jobs?: number | undefined;
  /** Whether to spend the whole budget on random plans. Default: false. */
  readonly skipShrinking?: boolean | undefined;
  /** Gets each result as it appears, instead of the progress log. Default: none. */
  readonly observer?: HuntObserver;
}

interface HuntObserver {
  /** `states` are those that no earlier run reached. */
  ran(run: DiagnosedRun, states: readonly string[]): void;
  /** `text` is the shrunk plan's file. */
  shrank(run: DiagnosedRun, failure: Failure, shrunk: ShrunkPlan, text: string): void;
}

export interface TargetHuntResult extends HuntResult {
  /** The states that the runs reached (states.ts), sorted. */
  readonly states: readonly string[];
}

/** A redrawn plan also depends on the runs before it, and one with applications on the traffic of the baseline. */
export function isRepeatedBySeed({ name, apps }: Plan): boolean {
  return name.startsWith(PLAN_NAME_PREFIX) && apps === undefined;
}

/** Where a plan that its seed does not repeat is saved if its run ended without a folder. */
export function savedPlanFile(reportsDir: string, { name }: Plan): string {
  return join(reportsDir, `${name}.yaml`);
}

/** `text` is not redacted. Throws system errors. */
export function savePlan(reportsDir: string, plan: Plan, text: string): void {
  replaceFile(savedPlanFile(reportsDir, plan), text, fileMode(suppliesSecret(plan)));
}

/**
 * For each build, a plan that asks of the network what the hunt's plans will. Throws `RunError` if that rules out the
 * hunt's runtime, proxy or applications.
 */
export function typicalPlans(request: HuntRequest, registry: Registry): readonly LoadedPlan[] {
  const { target, upgrade, base, drawsBlackholes = false } = request;
  const fault = { kind: CUT_CLIENTS.name, member: "n1", as: "blackhole" };
  const faults = drawsBlackholes ? [{ name: "blackhole", fault, phase: FAULT_PHASE, atMs: 0, durationMs: 0 }] : [];
  const plans = [target, ...(upgrade === undefined ? [] : [upgrade.target])].map((one) => {
    const start = base ?? emptyPlan(one, request, registry);
    return { plan: withProxies({ ...start, target: one, faults }), registry };
  });
  if (networkNeedOf(plans) !== null) for (const loaded of plans) refuseImpossible({ ...loaded, withoutLoad: true });
  return plans;
}

/**
 * Runs random plans on one target and shrinks those that fail. Rejects with `RunError` if the target cannot be found or
 * upgraded, or neither the first plan nor a plain one can start.
 */
export async function huntTarget(
  request: HuntRequest,
  options: TrialOptions,
  context: SeriesContext,
): Promise<TargetHuntResult> {
  const { targetText, seed, budgetMs, plansMax = Infinity, seedStep = 1, observer, saveFindings } = request;
  const { registry } = options;
  const space = await resolveSearchSpace(request, registry, context);
  context.progress.log(`running random plans on ${targetText}, from seed ${seed}`);
  for (const note of space.notes) context.progress.log(note);
  const series = new Series(context, { budgetMs, firstSeed: seed, seedStep, lanesMax: request.jobs ?? 1 });
  const start = request.base ?? emptyPlan(request.target, request, registry);
  const trials = new TrialRunner(series, { ...options, plainPlan: plainPlan(start, registry) });
  const { baseline, traffic } = await runBaseline(request, trials);
  const failedBaseline = baseline?.failures.some(isOfVerify) ? baseline.plan : undefined;
  const controls = new Controls((control) => trials.runControl(control));
  const feedback = new HuntFeedback(registry, request.findings);
  const queue = new SweepQueue(seed % seedStep);
  const states = new Set<string>();
  const data = new KeptData();
  const diagnosed = (record: TrialRecord): Promise<DiagnosedRun> => withDiagnoses(record, space, context);
  const shrink = async (found: DiagnosedRun, failure: Failure, budgetMs: number): Promise<ShrunkPlan | null> => {
    const { plan, folder } = found;
    context.progress.log(`shrinking ${plan.name}: ${failureText(failure)}`);
    const onKept = (kept: string): void => data.trim({ folder: kept });
    const result = await shrinkWith(trials, {
      plan,
      failure,
      source: folder,
      runsMax: SHRINK_RUNS_MAX,
      budgetMs,
      onKept,
    }).catch((error: unknown) => series.stopAtFullDisk(error));
    if (result == null) return null;
    if (result.file === null) {
      context.progress.log(`the smallest plan could not be saved:\n${sharedPlan(result.text).text}`);
      return null;
    }
    observer?.shrank(found, failure, result.shrunk, result.text);
    return result.shrunk;
  };
  const completed = (result: HuntResult): TargetHuntResult => ({ ...result, states: [...states].sort() });
  const result = await hunt(series, {
    plansMax,
    baseline: baseline && (await diagnosed(baseline)),
    takeCrashedControls: () => Promise.all(controls.takeCrashed().map(diagnosed)),
    includeKnownBugs: request.includeKnownBugs,
    feedback,
    isQuiet: observer !== undefined,
    run: async (index) => {
      const planSeed = seedAfter(seed, index * seedStep);
      const next = nextPlan(planSeed, { ...space, traffic, planIndex: index }, feedback, queue);
      const startMs = series.elapsedMs;
      const end = queue.start(next.goal, loadDurationMs(next.plan));
      const { ran, events, pairs } = await runGenerated(next, `plan ${index + 1}`, trials, space);
      const confirmed = await diagnosed(await controls.confirm(ran, failedBaseline));
      end(series.elapsedMs - startMs);
      const record = { ...confirmed, sites: sitesOfRun(next, events, space, feedback.stored), pairs };
      const { plan, folder, doubts, failures } = record;
      const fresh = [...statesOf(plan, events)].filter((state) => !states.has(state));
      for (const state of fresh) states.add(state);
      observer?.ran(record, fresh);
      if (folder === "" && doubts.length + failures.length > 0 && !isRepeatedBySeed(plan)) {
        const text = planText(plan, registry);
        if (!series.save(() => savePlan(options.reportsDir, plan, text)))
          context.progress.log(`the disk has no room for the plan ${plan.name}:\n${sharedPlan(text).text}`);
      }
      return record;
    },
    counted: (record) => {
      data.trim(record);
      series.save(() => saveFindings?.(feedback.stored));
    },
    onProgress: (soFar) => request.onProgress?.(completed(soFar)),
    shrink: request.skipShrinking === true ? null : shrink,
    discard: ({ folder }) => {
      if (folder !== "") rmSync(folder, { recursive: true, force: true });
    },
  });
  return completed(result);
}

async function runGenerated(
  { plan, pair }: NextPlan,
  what: string,
  trials: TrialRunner,
  space: SearchSpace,
): Promise<{ readonly ran: TrialRecord; readonly events: readonly RunEvent[]; readonly pairs: RunPairs }> {
  let seen: Pick<RunRecords, "events" | "logged"> = { events: [], logged: [] };
  const label = `${what}, ${Math.max(0, Math.ceil(trials.series.leftMs / 60_000))} min left`;
  // The run's folder may be deleted before its coverage is known, so the logs are searched at once.
  const ran = await trials.run(plan, label, (events, folder) => {
    seen = { events, logged: loggedIn(folder, events, space) };
  });
  const met = coveredPairs({ ...seen, plan, coverage: ran.coverage ?? [] }, space);
  // A run without a verdict has no coverage, and says nothing about its pair.
  const pairs = { possible: possiblePairs(space), tried: ran.coverage === undefined ? undefined : pair, met };
  return { ran, events: seen.events, pairs };
}

/** A run whose records cannot be read still counts, with each symptom as a finding of its own. */
async function withDiagnoses(run: TrialRecord, space: SearchSpace, { progress }: SeriesContext): Promise<DiagnosedRun> {
  const { builds, other, registry } = space;
  if (run.failures.length === 0 || run.folder === "") return run;
  const upgrades = registry.faults.filter(({ programs }) => programs !== undefined).map(({ name }) => name);
  const isMixed = other !== undefined && run.plan.faults.some(({ fault }) => upgrades.includes(fault.kind));
  const used = etcdBuildsOf(isMixed ? [builds.initial, other.build] : [builds.initial]);
  try {
    const facts = await readFacts(run.folder);
    const events = facts.events.filter(({ kind }) => BACKDROP_EVENTS.includes(kind));
    return { ...run, diagnoses: diagnose(run.failures, facts, used), events };
  } catch (error) {
    if (!(error instanceof RunFileError) && !isSystemError(error)) throw error;
    progress.log(`${run.plan.name} cannot be diagnosed: ${error.message}`);
    return run;
  }
}

/** Runs nothing unless the base plan has applications. */
async function runBaseline(
  { base, seed }: HuntRequest,
  trials: TrialRunner,
): Promise<Pick<SearchSpace, "traffic"> & { readonly baseline?: TrialRecord }> {
  const plan = base === undefined ? null : baselinePlan({ ...base, seed }, trials.options.registry);
  if (plan === null) return {};
  let traffic: SearchSpace["traffic"];
  const baseline = await trials.runSeeded(plan, "baseline without faults", (_, folder) => {
    traffic = trafficIn(plan, readAppRecords(folder, plan));
  });
  for (const { name } of plan.apps ?? []) {
    const senders = traffic?.get(name)?.senders;
    const kinds = senders === undefined ? "unknown" : Object.keys(senders).join(", ") || "none";
    trials.series.context.progress.log(`the requests of ${name} without faults: ${kinds}`);
  }
  return { baseline, traffic };
}

async function resolveSearchSpace(
  request: HuntRequest,
  registry: Registry,
  context: SeriesContext,
): Promise<SearchSpace> {
  const { progress, interruption, environment } = context;
  const options = { environment, log: (text: string) => progress.log(text), signal: interruption.signal };
  const { target, upgrade, base, includeKnownBugs, drawsBlackholes } = request;
  const runtime = base?.runtime ?? request.runtime ?? "process";
  // A release's official image needs no build or download of its program.
  const findBuild = runtime === "docker" ? (await import("../../run/launch/containers.ts")).findImage : findProgram;
  const find = (one: LaunchedTarget): Promise<Program> =>
    unlessInterrupted(findBuild(one, registry.targets, options), interruption, "the first run");
  if (upgrade !== undefined && [target, upgrade.target].some(isFileTarget))
    throw new RunError("--upgrade-to: a hunt cannot upgrade a target file; run the plan upgrade", "usage");
  if (base !== undefined) refuseImpossible({ plan: { ...base, faults: [] }, registry, withoutLoad: true });
  for (const one of upgrade === undefined ? [target] : [target, upgrade.target])
    refuseImpossible({ plan: emptyPlan(one, base ?? request, registry), registry, withoutLoad: true });
  const initial = isFileTarget(target) ? describeTarget(target, registry.targets) : await find(target);
  const other = upgrade === undefined ? undefined : { target: upgrade.text, build: await find(upgrade.target) };
  const whyNot = other === undefined ? null : whyNoUpgrade(initial, other.build, { rollback: false });
  if (whyNot !== null) throw new RunError(`--upgrade-to: ${whyNot}`, "usage");
  // This host's limits apply only to data that is in the run folder.
  const whyNotOnHost = (type: DiskFaultType): string | null => {
    if (runtime === "process") return whyNoDiskFault(initial, type);
    return runtime === "docker" && isFileTarget(target) ? whyNoRoleDiskFault(initial, type) : null;
  };
  const builds = { initial, others: new Map(), whyNoDiskFault: whyNotOnHost };
  return searchSpaceOf({
    registry,
    target,
    builds,
    base,
    runtime: request.runtime,
    proxy: request.proxy,
    other,
    includeKnownBugs,
    drawsBlackholes,
  });
}
