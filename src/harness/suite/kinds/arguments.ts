/** The arguments that the commands of several kinds of entry share. */
import { refersToBaseline } from "../../metrics/thresholds.ts";
import { isSet } from "../../plan/settings.ts";
import type { EntrySpec } from "../entry.ts";
import type { PlannedRun, RunOptions } from "./kind.ts";

/** What follows the command of an entry that has a plan. `own` are the options that only its kind has. */
export function planArguments(spec: EntrySpec, run: PlannedRun, own: readonly string[] = []): readonly string[] {
  return [
    ...runtimeArguments(run),
    ...proxyArguments(run),
    ...Object.entries(spec.scale).flatMap(([name, value]) => [`--${name}`, String(value)]),
    ...settingsUnder(run, spec.set).flatMap((text) => ["--set", text]),
    ...spec.thresholds.flatMap((text) => (run.isPrevious || refersToBaseline(text) ? [] : ["--threshold", text])),
    ...own,
    ...run.pluginArguments,
    ...["--seed", String(run.seed)],
  ];
}

/** The options with which `bisect` loads an entry's plan, whatever it searches for. */
export function bisectOptions({ set, scale }: EntrySpec, suite: RunOptions): readonly string[] {
  const settings = [
    ...settingsUnder(suite, set),
    ...(scale.members === undefined ? [] : [`members=${scale.members}`]),
    ...(suite.proxy === undefined ? [] : [`proxy=${suite.proxy}`]),
  ];
  return [...runtimeArguments(suite), ...settings.flatMap((text) => ["--set", text]), ...suite.pluginArguments];
}

export function runtimeArguments({ runtime }: Pick<RunOptions, "runtime">): readonly string[] {
  return runtime === undefined ? [] : ["--runtime", runtime];
}

export function proxyArguments({ proxy }: Pick<RunOptions, "proxy">): readonly string[] {
  return proxy === undefined ? [] : ["--proxy", proxy];
}

/** An entry's settings without the one that the suite's `--proxy` replaces, which a run would refuse beside it. */
export function settingsUnder({ proxy }: Pick<RunOptions, "proxy">, set: readonly string[]): readonly string[] {
  return proxy === undefined ? set : set.filter((text) => !isSet([text], "proxy"));
}

/** The label names the build under test, so a run of the previous build has none. */
export function labelArguments({ label, isPrevious }: PlannedRun): readonly string[] {
  return label === null || isPrevious ? [] : ["--label", label];
}
