/** Checks and measures the epochs of a live run in order, and keeps its folder current. It blocks for seconds. */

import { mergeEpochs } from "../../checks/epochs/merge.ts";
import type { Carry, EpochResult } from "../../checks/epochs/step.ts";
import type { Invocation } from "../../invocation.ts";
import { SamplesAccumulator } from "../../metrics/samples.ts";
import type { EpochSpan } from "../../model/epochs.ts";
import { isSystemError } from "../../model/exit.ts";
import type { HistoryHeader } from "../../model/history.ts";
import { isFailure, isOfLogs } from "../../model/outcome.ts";
import type { Plan } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { Timing } from "../../model/timings.ts";
import type { Checked, Verdict } from "../../model/verdict.ts";
import { addSecrets } from "../../secrets/known.ts";
import { appendToEpochResults, archiveFolder, deleteEpoch, epochBytes } from "../../stored/epochs/files.ts";
import { type LogCut, LogTrimmer } from "../../stored/epochs/log-trimmer.ts";
import { EpochRetention } from "../../stored/epochs/retention.ts";
import { readPlan, writeEvents, writeSamples, writeServer } from "../../stored/run-files.ts";
import { type Measurements, samplesSettingsOf, samplesWith } from "../evaluate/samples.ts";
import { ArchiveFiles } from "./archive-files.ts";
import { CarryWriter } from "./carry-files.ts";
import { checkStoredEpoch, type EpochInput, verdictOfEpochs } from "./step.ts";

const MEBIBYTE = 2 ** 20;
/** The limit on the carry with its layers. Its JSON must stay well below the 512 MiB that a string can hold. */
const CARRY_MAX_MEBIBYTES = 256;
const REFRESH_EVERY_NS = 60e9;
/** A liveness failure has no single time. Errors are counted in windows of a few minutes. */
const LIVENESS_REACH_NS = 300e9;
const GOES_ON = { cause: "no-result", text: "the run has not ended" } as const;

export interface CheckerSetup {
  readonly folder: string;
  readonly header: HistoryHeader;
  readonly keepMegabytes: number;
  /** Refreshes the metrics, but writes no report. Default: false. */
  readonly noPage?: boolean | undefined;
  /** For the commands in that report. Default: `BY_NAME`. */
  readonly invocation?: Invocation | undefined;
}

export interface EpochJob extends EpochInput {
  readonly measurements: Measurements;
  /** They are in none of the epoch's files. */
  readonly timings: readonly Timing[];
  /** What the report must redact. Each thread has its own list. */
  readonly secrets: readonly string[];
}

/** The run up to the epoch that was just checked. */
export interface RunSoFar {
  readonly verdict: Verdict;
  /** Only after the last epoch. */
  readonly samples: Samples | null;
  /** Why the run cannot go on; null if it can. */
  readonly obstacle: string | null;
  /** Whether it is time for `trimLogs`. */
  readonly hasLongLogs: boolean;
}

export interface TrimmedLogs extends Pick<RunSoFar, "obstacle"> {
  readonly cuts: readonly LogCut[];
}

export class EpochChecker {
  readonly #setup: CheckerSetup;
  readonly #plan: Plan;
  readonly #accumulator: SamplesAccumulator;
  readonly #retention: EpochRetention;
  readonly #archive: ArchiveFiles;
  readonly #carries: CarryWriter;
  readonly #logs: LogTrimmer;
  #carry: Carry | null = null;
  #merged: Checked | null = null;
  #storedEpochs = 0;
  #refreshed = { minute: 0, hadFailed: false };

  /** Reads the plan from the run folder. */
  constructor(setup: CheckerSetup) {
    this.#setup = setup;
    this.#plan = readPlan(setup.folder);
    this.#accumulator = new SamplesAccumulator(samplesSettingsOf(this.#plan));
    this.#archive = new ArchiveFiles(archiveFolder(setup.folder));
    this.#carries = new CarryWriter(setup.folder);
    this.#retention = new EpochRetention(setup.keepMegabytes * MEBIBYTE);
    this.#logs = new LogTrimmer(setup.folder);
  }

