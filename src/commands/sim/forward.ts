/**
 * Runs `faultline sim` of another build in a child process, and reads its JSON. The build may be of another release, so
 * it gets only options that 0.10.0 has, its output is input, and none of the commands that it prints is passed on.
 */
import { z } from "zod";
import { usableThreads } from "../../harness/host/cpu-limits.ts";
import { DOUBT_CAUSES } from "../../harness/model/doubts.ts";
import { EXIT } from "../../harness/model/exit.ts";
import { clip, formatDuration } from "../../harness/model/format.ts";
import type { Shard } from "../../harness/model/suite-run.ts";
import type { SeriesContext } from "../../harness/run/series/series.ts";
import { runChild } from "../../harness/suite/run/child.ts";
import { shareSize } from "../../harness/worker/split.ts";
import type { FailureKind } from "../../sim/model.ts";
import { CommandError } from "../shared/exit.ts";
import type { SimBatch } from "./summary.ts";
import { SEED_TIMEOUT_MS } from "./thread.ts";
import { NoResult, type OneSeed, type SeedTask, type ShrunkSeed } from "./work.ts";

/**
 * A simulator prints its progress whenever a seed ends, every five seconds at most. A build that limits the time of a
 * seed must get to name that seed first.
 */
const SILENCE_TIMEOUT_MS = SEED_TIMEOUT_MS + 60_000;
/**
 * The seeds for each thread in the first process, and in the longest. A process reports its failures only at its end,
 * and loses about two seconds to its start, so the batches begin small and grow fast.
 */
const BATCH_SEEDS = { first: 5, max: 500, growth: 5 } as const;
const REASON_MAX = 300;
/** What Node and V8 print of a crash, after its place in the source or the state of the heap. */
const CRASH_LINE = /^(?:\w*Error\b|FATAL ERROR)/;

const counts = z.record(z.string(), z.number());
const work = {
  undecided: z.array(z.string()),
  causes: z.array(z.enum(DOUBT_CAUSES).catch("unrecorded")).default([]),
  events: z.number(),
  operations: z.object({ ok: z.number(), failed: z.number(), unknown: z.number() }),
  faults: counts,
  coverage: counts,
};
const failure = z.object({
  // Another release may have other kinds, which are only displayed.
  kind: z.string().transform((kind) => kind as FailureKind),
  text: z.string(),
  atUs: z.number(),
});
const seedResult = z.object({
  ...work,
  seed: z.int(),
  failure: failure.nullable(),
  simulatedMs: z.number(),
  digest: z.number(),
});
const seedsReport = z.object({
  ...work,
  seeds: z.int().nonnegative(),
  failures: z.array(seedResult.extend({ failure })),
  simulatedSeconds: z.number(),
  operationsMin: z.number(),
  whyUnfinished: z.string().optional(),
});
const shrinkReport = z.union([
  z.object({ shrunk: z.null() }),
  z.object({ schedule: z.string(), runs: z.int(), result: seedResult }),
]);

interface Seeds {
  readonly base: number;
  readonly count: number;
  readonly shard: Shard;
  readonly mutant: string | null;
}

/**
 * Each method rejects with `NoResult` if the simulator refuses, crashes or hangs, or after an interrupt. A refused
 * schedule is a `CommandError`.
 */
export class ForwardedSimulator {
  readonly #program: readonly [string, ...string[]];
  readonly #context: SeriesContext;
  readonly #silenceMs: number;

  constructor(program: readonly [string, ...string[]], context: SeriesContext, silenceMs: number = SILENCE_TIMEOUT_MS) {
    this.#program = program;
    this.#context = context;
    this.#silenceMs = silenceMs;
  }

  /** `onBatch` gets the results of each process, and may stop the run. */
  async simulateAll(all: Seeds, onBatch: (batch: SimBatch) => "continue" | "stop"): Promise<void> {
    const { shard, mutant } = all;
    for (const { base, count } of batchesOf(all, usableThreads())) {
      const part = `${shard.index}/${shard.of}`;
      const range = `seeds ${base} to ${base + (count - 1)}${shard.of > 1 ? ` (shard ${part})` : ""}`;
      const args = ["--seeds", `${count}`, "--base", `${base}`, "--shard", part];
      const { report, exitCode } = await this.#run([...args, ...mutantArguments(mutant)], seedsReport, range);
      const { seeds, failures, whyUnfinished, ...totals } = report;
      const planned = shareSize(count, shard);
      if (seeds > planned) throw new NoResult(`the simulator reported ${seeds} results for the ${range}`);
      if (onBatch({ count: seeds, failures, totals }) === "stop") return;
      if (whyUnfinished !== undefined) throw new NoResult(whyUnfinished);
      if (seeds < planned) throw new NoResult(`the simulator ran only ${seeds} of the ${range}`);
      requireExplained(exitCode, failures.length + totals.undecided.length > 0, range);
    }
  }

