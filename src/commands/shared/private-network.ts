/**
 * Moves a command into the private network namespace if its plans need one. Nothing can be downloaded there, so the
 * command builds its targets first. It then executes itself again inside, and only waits for that process.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, readFileSync } from "node:fs";
import { constants } from "node:os";
import type { Readable, Writable } from "node:stream";
import {
  adoptPrivateNetwork,
  currentNetwork,
  isInPrivateNetwork,
  obstacleTo,
  unshareCommand,
} from "../../harness/host/private-network.ts";
import { watchChild } from "../../harness/host/watchdog.ts";
import { EXIT, SIGNAL_EXITS } from "../../harness/model/exit.ts";
import { unlessInterrupted } from "../../harness/run/hooks.ts";
import { whyImpossible } from "../../harness/run/launch/possible.ts";
import { type BuildOptions, buildAhead } from "../../harness/run/launch/prepare.ts";
import { networkNeedOf, whyNotInPrivateNetwork } from "../../harness/run/launch/private-network.ts";
import { type LoadedPlan, PIPED_INPUTS } from "../../harness/run/plan-file.ts";
import { CommandError } from "./exit.ts";
import { HandedOver, OUTER_NETWORK_VARIABLE } from "./handover.ts";
import { leaveOpeningTo, openPage } from "./open-page.ts";
import { withSeriesContext } from "./series-context.ts";

/** The descriptor on which the inner process gets the `PIPED_INPUTS`. They may hold secrets. */
const INPUTS_DESCRIPTOR = 3;
/** The descriptor on which it names the page that `--open` shows. */
const PAGE_DESCRIPTOR = 4;

interface EntryOptions extends Pick<BuildOptions, "reportsDir" | "profile" | "derivesPlans"> {
  /** Why the command cannot work in the namespace, with the remedy. Default: it can. */
  readonly whyNot?: string | undefined;
}

/**
 * Call it before a command's first run, with all its plans. Resolves if this process is to run them. Otherwise it
 * rejects with `HandedOver` once the inner process has ended, or with the reason why there can be none.
 */
export async function enterPrivateNetwork(all: readonly LoadedPlan[], options: EntryOptions): Promise<void> {
  if (networkNeedOf(all) === null || isInPrivateNetwork()) return;
  // An impossible plan is refused by its own run.
  const plans = all.filter((loaded) => whyImpossible({ ...loaded, withoutLoad: true }) === null);
  const need = networkNeedOf(plans);
  if (need === null) return;
  const subject = `${need.setting} needs a private network namespace`;
  if (options.whyNot !== undefined) throw new CommandError(`${subject}, ${options.whyNot}`);
  for (const { plan } of plans) {
    const conflict = whyNotInPrivateNetwork(plan, need);
    if (conflict !== null) throw new CommandError(conflict);
  }
  const obstacle = obstacleTo(need.use);
  if (obstacle !== null)
    throw new CommandError(`${subject} with nftables, but ${obstacle.problem}; ${obstacle.remedy}`, EXIT.environment);

  await withSeriesContext("stopping", async ({ progress, interruption, environment }) => {
    progress.setClock?.(null);
    const host = { ...options, environment, log: (text: string) => progress.log(text), signal: interruption.signal };
    for (const loaded of plans)
      await unlessInterrupted(buildAhead({ ...loaded, ...host }), interruption, "the first run");
    progress.log(`entering a private network namespace with only loopback, for ${need.setting}`);
  });
  throw new HandedOver(await executeInside());
}

/** Resolves with the inner process's exit code. If a signal kills that process, this one follows it. */
async function executeInside(): Promise<number> {
  const [unshare = "", ...flags] = unshareCommand();
  const child = spawn(unshare, [...flags, process.execPath, ...process.execArgv, ...process.argv.slice(1)], {
    stdio: ["inherit", "inherit", "inherit", "pipe", "pipe"],
    env: { ...process.env, [OUTER_NETWORK_VARIABLE]: currentNetwork() ?? "" },
  });
  watchChild(child, "process");
  const inputs = child.stdio[INPUTS_DESCRIPTOR] as Writable;
  // A process that ends before it has read them reports its own reason.
  inputs.on("error", () => undefined).end(JSON.stringify([...PIPED_INPUTS]));
  const page: Buffer[] = [];
  (child.stdio[PAGE_DESCRIPTOR] as Readable).on("data", (chunk: Buffer) => page.push(chunk));
  // A terminal signals both processes, and the inner one ignores the duplicate.
  const forward = (signal: NodeJS.Signals): void => void child.kill(signal);
  for (const signal of Object.keys(SIGNAL_EXITS)) process.on(signal, forward);
  const [code, signal] = (await once(child, "close")) as [number, null] | [null, NodeJS.Signals];
  if (page.length > 0) await openPage(Buffer.concat(page).toString());
  if (signal === null) return code;
  process.off(signal, forward);
  process.kill(process.pid, signal);
  return 128 + constants.signals[signal];
}

/** Takes over in the inner process, before its command begins. Throws `EnvironmentError`. */
export function takeOver(outerNetwork: string): void {
  // The processes that this one starts have not been handed anything.
  delete process.env[OUTER_NETWORK_VARIABLE];
  adoptPrivateNetwork(outerNetwork);
  leaveOpeningTo(PAGE_DESCRIPTOR);
  const inputs = JSON.parse(readFileSync(INPUTS_DESCRIPTOR, "utf8")) as readonly (readonly [string, string])[];
  closeSync(INPUTS_DESCRIPTOR);
  for (const [file, text] of inputs) PIPED_INPUTS.set(file, text);
}
