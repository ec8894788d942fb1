/** `faultline up`: a cluster, optionally with a plan's faults, for the user's own clients or for one command. */

import { once } from "node:events";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { InvalidArgumentError } from "commander";
import { STANDARD_INPUT } from "../../env/node/text-files.ts";
import { KeyFolder } from "../../harness/host/key-folder.ts";
import { commandText } from "../../harness/invocation.ts";
import { EXIT } from "../../harness/model/exit.ts";
import { targetForms } from "../../harness/plan/target.ts";
import { BUILT_IN } from "../../harness/registry.ts";
import type { ResultDocument } from "../../harness/report/document/result.ts";
import { commandPlan, droppedWithoutCommand } from "../../harness/run/command-plan.ts";
import { WHOLE_PLAN } from "../../harness/run/consent.ts";
import { unlessForced } from "../../harness/run/hooks.ts";
import { clusterPlanText, type ManagedCluster, withManagedCluster } from "../../harness/run/managed-cluster.ts";
import { type LoadedPlan, loadPlanFile, loadPlanText } from "../../harness/run/plan-file.ts";
import { runPlan } from "../../harness/run-plan.ts";
import { ownResultOf } from "../run/result.ts";
import { announce } from "../shared/announce.ts";
import { type Command, type CommandLine, defineCommand } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { Interrupt } from "../shared/interrupt.ts";
import { OPEN } from "../shared/open-page.ts";
import { argument, option, toggle, type Values } from "../shared/option.ts";
import { membersOption, outOption, PROXY, RUNTIME, SET, seedOption, timeBetween } from "../shared/options.ts";
import { outputOptions } from "../shared/outputs.ts";
import { PLUGIN_OPTIONS, pluginsOf } from "../shared/plugin-options.ts";
import { Progress } from "../shared/progress.ts";
import { withSeriesContext } from "../shared/series-context.ts";
import { thisInvocation } from "../shared/this-invocation.ts";
import { overview, overviewJson } from "./overview.ts";

const DEFAULT_DELAY_MS = 10_000;
const DEFAULT_TIMEOUT_MS = 600_000;
const DELAY_MAX_MS = 24 * 3_600_000;
/** Leaves room for the ports of all members. */
const PORT_MAX = 65_500;
const HEADER_FILE = "proxy-header";

const OPTIONS = {
  members: membersOption("cluster size (default: the plan's size, or 3)"),
  target: option(
    "<target>",
    `the store to launch: ${targetForms(BUILT_IN.targets.filter(({ name }) => name !== "endpoints"))} (default: the plan's target, or ts)`,
  ),
  runtime: RUNTIME,
  proxy: PROXY,
  port: option(
    "<n>",
    "the client port of the first member, n1. The other members use the ports that follow it (default: free ports)",
    readPort,
  ),
  plan: option("<plan>", "launch this plan's cluster and inject its faults; your application supplies the load"),
  set: SET,
  delay: option(
    "<time>",
    "with --plan: how long to wait before the first phase, so that you can start your application (default: 10s)",
    timeBetween(0, DELAY_MAX_MS, "the delay must be at most 24h"),
  ),
  loop: toggle("with --plan: repeat the plan's phases until Ctrl-C"),
  timeout: option(
    "<time>",
    "with a command: how long the command may keep running after the plan's last phase (default: 10m)",
    timeBetween(1, DELAY_MAX_MS, "the timeout must be above 0 and at most 24h"),
  ),
  seed: seedOption("with --plan: random seed (overrides the plan)"),
  out: outOption("directory in which to create the cluster's folder"),
  keep: toggle("keep the members' data and logs after stopping"),
  ...outputOptions(
    "print the endpoints as one line of JSON. With a command, print the result of the run as JSON instead",
  ),
  open: OPEN,
  ...PLUGIN_OPTIONS,
  command: argument(
    "[command...]",
    "with --plan: a command to run during the faults, written after --. The command finds the cluster in $ETCD_ENDPOINTS, and up then ends with a verdict",
  ),
};
type Options = Values<typeof OPTIONS>;

export const UP: Command = defineCommand({
  name: "up",
  options: OPTIONS,
  run: (options, line) => (options.command.length === 0 ? up(options) : runCommand(options, line)),
});

