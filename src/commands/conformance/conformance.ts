/** `faultline conformance`: its options, and where its result goes. */

import { join } from "node:path";
import type { BenchTarget } from "../../harness/bench/target.ts";
import { completeRows, selectRows, tagsOf } from "../../harness/conformance/catalogue.ts";
import { testConformance } from "../../harness/conformance/conformance.ts";
import { saveConformance } from "../../harness/conformance/document.ts";
import type { Row } from "../../harness/conformance/row.ts";
import { subjectPlanText } from "../../harness/conformance/subject.ts";
import { EXIT } from "../../harness/model/exit.ts";
import { isExternal } from "../../harness/model/plan.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { checkReportsDir, makeRunFolder } from "../../harness/run/folder.ts";
import { PASSWORD_VARIABLE } from "../../harness/run/launch/access.ts";
import { whyTargetUnavailable } from "../../harness/run/launch/given-image.ts";
import { clusterPlanText } from "../../harness/run/managed-cluster.ts";
import { type LoadedPlan, loadPlanText, type PlanFileOptions, randomSeed } from "../../harness/run/plan-file.ts";
import { CLIENT_TLS, targetsOf, targetsOption } from "../bench/options.ts";
import { type Command, type CommandLine, defineCommand, type Printout } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { OPEN } from "../shared/open-page.ts";
import { choice, option, repeatable, toggle, type Values } from "../shared/option.ts";
import {
  ACCESS_OPTIONS,
  membersOption,
  outOption,
  PROXY,
  parsePrefix,
  RUNTIME,
  seedOption,
  timeBetween,
} from "../shared/options.ts";
import { outputOptions } from "../shared/outputs.ts";
import { PLUGIN_OPTIONS } from "../shared/plugin-options.ts";
import { namingTargets, withSeriesContext } from "../shared/series-context.ts";
import { formatTable } from "../shared/table.ts";

const OPTIONS = {
  targets: targetsOption("ts"),
  against: option(
    "<target>",
    "the previous build. A row (the test of one call or guarantee) then fails only if its result is worse than on that build",
  ),
  differential: toggle("with --against: also send the same random requests to both builds, and compare the responses"),
  seed: seedOption("with --differential: the seed of the random requests (default: random)"),
  extraSeed: seedOption("with --differential: repeat the comparison with the requests of this second seed"),
  profile: choice(
    "<profile>",
    "the part of etcd's API that decides the exit code: all of it, or only what Kubernetes uses (default: the target's profile). With kubernetes and without --against, only the answer \"safe under Kubernetes: yes\" passes",
    ["etcd", "kubernetes"],
  ),
  only: repeatable(
    "<names>",
    "run only these rows, or the rows with these groups or tags, comma-separated. --list shows the names",
    addNames,
  ),
  skip: repeatable("<names>", "skip these rows, or the rows with these groups or tags, such as cluster-wide", addNames),
  powerLoss: toggle("also test that writes survive a power loss (needs root)"),
  gateway: toggle("also test the rows through etcd's JSON gateway"),
  list: toggle("list the selected rows with their tags, and run nothing"),
  members: membersOption("cluster size (default: 3, or the size that the target defines)"),
  runtime: RUNTIME,
  proxy: PROXY,
  clientTls: CLIENT_TLS,
  prefix: option("<key>", "the prefix of the keys that the test writes", parsePrefix).default("/faultline/"),
  duration: option(
    "<time>",
    "how long to test each guarantee under load",
    timeBetween(0, 60_000, "must be at most 1m"),
  ).default("3s"),
  timeout: option(
    "<time>",
    "how long to wait for each response",
    timeBetween(100, 60_000, "expected 100ms to 1m"),
  ).default("10s"),
  out: outOption("directory in which to create the report's folder"),
  ...outputOptions("print the rows and verdicts as JSON instead of the table"),
  open: OPEN,
  ...ACCESS_OPTIONS,
  plugin: PLUGIN_OPTIONS.plugin,
};
type Options = Values<typeof OPTIONS>;

