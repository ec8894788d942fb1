/** What a command says once, before its first run. */

import { whyImpossible } from "../../harness/run/launch/possible.ts";
import type { LoadedPlan } from "../../harness/run/plan-file.ts";
import { planWarnings } from "../../harness/run/plan-warnings.ts";
import type { SeriesContext } from "../../harness/run/series/series.ts";

const LONG_COMMAND_MS = 3_600_000;
/** Set by tmux, screen and CI services, under which a command outlives the user's connection. */
const DETACHED_VARIABLES = ["TMUX", "STY", "CI"];

/**
 * Prints the warnings of `plans`, which are those that the user gave and the command runs as they are. `durationMs` is
 * the command's planned length or its budget.
 */
export function announce(
  { progress, environment }: Pick<SeriesContext, "progress" | "environment">,
  plans: readonly LoadedPlan[],
  durationMs = 0,
): void {
  const warnings = plans
    // The refusal of an impossible plan follows at once, and has its own remedy.
    .filter((loaded) => whyImpossible(loaded) === null)
    .flatMap(({ plan, registry }) => planWarnings(plan, registry));
  for (const warning of new Set(warnings)) progress.log(`warning: ${warning}`);
  // Node resets the signal dispositions that it inherits, so SIGHUP arrives under nohup too.
  if (durationMs > LONG_COMMAND_MS && !DETACHED_VARIABLES.some((name) => environment[name]))
    progress.log(
      "a dropped SSH connection ends this command, even under nohup: start long ones with setsid or in tmux",
    );
}
