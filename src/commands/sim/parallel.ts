/** Simulates seeds in the pods of a fan-out, and adds up their results as they arrive. */
import type { Shard } from "../../harness/model/suite-run.ts";
import type { SeriesContext } from "../../harness/run/series/series.ts";
import { type FanOutRuntime, fanOut, type ShardResults } from "../../harness/worker/fan-out.ts";
import { NO_INPUTS } from "../../harness/worker/inputs.ts";
import type { Task } from "../../harness/worker/protocol.ts";
import type { RemoteShard } from "../../harness/worker/remote-shard.ts";
import { type SeedRange, SeedShare, seedsOf, shareSize, subShard } from "../../harness/worker/split.ts";
import type { SeedResult } from "../../sim/model.ts";
import { simulateAll } from "./pool.ts";
import { type SimBatch, SimSummary } from "./summary.ts";
import type { SimWork } from "./work.ts";

/** Passed seeds are reported in batches at this interval, which keeps a pod's log small. */
const BATCH_MS = 5000;

export interface SimInput extends SimWork {
  readonly seeds: SeedRange;
  readonly threads: number;
  readonly stopsAtFailure: boolean;
}

interface PodBatch extends Omit<SimBatch, "count"> {
  readonly seeds: readonly number[];
}

export const SIM_TASK: Task<SimInput, PodBatch> = {
  name: "sim",
  async run({ seeds, mutant, threads, stopsAtFailure }, { report, interruption }) {
    let batch = { seeds: [] as number[], summary: new SimSummary(), startMs: performance.now() };
    const flush = (): void => {
      const { failures } = batch.summary;
      if (batch.seeds.length > 0) report({ seeds: batch.seeds, failures, totals: batch.summary.totals() });
      batch = { seeds: [], summary: new SimSummary(), startMs: performance.now() };
    };
    const onResult = (result: SeedResult): "continue" | "stop" => {
      batch.seeds.push(result.seed);
      batch.summary.add(result);
      if (result.failure !== null || performance.now() - batch.startMs >= BATCH_MS) flush();
      return interruption.by !== null || (stopsAtFailure && result.failure !== null) ? "stop" : "continue";
    };
    await simulateAll(seedsOf(seeds), { mutant }, onResult, { threads }).finally(flush);
  },
};

interface PodSimulation extends SimWork {
  readonly base: number;
  readonly count: number;
  /** The part of the seeds that this command covers. It must not be empty. */
  readonly shard: Shard;
  /** The number of threads in each pod. */
  readonly threads: number;
  readonly stopsAtFailure: boolean;
  readonly onBatch: (batch: SimBatch) => void;
}

/** Rejects with `RunError` if no pod starts. */
export function simulateInPods(
  { base, count, shard: outer, mutant, threads, stopsAtFailure, onBatch }: PodSimulation,
  runtime: FanOutRuntime,
  context: SeriesContext,
): Promise<ShardResults> {
  const caught = new AbortController();
  const work = async (shard: RemoteShard): Promise<void> => {
    const share = new SeedShare(base, count, subShard(outer, shard.shard));
    const take = (batch: PodBatch): void => {
      for (const seed of batch.seeds) share.add(seed);
      onBatch({ ...batch, count: batch.seeds.length });
      if (stopsAtFailure && batch.failures.length > 0) caught.abort();
    };
    let hasEnded = false;
    while (!hasEnded && share.missing > 0)
      hasEnded = await shard.run(SIM_TASK, () => ({ seeds: share.rest, mutant, threads, stopsAtFailure }), take);
    if (share.missing > 0 && !caught.signal.aborted) shard.lose(`${share.missing} of its seeds have no result`);
  };
  const shards = Math.min(runtime.parallel, shareSize(count, outer));
  const needs = { shards, isExclusive: false, budgetMs: null };
  return fanOut({ ...needs, inputs: NO_INPUTS, enough: caught.signal, work }, runtime, context);
}
