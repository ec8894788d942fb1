/** `--plugin` and `--trust`, for every command that reads a plan. */
import type { Command } from "commander";
import { loadPlugins } from "../../harness/plugins/load.ts";
import { BUILT_IN, type Registry } from "../../harness/registry.ts";
import { addTo } from "./option-values.ts";

export interface PluginOptions {
  readonly plugin?: readonly string[];
  readonly trust?: true;
}

export function addPluginOption(command: Command): Command {
  return command.option(
    "--plugin <file>",
    "load a module with more faults, workloads, checks or targets; repeatable",
    addTo,
  );
}

export function addPluginOptions(command: Command): Command {
  return addPluginOption(command).option("--trust", "allow a plan's plugins, target file and environment variables");
}

/** Returns a registry of the built-in kinds plus those of every `--plugin`. Rejects with `PluginError`. */
export function registryOf({ plugin = [] }: PluginOptions): Promise<Registry> {
  return loadPlugins(BUILT_IN, plugin);
}

/** Returns the given options as arguments, for a child process or a command line that reproduces this one. */
export function pluginArguments({ plugin = [], trust }: PluginOptions): readonly string[] {
  return [...plugin.flatMap((file) => ["--plugin", file]), ...(trust ? ["--trust"] : [])];
}
