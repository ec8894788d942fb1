/** Executes one plan from launch to report, and writes everything into one run folder. */

import { randomBytes } from "node:crypto";
import { rmSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../base/assert.ts";
import { Prng } from "../../base/prng.ts";
import { nodeClock } from "../../env/node/clock.ts";
import { ExternalCluster } from "../cluster/external-cluster.ts";
import { inspectEnvironment } from "../host/environment.ts";
import { requireSockets } from "../host/open-files.ts";
import { thisProcess } from "../host/owner.ts";
import { faultlineVersion } from "../host/package.ts";
import { ProcessRegistry } from "../host/pid-registry.ts";
import { makeSparse } from "../host/sparse.ts";
import { sweep } from "../host/sweep.ts";
import { LoadError } from "../load/kind.ts";
import { WATCH_CONNECTIONS_MAX } from "../load/watchers.ts";
import { EXIT, isFullDisk, throwOfPreviousBuild } from "../model/exit.ts";
import { plural } from "../model/format.ts";
import { isExternal, type LaunchedTarget, type Plan } from "../model/plan.ts";
import { hasProxies } from "../model/proxies.ts";
import { isBeforeUpgrade } from "../plan/faults.ts";
import { eventText } from "../report/text/event.ts";
import { addSecretsOfPlan } from "../secrets/known.ts";
import { RUN_FILES } from "../stored/run-files.ts";
import { repeatCommand } from "./consent.ts";
import { DiskWatch, fullDiskError } from "./disk-watch.ts";
import { exitCodeOfError } from "./error.ts";
import { environmentOf, measurementsOf, type Recorded } from "./evaluate/samples.ts";
import { type Precautions, takePrecautions } from "./external/precautions.ts";
import { checkReportsDir, makeRunFolder } from "./folder.ts";
import { throwIfInterrupted, unlessForced } from "./hooks.ts";
import { Journal } from "./journal.ts";
import type { Connection, SystemUnderTest } from "./launch/launch.ts";
import type { Runtime } from "./launch/model.ts";
import { refuseImpossible } from "./launch/possible.ts";
import { runtimeOfPlan } from "./launch/prepare.ts";
import { partsRequiring } from "./launch/requirements.ts";
import { withCluster } from "./launch/with-cluster.ts";
import type { Recording } from "./layout.ts";
import { startRecording } from "./layouts.ts";
import type { LoadContext } from "./observe/load.ts";
import { Profiler, requireProfiledPhase } from "./observe/profiler.ts";
import type { RunOptions, RunResult } from "./options.ts";
import { inspectStore, type ProfiledLoad, runProfiledLoad } from "./start.ts";
import { atTestedCommits } from "./tested-source.ts";
import { failuresBefore, toWriteError, WriteError } from "./write-error.ts";
import { RunWriter } from "./writer.ts";

/** What the user is told after stopping a run by force. */
export const FORCED_STOP_AFTERMATH = "unsaved results are lost";

/** Executes the plan in this process. Rejects as `runPlan` does. */
export async function runLocally(options: RunOptions): Promise<RunResult> {
  return await unlessForced(new Run(options).execute(), options.interruption, { aftermath: FORCED_STOP_AFTERMATH });
}

/** The sockets of the mix and the watchers, in the process that has most. A proxy has two for each connection. */
function socketsOf(plan: Plan): number {
  const { runtime, members, clients } = plan;
  const hasLocalProxy = runtime === "process" && hasProxies(plan);
  const watching = Math.min(clients.watchersPerMember, WATCH_CONNECTIONS_MAX);
  return (hasLocalProxy ? 2 : 1) * members * (clients.connectionsPerMember + watching);
}

/** One execution of a plan. Owns the run folder. */
class Run {
  readonly #options: RunOptions;
  readonly #journal: Journal;
  /** Ends a trial as an interrupt would, once its result is certain. */
  readonly #decided = new AbortController();
  #folder = "";
  /** The command line that repeats the run. */
  #command = "";
  /** Null until the load begins. */
  #recording: Recording | null = null;
  /** Null until the folder exists. */
  #writer: RunWriter | null = null;
  /** Null unless the members run on this host. */
  #disk: DiskWatch | null = null;

  constructor(options: RunOptions) {
    this.#options = options;
    this.#journal = new Journal(options.progress, (event) => {
      this.#disk?.onEvent(event);
      this.#writer?.storeEvent(event);
      // The member cannot come back, and the rest of the run would blame the store for its absence.
      if (event.kind === "member-exited" && event.refusal !== undefined)
        queueMicrotask(() => this.#journal.endEarly("flag", eventText(event)));
      if (this.#decided.signal.aborted || options.trial?.endsAt(event) !== true) return;
      this.#decided.abort();
      this.#journal.note("the trial ends here, so its checks are incomplete");
    });
  }

  async execute(): Promise<RunResult> {
    try {
      return await this.#launchAndConclude();
    } catch (error) {
      // The data of a run without a failure is of no use, and a search needs room for its answer.
      const isUseless = isFullDisk(error) && failuresBefore(error).length === 0 && !this.#options.keep;
      if (isUseless && this.#folder !== "") this.#removeData();
      throw error;
    } finally {
      await this.#recording?.close();
      // After a forced stop, members may still be writing.
      if (this.#folder !== "" && !ProcessRegistry.isOpen(this.#folder))
        await makeSparse(join(this.#folder, RUN_FILES.data));
    }
  }

  async #launchAndConclude(): Promise<RunResult> {
    const { plan, registry, progress, reportsDir, interruption, inPod, profile = false } = this.#options;
    const journal = this.#journal;
    addSecretsOfPlan(plan);
    checkReportsDir(reportsDir);
    // A load pod's plan has been accepted on the user's machine, which has the target file.
    if (inPod === undefined) refuseImpossible({ plan, registry, profile });
    if (profile) requireProfiledPhase(plan.phases);
    requireSockets(socketsOf(plan));
    const runtime = isExternal(plan.target) ? await this.#sweepOnly() : await this.#findRuntime(plan.target);
    const run = inPod?.run ?? makeRunFolder(reportsDir, `${plan.name}-${plan.seed}`, journal.startedAt);
    this.#folder = join(reportsDir, run);
    const writer = new RunWriter(this.#folder, this.#options);
    this.#writer = writer;
    if (runtime !== null && inPod === undefined) this.#disk = new DiskWatch(this.#folder);
    const members = `${plural(plan.members, "member")} ${runtime === null ? "of an external cluster" : `of ${runtime.label}`}`;
    progress.log(`${run}: ${runtime === null ? "connecting to" : "launching"} ${members}, seed ${plan.seed}`);
    const asked = { plan, registry, command: repeatCommand(this.#folder, this.#options) };
    const tested = atTestedCommits(asked, runtime?.identity, runtime?.builds.others);
    this.#command = tested.command;
    let subject: SystemUnderTest;
    let load: ProfiledLoad;
    try {
      writer.writePlan(tested.plan, registry);
      // The probe's writes reveal a full disk before the load starts. A launch makes that probe too.
      if (runtime === null) inspectEnvironment(this.#folder);
      const prng = new Prng(plan.seed);
      const target = { plan, via: runtime ?? this.#connection(run), folder: this.#folder, prng, journal };
      [subject, load] = await withCluster(
        target,
        interruption,
        async (up) => [up, await this.#load(run, up, prng, writer)] as const,
      );
    } catch (error) {
      // Ignore errors from closing the history, so that the original error is reported.
      await this.#recording?.abandon().catch(() => undefined);
      const ending = this.#toRunError(error);
      if (isBeforeUpgrade(plan.faults, journal.events)) throwOfPreviousBuild(ending);
      throw ending;
    }
    if (interruption.by !== null)
      journal.record({ atNs: journal.nowNs(), kind: "interrupted", signal: interruption.by });
    progress.log("checking the history and writing the report");
    return await this.#conclude(subject, load, writer);
  }

  async #load(run: string, subject: SystemUnderTest, prng: Prng, writer: RunWriter): Promise<ProfiledLoad> {
    const { plan, registry, progress, interruption, inPod, profile = false } = this.#options;
    const journal = this.#journal;
    if (isExternal(plan.target)) journal.note(`all keys of this run have the prefix ${subject.plan.keys.prefix}`);
    const { session, onAppOutput } = this.#options;
    subject.apps?.onEvent((event) => {
      if (event.kind !== "output") return;
      writer.noteSecretsIn(event.bytes.toString());
      onAppOutput?.(event.bytes);
    });
    const headerOf = await inspectStore(this.#options, subject, journal);
    const precautions = await this.#takePrecautions(subject);
    try {
      const note = (text: string): void => journal.note(text);
      const profiling = { cluster: subject.cluster, phases: plan.phases, clock: nodeClock, note };
      const context: LoadContext = {
        ...subject,
        registry,
        prng,
        journal,
        signal: AbortSignal.any([interruption.signal, this.#decided.signal]),
        progress,
        // The load pod's disk is not the members'.
        diskFolder: isExternal(plan.target) || inPod !== undefined ? undefined : this.#folder,
        session: session && ((given) => session({ ...given, folder: this.#folder })),
        precautions,
        isTrial: this.#options.trial !== undefined,
        maxRate: this.#options.maxRate,
        recordsSnapshots: this.#options.recordsSnapshots,
        onEvent: this.#options.onEvent,
        healthyPeriod: () => this.#recording?.healthyPeriod(),
        opened: (driver, meter, readings) => {
          this.#options.onLoad?.({ run, plan, meter });
          this.#startStoringEvents(run, subject, writer);
          const soFar = () => ({ ...readings(), unsent: 0, realTimeNs: 0, saturated: [] });
          const recorded = this.#recorded(subject);
          this.#recording = startRecording({
            folder: this.#folder,
            plan,
            registry,
            header: headerOf(run, driver),
            recorder: driver.recorder,
            journal,
            logs: subject.logs,
            noPage: this.#options.noPage,
            invocation: writer.invocation,
            onProgress: (text) => progress.status(text),
            measure: () => measurementsOf(run, { ...recorded, load: soFar() }),
            onCustom: (records) => writer.noteSecretsIn(records),
          });
        },
      };
      return await runProfiledLoad(context, profile ? await Profiler.open(profiling) : null);
    } catch (error) {
      // A workload fails to open if the guard stops it.
      const reason = precautions?.guard?.reason ?? null;
      throw reason !== null && error instanceof LoadError ? new LoadError(reason) : error;
    } finally {
      this.#disk?.look();
      this.#recording?.endLoad();
      await precautions?.guard?.stop();
    }
  }

  async #takePrecautions({ cluster }: SystemUnderTest): Promise<Precautions | undefined> {
    if (!(cluster instanceof ExternalCluster)) return undefined;
    return await takePrecautions(this.#options, cluster, this.#options.access ?? { tls: {} }, this.#journal);
  }

  #recorded(subject: SystemUnderTest): Omit<Recorded, "load"> {
    const command = this.#command;
    return { ...this.#options, version: faultlineVersion(), command, subject, journal: this.#journal };
  }

  #startStoringEvents(run: string, subject: SystemUnderTest, writer: RunWriter): void {
    const header = {
      format: 1,
      run,
      command: this.#command,
      startedAt: this.#journal.startedAt.toISOString(),
      environment: environmentOf({ ...this.#options, version: faultlineVersion(), subject }),
      harness: thisProcess(),
    } as const;
    writer.markUnfinished({ header, events: this.#journal.events });
  }

  #connection(run: string): Connection {
    const { plan, registry, access = { tls: {} } } = this.#options;
    assert(
      access.disposable === true || partsRequiring("own-cluster", plan, registry).length === 0,
      "unless an external cluster is disposable, a run touches only its own keys",
    );
    // The random part makes the prefix differ even from that of a run started elsewhere in the same second.
    const keyPrefix = `${plan.keys.prefix}${run}-${randomBytes(3).toString("hex")}/`;
    return { access, keyPrefix, log: (text) => this.#journal.note(text) };
  }

  async #conclude(subject: SystemUnderTest, load: ProfiledLoad, writer: RunWriter): Promise<RunResult> {
    assert(this.#recording !== null, "a run's history begins with its load");
    let result: RunResult | undefined;
    try {
      const finished = await this.#recording.finish({ ...this.#recorded(subject), load });
      const writeErrors = this.#disk?.hasCausedCrash ? [this.#disk.error] : finished.writeErrors;
      result = await writer.conclude({ ...finished, writeErrors }, load, this.#journal.events);
      if (result.verdict.exitCode === EXIT.pass && !this.#options.keep) this.#removeData();
      return result;
    } catch (error) {
      throw this.#withoutDiskFailures(toWriteError(error, this.#folder, result?.verdict ?? null));
    }
  }

  /** A FAIL stays one only as far as the disk has not caused it by filling under the members. */
  #withoutDiskFailures(error: unknown): unknown {
    const disk = this.#disk;
    if (disk?.error == null || !(error instanceof WriteError) || error.verdict === null) return error;
    if (failuresBefore(error).length === 0) return error;
    const reasons = disk.unexplained(failuresBefore(error));
    const [first] = reasons;
    const outcome = { ...error.verdict.outcome, reasons };
    const verdict = first && { ...error.verdict, outcome, headline: first.summary, thresholds: [] };
    return toWriteError(disk.error, this.#folder, verdict ?? null);
  }

  #removeData(): void {
    rmSync(join(this.#folder, RUN_FILES.data), { recursive: true, force: true });
  }

  /** Resolves the target before the run folder is created, so that a missing target leaves no folder behind. */
  async #findRuntime(target: LaunchedTarget): Promise<Runtime> {
    const { progress, interruption, inPod } = this.#options;
    try {
      const log = (text: string): void => progress.log(text);
      return await runtimeOfPlan({
        ...this.#options,
        target,
        log,
        signal: interruption.signal,
        measuresSyncs: this.#options.trial === undefined,
        findRuntime: inPod?.findRuntime,
      });
    } catch (error) {
      throw this.#toRunError(error);
    }
  }

  async #sweepOnly(): Promise<null> {
    const { reportsDir, progress } = this.#options;
    for (const line of await sweep(reportsDir)) progress.log(line);
    return null;
  }

  #toRunError(error: unknown): unknown {
    const { interruption } = this.#options;
    // Before the load starts, a signal ends every wait early. Report the interrupt, not the timeout that it caused.
    if (interruption.by !== null && this.#recording === null) {
      if (this.#folder !== "") this.#removeData();
      throwIfInterrupted(interruption, "the load started");
    }
    if (isFullDisk(error)) return toWriteError(error, this.#folder, null);
    // A member that cannot write does not start, and may not even say why.
    const hasFailedOnHost = this.#disk !== null && exitCodeOfError(error) === EXIT.environment;
    const cause = hasFailedOnHost ? fullDiskError(this.#folder, (error as Error).message) : null;
    return cause === null ? error : toWriteError(cause, this.#folder, null);
  }
}
