/**
 * The commands on a run's page. Their program and their consent are those of the process that writes the page, and
 * never come from the run's folder, which may be another user's.
 */

import { BY_NAME, commandText, type Invocation } from "../../invocation.ts";
import type { StoredRun } from "../../model/stored-run.ts";

export interface PageCommands {
  /** Default: `BY_NAME`. */
  readonly invocation?: Invocation | undefined;
  /** The options that the plan needs, and the commands lack. Default: none. */
  readonly missingConsent?: string | null;
}

export function pageCommand({ invocation = BY_NAME }: PageCommands, words: readonly string[]): string {
  return commandText(invocation, words);
}

/** Whether the process that writes the page has made the run, so that the stored command is the user's own. */
export function isOwnRun({ invocation }: PageCommands): boolean {
  return invocation?.ownPlan !== undefined;
}

/** The command that repeats the run in `folder`. Undefined if only a stored command could. */
export function repeatingCommand(
  run: PageCommands & Pick<StoredRun, "plan" | "samples">,
  folder: string,
): string | undefined {
  if (isOwnRun(run)) return run.samples.command;
  return run.plan.isOfTest ? undefined : pageCommand(run, ["run", folder]);
}
