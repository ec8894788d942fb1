/** `faultline sim`: runs the deterministic simulator on many seeds, or traces or shrinks one. */

import { InvalidArgumentError } from "commander";
import { commandText, extendedCommand } from "../../harness/invocation.ts";
import { formatCount, plural } from "../../harness/model/format.ts";
import { interruptEvidence } from "../../harness/model/outcome.ts";
import type { Shard } from "../../harness/model/suite-run.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import type { SeriesContext } from "../../harness/run/series/series.ts";
import { SeedShare, seedsOf, shareSize } from "../../harness/worker/split.ts";
import { type Mutant, SIMULATED } from "../../mutants/catalogue.ts";
import { type Edit, formatEdit, NO_EDIT, parseEdit } from "../../sim/edit.ts";
import type { SeedResult } from "../../sim/model.ts";
import { scenarioOf } from "../../sim/scenario.ts";
import { shrink } from "../../sim/shrink.ts";
import { simulate } from "../../sim/simulation.ts";
import { type Command, defineCommand, type Printout } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { choice, option, section, toggle, type Values } from "../shared/option.ts";
import { jsonOption, seedOption } from "../shared/options.ts";
import { DETAIL_OPTIONS } from "../shared/outputs.ts";
import { fanOutRuntime, fansOut, PARALLEL_OPTIONS, podCpus } from "../shared/parallel-options.ts";
import { print } from "../shared/print.ts";
import { Progress } from "../shared/progress.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { parseShard, shardOfEnvironment } from "../shared/shard.ts";
import { thisInvocation } from "../shared/this-invocation.ts";
import type { SimBatch } from "./parallel.ts";
import { simulateAll } from "./pool.ts";
import { failureText, type SimulatedSeeds, seedResult, seedsResult, shrinkStep } from "./result.ts";
import { SimSummary } from "./summary.ts";
import { mutantNamed, runSeed } from "./work.ts";

/**
 * The maximum number of seeds per command, which takes days. For more, start separate runs with different `--base`
 * values.
 */
const SEEDS_MAX = 10_000_000;

