/** `--plugin` and `--trust`, for every command that reads a plan. */

import { loadPlugins } from "../../harness/plugins/load.ts";
import { BUILT_IN, type Registry } from "../../harness/registry.ts";
import { type Declared, repeatable, section, toggle } from "./option.ts";

export interface PluginOptions {
  readonly plugin?: readonly string[];
  readonly trust?: true;
}

export const PLUGIN_OPTIONS: Declared<PluginOptions> = section("Plugins:", {
  plugin: repeatable("<file>", "load a plugin: a module that adds faults, workloads, checks or targets; repeatable"),
  trust: toggle(
    "allow the plan to run code with your permissions: through its plugins, target, apps and env, and through flags that name a file. Read the plan first",
  ),
});

/** Returns a registry of the built-in kinds plus those of every `--plugin`. Rejects with `PluginError`. */
export function registryOf({ plugin = [] }: PluginOptions): Promise<Registry> {
  return loadPlugins(BUILT_IN, plugin);
}

/** The registry and the user's consent, as the loaders of plans and suites take them. Rejects with `PluginError`. */
export async function pluginsOf(
  options: PluginOptions,
): Promise<{ readonly registry: Registry; readonly trust: boolean }> {
  return { registry: await registryOf(options), trust: options.trust === true };
}
