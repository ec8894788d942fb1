/** Runs the shards of a series side by side in the pods of one Job, and accounts for every one of them. */
import type { Clock } from "../../env/clock.ts";
import { EXIT, isSystemError } from "../model/exit.ts";
import { decideOutcome, type Evidence, evidenceOf, type Outcome } from "../model/outcome.ts";
import { RunError } from "../run/error.ts";
import type { SeriesContext } from "../run/series/series.ts";
import type { PodInputs } from "./inputs.ts";
import { JobPoller, type ShardJob } from "./job.ts";
import { RemoteShard, type ShardContext, ShardEnded, shardSubject } from "./remote-shard.ts";

/** What a series needs from its Job. */
export interface JobNeeds {
  readonly shards: number;
  /** Whether each pod needs a node to itself. */
  readonly isExclusive: boolean;
  /** The series' time limit. Null if it has none. */
  readonly budgetMs: number | null;
}

/** Where a series fans out to. */
export interface FanOutRuntime {
  /** The maximum number of shards. */
  readonly parallel: number;
  /** How long a shard waits for a pod while no other shard runs. */
  readonly startTimeoutMs: number;
  readonly clock: Clock;
  /** Creates the Job, and removes it once `body` has ended. Rejects if it cannot be created. */
  withJob<Result>(needs: JobNeeds, body: (job: ShardJob) => Promise<Result>): Promise<Result>;
}

interface FanOutPlan extends JobNeeds {
  readonly inputs: PodInputs;
  /** Aborted once the result is certain, to stop the shards that still work. */
  readonly enough?: AbortSignal;
  /** Does one shard's work. `elapsedMs` counts from when the first pod was ready. May reject with `ShardEnded`. */
  readonly work: (shard: RemoteShard, elapsedMs: () => number) => Promise<void>;
}

/** What became of the shards. */
export interface ShardResults {
  /** The subject of each shard. */
  readonly expected: readonly string[];
  readonly evidence: readonly Evidence[];
}

/** Adds the shards to the outcome of their merged results, which then passes only if all of them finished. */
export function withShards(outcome: Outcome, { expected, evidence }: ShardResults): Outcome {
  return decideOutcome(expected, [...evidenceOf(outcome), ...evidence]);
}

/**
 * Runs `plan.work` for each shard, and resolves when all have finished, are lost, or have stopped after an interrupt.
 * A second signal abandons them. Rejects with `RunError` if no shard ever had a usable pod.
 */
export function fanOut(plan: FanOutPlan, runtime: FanOutRuntime, context: SeriesContext): Promise<ShardResults> {
  return runtime.withJob(plan, (job) => new FanOut(plan, runtime, context).run(job));
}

class FanOut {
  readonly #plan: FanOutPlan;
  readonly #runtime: FanOutRuntime;
  readonly #context: SeriesContext;
  readonly #finished = new Set<RemoteShard>();
  /** The targets' builds in the first pod. A node may have cached another image under the same tag. */
  #builds: string | null = null;
  /** Held back until a pod is ready: if none ever is, the cause is the same for all and gets one line. */
  readonly #earlyLosses: string[] = [];
  readonly #waitReasons = new Set<string>();
  #readyMs: number | null = null;

  constructor(plan: FanOutPlan, runtime: FanOutRuntime, context: SeriesContext) {
    this.#plan = plan;
    this.#runtime = runtime;
    this.#context = context;
  }

  async run(job: ShardJob): Promise<ShardResults> {
    const { shards: count, inputs, enough } = this.#plan;
    const { progress, interruption } = this.#context;
    const { clock, startTimeoutMs } = this.#runtime;
    const abandon = new AbortController();
    const stop = AbortSignal.any([interruption.signal, abandon.signal, ...(enough === undefined ? [] : [enough])]);
    const shared: ShardContext = {
      job,
      poller: new JobPoller(job, clock),
      clock,
      inputs,
      stop,
      startTimeoutMs,
      whyOtherBuilds: (builds) => this.#whyOtherBuilds(builds),
      onReady: () => {
        this.#readyMs ??= clock.monotonicMs();
        for (const line of this.#earlyLosses.splice(0)) progress.log(line);
      },
      onLost: (line) => (this.#readyMs === null ? void this.#earlyLosses.push(line) : progress.log(line)),
      onWaiting: (reason) => {
        if (!this.#waitReasons.has(reason)) progress.log(`a pod is pending: ${reason}`);
        this.#waitReasons.add(reason);
      },
    };
    const shards = Array.from(
      { length: count },
      (_, i) => new RemoteShard({ index: i + 1, of: count }, shared, progress),
    );
    try {
      await Promise.race([Promise.all(shards.map((shard) => this.#work(shard))), interruption.again]);
    } finally {
      abandon.abort();
      for (const shard of shards) shard.close();
    }
    if (this.#readyMs === null) throw this.#startError(shards);
    // A shard that was stopped because the result is certain is not missing from it.
    const needed = shards.filter((one) => enough?.aborted !== true || one.loss !== null || this.#finished.has(one));
    return {
      expected: needed.map(({ shard }) => shardSubject(shard)),
      evidence: needed.flatMap((one) => one.evidence(this.#finished.has(one))),
    };
  }

  /** Never rejects: an error in one shard must not discard the findings of the others. */
  async #work(shard: RemoteShard): Promise<void> {
    const { clock } = this.#runtime;
    try {
      await this.#plan.work(shard, () => clock.monotonicMs() - (this.#readyMs ?? clock.monotonicMs()));
      this.#finished.add(shard);
    } catch (error) {
      const { message, stack = "" } = error as Error;
      if (isSystemError(error)) shard.lose(message, "environment");
      else if (!(error instanceof ShardEnded)) shard.lose(message, "bug", stack.split("\n").slice(1));
    }
    await shard.release();
  }

  #whyOtherBuilds(builds: string): string | null {
    this.#builds ??= builds;
    if (builds === this.#builds) return null;
    return `its image has ${builds}, but the first pod's has ${this.#builds}: name the image by its digest`;
  }

  #startError(shards: readonly RemoteShard[]): RunError {
    const { by } = this.#context.interruption;
    const loss = shards.find((one) => one.loss !== null)?.loss;
    if (by !== null || !loss) return new RunError("interrupted before the first pod was ready", by ?? "SIGTERM");
    const kind = loss.kind in EXIT ? (loss.kind as keyof typeof EXIT) : "inconclusive";
    return new RunError([`no shard could start: ${loss.reason}`, ...loss.details].join("\n"), kind);
  }
}
