import { writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { type Command, InvalidArgumentError, Option } from "commander";
import { headlineOf } from "../harness/model/outcome.ts";
import { MEMBERS_MAX } from "../harness/model/plan.ts";
import { parsePlan } from "../harness/plan/plan.ts";
import { parseTarget } from "../harness/plan/target.ts";
import { BUILT_IN } from "../harness/registry.ts";
import { plain, table } from "../harness/report/markdown.ts";
import { checkReportsDir, makeRunFolder } from "../harness/run/folder.ts";
import { type RunResult, runPlan } from "../harness/run/run.ts";
import { answers } from "../harness/series/read-modes/conclusions.ts";
import { clusterText, type Question, type Setting, settingsOf } from "../harness/series/read-modes/options.ts";
import { pageOf } from "../harness/series/read-modes/page.ts";
import type { PlanWords } from "../harness/series/read-modes/plan.ts";
import { measureReadModes, type SeriesResult } from "../harness/series/read-modes/series.ts";
import { PAIRS, tableOf } from "../harness/series/read-modes/table.ts";
import { paceWithin, totalMs } from "../harness/series/read-modes/time.ts";
import { CommandError } from "./shared/exit.ts";
import { Interrupt } from "./shared/interrupt.ts";
import { drawSeed, parseTime } from "./shared/option-values.ts";
import { evidenceLines, statusLine } from "./shared/outcome-text.ts";
import { addOutputOptions, type OutputOptions, publishResult } from "./shared/outputs.ts";
import { commandText } from "./shared/program-text.ts";
import { Progress } from "./shared/progress.ts";
import { formatTable, paint } from "./shared/table.ts";

interface ReadModesOptions extends OutputOptions {
  readonly targets: readonly string[];
  readonly members: readonly number[];
  readonly delays: readonly number[];
  readonly budget?: number;
  readonly out: string;
}

/** Members elect a leader again when they have not heard of one for a second. */
const DELAY_MAX_MS = 100;
/** A plan has 50 phases. */
const DELAYS_MAX = 6;
const DEFAULT_OUT = "reports";
const BUDGET_MAX_MS = 24 * 3_600_000;

/** `faultline bench read-modes`: what each read mode costs, in one table and one chart. */
export function addBench(program: Command, exit: (code: number) => void): void {
  const bench = program.command("bench");
  addOutputOptions(bench.command("read-modes"))
    .description("serializable against linearizable reads: rate, latency, CPU and staleness, in contact and cut off")
    .addOption(list("--targets", "stores to compare", readTargets, "ts,etcd@3.7.3"))
    .addOption(list("--members", "sizes of the cluster", readSizes, "1,3,5"))
    .addOption(list("--delays", "milliseconds between members, each way: 0,1,5,20", readDelays, "0,5"))
    .option("--budget <time>", "measures as long as fits into it: 20m; by itself as short as makes sense", (text) =>
      parseTime(text, 0, BUDGET_MAX_MS, "it measures for at most 24h"),
    )
    .option("--out <dir>", "where page, JSON and the runs' folders go", DEFAULT_OUT)
    .option("--json", "print the figures as JSON instead of the table")
    .action(async (options: ReadModesOptions) => exit(await readModes(options)));
}

async function readModes(options: ReadModesOptions): Promise<number> {
  const { targets, members, delays: delaysMs, budget, out } = options;
  const question = withinBudget({ targets, members, delaysMs }, budget);
  checkReportsDir(out);
  const folder = join(out, makeRunFolder(out, "read-modes", new Date()));
  const progress = new Progress();
  const interrupt = new Interrupt((signal) => progress.say(`${signal}: this run is ended, and what there is written`));
  const runs = settingsOf(question).length;
  let before = "";
  // Of each run only the state of things: its events are in its own report.
  const quiet = {
    say: (text: string) => progress.show(`${before}${text}`),
    show: (text: string) => progress.show(`${before}${text}`),
    end: () => progress.end(),
  };
  try {
    const result = await measureReadModes({
      question,
      run: (words) => runOne(words, folder, quiet, interrupt),
      stoppedBy: () => interrupt.by,
      onRun: ({ setting, place, leftMs }) => {
        before = `${place + 1}/${runs} `;
        progress.say(`${place + 1} of ${runs}: ${settingText(setting)}; ${minutes(leftMs)} left`);
      },
      nowMs: () => performance.now(),
    });
    progress.end();
    const command = commandLine(options);
    const path = join(folder, "read-modes.html");
    writeFileSync(path, await pageOf(result, command, (report) => relative(folder, report)));
    const json = { command, ...result };
    writeFileSync(join(folder, "read-modes.json"), `${JSON.stringify(json, null, 2)}\n`);
    const { outcome } = result;
    const headline = headlineOf(outcome, `All ${runs} runs passed`);
    const text = [statusLine(outcome, headline), ...evidenceLines(outcome.reasons), textOf(result, path, command)].join(
      "\n",
    );
    const markdown = tableOf(result.figures)
      .map(({ title, columns, rows }) => `${plain(title)}\n\n${table(columns, rows)}`)
      .join("\n\n");
    return await publishResult({ name: "bench read-modes", outcome, headline, markdown, text, json }, options);
  } finally {
    interrupt.close();
  }
}

/** Throws `CommandError` where the budget is too small. */
function withinBudget(asked: Omit<Question, "pace">, budgetMs: number | undefined): Question {
  const shortest = { ...asked, pace: 1 };
  if (budgetMs === undefined) return shortest;
  const pace = paceWithin(budgetMs, asked);
  if (pace >= 1) return { ...asked, pace };
  const least = Math.ceil(totalMs(settingsOf(shortest)) / 60_000);
  throw new CommandError(
    `all of this takes ${least}m at least: a larger --budget, or fewer targets, members or delays`,
  );
}

function runOne(
  words: PlanWords,
  reportsDir: string,
  progress: Pick<Progress, "say" | "show" | "end">,
  interruption: Interrupt,
): Promise<RunResult> {
  const plan = parsePlan(JSON.stringify(words), "read-modes", drawSeed, BUILT_IN);
  return runPlan({
    plan,
    registry: BUILT_IN,
    command: (folder) => commandText(["run", folder]),
    reportsDir,
    keep: false,
    environment: process.env,
    progress,
    interruption,
  });
}

function textOf(result: SeriesResult, page: string, command: string): string {
  const parts = tableOf(result.figures).flatMap(({ title, columns, rows }) => [[""], [title], columns, ...rows]);
  return [
    ...answers(result.figures),
    formatTable(parts),
    "",
    ...(parts.length > 0 ? [`each pair is ${PAIRS}; ≥: the load driver had no time for more`] : []),
    ...(result.indicativeOnly === null ? [] : [paint(`indicative only: ${result.indicativeOnly}`, "yellow")]),
    `page     ${page}`,
    `repeat   ${command}`,
  ].join("\n");
}

function settingText(setting: Setting): string {
  return setting.members === 1
    ? clusterText(setting)
    : `${clusterText(setting)}, ${setting.delaysMs.join(", ")} ms apart`;
}

function minutes(ms: number): string {
  return ms < 90_000 ? `about ${Math.ceil(ms / 10_000) * 10} s` : `about ${Math.round(ms / 60_000)} min`;
}

function commandLine({ targets, members, delays, budget, out }: ReadModesOptions): string {
  const lists = [targets, members, delays].map((list) => list.join(","));
  return commandText([
    ...["bench", "read-modes", "--targets", lists[0], "--members", lists[1], "--delays", lists[2]].map(String),
    ...(budget === undefined ? [] : ["--budget", `${budget / 1000}s`]),
    ...(out === DEFAULT_OUT ? [] : ["--out", out]),
  ]);
}

function list<Item>(flag: string, about: string, read: (text: string) => readonly Item[], byItself: string): Option {
  return new Option(`${flag} <list>`, about).argParser(read).default(read(byItself), byItself);
}

function readTargets(text: string): readonly string[] {
  const targets = text.split(",");
  for (const target of targets) {
    const { kind } = parseTarget(target) ?? {};
    if (kind === undefined || kind === "endpoints")
      throw new InvalidArgumentError(`"${target}" is no store to launch; write ts, etcd, etcd=BINARY or etcd@3.7.3.`);
  }
  return [...new Set(targets)];
}

function readSizes(text: string): readonly number[] {
  return readNumbers(text, 1, MEMBERS_MAX, "members");
}

function readDelays(text: string): readonly number[] {
  const delays = readNumbers(text, 0, DELAY_MAX_MS, "milliseconds");
  if (delays.length > DELAYS_MAX) throw new InvalidArgumentError(`at most ${DELAYS_MAX} delays.`);
  return delays;
}

/** Each once, the smallest first. */
function readNumbers(text: string, min: number, max: number, what: string): readonly number[] {
  const numbers = text.split(",").map((word) => (/^\s*\d+\s*$/.test(word) ? Number(word) : Number.NaN));
  if (!numbers.every((number) => number >= min && number <= max))
    throw new InvalidArgumentError(`whole numbers of ${what} from ${min} to ${max}, with commas between them.`);
  return [...new Set(numbers)].sort((a, b) => a - b);
}
