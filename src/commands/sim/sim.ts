/** `faultline sim`: runs the deterministic simulator on many seeds, or traces or shrinks one. */
import { type Command, InvalidArgumentError } from "commander";
import { EXIT } from "../../harness/model/exit.ts";
import type { Shard } from "../../harness/model/suite-run.ts";
import { type Mutant, SIMULATED } from "../../mutants/catalogue.ts";
import { type Edit, formatEdit, NO_EDIT, parseEdit } from "../../sim/edit.ts";
import { failureLabel, type SeedResult } from "../../sim/model.ts";
import { scenarioOf } from "../../sim/scenario.ts";
import { shrink } from "../../sim/shrink.ts";
import { simulate } from "../../sim/simulation.ts";
import { CommandError } from "../shared/exit.ts";
import { parseSeed } from "../shared/option-values.ts";
import { print } from "../shared/print.ts";
import { Progress } from "../shared/progress.ts";
import { parseShard, shardOfEnvironment } from "../shared/shard.ts";
import { simulateAll } from "./pool.ts";
import { SimSummary, summaryText } from "./summary.ts";
import { mutantNamed, runSeed } from "./work.ts";

interface SimOptions {
  readonly seeds?: number;
  readonly base?: number;
  readonly shard?: Shard;
  readonly seed?: number;
  readonly schedule?: Edit;
  readonly trace?: true;
  readonly shrink?: true;
  readonly mutant?: string;
  readonly json?: true;
}

/**
 * The maximum number of seeds per command, which takes days. For more, start separate runs with different `--base`
 * values.
 */
const SEEDS_MAX = 10_000_000;

/** Registers the command. It exits with code 2 if a seed fails, and 3 if a check is inconclusive. */
export function addSim(program: Command, exit: (code: number) => void): void {
  program
    .command("sim")
    .option("--seeds <n>", "number of seeds to simulate, in parallel on all cores", parseCount)
    .option("--base <n>", "with --seeds: the first seed (default: 1)", parseSeed)
    .option("--shard <i/n>", "with --seeds: run shard i of n (default: from the CI environment)", shardOf)
    .option("--seed <n>", "simulate one seed", parseSeed)
    .option("--schedule <text>", "with --seed: replay a schedule that --shrink printed", parseSchedule)
    .option("--trace", "with --seed: print every event")
    .option("--shrink", "with --seed: search for a minimal schedule with the same failure")
    .option("--mutant <name>", "simulate a server with this deliberate bug, to test the checkers", parseMutant)
    .option("--json", "print the results as JSON")
    .action(async (options: SimOptions) => exit(await sim(options)));
}

async function sim(options: SimOptions): Promise<number> {
  if ((options.seed === undefined) === (options.seeds === undefined))
    throw new CommandError("faultline sim: specify exactly one of --seeds N and --seed N");
  if (options.seeds !== undefined) {
    if (options.trace === true || options.shrink === true || options.schedule !== undefined)
      throw new CommandError("faultline sim: --trace, --shrink and --schedule require --seed");
    return simulateMany(options.seeds, options);
  }
  if (options.base !== undefined || options.shard !== undefined)
    throw new CommandError("faultline sim: --base and --shard require --seeds");
  if (options.shrink === true) return shrinkOne(options.seed as number, options);
  return simulateOne(options.seed as number, options);
}

async function simulateMany(count: number, options: SimOptions): Promise<number> {
  const { base = 1, mutant } = options;
  const { shard, from } = options.shard ? { shard: options.shard, from: null } : shardOfEnvironment(process.env);
  const seeds: number[] = [];
  for (let i = shard.index - 1; i < count; i += shard.of) seeds.push(base + i);
  const summary = new SimSummary();
  const progress = new Progress();
  if (from !== null) progress.log(`shard ${shard.index}/${shard.of} (from ${from})`);
  await simulateAll(seeds, { mutant: mutant ?? null }, (result) => {
    summary.add(result);
    if (result.failure !== null) progress.log(`${failureText(result)}\n        ${repeatCommand(result.seed, options)}`);
    progress.status(`${summary.seeds} of ${seeds.length} seeds, ${summary.failures.length} failed`);
    // One failing seed is enough to catch a mutant.
    return mutant !== undefined && result.failure !== null ? "stop" : "continue";
  });
  progress.end();
  const failures = summary.failures.map((result) => ({ ...result, repeat: repeatCommand(result.seed, options) }));
  const output = { base, seeds: summary.seeds, mutant: mutant ?? null, ...summary.totals(), failures };
  await print(options.json === true ? JSON.stringify(output, null, 2) : summaryText(summary, base));
  return exitCode(summary.failures.length > 0, summary.undecided.length > 0);
}

async function simulateOne(seed: number, options: SimOptions): Promise<number> {
  const lines: string[] = [];
  const trace = options.trace === true ? (line: string) => void lines.push(line) : null;
  const result = await runSeed(seed, options.schedule ?? NO_EDIT, mutantNamed(options.mutant ?? null), trace);
  const verdict =
    result.failure === null
      ? `seed ${seed}: ${result.undecided.length > 0 ? "INCONCLUSIVE" : "PASS"}`
      : failureText(result);
  if (options.json === true) lines.push(JSON.stringify(result, null, 2));
  else lines.push(...result.undecided.map((text) => `seed ${seed}: inconclusive check: ${text}`), verdict);
  await print(lines.join("\n"));
  return exitCode(result.failure !== null, result.undecided.length > 0);
}

async function shrinkOne(seed: number, options: SimOptions): Promise<number> {
  const mutant: Mutant | null = mutantNamed(options.mutant ?? null);
  const progress = new Progress();
  const shrunk = await shrink(
    scenarioOf(seed),
    (scenario) => simulate(scenario, mutant ?? {}),
    (runs, edit) => progress.status(`${runs} runs, smallest so far: ${formatEdit(edit)}`),
  );
  progress.end();
  if (shrunk === null) {
    await print(options.json === true ? JSON.stringify({ seed, shrunk: null }) : `seed ${seed} does not fail`);
    return EXIT.pass;
  }
  const { edit, result, runs } = shrunk;
  const repeat = repeatCommand(seed, options, edit);
  if (options.json === true)
    await print(JSON.stringify({ seed, schedule: formatEdit(edit), runs, repeat, result }, null, 2));
  else
    await print(`${failureText(result)}\nsmallest schedule with this failure, after ${runs} runs:\n${repeat} --trace`);
  return EXIT.safety;
}

function failureText({ seed, failure }: SeedResult): string {
  if (failure === null) return `seed ${seed}: PASS`;
  return `seed ${seed} failed after ${(failure.atUs / 1e6).toFixed(3)} s: ${failureLabel(failure.kind)}: ${failure.text}`;
}

function repeatCommand(seed: number, options: SimOptions, edit: Edit = NO_EDIT): string {
  const mutant = options.mutant === undefined ? "" : ` --mutant ${options.mutant}`;
  const text = formatEdit(edit);
  return `faultline sim --seed ${seed}${mutant}${text === "" ? "" : ` --schedule "${text}"`}`;
}

function exitCode(failed: boolean, undecided: boolean): number {
  if (failed) return EXIT.safety;
  return undecided ? EXIT.inconclusive : EXIT.pass;
}

function parseCount(text: string): number {
  const count = Number(text);
  if (!Number.isSafeInteger(count) || count < 1 || count > SEEDS_MAX)
    throw new InvalidArgumentError(`expected an integer from 1 to ${SEEDS_MAX.toLocaleString("en")}.`);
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
