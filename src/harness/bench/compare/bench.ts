/** Benchmark runs for a comparison. They detect crashes and liveness failures, but run no consistency checks. */

import { rmSync } from "node:fs";
import { join } from "node:path";
import { assert } from "../../../base/assert.ts";
import { Prng } from "../../../base/prng.ts";
import { checkLiveness } from "../../checks/liveness/liveness.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { RUN_FILES } from "../../history/run-files.ts";
import { measuredIntervals } from "../../metrics/intervals.ts";
import { metricsOf } from "../../metrics/metrics.ts";
import { samplesOf } from "../../metrics/samples.ts";
import type { RunEvent } from "../../model/events.ts";
import type { Metric } from "../../model/metric.ts";
import { ABOUT_RUN, type Evidence, statusOf } from "../../model/outcome.ts";
import type { Phase, Plan } from "../../model/plan.ts";
import { memberCount } from "../../model/plan.ts";
import type { Samples } from "../../model/samples.ts";
import type { Registry } from "../../registry.ts";
import { RunError } from "../../run/error.ts";
import { livenessOptionsOf } from "../../run/evaluate.ts";
import type { Interruption, Progress } from "../../run/hooks.ts";
import { Journal } from "../../run/journal.ts";
import { launchMembers, type SystemUnderTest } from "../../run/launch.ts";
import { type LoadResult, runLoad } from "../../run/load.ts";
import type { Runtime } from "../../run/runtime.ts";
import { headerOf } from "../../run/write.ts";

/** The metrics of a run without checks, which therefore has no staleness. */
export function uncheckedMetrics(samples: Samples): readonly Metric[] {
  return metricsOf(samples, { staleness: [] });
}

export interface BenchResult {
  /** Why the run is not a valid measurement: a crash, a liveness failure, or something inconclusive. */
  readonly reasons: readonly Evidence[];
  /** The samples of the open-loop phases. Null if a crash kept the load from running. */
  readonly samples: Samples | null;
  /** Successful requests per second in the measured closed-loop phase. */
  readonly capacityPerSecond: number;
  readonly durationMs: number;
}

export interface BenchOptions {
  readonly registry: Registry;
  readonly interruption: Interruption;
}

/** Runs one cluster at a time in a fixed folder, where a later start can clean up after a killed harness. */
export class Bench {
  readonly folder: string;
  readonly #interruption: Interruption;
  readonly #registry: Registry;
  #subject: SystemUnderTest | null = null;
  #journal: Journal | null = null;

  constructor(folder: string, { interruption, registry }: BenchOptions) {
    this.folder = folder;
    this.#interruption = interruption;
    this.#registry = registry;
  }

  /**
   * Launches a new cluster, which runs until `end`. Rejects as `Runtime.launch` does, and with `RunError` if
   * interrupted.
   */
  async launch(runtime: Runtime, plan: Plan): Promise<Cluster> {
    this.#journal = new Journal(statusOnly(() => {}));
    try {
      this.#subject = await launchMembers(
        runtime,
        { ...plan, members: memberCount(plan.target, plan.members) },
        this.folder,
        new Prng(plan.seed),
        this.#journal,
      );
      return this.#subject.cluster;
    } catch (error) {
      this.throwIfInterrupted();
      throw error;
    }
  }

  /**
   * Runs the plan's load on the launched cluster, and records `percentiles` in addition to the standard ones. Rejects
   * as `runLoad` does unless a member crashed, and with `RunError` if interrupted.
   */
  async load(status: (text: string) => void, percentiles: readonly number[] = []): Promise<BenchResult> {
    const [subject, journal] = [this.#subject, this.#journal];
    assert(subject !== null && journal !== null, "a cluster is launched before its load");
    const { plan, machine, description, cluster } = subject;
    const prng = new Prng(plan.seed);
    const context = {
      ...subject,
      prng,
      journal,
      signal: this.#interruption.signal,
      progress: statusOnly(status),
      registry: this.#registry,
      diskFolder: this.folder,
      // Builds differ in what a scrape costs them, which must not show in their CPU per request.
      scrapeEveryMs: 10_000,
    };
    let load: LoadResult;
    try {
      load = await runLoad(context);
    } catch (error) {
      if (!journal.events.some(({ kind }) => kind === "member-exited")) throw error;
      return { ...this.#ended(journal, []), samples: null, capacityPerSecond: 0 };
    } finally {
      this.throwIfInterrupted();
    }
    const { operations, watchEvents } = load.driver.recorder;
    const measured = {
      run: "",
      command: "",
      startedAt: journal.startedAt.toISOString(),
      durationNs: journal.nowNs(),
      environment: { ...machine, faultlineVersion: "", target: description, proxy: cluster.proxyVersion },
      unsent: load.unsent,
      entries: load.driver.recorder.account.entries,
      events: journal.events,
      cpu: load.cpu,
      percentiles,
    };
    const { events } = journal;
    const phasesOf = (kind: Phase["loop"]["kind"]): readonly Phase[] =>
      plan.phases.map((phase) => (phase.loop.kind === kind ? phase : { ...phase, measured: false }));
    // Summarize open-loop and closed-loop phases separately, so that the deliberately saturated closed loop stays out
    // of the run's metrics.
    const open = samplesOf({ ...measured, phases: phasesOf("open") }, operations, watchEvents);
    const closed = samplesOf({ ...measured, phases: phasesOf("closed") }, operations, watchEvents);
    const capacityPerSecond = capacityIn(closed);
    const run = { header: headerOf("", plan, this.#registry, load.driver, subject), operations, events };
    const options = livenessOptionsOf(
      plan,
      this.#registry,
      measuredIntervals(plan.phases, events, measured.durationNs),
      load.starvation,
      measured.entries,
    );
    const liveness = checkLiveness(run, options).filter(({ kind }) => statusOf(kind) !== "PASS");
    if (capacityPerSecond === 0)
      liveness.push({
        ...ABOUT_RUN,
        kind: "inconclusive",
        summary: "No request succeeded in the capacity phase",
      });
    return { ...this.#ended(journal, liveness), samples: open, capacityPerSecond };
  }

  /**
   * Collects the evidence and duration of a run that has ended. The members' logs are kept only if something went
   * wrong.
   */
  #ended(journal: Journal, liveness: readonly Evidence[]): Pick<BenchResult, "reasons" | "durationMs"> {
    const { events } = journal;
    const broken = events.flatMap((event) => (event.kind === "harness-broke" ? [event.reason] : []));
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

  /** Removes the cluster and its data; the logs of a failed run stay. */
  async end(): Promise<void> {
    await this.#subject?.cluster.stop();
    this.#subject = null;
    this.#remove(RUN_FILES.data);
    if (this.#interruption.by !== null) this.#remove(RUN_FILES.logs);
  }

  throwIfInterrupted(): void {
    const { by } = this.#interruption;
    if (by !== null) throw new RunError("interrupted before there was anything to compare", by);
  }

  /** Kills every member immediately. */
  kill(): void {
    this.#subject?.cluster.killAll();
  }

  #remove(name: string): void {
    rmSync(join(this.folder, name), { recursive: true, force: true });
  }
}

/**
 * The closed loop's throughput, capped by Little's law: at most its concurrency per mean latency. Requests are counted
 * by their start, so in a short phase a slow server would otherwise be credited with those that it finishes later.
 */
function capacityIn({ total, capacity: [phase] }: Samples): number {
  const { perSecond = 0, latency } = total?.requests ?? {};
  const meanNs = latency?.meanNs ?? null;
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
