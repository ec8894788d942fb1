/** A hunt across pods. Each hunts on its own share of the seeds, and the coordinator groups their failures. */

import { mkdirSync, rmSync } from "node:fs";
import { join, resolve } from "node:path";
import { replaceFile } from "../../../env/node/replace-file.ts";
import type { Invocation } from "../../invocation.ts";
import type { Failure } from "../../model/failure.ts";
import { plural } from "../../model/format.ts";
import { isFileTarget } from "../../model/plan.ts";
import { planText } from "../../plan/plan.ts";
import { readLaunchedTarget } from "../../plan/target.ts";
import { loadPlugins } from "../../plugins/load.ts";
import { BUILT_IN } from "../../registry.ts";
import { RunError } from "../../run/error.ts";
import { checkReportsDir } from "../../run/folder.ts";
import { writePack } from "../../run/pack/file.ts";
import { placesAfter, seedAfter } from "../../run/series/seeds.ts";
import { Series, type SeriesContext } from "../../run/series/series.ts";
import { RUN_FILES, unredactedMode } from "../../stored/run-files.ts";
import { type FanOutRuntime, fanOut, type ShardResults } from "../../worker/fan-out.ts";
import { InputCollector, portablePath, portablePlugins } from "../../worker/inputs.ts";
import type { Task } from "../../worker/protocol.ts";
import type { RemoteShard } from "../../worker/remote-shard.ts";
import { SeedShare } from "../../worker/split.ts";
import type { ShrunkPlan } from "../shrink/shrink.ts";
import type { TrialOptions } from "../trials/runner.ts";
import { HuntFeedback } from "./feedback/findings.ts";
import { HuntTally } from "./hunt.ts";
import { type HuntRequest, huntTarget, savedPlanFile, savePlan, type TargetHuntResult } from "./hunt-target.ts";
import type { DiagnosedRun } from "./triage/groups.ts";
import { KeptData } from "./triage/kept-data.ts";

/** Stands for "unlimited", which JSON cannot express. No budget is long enough to reach it. */
const PLANS_MAX = 1e12;

export interface HuntInput
  extends Omit<HuntRequest, "target" | "upgrade" | "observer" | "base" | "saveFindings" | "onProgress"> {
  readonly upgradeTo: string | undefined;
  readonly plugins: readonly string[];
  readonly invocation: Invocation | undefined;
  readonly reportsDir: string;
}

/** A run, whose `folder` is its absolute path in the pod. `text` is its plan, which is sent only if it failed. */
interface RanPlan {
  readonly run: DiagnosedRun;
  readonly text: string | null;
  readonly states: readonly string[];
}

/** The result of shrinking `run`. `text` is the shrunk plan's file. */
interface ShrunkRun {
  readonly run: DiagnosedRun;
  readonly failure: Failure;
  readonly shrunk: ShrunkPlan;
  readonly text: string;
}

type HuntReport = RanPlan | ShrunkRun;

export const HUNT_TASK: Task<HuntInput, HuntReport> = {
  name: "hunt",
  async run({ upgradeTo, plugins, invocation, reportsDir, ...request }, context) {
    const registry = await loadPlugins(BUILT_IN, plugins);
    const read = (text: string) => readLaunchedTarget(text, registry.targets, "in the image");
    const located = (run: DiagnosedRun): DiagnosedRun => ({ ...run, folder: run.folder && resolve(run.folder) });
    mkdirSync(reportsDir, { recursive: true });
    await huntTarget(
      {
        ...request,
        target: read(request.targetText),
        upgrade: upgradeTo === undefined ? undefined : { text: upgradeTo, target: read(upgradeTo) },
        observer: {
          ran(run, states) {
            const hasFailed = run.failures.length + run.doubts.length > 0;
            // The replacement pod repeats a run that was cut short before it found anything.
            if (context.interruption.by !== null && !hasFailed) return;
            context.report({ run: located(run), text: hasFailed ? planText(run.plan, registry) : null, states });
          },
          shrank: (run, failure, shrunk, text) => context.report({ run: located(run), failure, shrunk, text }),
        },
      },
      { registry, reportsDir },
      { ...context, invocation },
    );
  },
};

/**
 * Runs a hunt in pods, and fetches the folders of failed runs as they appear. Rejects with `RunError` if the hunt
 * cannot run there, or no pod starts.
 */
