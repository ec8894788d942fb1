/** One benchmark run of a comparison. It is evaluated as any run is, but leaves files only if it does not pass. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { Prng } from "../../../base/prng.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { faultlineVersion } from "../../host/package.ts";
import type { Invocation } from "../../invocation.ts";
import type { ObservedPhase } from "../../metrics/difference/server.ts";
import { measuredIntervals } from "../../metrics/intervals.ts";
import type { RunEvent } from "../../model/events.ts";
import { throwOfPreviousBuild } from "../../model/exit.ts";
import type { HistoryHeader } from "../../model/history.ts";
import {
  ABOUT_RUN,
  type Evidence,
  evidenceOf,
  isFailure,
  type Outcome,
  statusOf,
  withDetails,
} from "../../model/outcome.ts";
import type { LaunchedTarget, Plan } from "../../model/plan.ts";
import type { Qualifier } from "../../model/qualifiers.ts";
import type { Samples } from "../../model/samples.ts";
import type { StalenessSummary } from "../../model/verdict.ts";
import { hasDefaultChecks } from "../../plan/checks.ts";
import { withTarget } from "../../plan/overrides.ts";
import { crashWith } from "../../policy/identify.ts";
import { waive } from "../../policy/waivers.ts";
import type { Registry } from "../../registry.ts";
import { detailedOutcome } from "../../report/ci/run-result.ts";
import { knownBugLines } from "../../report/run/verdict-head.ts";
import { repeatCommand } from "../../run/consent.ts";
import { DiskWatch } from "../../run/disk-watch.ts";
import { RunError } from "../../run/error.ts";
import { checkRecorded } from "../../run/evaluate/evaluate.ts";
import { samplesOfRun } from "../../run/evaluate/samples.ts";
import { makeRunFolder } from "../../run/folder.ts";
import { type Interruption, type Progress, throwIfInterrupted } from "../../run/hooks.ts";
import { Journal } from "../../run/journal.ts";
import type { SystemUnderTest } from "../../run/launch/launch.ts";
import type { Runtime } from "../../run/launch/model.ts";
import type { ClusterTarget } from "../../run/launch/with-cluster.ts";
import { Profiler } from "../../run/observe/profiler.ts";
import { inspectStore, type ProfiledLoad, runProfiledLoad } from "../../run/start.ts";
import { toWriteError } from "../../run/write-error.ts";
import { RunWriter } from "../../run/writer.ts";
import { RUN_FILES } from "../../stored/run-files.ts";
import { type EvaluatedRun, keepFailedRun } from "./failed-run.ts";
import { capacityIn, capacityQualifiersIn, measuringOnly, samplesOfLoop } from "./samples.ts";

const SILENT: Progress = { log: () => {}, status: () => {}, end: () => {} };

export interface BenchResult {
  /** Why the run is not a valid measurement: a violation, a crash, a liveness failure, or something inconclusive. */
  readonly reasons: readonly Evidence[];
  /** The evidence that the verdict waived, such as the errors of a store that the closed loop overloaded. */
  readonly waived: readonly Evidence[];
  /** The samples of the open-loop phases. Null if a crash kept the load from running. */
  readonly samples: Samples | null;
  /** Successful requests per second in the measured closed-loop phase. */
  readonly capacityPerSecond: number;
  /** Why that rate may mislead: the load generator was saturated, or the host stalled. */
  readonly capacityQualifiers?: readonly Qualifier[] | undefined;
  /** The staleness of the serializable reads in the open-loop phase. */
  readonly staleness?: readonly StalenessSummary[];
  readonly durationMs: number;
  /** The measured open-loop phase, if the run had one. */
  readonly observed?: ObservedPhase | undefined;
  /** The name of the run folder that keeps a failed run. */
  readonly run?: string;
  /** Why profiles are missing or incomplete. */
  readonly profilerNotes?: readonly string[];
}

export interface BenchOptions {
  readonly registry: Registry;
  readonly interruption: Interruption;
  /** Whether to take the members' CPU profiles in the open-loop phase. Default: false. */
  readonly profile?: boolean;
  /** For the commands that repeat and shrink a failed run. Default: `BY_NAME`. */
  readonly invocation?: Invocation | undefined;
}

export interface BenchBuild {
  readonly runtime: Runtime;
  readonly target: LaunchedTarget;
  /** Whether this build is the baseline, whose errors are then attributed to the previous build. Default: false. */
  readonly isPrevious?: boolean;
}

interface EndedLoad {
  readonly subject: SystemUnderTest;
  readonly load: ProfiledLoad;
  readonly header: HistoryHeader;
}

/** Throws `RunError` after the first signal. */
export function stopComparingIfInterrupted({ interruption }: BenchOptions): void {
  throwIfInterrupted(interruption, "there was anything to compare");
}

