/** `faultline up`: a cluster for the user's own clients, optionally with a plan's faults, until Ctrl-C. */

import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { EXIT } from "../../harness/model/exit.ts";
import { unlessForced } from "../../harness/run/hooks.ts";
import { clusterPlanText, type ManagedCluster, withManagedCluster } from "../../harness/run/managed-cluster.ts";
import { type LoadedPlan, loadPlanFile, loadPlanText } from "../../harness/run/plan-file.ts";
import { TARGET_FORMS } from "../../harness/targets/catalogue.ts";
import { type Command, defineCommand } from "../shared/command.ts";
import { CommandError } from "../shared/exit.ts";
import { Interrupt } from "../shared/interrupt.ts";
import { option, toggle, type Values } from "../shared/option.ts";
import { membersOption, outOption, PROXY, RUNTIME, SET, seedOption, timeBetween } from "../shared/options.ts";
import { PLUGIN_OPTIONS, pluginsOf } from "../shared/plugin-options.ts";
import { Progress } from "../shared/progress.ts";
import { overview } from "./overview.ts";

const DEFAULT_DELAY_MS = 10_000;
const DELAY_MAX_MS = 24 * 3_600_000;

const OPTIONS = {
  members: membersOption("cluster size (default: the plan's, or 3)"),
  target: option("<target>", `the store to launch: ${TARGET_FORMS} (default: the plan's, or ts)`),
  runtime: RUNTIME,
  proxy: PROXY,
  plan: option("<plan>", "launch this plan's cluster and inject its faults; your application supplies the load"),
  set: SET,
  delay: option(
    "<time>",
    "with --plan: time to start your application before the first phase (default: 10s)",
    timeBetween(0, DELAY_MAX_MS, "the delay must be at most 24h"),
  ),
  loop: toggle("with --plan: repeat its phases until Ctrl-C"),
  seed: seedOption("with --plan: overrides the plan's seed"),
  out: outOption("parent directory of the cluster's folder"),
  keep: toggle("keep the members' data and logs after stopping"),
  ...PLUGIN_OPTIONS,
};
type Options = Values<typeof OPTIONS>;

export const UP: Command = defineCommand({ name: "up", options: OPTIONS, run: up });

/** Runs the cluster until a signal arrives. That is the normal way to stop it, so the exit code is 0. */
async function up(options: Options): Promise<number> {
  const loaded = await planOf(options);
  const progress = new Progress();
  const log = (text: string): void => progress.log(text);
  const interrupt = new Interrupt((signal) => log(`${signal}: healing and stopping`));
  const { signal } = interrupt;
  const keep = options.keep === true;
  const launch = { ...loaded, reportsDir: options.out, keep, environment: process.env, log, interruption: interrupt };
  const session = withManagedCluster(launch, async (managed) => {
    console.log(overview(managed.cluster, managed.folder, (await managed.cluster.leader())?.member ?? null));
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