const OPTIONS = {
  seeds: option("<n>", "number of seeds to simulate, in parallel on all usable cores", parseCount),
  base: seedOption("with --seeds: the first seed (default: 1)"),
  shard: option(
    "<i/n>",
    "with --seeds: split the seeds into n shards, and run only shard i (default: read from the CI service's environment variables)",
    shardOf,
  ),
  seed: seedOption("simulate only this seed"),
  schedule: option("<text>", "with --seed: replay the minimal schedule that --shrink printed", parseSchedule),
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

/** Exits with code 2 if a seed fails, and 3 if a check is inconclusive. */
export const SIM: Command = defineCommand({ name: "sim", options: OPTIONS, run: sim });

async function sim(options: Options): Promise<ResultDocument | Printout> {
  if ((options.seed === undefined) === (options.seeds === undefined))
    throw new CommandError("faultline sim: specify exactly one of --seeds N and --seed N");
  if (options.seeds !== undefined) {
    if (options.trace === true || options.shrink === true || options.schedule !== undefined)
      throw new CommandError("faultline sim: --trace, --shrink and --schedule require --seed");
    return simulateMany(options.seeds, options);
  }
  if (options.base !== undefined || options.shard !== undefined)
    throw new CommandError("faultline sim: --base and --shard require --seeds");
  if (fansOut(options)) throw new CommandError("faultline sim: --runtime kubernetes requires --seeds");
  if (options.shrink === true) return shrinkOne(options.seed as number, options);
  return simulateOne(options.seed as number, options);
}

async function simulateMany(count: number, options: Options): Promise<ResultDocument> {
  const { base = 1, mutant = null } = options;
  const { shard, from } = options.shard ? { shard: options.shard, from: null } : shardOfEnvironment(process.env);
  const total = shareSize(count, shard);
  const summary = new SimSummary();
  const show = (progress: SeriesContext["progress"], failures: readonly SeedResult[]): void => {
    for (const result of failures)
      progress.log(`${failureText(result)}\n        ${repeatCommand(result.seed, options)}`);
    progress.status(`${summary.seeds} of ${total} seeds, ${summary.failures.length} failed`);
  };
  const progress = new Progress();
  if (from !== null) progress.log(`shard ${shard.index}/${shard.of} (from ${from})`);
  if (fansOut(options) && total > 0)
    return await withSeriesContext("stopping", async (context) => {
      const { simulateInPods } = await import("./parallel.ts");
      const onBatch = ({ seeds, failures, totals }: SimBatch): void => {
        summary.addPart(seeds.length, failures, totals);
        show(context.progress, failures);
      };
      const threads = Math.ceil(podCpus(options));
      const runtime = await fanOutRuntime("sim", options, context);
      const shards = await simulateInPods({ base, count, shard, mutant, threads, onBatch }, runtime, context);
      context.progress.end();
      const interrupt = interruptEvidence("sim", context.interruption.by);
      return seedsResult(totalsOf(summary, options), { ...shards, evidence: [...interrupt, ...shards.evidence] });
    });
  await simulateAll(seedsOf(new SeedShare(base, count, shard).rest), { mutant }, (result) => {
    summary.add(result);
    show(progress, result.failure === null ? [] : [result]);
    // One failing seed is enough to catch a mutant.
    return mutant !== null && result.failure !== null ? "stop" : "continue";
  });
  progress.end();
  return seedsResult(totalsOf(summary, options));
}

function totalsOf(summary: SimSummary, options: Options): SimulatedSeeds {
  const { base = 1, mutant = null } = options;
  const failures = summary.failures.map((result) => ({ ...result, repeat: repeatCommand(result.seed, options) }));
  return { base, seeds: summary.seeds, mutant, ...summary.totals(), failures };
}

async function simulateOne(seed: number, options: Options): Promise<ResultDocument> {
  const lines: string[] = [];
  const trace = options.trace === true ? (line: string) => void lines.push(line) : null;
  const result = await runSeed(seed, options.schedule ?? NO_EDIT, mutantNamed(options.mutant ?? null), trace);
  if (lines.length > 0) await print(lines.join("\n"));
  const readTrace = { text: "Read the events that `--trace` prints, backwards from the line FAILURE." };
  return seedResult(result, options.schedule === undefined ? shrinkStep(repeatCommand(seed, options)) : readTrace);
}

async function shrinkOne(seed: number, options: Options): Promise<ResultDocument | Printout> {
  const mutant: Mutant | null = mutantNamed(options.mutant ?? null);
  const progress = new Progress();
  const shrunk = await shrink(
    scenarioOf(seed),
    (scenario) => simulate(scenario, mutant ?? {}),
    (runs, edit) => progress.status(`${runs} runs, smallest so far: ${formatEdit(edit)}`),
  );
  progress.end();
  if (shrunk === null) return { text: `seed ${seed} does not fail`, json: { seed, shrunk: null } };
  const { edit, result, runs } = shrunk;
  const repeat = repeatCommand(seed, options, edit);
  const text = `Trace the smallest schedule with this failure, found in ${plural(runs, "run")}:`;
  const json = { seed, schedule: formatEdit(edit), runs, repeat, result };
  return { ...seedResult(result, { text, command: extendedCommand(repeat, ["--trace"]) }), json };
}

function repeatCommand(seed: number, options: Options, edit: Edit = NO_EDIT): string {
  const mutant = options.mutant === undefined ? [] : ["--mutant", options.mutant];
  const text = formatEdit(edit);
  const schedule = text === "" ? [] : ["--schedule", text];
  return commandText(thisInvocation(), ["sim", "--seed", `${seed}`, ...mutant, ...schedule]);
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

function parseSchedule(text: string): Edit {
  const edit = parseEdit(text);
  if (edit === null) throw new InvalidArgumentError("expected a schedule as printed by --shrink.");
  return edit;
}

function parseMutant(name: string): string {
  const names = SIMULATED.map((mutant) => mutant.name);
  if (!names.some((known) => known === name)) throw new InvalidArgumentError(`expected one of: ${names.join(", ")}.`);
  return name;
}