  async simulateOne({ seed, schedule, mutant }: SeedTask, isTraced: boolean): Promise<OneSeed> {
    const args = [
      ...["--seed", `${seed}`, ...mutantArguments(mutant)],
      ...(schedule === null ? [] : ["--schedule", schedule]),
      ...(isTraced ? ["--trace"] : []),
    ];
    const { report, exitCode, preamble } = await this.#run(args, seedResult, `seed ${seed}`);
    requireExplained(exitCode, report.failure !== null || report.undecided.length > 0, `seed ${seed}`);
    return { result: report, trace: preamble ?? "" };
  }

  /** Resolves with null if the seed does not fail. */
  async shrink({ seed, mutant }: SeedTask): Promise<ShrunkSeed | null> {
    const args = ["--seed", `${seed}`, ...mutantArguments(mutant), "--shrink"];
    const { report } = await this.#run(args, shrinkReport, `seed ${seed}`);
    return "result" in report ? report : null;
  }

  /** `subject` names the seeds, for the progress and for errors. */
  async #run<Report>(args: readonly string[], schema: z.ZodType<Report>, subject: string) {
    const { environment, interruption, progress } = this.#context;
    if (interruption.by !== null) throw new NoResult(`the simulator was not started for ${subject}`);
    let reason = "";
    const { exitCode, report, preamble, error, wasSilent } = await runChild({
      program: this.#program,
      args: ["sim", ...args],
      environment,
      interruption,
      timeoutMs: null,
      silenceMs: this.#silenceMs,
      onLine(line, isProgress) {
        if (isProgress) progress.status(`${subject}: ${line}`);
        // An indented line continues a line of progress, or a stack.
        else if (/^\S/.test(line) && (reason === "" || (CRASH_LINE.test(line) && !CRASH_LINE.test(reason))))
          reason = clip(line, REASON_MAX);
      },
    });
    if (wasSilent)
      throw new NoResult(`the simulator hung in ${subject}: no progress for ${formatDuration(this.#silenceMs * 1e6)}`);
    const parsed = schema.safeParse(report);
    if (parsed.success) return { report: parsed.data, exitCode, preamble };
    if (report !== null) throw new NoResult(`the simulator's result for ${subject} has an unknown format`);
    const why = reason || error.trim() || "it printed no error";
    // Only that build can check the user's schedule.
    if (exitCode === EXIT.usage && args.includes("--schedule")) throw new CommandError(why);
    const how = exitCode === EXIT.usage ? "refused" : `ended with exit code ${exitCode} and no result for`;
    throw new NoResult(`the simulator ${how} ${subject}: ${why}`);
  }
}

/** Consecutive ranges that add up to the seeds. Each starts a round of the shards, so that it has the same share. */
export function* batchesOf(
  { base, count, shard }: Omit<Seeds, "mutant">,
  threads: number,
): Generator<Pick<Seeds, "base" | "count">> {
  let perThread: number = BATCH_SEEDS.first;
  for (let done = 0; shareSize(count - done, shard) > 0;) {
    const size = Math.min(count - done, perThread * threads * shard.of);
    yield { base: base + done, count: size };
    done += size;
    perThread = Math.min(perThread * BATCH_SEEDS.growth, BATCH_SEEDS.max);
  }
}

/** A later release may have reasons against a pass that this one cannot read. */
function requireExplained(exitCode: number, hasFindings: boolean, subject: string): void {
  if (exitCode !== EXIT.pass && !hasFindings)
    throw new NoResult(`the simulator ended with exit code ${exitCode} for ${subject}, but named no failure`);
}

function mutantArguments(mutant: string | null): readonly string[] {
  return mutant === null ? [] : ["--mutant", mutant];
}
