/** `faultline sim`: runs the deterministic simulator on many seeds, or traces or shrinks one. */

import { InvalidArgumentError } from "commander";
import { commandText } from "../../harness/invocation.ts";
import type { BuildIdentity } from "../../harness/model/build.ts";
import { formatCount } from "../../harness/model/format.ts";
import { interruptEvidence } from "../../harness/model/outcome.ts";
import type { Shard } from "../../harness/model/suite-run.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import type { SeriesContext } from "../../harness/run/series/series.ts";
import { findSimulator, hasSimulator, SIMULATED_FORMS } from "../../harness/targets/etcd-ts-simulator.ts";
import { targetAtCommit } from "../../harness/targets/source/tested.ts";
import { SeedShare, seedsOf, shareSize } from "../../harness/worker/split.ts";
import { SIMULATED } from "../../mutants/catalogue.ts";
import type { SeedResult } from "../../sim/model.ts";
import { type Command, defineCommand, type Printout } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { choice, option, section, toggle, type Values } from "../shared/option.ts";
import { jsonOption, seedOption } from "../shared/options.ts";
import { DETAIL_OPTIONS } from "../shared/outputs.ts";
import { fanOutRuntime, fansOut, PARALLEL_OPTIONS, podCpus } from "../shared/parallel-options.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { parseShard, shardOfEnvironment } from "../shared/shard.ts";
import { thisInvocation } from "../shared/this-invocation.ts";
import { ForwardedSimulator } from "./forward.ts";
import { ownSimulator, replaySeed, shrinkSeed } from "./one-seed.ts";
import { simulateAll } from "./pool.ts";
import { emptyResult, failureText, type SimulatedSeeds, seedsResult } from "./result.ts";
import { type SimBatch, SimSummary } from "./summary.ts";
import { NoResult } from "./work.ts";

/**
 * The maximum number of seeds per command, which takes days. For more, start separate runs with different `--base`
 * values.
 */
const SEEDS_MAX = 10_000_000;
const FIRST_SEED = 1;

const OPTIONS = {
  target: option("<target>", `the build of etcd-ts whose own simulator runs: ${SIMULATED_FORMS} (default: ts)`),
  seeds: option("<n>", "number of seeds to simulate, in parallel on all usable cores", parseCount),
  base: seedOption(`with --seeds: the first seed (default: ${FIRST_SEED})`),
  shard: option(
    "<i/n>",
    "with --seeds: split the seeds into n shards, and run only shard i (default: read from the CI service's environment variables)",
    shardOf,
  ),
  failFast: toggle("with --seeds: stop soon after the first seed that fails"),
  seed: seedOption("simulate only this seed"),
  schedule: option("<text>", "with --seed: replay the minimal schedule that --shrink printed"),
  trace: toggle("with --seed: print every event"),
  shrink: toggle("with --seed: search for a minimal schedule with the same failure"),
  mutant: option("<name>", "simulate a server with this deliberate bug, to test the checkers", parseMutant),
  ...DETAIL_OPTIONS,
  json: jsonOption("print the results as JSON"),
  ...PARALLEL_OPTIONS,
  // A simulation has no members to put into containers.
  ...section("Kubernetes:", {
    runtime: choice("<runtime>", "run the simulations on this host (the default), or in the pods of a Kubernetes Job", [
      "process",
      "kubernetes",
    ]),
  }),
};
type Options = Values<typeof OPTIONS>;

/** The build that the command tests. */
interface Tested {
  /** Null for this package's simulator. */
  readonly forwarded: ForwardedSimulator | null;
  /** Absent without `--target`. A revision has become its commit, because a seed means nothing on another. */
  readonly named?: { readonly target: string; readonly build: BuildIdentity };
}

const OWN_TARGET = "ts";

/** Exits with code 2 if a seed fails, and 3 if a check is inconclusive or a seed has no result. */
export const SIM: Command = defineCommand({ name: "sim", options: OPTIONS, run: sim });

async function sim(options: Options): Promise<ResultDocument | Printout> {
  refuseConflicts(options);
  const { seed, seeds } = options;
  return await withSeriesContext("stopping", async (context) => {
    const { interruption } = context;
    try {
      const tested = await findTested(options, context);
      if (seed === undefined) return await simulateMany(seeds as number, tested, options, context);
      return await simulateOne(seed, tested, options, context);
    } catch (error) {
      if (!(error instanceof NoResult) && interruption.by === null) throw error;
      return emptyResult((error as Error).message, interruption.by);
    }
  });
}

function refuseConflicts(options: Options): void {
  const refuse = (message: string): never => {
    throw new CommandError(`faultline sim: ${message}`);
  };
  const { seed, seeds, base = FIRST_SEED, target = OWN_TARGET } = options;
  if ((seed === undefined) === (seeds === undefined)) refuse("specify exactly one of --seeds N and --seed N");
  if (seeds !== undefined && (options.trace || options.shrink || options.schedule !== undefined))
    refuse("--trace, --shrink and --schedule require --seed");
  if (seed !== undefined && (options.base !== undefined || options.shard !== undefined || options.failFast))
    refuse("--base, --shard and --fail-fast require --seeds");
  if (seeds !== undefined && seeds - 1 > Number.MAX_SAFE_INTEGER - base)
    refuse(`${seeds} seeds from ${base} go beyond the highest seed, ${Number.MAX_SAFE_INTEGER}`);
  if (!hasSimulator(target)) refuse(`${target} has no simulator: --target takes ${SIMULATED_FORMS}`);
  if (!fansOut(options)) return;
  if (seed !== undefined) refuse("--runtime kubernetes requires --seeds");
  if (target !== OWN_TARGET) refuse("pods simulate the build in their image: use --kube-image instead of --target");
}

