/** `faultline conformance`: its options, and where its result goes. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type Command, InvalidArgumentError, Option } from "commander";
import type { BenchTarget } from "../../harness/bench/target.ts";
import { completeRows, type Selection, selectRows, tagsOf } from "../../harness/conformance/catalogue.ts";
import { type ConformanceResult, testConformance } from "../../harness/conformance/conformance.ts";
import { matrixMarkdown } from "../../harness/conformance/matrix.ts";
import { conformanceReport } from "../../harness/conformance/page.ts";
import type { Row } from "../../harness/conformance/row.ts";
import { subjectPlanText } from "../../harness/conformance/subject.ts";
import { EXIT } from "../../harness/model/exit.ts";
import { headlineOf, withEvidence } from "../../harness/model/outcome.ts";
import type { Runtime } from "../../harness/model/plan.ts";
import type { Profile } from "../../harness/model/store-traits.ts";
import { type AccessOptions, accessArguments, targetOf } from "../../harness/run/access.ts";
import { checkReportsDir, makeRunFolder } from "../../harness/run/folder.ts";
import { clusterPlanText } from "../../harness/run/managed-cluster.ts";
import { loadPlanText } from "../../harness/run/plan-file.ts";
import { argument, DEFAULT_OUT, targetsOption, timeArgument, withAccess } from "../bench/options.ts";
import { readMembers } from "../run/scale-options.ts";
import { addAccessOptions } from "../shared/access-options.ts";
import { parseTime } from "../shared/option-values.ts";
import { evidenceLines, statusLine } from "../shared/outcome-text.ts";
import { addOutputOptions, type CommandResult, type OutputOptions, publishResult } from "../shared/outputs.ts";
import { addPluginOption, type PluginOptions, pluginArguments, registryOf } from "../shared/plugin-options.ts";
import { print } from "../shared/print.ts";
import { commandText } from "../shared/program-text.ts";
import { runtimeOption } from "../shared/runtime-options.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { conformanceLines, listText } from "./text.ts";

interface ConformanceOptions extends AccessOptions, OutputOptions, PluginOptions, Selection {
  readonly targets?: readonly string[];
  readonly profile?: Profile;
  readonly members?: number;
  readonly runtime?: Runtime;
  readonly prefix?: string;
  readonly duration?: number;
  readonly timeout?: number;
  readonly list?: true;
  readonly out: string;
}

const DEFAULT_PREFIX = "/faultline/";
const DEFAULT_LOAD_MS = 3000;
const DEFAULT_TIMEOUT_MS = 10_000;

export function addConformance(program: Command, exit: (code: number) => void): void {
  const names = (text: string, before: readonly string[] = []): readonly string[] => [...before, ...text.split(",")];
  const profile = new Option("--profile <profile>", "the profile that decides the exit code (default: the target's)");
  addPluginOption(addAccessOptions(addOutputOptions(program.command("conformance"))))
    .addOption(targetsOption("ts"))
    .addOption(profile.choices(["etcd", "kubernetes"]))
    .option("--only <names>", "run only these rows, groups or tags, comma-separated", names)
    .option("--skip <names>", "leave out these rows, groups or tags, such as cluster-wide", names)
    .option("--power-loss", "also test that writes survive a power loss (needs root)")
    .option("--list", "list the selected rows with their tags, and run nothing")
    .option("--members <n>", "cluster size (default: 3, or the target's)", readMembers)
    .addOption(runtimeOption())
    .option("--prefix <key>", `the prefix of the run's keys (default: ${DEFAULT_PREFIX})`, parsePrefix)
    .option("--duration <time>", "time under load for each guarantee (default: 3s)", (text) =>
      parseTime(text, 0, 60_000, "must be at most 1m"),
    )
    .option("--timeout <time>", "how long to wait for each response (default: 10s)", (text) =>
      parseTime(text, 100, 60_000, "expected 100ms to 1m"),
    )
    .option("--out <dir>", "parent directory of the report's folder", DEFAULT_OUT)
    .option("--json", "print the rows and verdicts as JSON instead of the table")
    .action(async (options: ConformanceOptions) => exit(await conformance(options)));
}

function parsePrefix(text: string): string {
  if (/^[!-~]{1,100}$/.test(text)) return text;
  throw new InvalidArgumentError("expected 1 to 100 printable ASCII characters, without spaces.");
}

async function conformance(options: ConformanceOptions): Promise<number> {
  const rows = selectRows(options);
  if (options.list) {
    const listed = rows.map((row) => ({ id: row.id, title: row.title, tags: tagsOf(row) }));
    await print(options.json ? JSON.stringify({ rows: listed }, null, 2) : listText(rows));
    return EXIT.pass;
  }
  checkReportsDir(options.out);
  const settings = {
    targets: await targetsOf(options, rows),
    rows,
    complete: completeRows(options),
    profile: options.profile,
    keyPrefix: options.prefix ?? DEFAULT_PREFIX,
    loadMs: options.duration ?? DEFAULT_LOAD_MS,
    timeoutMs: options.timeout ?? DEFAULT_TIMEOUT_MS,
    reportsDir: options.out,
  };
  const command = commandLine(options);
  return await withSeriesContext("stopping, and reporting the rows so far", async (context) => {
    const { report, ...result } = withReport(await testConformance(settings, context), command, options.out);
    context.progress.end();
    return await publishResult(conformanceResult(result, report, command), options);
  });
}

function headlineFor({ outcome, targets }: ConformanceResult): string {
  const profiles = [...new Set(targets.map(({ profile }) => profile))].join(" or ");
  const known = outcome.notes.filter(({ kind }) => kind === "known").length;
  const apart = known === 0 ? "" : `, apart from ${known} known or declared`;
  return headlineOf(outcome, `All selected rows of the profile ${profiles} are supported${apart}`);
}

/** Writes the HTML report. If that fails, the result is kept, but cannot be a pass. */
function withReport(
  result: ConformanceResult,
  command: string,
  out: string,
): ConformanceResult & { readonly report: string | null } {
  if (result.targets.length === 0) return { ...result, report: null };
  const page = conformanceReport(result, headlineFor(result), command);
  try {
    const report = join(out, makeRunFolder(out, "conformance", new Date()), "report.html");
    writeFileSync(report, page);
    return { ...result, report };
  } catch (error) {
    const summary = `cannot write the report: ${(error as Error).message}`;
    const outcome = withEvidence(result.outcome, [{ subject: "report", kind: "environment", summary }]);
    return { ...result, outcome, report: null };
  }
}

