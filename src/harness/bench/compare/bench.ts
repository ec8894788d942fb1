/** Benchmark runs for a comparison. They detect crashes and liveness failures, but run no consistency checks. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { Prng } from "../../../base/prng.ts";
import { nodeClock } from "../../../env/node/clock.ts";
import { checkLiveness } from "../../checks/liveness/liveness.ts";
import type { ObservedPhase } from "../../metrics/difference/server.ts";
import { measuredIntervals } from "../../metrics/intervals.ts";
import { samplesOf } from "../../metrics/samples.ts";
import { keysPerRange } from "../../model/data-set.ts";
import type { RunEvent } from "../../model/events.ts";
import { ABOUT_RUN, type Evidence, statusOf } from "../../model/outcome.ts";
import { memberCount, type Phase, type Plan } from "../../model/plan.ts";
import type { MemberProfile } from "../../model/profile.ts";
import type { Samples } from "../../model/samples.ts";
import type { Registry } from "../../registry.ts";
import { RunError } from "../../run/error.ts";
import { livenessOptionsOf } from "../../run/evaluate/check-settings.ts";
import { headerOf } from "../../run/evaluate/samples.ts";
import { type Interruption, type Progress, throwIfInterrupted } from "../../run/hooks.ts";
import { Journal } from "../../run/journal.ts";
import type { SystemUnderTest } from "../../run/launch/launch.ts";
import type { Runtime } from "../../run/launch/model.ts";
import type { ClusterTarget } from "../../run/launch/with-cluster.ts";
import { type LoadResult, runLoad } from "../../run/observe/load.ts";
import { Profiler } from "../../run/observe/profiler.ts";
import { RUN_FILES } from "../../stored/run-files.ts";

export interface BenchResult {
  /** Why the run is not a valid measurement: a crash, a liveness failure, or something inconclusive. */
  readonly reasons: readonly Evidence[];
  /** What the liveness check forgave, such as the errors of a store that the closed loop overloaded. */
  readonly waived: readonly Evidence[];
  /** The samples of the open-loop phases. Null if a crash kept the load from running. */
  readonly samples: Samples | null;
  /** Successful requests per second in the measured closed-loop phase. */
  readonly capacityPerSecond: number;
  /** Whether the load generator was saturated in that phase. */
  readonly wasSaturated?: boolean;
  readonly durationMs: number;
  /** The measured open-loop phase, if the run had one. */
  readonly observed?: ObservedPhase | undefined;
  /** Why profiles are missing or incomplete. */
  readonly profilerNotes?: readonly string[];
}

export interface BenchOptions {
  readonly registry: Registry;
  readonly interruption: Interruption;
  /** Whether to take the members' CPU profiles in the open-loop phase. Default: false. */
  readonly profile?: boolean;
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
  readonly journal: Journal = new Journal(statusOnly(() => {}));
  readonly #options: BenchOptions;
  readonly #profilerNotes: string[] = [];

  constructor(folder: string, runtime: Runtime, plan: Plan, options: BenchOptions) {
    this.folder = folder;
    this.via = runtime;
    this.plan = { ...plan, members: memberCount(plan.target, plan.members) };
    this.#options = options;
  }