async function findTested(options: Options, context: SeriesContext): Promise<Tested> {
  const { target } = options;
  if (target === undefined || fansOut(options)) return { forwarded: null };
  const { environment, progress, interruption } = context;
  const log = (text: string): void => progress.log(text);
  const { program, build } = await findSimulator(target, { environment, log, signal: interruption.signal });
  const named = { target: targetAtCommit(target, build), build };
  return { forwarded: program && new ForwardedSimulator(program, context), named };
}

async function simulateMany(
  count: number,
  { forwarded, named }: Tested,
  options: Options,
  context: SeriesContext,
): Promise<ResultDocument> {
  const { base = FIRST_SEED, mutant = null } = options;
  const { progress, interruption } = context;
  const { shard, from } = options.shard ? { shard: options.shard, from: null } : shardOfEnvironment(process.env);
  if (from !== null) progress.log(`shard ${shard.index}/${shard.of} (from ${from})`);
  const plannedSeeds = shareSize(count, shard);
  // One failing seed is enough to catch a mutant.
  const stopsAtFailure = options.failFast === true || mutant !== null;
  const summary = new SimSummary();
  const repeat = ({ seed }: SeedResult): string => repeatCommand(seed, named?.target, options);
  const show = (failures: readonly SeedResult[]): "continue" | "stop" => {
    for (const result of failures) progress.log(`${failureText(result)}\n        ${repeat(result)}`);
    progress.status(`${summary.seeds} of ${plannedSeeds} seeds, ${summary.failures.length} failed`);
    return stopsAtFailure && failures.length > 0 ? "stop" : "continue";
  };
  const onBatch = (batch: SimBatch): "continue" | "stop" => {
    summary.addBatch(batch);
    return show(batch.failures);
  };
  const onResult = (result: SeedResult): "continue" | "stop" => {
    summary.add(result);
    return show(result.failure === null ? [] : [result]);
  };
  const totals = (): SimulatedSeeds => {
    const failures = summary.failures.map((result) => ({ ...result, repeat: repeat(result) }));
    const split = shard.of > 1 && { shard };
    return { ...named, base, ...split, seeds: summary.seeds, plannedSeeds, mutant, ...summary.totals(), failures };
  };
  const work = { base, count, shard, mutant };
  if (fansOut(options) && plannedSeeds > 0) {
    const { simulateInPods } = await import("./parallel.ts");
    const threads = Math.ceil(podCpus(options));
    const runtime = await fanOutRuntime("sim", options, context);
    const { expected, evidence } = await simulateInPods(
      { ...work, threads, stopsAtFailure, onBatch },
      runtime,
      context,
    );
    return seedsResult(totals(), { expected, evidence: [...interruptEvidence("sim", interruption.by), ...evidence] });
  }
  const simulating =
    forwarded?.simulateAll(work, onBatch) ??
    simulateAll(seedsOf(new SeedShare(base, count, shard).rest), { mutant }, onResult, { signal: interruption.signal });
  const unfinished = await simulating.then(
    () => null,
    (error) => {
      if (!(error instanceof NoResult)) throw error;
      return interruption.by === null ? { whyUnfinished: error.message } : null;
    },
  );
  return seedsResult({ ...totals(), ...unfinished }, { evidence: interruptEvidence("sim", interruption.by) });
}

function simulateOne(
  seed: number,
  { forwarded, named }: Tested,
  options: Options,
  context: SeriesContext,
): Promise<ResultDocument | Printout> {
  const simulator = forwarded ?? ownSimulator(context);
  const task = { seed, schedule: options.schedule ?? null, mutant: options.mutant ?? null };
  const repeat = (schedule?: string): string => repeatCommand(seed, named?.target, options, schedule);
  return options.shrink
    ? shrinkSeed(simulator, task, repeat)
    : replaySeed(simulator, task, options.trace === true, repeat);
}

function repeatCommand(seed: number, target: string | undefined, { mutant }: Options, schedule = ""): string {
  return commandText(thisInvocation(), [
    "sim",
    ...(target === undefined || target === OWN_TARGET ? [] : ["--target", target]),
    ...["--seed", `${seed}`],
    ...(mutant === undefined ? [] : ["--mutant", mutant]),
    ...(schedule === "" ? [] : ["--schedule", schedule]),
  ]);
}

function parseCount(text: string): number {
  const count = Number(text);
  if (!Number.isSafeInteger(count) || count < 1 || count > SEEDS_MAX)
    throw new InvalidArgumentError(`expected an integer from 1 to ${formatCount(SEEDS_MAX)}.`);
  return count;
}

function shardOf(text: string): Shard {
  const shard = parseShard(text);
  if (shard === null) throw new InvalidArgumentError("a shard is i/n, from 1/n to n/n.");
  return shard;
}

function parseMutant(name: string): string {
  const names = SIMULATED.map((mutant) => mutant.name);
  if (!names.some((known) => known === name)) throw new InvalidArgumentError(`expected one of: ${names.join(", ")}.`);
  return name;
}