  /** Rejects if the epoch cannot be read. A write error is an `obstacle`, so that it cannot hide a finding. */
  async check(job: EpochJob): Promise<RunSoFar> {
    const { folder, header } = this.#setup;
    const { facts, measurements, timings } = job;
    const { segment, result } = await checkStoredEpoch(folder, this.#carry, this.#archive, job);
    const findingNs = earliestFindingNs(result, this.#merged, facts);
    this.#carry = result.carry;
    this.#merged = mergeEpochs(this.#merged, result);
    const { operations, watchEvents, watchers, entries, leases, events, untilNs } = segment;
    const { disrupted, stalled, throttled } = measurements;
    this.#accumulator.add({
      operations,
      watchEvents,
      watchers,
      entries,
      leases,
      timings,
      events,
      untilNs,
      disrupted,
      stalled,
      throttled,
    });
    const samples = samplesWith(measurements, (run) =>
      facts.isLast ? this.#accumulator.samples(run) : this.#accumulator.interim(run),
    );
    const unfinished = facts.isLast ? null : GOES_ON;
    const verdict = verdictOfEpochs(this.#merged, { ...job, plan: this.#plan, header, samples, unfinished });
    let obstacle: string | null;
    let hasLongLogs = false;
    try {
      obstacle = this.#store(facts, result, findingNs);
      if (!facts.isLast) await this.#refresh(job, samples, verdict);
      // The logs can be kept only once. A logged failure does not need that, since its event quotes the report.
      if (verdict.outcome.reasons.some((reason) => isFailure(reason.kind) && !isOfLogs(reason))) this.#logs.keepAll();
      hasLongLogs = this.#logs.isDue();
    } catch (error) {
      obstacle = this.#obstacleOf(error);
    }
    return { verdict, samples: facts.isLast ? samples : null, obstacle, hasLongLogs };
  }

  /** A step of its own, because the search of the logs must wait while their lines move. */
  trimLogs(): TrimmedLogs {
    try {
      return { cuts: this.#logs.trim(), obstacle: null };
    } catch (error) {
      return { cuts: [], obstacle: this.#obstacleOf(error) };
    }
  }

  /** Rethrows all but system errors. */
  #obstacleOf(error: unknown): string {
    if (!isSystemError(error)) throw error;
    return `cannot write to ${this.#setup.folder}: ${error.message}`;
  }

  /** Returns the obstacle, if the carry has outgrown its limit. */
  #store(span: EpochSpan, result: EpochResult, findingNs: number | null): string | null {
    const { folder } = this.#setup;
    this.#archive.add(result.archived);
    // Results are stored by position, so none may follow one that is missing. `check` computes the rest.
    if (this.#storedEpochs !== span.epoch - 1) return null;
    // The epoch needs the layers of the carry that it started from.
    const { layerFiles } = this.#carries;
    const carryBytes = this.#carries.write(span.epoch + 1, span.isLast ? null : result.carry);
    appendToEpochResults(folder, { ...mergeEpochs(null, result), epoch: span.epoch, isLast: span.isLast });
    this.#storedEpochs++;
    for (const epoch of this.#retention.add(span, epochBytes(folder, span.epoch), findingNs, layerFiles))
      deleteEpoch(folder, epoch);
    this.#carries.prune((name) => this.#retention.needs(name));
    if (carryBytes <= CARRY_MAX_MEBIBYTES * MEBIBYTE) return null;
    return `the state that the checker carries between epochs reached its limit of ${CARRY_MAX_MEBIBYTES} MiB`;
  }

  /** Rewrites the metrics and the report once a minute, and at the first failure. */
  async #refresh(
    { facts, events, measurements, secrets }: EpochJob,
    samples: Samples,
    verdict: Verdict,
  ): Promise<void> {
    const { folder } = this.#setup;
    const minute = Math.floor(facts.untilNs / REFRESH_EVERY_NS);
    const hadFailed = verdict.outcome.status === "FAIL";
    const isCurrent = minute === this.#refreshed.minute && hadFailed === this.#refreshed.hadFailed;
    if (isCurrent || samples.durationNs === 0) return;
    this.#refreshed = { minute, hadFailed };
    writeEvents(folder, events);
    writeSamples(folder, samples);
    writeServer(folder, measurements.server);
    if (this.#setup.noPage) return;
    addSecrets(secrets);
    const { writeInterimReport } = await import("../../report/run/write.ts");
    writeInterimReport(folder, verdict, this.#setup.invocation);
  }
}

/** Null if the epoch has found nothing that the `earlier` ones had not. */
function earliestFindingNs(result: Checked, earlier: Checked | null, { fromNs }: EpochSpan): number | null {
  const failures = (checked: Checked | null): number =>
    checked?.liveness.filter(({ kind }) => kind === "liveness").length ?? 0;
  const violated = result.checks.filter(({ verdict }) => verdict === "invalid");
  const times = violated.flatMap(({ findings }) => [fromNs, ...findings.flatMap(({ atNs }) => atNs ?? [])]);
  if (failures(result) > failures(earlier)) times.push(fromNs - LIVENESS_REACH_NS);
  return times.length === 0 ? null : Math.min(...times);
}