/** One run on a new cluster. Its folder is fixed, so that a later start can clean up after a killed harness. */
export class Bench implements ClusterTarget {
  readonly folder: string;
  readonly via: Runtime;
  readonly plan: Plan;
  readonly journal: Journal = new Journal(SILENT, (event) => this.#disk.onEvent(event));
  readonly #disk: DiskWatch;
  readonly #options: BenchOptions;
  readonly #isPrevious: boolean;
  readonly #profilerNotes: string[] = [];
  /** Null until the load has ended, and if a crash kept it from running. */
  #ended: EndedLoad | null = null;

  constructor(folder: string, { runtime, target, isPrevious = false }: BenchBuild, plan: Plan, options: BenchOptions) {
    this.folder = folder;
    this.#disk = new DiskWatch(folder);
    this.#isPrevious = isPrevious;
    this.via = {
      ...runtime,
      launch: (...args) =>
        runtime.launch(...args).catch((error: unknown) => {
          this.#disk.look(String(error));
          return this.#rethrow(this.#disk.error === null ? error : toWriteError(this.#disk.error, folder, null));
        }),
    };
    this.plan = withTarget(plan, target, options.registry);
    this.#options = options;
  }

  /** Removes the cluster's data; the logs of a failed run stay. */
  readonly cleanUp = (): void => {
    this.#remove(RUN_FILES.data);
    if (this.#options.interruption.by !== null) this.#remove(RUN_FILES.logs);
  };

  /**
   * Runs the plan's load on this bench's cluster. `inStep` synchronizes its phases with the other build's. Rejects as
   * `runLoad` does unless a member crashed, and with `RunError` if interrupted.
   */
  async load(subject: SystemUnderTest, status: (text: string) => void, inStep?: () => Promise<void>): Promise<void> {
    const { journal } = this;
    const { registry, interruption } = this.#options;
    const { plan } = subject;
    const loaded = { plan, registry, hasDefaultChecks: hasDefaultChecks(plan, registry) };
    const headerOf = await inspectStore(loaded, subject, journal);
    const profiler = this.#options.profile ? await this.#openProfiler(subject) : null;
    const context = {
      ...subject,
      prng: new Prng(plan.seed),
      journal,
      signal: interruption.signal,
      progress: { ...SILENT, status },
      registry,
      inStep,
      diskFolder: this.folder,
      // Builds differ in what a scrape costs them, which must not show in their CPU per request.
      scrapeEveryMs: 10_000,
    };
    try {
      const load = await runProfiledLoad(context, profiler);
      this.#ended = { subject, load, header: headerOf(plan.name, load.driver) };
    } catch (error) {
      if (!journal.events.some(({ kind }) => kind === "member-exited")) this.#rethrow(error);
    } finally {
      this.#disk.look();
      stopComparingIfInterrupted(this.#options);
    }
  }

  /**
   * Checks and measures the load, with `percentiles` in addition to the standard ones. It blocks the thread, so no
   * other load may be running. A failed run is kept as a run folder in `runsDir`; an inconclusive one keeps its logs.
   */
  async evaluate(runsDir: string, percentiles: readonly number[] = []): Promise<BenchResult> {
    const { events } = this.journal;
    const durationNs = this.journal.nowNs();
    const durationMs = durationNs / 1e6;
    const logs = [`logs: ${this.#logs}`];
    if (this.#ended === null) {
      const reasons = eachWithDetails(this.#withoutDiskFailures(events.flatMap(crashEvidence)), logs);
      return { reasons, waived: [], samples: null, capacityPerSecond: 0, durationMs };
    }
    const evaluated = this.#check(this.#ended);
    const { plan, load } = evaluated;
    const samples = samplesOfLoop("open", evaluated, percentiles);
    const closed = samplesOfLoop("closed", evaluated);
    const capacityPerSecond = capacityIn(closed);
    const outcome = detailedOutcome(evaluated.verdict, evaluated.samples);
    const { reasons: all, waived } = benchEvidence(outcome, events, capacityPerSecond);
    const reasons = this.#withoutDiskFailures(all);
    const hasFailed = reasons.some(({ kind }) => isFailure(kind));
    const { details, ...kept } = hasFailed ? await this.#keep(evaluated, runsDir) : { details: logs };
    if (reasons.length === 0) this.#remove(RUN_FILES.logs);
    const [span] = measuredIntervals(measuringOnly("open", plan), events, durationNs);
    const buckets = samples.timeline?.buckets ?? [];
    const { server, profiles } = load;
    return {
      ...kept,
      reasons: eachWithDetails(reasons, details),
      waived,
      samples,
      capacityPerSecond,
      capacityQualifiers: capacityQualifiersIn(closed),
      staleness: evaluated.verdict.staleness,
      durationMs,
      observed: span && { span, events, buckets, server, topology: plan.topology, profiles },
      profilerNotes: this.#profilerNotes,
    };
  }

  /** Throws `WriteError` if the disk has filled under the members, and explains all that went wrong. */
  #withoutDiskFailures(reasons: readonly Evidence[]): readonly Evidence[] {
    if (this.#disk.error === null || reasons.length === 0) return reasons;
    const unexplained = this.#disk.unexplained(reasons);
    if (unexplained.length === 0) throw toWriteError(this.#disk.error, this.folder, null);
    return unexplained;
  }

  #rethrow(error: unknown): never {
    if (this.#isPrevious) throwOfPreviousBuild(error);
    throw error;
  }

  /** Null if a member serves no profiles. The run's other measurements are still of use. */
  async #openProfiler({ cluster, plan }: SystemUnderTest): Promise<Profiler | null> {
    const note = (text: string): void => void this.#profilerNotes.push(text);
    try {
      return await Profiler.open({ cluster, phases: measuringOnly("open", plan), clock: nodeClock, note });
    } catch (error) {
      if (!(error instanceof RunError)) throw error;
      note(error.message);
      return null;
    }
  }

  #check({ subject, load, header }: EndedLoad): EvaluatedRun {
    const { journal } = this;
    const { registry, profile } = this.#options;
    const { plan } = subject;
    const recorded = { plan, registry, command: "", version: faultlineVersion(), profile, subject, load, journal };
    const samples = samplesOfRun(header.run, recorded);
    const verdict = checkRecorded({ plan, registry, events: journal.events, samples }, header, load.driver.recorder);
    return { ...recorded, header, samples, verdict };
  }

  /** Saves the run, and resolves with the lines that say where it is. A full disk does not change the verdict. */
  async #keep(evaluated: EvaluatedRun, runsDir: string): Promise<{ run?: string; details: readonly string[] }> {
    const { invocation } = this.#options;
    try {
      const run = makeRunFolder(runsDir, `${this.plan.name}-${this.plan.seed}`, this.journal.startedAt);
      const folder = join(runsDir, run);
      const command = repeatCommand(folder, { plan: evaluated.plan, invocation });
      const writer = new RunWriter(folder, { progress: SILENT, invocation });
      const { verdict, reportPath } = await keepFailedRun(writer, { ...evaluated, command }, this.#logs);
      return { run, details: [...knownBugLines(verdict), `report: ${reportPath}`, `repeat this run: ${command}`] };
    } catch (error) {
      const known = toWriteError(error, runsDir, evaluated.verdict);
      if (!(known instanceof RunError)) throw error;
      return { details: [`the run was not kept: ${known.message}`] };
    }
  }

  get #logs(): string {
    return join(this.folder, RUN_FILES.logs);
  }

  #remove(name: string): void {
    rmSync(join(this.folder, name), { recursive: true, force: true });
  }
}

/**
 * What a run's outcome means for a comparison. Missed thresholds are ignored, because they were written for another
 * rate and an unshared host. They only tell the liveness check which errors to allow.
 */
export function benchEvidence(
  outcome: Outcome,
  events: readonly RunEvent[],
  capacityPerSecond: number,
): Pick<BenchResult, "reasons" | "waived"> {
  const exits = events.flatMap(crashEvidence);
  const ofRun = evidenceOf(outcome)
    .filter(
      ({ kind, source }) =>
        source?.type !== "threshold" && (kind !== "crash" || source?.type !== "run" || exits.length === 0),
    )
    .map((evidence) => (evidence.cause === "nothing-to-check" ? waive("partial-run", evidence) : evidence));
  const reasons = [...exits, ...ofRun.filter(({ kind }) => statusOf(kind) !== "PASS")];
  if (capacityPerSecond === 0) {
    const summary = "No request succeeded in the capacity phase";
    reasons.push({ ...ABOUT_RUN, kind: "inconclusive", cause: "unresponsive", summary });
  }
  return { reasons, waived: ofRun.filter(({ kind, waived }) => statusOf(kind) === "PASS" && waived !== undefined) };
}

function eachWithDetails(reasons: readonly Evidence[], details: readonly string[]): readonly Evidence[] {
  return reasons.map((reason) => withDetails(reason, details));
}

/**
 * A benchmark's faults never stop a member, so every exit counts as a crash, even if `faultline run` would continue.
 */
export function crashEvidence(event: RunEvent): readonly Evidence[] {
  if (event.kind !== "member-exited") return [];
  const cause = event.reason ?? event.signal ?? `exit code ${event.code}`;
  const summary = `${event.member} crashed (${cause})`;
  return [{ ...ABOUT_RUN, kind: "crash", summary, failures: [crashWith(event.reason)] }];
}
