/** The load's side of a run in epochs: it ends epochs, hands them to the checker, and acts on the results. */

import { assert } from "../../../base/assert.ts";
import type { Clock, Timer } from "../../../env/clock.ts";
import { type HealthyPeriod, healthyPeriodOf } from "../../metrics/degradation.ts";
import type { Span } from "../../metrics/intervals.ts";
import type { EpochFacts, EpochSpan } from "../../model/epochs.ts";
import type { EarlyEnd, StopCause } from "../../model/events.ts";
import { formatCount } from "../../model/format.ts";
import type { HistoryHeader } from "../../model/history.ts";
import { isOfLogs, statusOf } from "../../model/outcome.ts";
import type { Samples } from "../../model/samples.ts";
import type { Timing } from "../../model/timings.ts";
import type { Verdict } from "../../model/verdict.ts";
import { knownSecrets } from "../../secrets/known.ts";
import { appendToEpochResults, completeEpoch } from "../../stored/epochs/files.ts";
import { fullDiskError } from "../disk-watch.ts";
import type { Measurements } from "../evaluate/samples.ts";
import type { RecordingOptions } from "../layout.ts";
import { WriteError } from "../write-error.ts";
import type { RunSoFar } from "./checker.ts";
import { EpochLog } from "./log.ts";
import { epochInputOf } from "./step.ts";
import type { CheckerThread } from "./thread.ts";

const TICK_MS = 250;
/** Unchecked epochs wait on disk, outside the budget. */
const BACKLOG_MAX_MINUTES = 10;
/** An epoch stores the stalls of this long before it, which covers what the checks have not yet decided. */
const STALL_REACH_NS = 15 * 60e9;
/** Every stall is kept, since it may explain a finding, and the load's thread copies them all for each epoch. */
const STALLS_MAX = 100_000;
const STOP_REASONS: Readonly<Record<StopCause, string>> = {
  violation: "a check found a violation",
  crash: "a member crashed",
  liveness: "the cluster had a liveness failure",
  threshold: "a threshold can no longer be met",
};

interface LiveEpochsOptions extends RecordingOptions {
  readonly everyMs: number;
  readonly clock: Clock;
  readonly checker: Pick<CheckerThread, "check" | "trimLogs">;
}

/** The creator must call `finish` or `abandon`. */
export class LiveEpochs {
  readonly #options: LiveEpochsOptions;
  readonly #log: EpochLog;
  #timer: Timer;
  /** Resolves when every complete epoch has been checked, or the checker has failed. */
  #checking: Promise<void> = Promise.resolve();
  /** The complete epochs that have no result yet, oldest first. */
  readonly #backlog: EpochFacts[] = [];
  #soFar: RunSoFar | null = null;
  /** Why the run can get no verdict on its last epoch. */
  #failure: string | null = null;
  #writeError: Error | null = null;
  #isPreloaded = false;
  #isLoadOver = false;
  readonly #announced = new Set<string>();
  #healthyPeriod: HealthyPeriod | null | undefined;