async function targetsOf(options: ConformanceOptions, rows: readonly Row[]): Promise<readonly BenchTarget[]> {
  const { targets: names = ["ts"], members, runtime } = options;
  const overrides = { registry: await registryOf(options), runtime, scale: { members } };
  const outages = [...new Set(rows.flatMap(({ outage }) => outage ?? []))];
  const targets = [];
  for (const name of names) {
    const load = (text: string) =>
      loadPlanText(text, "conformance", ".", { ...overrides, target: targetOf(name, options) });
    const { plan } = await load(clusterPlanText({}));
    targets.push({ name, ...(await load(subjectPlanText(plan, outages))) });
  }
  return withAccess(targets, options);
}

function commandLine(options: ConformanceOptions): string {
  return commandText([
    "conformance",
    ...(options.targets ?? []).flatMap((target) => ["--target", target]),
    ...argument("--profile", options.profile),
    ...argument("--only", options.only?.join(",")),
    ...argument("--skip", options.skip?.join(",")),
    ...(options.powerLoss ? ["--power-loss"] : []),
    ...argument("--members", options.members),
    ...argument("--runtime", options.runtime),
    ...argument("--prefix", options.prefix),
    ...timeArgument("--duration", options.duration),
    ...timeArgument("--timeout", options.timeout),
    ...(options.out === DEFAULT_OUT ? [] : ["--out", options.out]),
    ...accessArguments(options),
    ...pluginArguments(options),
  ]);
}

export function conformanceResult(result: ConformanceResult, report: string | null, command: string): CommandResult {
  const { outcome, targets } = result;
  const headline = headlineFor(result);
  const text = [
    ...conformanceLines(targets),
    statusLine(outcome, headline),
    // The table has shown the rows, which are the only evidence with a duration.
    ...evidenceLines(outcome.reasons.slice(1).filter(({ durationMs }) => durationMs === undefined)),
    ...(report === null ? [] : [`report   ${report}`]),
    `repeat   ${command}`,
  ].join("\n");
  const [markdown, json] = [matrixMarkdown(targets), { command, report, targets }];
  return { name: "conformance", outcome, headline, command, markdown, text, json };
}