export async function huntInPods(
  request: HuntRequest,
  { registry, reportsDir }: TrialOptions,
  runtime: FanOutRuntime,
  context: SeriesContext,
): Promise<{ readonly result: TargetHuntResult; readonly shards: ShardResults }> {
  const {
    target,
    targetText,
    seed,
    budgetMs,
    plansMax = PLANS_MAX,
    includeKnownBugs,
    findings,
    skipShrinking,
  } = request;
  const upgradeTo = request.upgrade?.text;
  checkReportsDir(reportsDir);
  if (isFileTarget(target) || request.base !== undefined)
    throw new RunError("a hunt in pods takes neither a target file nor --plan", "usage");
  const collector = new InputCollector();
  for (const text of [targetText, upgradeTo ?? targetText]) collector.addTarget(text, registry);
  const common = {
    targetText,
    upgradeTo,
    includeKnownBugs,
    findings,
    skipShrinking,
    plugins: portablePlugins(registry),
    invocation: context.invocation,
  };
  const merged = new MergedHunt(reportsDir, context, new HuntFeedback(registry, findings), request);
  const work = async (shard: RemoteShard, elapsedMs: () => number): Promise<void> => {
    // The share counts places after the first seed, because the seeds themselves may wrap around.
    const share = new SeedShare(0, plansMax, shard.shard);
    const all = share.missing;
    const input = (): HuntInput => ({
      ...common,
      reportsDir: portablePath(reportsDir),
      seed: seedAfter(seed, share.rest.first),
      seedStep: share.rest.step,
      plansMax: share.missing,
      budgetMs: budgetMs - elapsedMs(),
    });
    const take = async (report: HuntReport): Promise<void> => {
      if ("shrunk" in report)
        return await merged.addShrunk(report, shard).catch((error) => merged.series.stopAtFullDisk(error));
      share.add(placesAfter(seed, report.run.plan.seed));
      await merged.addRun(report, shard, elapsedMs());
      await request.onProgress?.(merged.soFar);
    };
    const isDone = (): boolean => share.missing === 0 || (share.missing < all && elapsedMs() >= budgetMs);
    while (!(await shard.run(HUNT_TASK, input, take)) && !isDone());
    if (share.missing === all) shard.lose("the budget was spent before its pod could run a plan");
  };
  const constraints = { shards: Math.min(runtime.parallel, plansMax), isExclusive: false, budgetMs };
  const shards = await fanOut({ ...constraints, inputs: collector.inputs, work }, runtime, context);
  const { fullDisk } = merged.series;
  return { result: { ...merged.result(), ...(fullDisk !== null && { fullDisk }) }, shards };
}

/** The runs of all shards, and their local folders. */
class MergedHunt {
  /** Only notes a full disk. The pods have disks of their own, so their findings still arrive. */
  readonly series: Series;
  readonly #reportsDir: string;
  readonly #context: SeriesContext;
  readonly #tally: HuntTally;
  readonly #save: () => void;
  readonly #states = new Set<string>();
  /** The local folders of failed runs, by seed. */
  readonly #folders = new Map<number, string>();
  /** The failed runs whose folders are still being fetched, and when they ended. */
  readonly #arriving = new Map<DiagnosedRun, number>();
  readonly #data = new KeptData();

  constructor(reportsDir: string, context: SeriesContext, feedback: HuntFeedback, request: HuntRequest) {
    this.#reportsDir = reportsDir;
    this.#context = context;
    this.#tally = new HuntTally(feedback, (text) => context.progress.log(text), request.includeKnownBugs);
    this.series = new Series(context);
    this.#save = () => this.series.save(() => request.saveFindings?.(feedback.stored));
  }

  async addRun({ run, text, states }: RanPlan, shard: RemoteShard, elapsedMs: number): Promise<void> {
    const { progress } = this.#context;
    for (const state of states) this.#states.add(state);
    const saved = savedPlanFile(this.#reportsDir, run.plan);
    const isWanted = text !== null && this.#tally.keepsFolderOf(run);
    let folder = "";
    if (isWanted) {
      // The plan is saved first, so that the failure can be repeated even if its folder never arrives.
      this.#arriving.set(run, elapsedMs);
      const isSaved = this.series.save(() => {
        mkdirSync(this.#reportsDir, { recursive: true });
        savePlan(this.#reportsDir, run.plan, text);
      });
      if (isSaved) folder = await this.#fetch(run, shard);
      this.#arriving.delete(run);
    }
    const isKept = this.#tally.add({ ...run, folder }, elapsedMs);
    this.#save();
    if (isWanted && (folder !== "" || !isKept)) rmSync(saved, { force: true });
    if (folder !== "" && isKept) this.#folders.set(run.plan.seed, folder);
    else if (folder !== "") rmSync(folder, { recursive: true, force: true });
    this.#data.trim({ ...run, folder });
    const { plans, groups } = this.#tally.result;
    progress.status(`${plural(plans, "plan")} in all shards, ${plural(groups.length, "finding")}`);
  }

  /** Each shard shrinks its own first run of a cause. The first that succeeds represents the group. */
  async addShrunk({ run, failure, shrunk, text }: ShrunkRun, shard: RemoteShard): Promise<void> {
    if (this.#tally.isShrunk(run, failure)) return;
    const folder = this.#folders.get(run.plan.seed) ?? (await this.#fetch(run, shard));
    if (folder === "") return;
    replaceFile(join(folder, RUN_FILES.shrunkPlan), text, unredactedMode(folder));
    this.#tally.addShrunk({ ...run, folder }, failure, shrunk);
    // The run's folder has usually arrived before it was shrunk.
    rmSync(join(folder, RUN_FILES.shrunkRun), { recursive: true, force: true });
    await shard.fetchFolder(join(run.folder, RUN_FILES.shrunkRun), folder);
    await writePack(folder, (line) => this.#context.progress.log(line));
  }

  result(): TargetHuntResult {
    // A second signal does not wait for downloads, but their findings count.
    for (const [run, elapsedMs] of this.#arriving) this.#tally.add({ ...run, folder: "" }, elapsedMs);
    return this.soFar;
  }

  get soFar(): TargetHuntResult {
    return { ...this.#tally.result, states: [...this.#states].sort() };
  }

  async #fetch({ folder }: DiagnosedRun, shard: RemoteShard): Promise<string> {
    const name = folder === "" ? null : await shard.fetchFolder(folder, this.#reportsDir);
    return name === null ? "" : join(this.#reportsDir, name);
  }
}