  /** Throws system errors. */
  constructor(options: LiveEpochsOptions) {
    const { folder, everyMs, clock } = options;
    const header: HistoryHeader =
      options.header.version === 3 ? { ...options.header, isEpoch: true } : { ...options.header, version: 2 };
    this.#options = options;
    appendToEpochResults(folder, header);
    this.#log = new EpochLog({
      ...options,
      header,
      everyNs: everyMs * 1e6,
      beforeRelease: () => this.#beforeRelease(),
      onEpoch: (span) => this.#complete(span, options.measure),
    });
    this.#timer = clock.after(TICK_MS, () => void this.tick());
  }

  /** The period before the first fault. Undefined as long as the recorder has it. */
  get healthyPeriod(): HealthyPeriod | null | undefined {
    return this.#healthyPeriod;
  }

  /** Call it when every request has ended. The current epoch is then the last, and nothing is left to stop early. */
  endLoad(): void {
    this.#isLoadOver = true;
    this.#timer.cancel();
  }

  /** Checks the remaining epochs. Rejects with `RunError`, which has the verdict so far, if that is impossible. */
  async finish(measure: () => Measurements): Promise<{ readonly verdict: Verdict; readonly samples: Samples }> {
    const { journal } = this.#options;
    this.endLoad();
    try {
      this.#complete(await this.#log.end(journal.nowNs()), measure);
    } catch (error) {
      this.#failToWrite(error as Error);
    }
    await this.#checking;
    const { verdict, samples = null } = this.#soFar ?? {};
    if (verdict !== undefined && samples !== null) return { verdict, samples };
    assert(this.#failure !== null, "the last epoch is checked unless something has failed");
    const known = verdict?.outcome.status === "FAIL" ? `FAIL, ${verdict.headline}` : "no failure";
    const cause = this.#writeError ?? fullDiskError(this.#options.folder, this.#failure);
    throw new WriteError(`${this.#failure}; the epochs so far: ${known}`, verdict ?? null, cause);
  }

  /** Closes the current file after an error of the run, and leaves its epoch incomplete. */
  async abandon(): Promise<void> {
    this.endLoad();
    await this.#log.end(this.#options.journal.nowNs());
  }

  /** Writes the finished records, and ends the epoch if it is due. A timer calls it. Never rejects. */
  async tick(): Promise<void> {
    const { plan, journal, clock } = this.#options;
    const nowNs = journal.nowNs();
    this.#isPreloaded ||= plan.keys.preload !== true || journal.events.some(({ kind }) => kind === "preloaded");
    // A preload is divided only for its size.
    this.#log.endEpochIfDue(nowNs, this.#isPreloaded);
    if (nowNs - (this.#backlog[0]?.closedNs ?? nowNs) > BACKLOG_MAX_MINUTES * 60e9)
      this.#endEarly("limit", `the checker fell more than ${BACKLOG_MAX_MINUTES} minutes behind the load`);
    this.#timer = clock.after(TICK_MS, () => void this.tick());
    await this.#log.flush().catch((error: Error) => this.#failToWrite(error));
  }

  #beforeRelease(): void {
    const { plan, recorder, journal, onCustom } = this.#options;
    onCustom(recorder.otherRecords.filter((record) => record.type === "custom"));
    if (this.#healthyPeriod !== undefined) return;
    const fault = journal.events.find(({ kind }) => kind === "fault-injected");
    if (fault !== undefined) this.#healthyPeriod = healthyPeriodOf(recorder, fault.atNs, plan);
  }

  #complete(span: EpochSpan, measure: () => Measurements): void {
    const { folder, recorder } = this.#options;
    const measurements = measure();
    if (measurements.starvation.length > STALLS_MAX)
      this.#endEarly("limit", `the host stalled more than ${formatCount(STALLS_MAX)} times`);
    const facts = factsOf(span, measurements);
    completeEpoch(folder, facts, recorder.account.take());
    const timings = recorder.takeTimings(span.untilNs);
    this.#backlog.push(facts);
    this.#checking = this.#checking
      .then(() => this.#check(facts, measurements, timings))
      .catch((error: Error) => this.#fail(`cannot check epoch ${span.epoch}: ${error.message}`));
  }

  async #check(facts: EpochFacts, measurements: Measurements, timings: readonly Timing[]): Promise<void> {
    const { plan, registry, journal, checker, onProgress } = this.#options;
    // An epoch whose check has failed stays in the backlog, and the later ones lack its carry.
    if (this.#backlog[0] !== facts) return;
    if (this.#isLoadOver)
      onProgress?.(
        `checking epoch ${formatCount(facts.epoch)} of ${formatCount(facts.epoch + this.#backlog.length - 1)}`,
      );
    const input = epochInputOf(plan, registry, facts, journal.events);
    this.#soFar = await checker.check({ ...input, measurements, timings, secrets: knownSecrets() });
    this.#backlog.shift();
    if (!this.#isLoadOver) this.#actOn(facts.epoch, this.#soFar);
    if (this.#soFar.hasLongLogs) await this.#trimLogs();
  }

  async #trimLogs(): Promise<void> {
    const { checker, logs } = this.#options;
    const { obstacle } = await (logs?.whileTrimming(() => checker.trimLogs()) ?? checker.trimLogs());
    if (obstacle !== null) this.#endEarly("limit", obstacle);
  }

  #actOn(epoch: number, { verdict, obstacle }: RunSoFar): void {
    const { plan, journal } = this.#options;
    const failures = verdict.outcome.reasons.filter(({ kind }) => statusOf(kind) === "FAIL");
    for (const { subject, summary } of failures) {
      if (!this.#announced.has(subject)) journal.note(`FAIL in epoch ${epoch}: ${summary}`);
      this.#announced.add(subject);
    }
    // A member goes on after a logged failure, and a build with the race detector may log a known one at its start.
    const stopping = failures.filter((failure) => !isOfLogs(failure));
    const cause = plan.stopEarly?.find((wanted) => stopping.some(({ kind }) => kind === wanted));
    if (cause !== undefined) this.#endEarly(cause, `${STOP_REASONS[cause]}, and the plan has stopEarly`);
    else if (obstacle !== null) this.#endEarly("limit", obstacle);
  }

  #failToWrite(error: Error): void {
    this.#writeError ??= error;
    this.#fail(`cannot write to ${this.#options.folder}: ${error.message}`);
  }

  #fail(reason: string): void {
    this.#failure ??= reason;
    this.#endEarly("limit", reason);
  }

  #endEarly(cause: EarlyEnd, reason: string): void {
    if (!this.#isLoadOver) this.#options.journal.endEarly(cause, reason);
  }
}

function factsOf(span: EpochSpan, { durationNs, server, starvation, cpuSaturation }: Measurements): EpochFacts {
  const isRecent = ({ endNs }: Span): boolean => span.isLast || endNs >= span.fromNs - STALL_REACH_NS;
  const sizes = server.members.flatMap(({ metrics }) => metrics.flatMap(({ dbBytes }) => dbBytes ?? []));
  return {
    ...span,
    closedNs: durationNs,
    starvation: starvation.filter(isRecent),
    cpuSaturation: cpuSaturation.filter(isRecent),
    dbBytes: sizes.length === 0 ? undefined : Math.max(...sizes),
  };
}
