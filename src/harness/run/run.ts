import { rmSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import { Prng } from "../../base/prng.ts";
import type { Cluster } from "../cluster/cluster.ts";
import { HistoryError } from "../history/reader.ts";
import { RUN_FILES, writeEvents, writePlan, writePlanText, writeSamples, writeVerdict } from "../history/run-files.ts";
import { faultlineVersion } from "../host/package.ts";
import { sweep } from "../host/sweep.ts";
import { EXIT } from "../model/exit.ts";
import type { LaunchedTarget, Plan } from "../model/plan.ts";
import { isExternal } from "../model/plan.ts";
import type { Samples } from "../model/samples.ts";
import type { Verdict } from "../model/verdict.ts";
import { planText } from "../plan/plan.ts";
import type { Registry } from "../registry.ts";
import { type LeaseEvidence, readLeaseEvidence } from "../report/lease-evidence.ts";
import { RunError } from "./error.ts";
import { checkRecorded } from "./evaluate.ts";
import { checkReportsDir, makeRunFolder } from "./folder.ts";
import { HistoryLog } from "./history-log.ts";
import type { Interruption, Progress } from "./hooks.ts";
import { Journal } from "./journal.ts";
import { type Access, connectMembers, launchMembers, type SystemUnderTest } from "./launch.ts";
import { type LoadResult, runLoad } from "./load.ts";
import { runtimeOfPlan } from "./plan-runtime.ts";
import { partsRequiring } from "./requirements.ts";
import { isEnvironmentError, type Runtime } from "./runtime.ts";
import { headerOf, samplesOfRun } from "./write.ts";

export interface RunOptions {
  readonly plan: Plan;
  /** The registry that the plan was parsed with. */
  readonly registry: Registry;
  /** To endpoints. */
  readonly access?: Access;
  /** Repeats the run whose folder this is; for its report. */
  readonly command: (folder: string) => string;
  /** The user's name for the build, recorded with it. */
  readonly label?: string | undefined;
  readonly reportsDir: string;
  /** Keeps the members' data after a pass. */
  readonly keep: boolean;
  /** For runs of which only failures are looked at: writing the page takes as long as all the rest that follows the load. Default: false. */
  readonly noPageOfPass?: boolean;
  readonly environment: NodeJS.ProcessEnv;
  readonly progress: Progress;
  readonly interruption: Interruption;
}

export interface RunResult {
  readonly samples: Samples;
  readonly verdict: Verdict;
  /** Null: no lease was lost. */
  readonly leases: LeaseEvidence | null;
  readonly reportPath: string;
}

/**
 * One plan in, one folder out: launches, loads and breaks the cluster, heals it, writes down what happened, judges it and writes the
 * report. Rejects with `RunError` when the machine or the cluster does not let it begin, when whoever interrupted it insists, and when
 * the system refuses to write.
 */
export async function runPlan(options: RunOptions): Promise<RunResult> {
  const run = new Run(options);
  const outcome = await Promise.race([run.go(), options.interruption.again]);
  if (typeof outcome !== "string") return outcome;
  run.kill();
  throw new RunError("stopped at once; what was left unwritten is lost", outcome);
}

/** What a disk says that takes no more. */
const FULL_DISK = ["ENOSPC", "EDQUOT", "EFBIG", "EROFS", "EIO"];

/** Owns the run's folder and, while it lasts, the cluster. */
class Run {
  readonly #options: RunOptions;
  readonly #journal: Journal;
  #folder = "";
  #cluster: Cluster | null = null;
  #history: HistoryLog | null = null;

  constructor(options: RunOptions) {
    this.#options = options;
    this.#journal = new Journal(options.progress);
  }

  async go(): Promise<RunResult> {
    const { plan, registry, progress, reportsDir, interruption } = this.#options;
    const journal = this.#journal;
    checkReportsDir(reportsDir);
    const runtime = isExternal(plan.target) ? await this.#sweepOnly() : await this.#findRuntime(plan.target);
    const run = makeRunFolder(reportsDir, `${plan.name}-${plan.seed}`, journal.startedAt);
    this.#folder = join(reportsDir, run);
    const members = `${plan.members} members ${runtime === null ? "that run already" : `of ${runtime.label}`}`;
    progress.say(`${run}: ${runtime === null ? "connecting to" : "launching"} ${members}, seed ${plan.seed}`);
    let subject: SystemUnderTest;
    let load: LoadResult;
    try {
      writePlan(this.#folder, plan);
      writePlanText(this.#folder, planText(plan, registry));
      const prng = new Prng(plan.seed);
      subject = await this.#open(runtime, run, prng);
      this.#cluster = subject.cluster;
      load = await runLoad({
        ...subject,
        registry,
        prng,
        journal,
        signal: interruption.signal,
        progress,
        diskFolder: runtime === null ? undefined : this.#folder,
        opened: (driver) => {
          const header = headerOf(run, plan, registry, driver, subject);
          this.#history = new HistoryLog(this.#folder, header, driver.recorder, ({ message }) =>
            journal.note(
              `the history cannot be written any more (${message}); the run goes on and is judged from memory`,
            ),
          );
        },
      });
    } catch (error) {
      // What stopped the run is what people need to hear of.
      await this.#history?.end().catch(() => undefined);
      throw this.#explained(error);
    } finally {
      await this.#cluster?.stop();
    }
    if (interruption.by !== null)
      journal.record({ atNs: journal.nowNs(), kind: "interrupted", signal: interruption.by });
    progress.say("writing the history, checking it, writing the report");
    return await this.#conclude(run, subject, load);
  }

  /** Ends every process at once, for a person who does not want to wait. */
  kill(): void {
    this.#cluster?.killAll();
  }

  #open(runtime: Runtime | null, run: string, prng: Prng): Promise<SystemUnderTest> {
    const { plan, registry, access = { tls: {} } } = this.#options;
    assert(
      runtime !== null || partsRequiring("own-cluster", plan, registry).length === 0,
      "a run touches nothing but its own keys in an external cluster",
    );
    return runtime === null
      ? connectMembers(plan, access, run, this.#folder, prng, this.#journal)
      : launchMembers(runtime, plan, this.#folder, prng, this.#journal);
  }

  async #conclude(run: string, subject: SystemUnderTest, load: LoadResult): Promise<RunResult> {
    const { plan, registry } = this.#options;
    const { recorder } = load.driver;
    const folder = this.#folder;
    let verdict: Verdict | null = null;
    try {
      assert(this.#history !== null, "a run's history begins with its load");
      // What the disk refuses is told with the verdict, for which nothing is needed from there.
      const refused: unknown[] = [];
      await this.#history.end().catch((error: unknown) => refused.push(error));
      const { events } = this.#journal;
      const command = this.#options.command(folder);
      const samples = samplesOfRun(run, {
        ...this.#options,
        version: faultlineVersion(),
        command,
        subject,
        load,
        journal: this.#journal,
      });
      try {
        writeEvents(folder, events);
        writeSamples(folder, samples);
      } catch (error) {
        refused.push(error);
      }
      verdict = checkRecorded({ plan, registry, events, samples }, this.#history.header, recorder);
      if (refused.length > 0) throw refused[0];
      writeVerdict(folder, verdict);
      const leases = await readLeaseEvidence(folder, { ...this.#history.header, leases: recorder.leases });
      const isLooked = verdict.exitCode !== EXIT.pass || this.#options.noPageOfPass !== true;
      const reportPath = isLooked ? await this.#writePage(leases) : join(folder, RUN_FILES.report);
      if (verdict.exitCode === EXIT.pass && !this.#options.keep) this.#removeData();
      return { samples, verdict, leases, reportPath };
    } catch (error) {
      throw this.#unwritten(error, verdict);
    }
  }

  async #writePage(leases: LeaseEvidence | null): Promise<string> {
    const { writeReport } = await import("../report/write.ts");
    return await writeReport(this.#folder, leases);
  }

  #removeData(): void {
    rmSync(join(this.#folder, RUN_FILES.data), { recursive: true, force: true });
  }

  /** The system refused to write (a full disk, say): no bug, and a verdict that is there still counts. */
  #unwritten(error: unknown, verdict: Verdict | null): unknown {
    const { syscall, message } = error as NodeJS.ErrnoException;
    if (error instanceof HistoryError) return new RunError(message, "environment");
    if (syscall === undefined) return error;
    const known =
      verdict === null ? "there is no verdict" : `the run itself: ${verdict.outcome.status}, ${verdict.headline}`;
    const text = `${this.#folder} could not be written: ${message}; ${known}`;
    return new RunError(text, verdict?.exitCode === EXIT.safety ? "safety" : "environment");
  }

  /** Before anything is made: a target that cannot be had leaves no run behind. */
  async #findRuntime(target: LaunchedTarget): Promise<Runtime> {
    const { progress, interruption } = this.#options;
    try {
      const say = (text: string): void => progress.say(text);
      return await runtimeOfPlan({ ...this.#options, target, say, signal: interruption.signal });
    } catch (error) {
      throw this.#explained(error);
    }
  }

  async #sweepOnly(): Promise<null> {
    const { reportsDir, progress } = this.#options;
    for (const line of await sweep(reportsDir)) progress.say(`cleaned up: ${line}`);
    return null;
  }

  #explained(error: unknown): unknown {
    const { by } = this.#options.interruption;
    // Until the load has begun, a signal ends every wait early, and the error would blame the cluster for a timeout.
    if (by !== null && this.#history === null) {
      if (this.#folder !== "") this.#removeData();
      return new RunError("interrupted before there was anything to report", by);
    }
    if (isEnvironmentError(error)) return new RunError(error.message, "environment");
    return FULL_DISK.includes((error as NodeJS.ErrnoException).code ?? "") ? this.#unwritten(error, null) : error;
  }
}