  /** Removes the cluster's data; the logs of a failed run stay. */
  readonly cleanUp = (): void => {
    this.#remove(RUN_FILES.data);
    if (this.#options.interruption.by !== null) this.#remove(RUN_FILES.logs);
  };

  /**
   * Runs the plan's load on this bench's cluster, and records `percentiles` in addition to the standard ones. Rejects
   * as `runLoad` does unless a member crashed, and with `RunError` if interrupted.
   */
  async load(
    subject: SystemUnderTest,
    status: (text: string) => void,
    percentiles: readonly number[] = [],
    preloaded?: () => Promise<void>,
  ): Promise<BenchResult> {
    const { journal } = this;
    const { registry, interruption } = this.#options;
    const prng = new Prng(subject.plan.seed);
    const profiler = this.#options.profile ? await this.#openProfiler(subject) : null;
    const context = {
      ...subject,
      prng,
      journal,
      signal: interruption.signal,
      progress: statusOnly(status),
      registry,
      preloaded,
      onEvent: (event: RunEvent) => profiler?.happened(event),
      diskFolder: this.folder,
      // Builds differ in what a scrape costs them, which must not show in their CPU per request.
      scrapeEveryMs: 10_000,
    };
    let load: LoadResult;
    let profiles: readonly MemberProfile[];
    try {
      load = await runLoad(context);
    } catch (error) {
      if (!journal.events.some(({ kind }) => kind === "member-exited")) throw error;
      return { ...this.#ended(journal, []), waived: [], samples: null, capacityPerSecond: 0 };
    } finally {
      profiles = (await profiler?.stop()) ?? [];
      stopComparingIfInterrupted(this.#options);
    }
    const result = this.#evaluate(subject, load, percentiles);
    const { events } = journal;
    const { topology } = subject.plan;
    const [span] = measuredIntervals(measuringOnly("open", subject.plan), events, journal.nowNs());
    const buckets = result.samples?.timeline?.buckets ?? [];
    const observed = span && { span, events, buckets, server: load.server, topology, profiles };
    return { ...result, observed, profilerNotes: this.#profilerNotes };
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

  #evaluate(subject: SystemUnderTest, load: LoadResult, percentiles: readonly number[]): BenchResult {
    const { journal } = this;
    const { registry } = this.#options;
    const { plan, machine, description, cluster } = subject;
    const { operations, watchEvents } = load.driver.recorder;
    const measured = {
      run: "",
      command: "",
      disrupted: [],
      startedAt: journal.startedAt.toISOString(),
      durationNs: journal.nowNs(),
      environment: { ...machine, faultlineVersion: "", target: description, proxy: cluster.proxyVersion },
      unsent: load.unsent,
      entries: load.driver.recorder.account.entries,
      events: journal.events,
      cpu: load.cpu,
      server: load.server,
      keysPerRange: keysPerRange(plan.keys),
      percentiles,
    };
    const { events } = journal;
    // Summarize open-loop and closed-loop phases separately, so that the deliberately saturated closed loop stays out
    // of the run's metrics.
    const open = samplesOf({ ...measured, phases: measuringOnly("open", plan) }, operations, watchEvents);
    const closed = samplesOf({ ...measured, phases: measuringOnly("closed", plan) }, operations, watchEvents);
    const capacityPerSecond = capacityIn(closed);
    const run = { header: headerOf("", plan, registry, load.driver, subject), operations, events };
    const options = livenessOptionsOf(
      plan,
      registry,
      measuredIntervals(plan.phases, events, measured.durationNs),
      load.starvation,
      measured.entries,
    );
    const found = checkLiveness(run, options);
    const waived = found.filter((evidence) => evidence.kind === "warning" && evidence.waived !== undefined);
    const liveness = found.filter(({ kind }) => statusOf(kind) !== "PASS");
    if (capacityPerSecond === 0)
      liveness.push({
        ...ABOUT_RUN,
        kind: "inconclusive",
        cause: "unresponsive",
        summary: "No request succeeded in the capacity phase",
      });
    const wasSaturated = load.saturated.some(({ phase }) => phase === closed.capacity[0]?.phase);
    return { ...this.#ended(journal, liveness), waived, samples: open, capacityPerSecond, wasSaturated };
  }

  /**
   * Collects the evidence and duration of a run that has ended. The members' logs are kept only if something went
   * wrong.
   */
  #ended(journal: Journal, liveness: readonly Evidence[]): Pick<BenchResult, "reasons" | "durationMs"> {
    const { events } = journal;
    const broken = events.flatMap((event) =>
      event.kind === "harness-broke" || event.kind === "ended-early" ? [event.reason] : [],
    );
    // Requests that a dead proxy lost say nothing about the store.
    const served =
      broken.length === 0
        ? liveness
        : broken.map((summary): Evidence => ({ ...ABOUT_RUN, kind: "environment", summary }));
    const logs = `logs: ${join(this.folder, RUN_FILES.logs)}`;
    const reasons = [...events.flatMap(crashEvidence), ...served].map((one) => ({
      ...one,
      details: [...(one.details ?? []), logs],
    }));
    if (reasons.length === 0) this.#remove(RUN_FILES.logs);
    return { reasons, durationMs: journal.nowNs() / 1e6 };
  }

  #remove(name: string): void {
    rmSync(join(this.folder, name), { recursive: true, force: true });
  }
}

/** The plan's phases, of which only those with this kind of loop are measured. */
function measuringOnly(kind: Phase["loop"]["kind"], { phases }: Plan): readonly Phase[] {
  return phases.map((phase) => (phase.loop.kind === kind ? phase : { ...phase, measured: false }));
}

/**
 * The rate at which the closed loop started successful requests, capped by Little's law: at most its concurrency per
 * mean latency. The phase is too short for its throughput, which leaves out the requests in flight at its end.
 */
export function capacityIn({ total, capacity: [phase] }: Samples): number {
  if (total?.requests === undefined || total.durationNs === 0) return 0;
  const { ok, latency } = total.requests;
  const perSecond = ok / (total.durationNs / 1e9);
  const meanNs = latency.meanNs ?? null;
  return meanNs === null || phase === undefined ? perSecond : Math.min(perSecond, (phase.concurrency * 1e9) / meanNs);
}

/** Turns a member's exit into evidence of a crash. A benchmark injects no faults, so no exit is expected. */
function crashEvidence(event: RunEvent): readonly Evidence[] {
  if (event.kind !== "member-exited") return [];
  const cause = event.reason ?? event.signal ?? `exit code ${event.code}`;
  return [{ ...ABOUT_RUN, kind: "crash", summary: `${event.member} crashed (${cause})` }];
}

function statusOnly(status: (text: string) => void): Progress {
  return { log: () => {}, status, end: () => {} };
}
