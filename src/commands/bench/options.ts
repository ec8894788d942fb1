/** The options that several benchmarks share. */

import type { BenchTarget } from "../../harness/bench/target.ts";
import { isExternal, type ProxyChoice, type Runtime } from "../../harness/model/plan.ts";
import { PlanError } from "../../harness/plan/error.ts";
import { formatTarget } from "../../harness/plan/target.ts";
import { type AccessOptions, accessOf, targetOf } from "../../harness/run/launch/access.ts";
import { whyEndpointsInsecure } from "../../harness/run/launch/security.ts";
import type { LoadedPlan, PlanFileOptions } from "../../harness/run/plan-file.ts";
import { TARGET_FORMS } from "../../harness/targets/catalogue.ts";
import { choice, type Option, option, repeatable } from "../shared/option.ts";
import { timeBetween } from "../shared/options.ts";
import { type PluginOptions, pluginsOf } from "../shared/plugin-options.ts";

export function budgetOption(help: string): Option<number | undefined> {
  return option("<time>", help, timeBetween(0, 24 * 3_600_000, "must be at most 24h"));
}

/** A plan's `clientTls`, for the commands that take no plan. */
export const CLIENT_TLS: Option<"false" | "true" | "mutual" | undefined> = choice(
  "<mode>",
  "whether the members use TLS for client connections. mutual also requires client certificates",
  ["false", "true", "mutual"],
);

/** `--target`, which may be repeated or list several targets. Declare it as `targets`. */
export function targetsOption(ifAbsent: string, forms: string = TARGET_FORMS): Option<readonly string[] | undefined> {
  const description = `the stores to test, comma-separated or repeated (default: ${ifAbsent}): ${forms}`;
  return repeatable("<list>", description, (text, before: readonly string[] = []) => {
    // An external cluster is itself a comma-separated list, so it extends to the end of the text.
    const [, listed = "", endpoints] = /^(.*?)(?:(?:^|,)(endpoints=.*))?$/s.exec(text) ?? [];
    const launched = listed === "" && endpoints !== undefined ? [] : listed.split(",");
    return [...new Set([...before, ...launched, ...(endpoints === undefined ? [] : [endpoints])])];
  }).with({ alias: "target" });
}

interface TargetOptions extends AccessOptions, PluginOptions {
  readonly targets?: readonly string[];
  readonly set?: readonly string[];
  readonly clientTls?: string;
  readonly runtime?: Runtime;
  readonly proxy?: ProxyChoice;
  readonly seed?: number;
  readonly members?: number;
  readonly workers?: number;
}

/**
 * Calls `load` for each of the targets, or once for the plan's own, and adds the credentials to the external ones. If
 * there is none, the access options are rejected as `run` rejects them. Rejects with `PlanError`.
 */
export async function targetsOf(
  options: TargetOptions,
  load: (overrides: PlanFileOptions) => Promise<LoadedPlan>,
): Promise<readonly BenchTarget[]> {
  const { runtime, proxy, seed, members, workers, clientTls } = options;
  const set = clientTls === undefined ? options.set : [...(options.set ?? []), `clientTls=${clientTls}`];
  const overrides = { ...(await pluginsOf(options)), runtime, proxy, seed, set, scale: { members, workers } };
  const targets = [];
  for (const name of options.targets ?? [null]) {
    const loaded = await load({ ...overrides, target: name === null ? null : targetOf(name, options) });
    const insecure = whyEndpointsInsecure(loaded.plan);
    if (insecure !== null) throw new PlanError(insecure);
    targets.push({ name: name ?? formatTarget(loaded.plan.target, loaded.registry.targets), ...loaded });
  }
  const hasExternal = targets.some(({ plan }) => isExternal(plan.target));
  return targets.map((one) => ({
    ...one,
    access: accessOf(one, hasExternal && !isExternal(one.plan.target) ? {} : options),
  }));
}