export const CONFORMANCE: Command = defineCommand({ name: "conformance", options: OPTIONS, run: conformance });

function addNames(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, ...text.split(",")];
}

async function conformance(options: Options, line: CommandLine<typeof OPTIONS>): Promise<ResultDocument | Printout> {
  const rows = selectRows(options);
  if (options.list) {
    const listed = rows.map((row) => ({ id: row.id, title: row.title, tags: tagsOf(row) }));
    return { text: listText(rows), json: { rows: listed } };
  }
  if (options.extraSeed !== undefined && !options.differential)
    throw new CommandError("--extra-seed needs --differential", EXIT.usage);
  checkReportsDir(options.out);
  const load = (overrides: PlanFileOptions): Promise<LoadedPlan> => loadSubject(rows, overrides);
  // The access options need an external cluster on either side.
  const named = options.targets ?? ["ts"];
  const sides = await targetsOf({ ...options, targets: named.concat(options.against ?? []) }, load);
  const [targets, against] = [sides.slice(0, named.length), sides[named.length]];
  // The members that are launched beside that cluster must not inherit its password.
  if (options.user !== undefined) delete process.env[PASSWORD_VARIABLE];
  if (against !== undefined) await requirePresent(against);
  if (options.differential) requireComparable(targets, against);
  const differentialSeed = options.differential ? (options.seed ?? randomSeed()) : undefined;
  let folder: string | undefined;
  const reportFolder = (): string => {
    folder ??= join(options.out, makeRunFolder(options.out, "conformance", new Date()));
    return folder;
  };
  const settings = {
    targets,
    against,
    differentialSeed,
    extraSeed: options.extraSeed,
    rows,
    complete: completeRows(options),
    only: options.only,
    profile: options.profile,
    keyPrefix: options.prefix,
    loadMs: options.duration,
    timeoutMs: options.timeout,
    reportsDir: options.out,
    reportFolder,
  };
  const command = line.repeat(differentialSeed === undefined ? {} : { seed: differentialSeed });
  return await withSeriesContext("stopping, and reporting the rows so far", async (context) => {
    const names = targets.concat(against ?? []).map(({ name }) => name);
    const result = await testConformance(settings, namingTargets(context, names));
    return await saveConformance(result, command, reportFolder);
  });
}

/** The previous build starts only if a row fails, so a mistyped path would go unnoticed until then. */
async function requirePresent({ name, plan, registry }: BenchTarget): Promise<void> {
  const reason = await whyTargetUnavailable(plan, registry.targets, process.env);
  if (reason !== null) throw new CommandError(`--against ${name} is missing: ${reason}`, EXIT.environment);
}

function requireComparable(targets: readonly BenchTarget[], against: BenchTarget | undefined): void {
  if (against === undefined)
    throw new CommandError("--differential needs the previous build: pass --against", EXIT.usage);
  const external = [...targets, against].find(({ plan }) => isExternal(plan.target));
  if (external !== undefined)
    throw new CommandError(`--differential launches new clusters, but ${external.name} is external`, EXIT.usage);
}

/** The rows as `--list` prints them. */
function listText(rows: readonly Row[]): string {
  const tags = (row: Row): string => (tagsOf(row).length === 0 ? "" : ` [${tagsOf(row).join(", ")}]`);
  return formatTable(
    rows.map((row) => [row.id, `${row.title}${tags(row)}`]),
    () => true,
  );
}

/** Loads the plan of one target's cluster, with the outages that the rows need. */
async function loadSubject(rows: readonly Row[], overrides: PlanFileOptions): Promise<LoadedPlan> {
  const outages = [...new Set(rows.flatMap(({ outage }) => outage ?? []))];
  const load = (text: string) => loadPlanText(text, "conformance", ".", overrides);
  const { plan } = await load(clusterPlanText({}));
  return await load(subjectPlanText(plan, outages));
}
