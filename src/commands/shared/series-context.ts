/** Sets up progress output and signal handling for a command that runs a series. */

import type { Plan } from "../../harness/model/plan.ts";
import { TargetNames } from "../../harness/report/text/target-names.ts";
import type { SeriesContext } from "../../harness/run/series/series.ts";
import { downloadAhead } from "../../harness/targets/go-etcd-release.ts";
import { Interrupt } from "./interrupt.ts";
import { Progress } from "./progress.ts";
import { thisInvocation } from "./this-invocation.ts";

/**
 * Calls `body` with progress on standard error and with signal handlers installed. The first signal prints `notice`.
 */
export async function withSeriesContext<Result>(
  notice: string,
  body: (context: SeriesContext) => Promise<Result>,
): Promise<Result> {
  const progress = new Progress();
  const interruption = new Interrupt((signal) => progress.log(`${signal}: ${notice}`));
  try {
    return await body({ progress, interruption, environment: process.env, invocation: thisInvocation() });
  } finally {
    progress.end();
    interruption.close();
  }
}

/** Downloads the releases that the plans need, with its progress on standard error. */
export async function downloadReleases(
  loaded: readonly { readonly plan: Plan }[],
  context: SeriesContext,
): Promise<void> {
  const { environment, progress, interruption } = context;
  const plans = loaded.map(({ plan }) => plan);
  await downloadAhead(plans, { environment, log: (text) => progress.log(text), signal: interruption.signal });
}

/** The same context, with short names for these targets in its progress. */
export function namingTargets(context: SeriesContext, targets: readonly string[]): SeriesContext {
  const names = new TargetNames(targets);
  const { progress } = context;
  return {
    ...context,
    progress: {
      log: (text) => progress.log(names.shorten(text)),
      status: (text) => progress.status(names.shorten(text)),
      end: () => progress.end(),
    },
  };
}