/** A run whose one application is the command. */
async function runCommand(options: Options, line: CommandLine<typeof OPTIONS>): Promise<ResultDocument> {
  const { command, delay: delayMs = DEFAULT_DELAY_MS, timeout: timeoutMs = DEFAULT_TIMEOUT_MS } = options;
  if (options.plan === undefined) throw new CommandError(`a command requires --plan; got "${command[0]}"`);
  if (options.loop) throw new CommandError("--loop cannot be combined with a command");
  const { dropped, ...loaded } = await commandPlan(await planOf(options), { command, delayMs, timeoutMs });
  return await withSeriesContext("healing faults, stopping and saving partial results", async (plainContext) => {
    // The run's plan has the command as an application. The user has named that, and has allowed all the rest.
    const context = { ...plainContext, invocation: { ...thisInvocation(), ownPlan: WHOLE_PLAN } };
    for (const { summary } of dropped) context.progress.log(`warning: ${summary}`);
    announce(context, [loaded]);
    const result = await runPlan({
      ...context,
      ...loaded,
      command: (folder) =>
        options.plan === STANDARD_INPUT
          ? commandText(context.invocation, ["run", folder])
          : line.repeat({ seed: loaded.plan.seed, command: ["--", ...command] }),
      reportsDir: options.out,
      keep: options.keep === true,
      port: options.port,
      // Standard output has the result.
      onAppOutput: (bytes) => {
        context.progress.end();
        process.stderr.write(bytes);
      },
    });
    return ownResultOf(result, context);
  });
}

/** Runs the cluster until a signal arrives. That is the normal way to stop it, so the exit code is 0. */
async function up(options: Options): Promise<number> {
  const misplaced = (["timeout", "junit", "markdown", "github", "open"] as const).find(
    (name) => options[name] !== undefined,
  );
  if (misplaced !== undefined) throw new CommandError(`--${misplaced} requires a command after --`);
  const loaded = await planOf(options);
  const dropped = droppedWithoutCommand(loaded);
  const progress = new Progress();
  const log = (text: string): void => progress.log(text);
  const interrupt = new Interrupt((signal) => log(`${signal}: healing and stopping`));
  for (const { summary } of dropped) log(`warning: ${summary}`);
  const { signal } = interrupt;
  const keep = options.keep === true;
  const launch = { ...loaded, reportsDir: options.out, keep, environment: process.env, log, interruption: interrupt };
  const session = withManagedCluster({ ...launch, port: options.port }, async (managed) => {
    const { cluster, folder } = managed;
    const leader = (await cluster.leader())?.member ?? null;
    using proxyHeader = headerFileOf(cluster.proxyToken);
    const details = { folder, leader, proxyHeaderFile: proxyHeader?.path };
    console.log((options.json ? overviewJson : overview)(cluster, details));
    log(`${managed.label} is up: Ctrl-C stops it${keep ? "" : " and removes its data"}`);
    if (options.plan !== undefined) await applyFaults(managed, loaded, options, log, signal);
    if (!signal.aborted) await once(signal, "abort");
  });
  try {
    await unlessForced(session, interrupt, { aftermath: "the next start removes what is left" });
    return EXIT.pass;
  } finally {
    interrupt.close();
  }
}

/** Writes a bearer token to a private file for `curl -H @FILE`, which keeps it out of logs and command lines. */
function headerFileOf(token: string | undefined): (Disposable & { readonly path: string }) | null {
  if (token === undefined) return null;
  const folder = new KeyFolder(new Map([[HEADER_FILE, `Authorization: Bearer ${token}\n`]]));
  return { path: join(folder.path, HEADER_FILE), [Symbol.dispose]: () => folder.remove() };
}

async function planOf(options: Options): Promise<LoadedPlan> {
  const { plan: file, target, members, runtime, proxy, seed, set } = options;
  const scale = members === undefined ? undefined : { members };
  const overrides = { ...(await pluginsOf(options)), target, runtime, proxy, seed, set, scale };
  if (file === undefined) {
    const misplaced = (["delay", "loop", "seed"] as const).find((name) => options[name] !== undefined);
    if (misplaced !== undefined) throw new CommandError(`--${misplaced} requires --plan`);
    return await loadPlanText(clusterPlanText({}), "faultline up", ".", overrides);
  }
  const loaded = await loadPlanFile(file, overrides);
  if (loaded.plan.faults.length === 0) throw new CommandError(`${file} has no faults to inject`);
  return loaded;
}

function readPort(text: string): number {
  if (/^\d+$/.test(text) && Number(text) >= 1 && Number(text) <= PORT_MAX) return Number(text);
  throw new InvalidArgumentError(`expected a port from 1 to ${PORT_MAX}.`);
}

async function applyFaults(
  managed: ManagedCluster,
  { plan }: LoadedPlan,
  { delay: delayMs = DEFAULT_DELAY_MS, loop }: Options,
  log: (text: string) => void,
  signal: AbortSignal,
): Promise<void> {
  log(
    `plan ${plan.name} (seed ${plan.seed}) starts in ${delayMs / 1000}s: point your application at the endpoints above`,
  );
  await delay(delayMs, undefined, { signal }).catch(() => undefined);
  do {
    const results = await managed.runFaults(signal);
    if (signal.aborted) return;
    const verified = results.filter(({ unverified, healed }) => unverified === null && healed).length;
    const next = loop ? "repeating it" : "the cluster stays up";
    log(`plan ${plan.name} finished: ${verified} of ${results.length} faults verified and healed; ${next}`);
  } while (loop);
}
