/** Imports plugin files. Importing runs code, so a file that only a plan names needs the user's consent. */
import { realpathSync, statSync } from "node:fs";
import { basename, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { shellWord } from "../../base/shell-word.ts";
import type { Registry } from "../registry.ts";
import { messageOf, PluginError } from "./error.ts";
import { type Plugin, withPlugin } from "./plugin.ts";

/**
 * Returns `registry` with plugins that the user named: modules by their paths, or objects. A file that is already
 * loaded is skipped. Rejects with `PluginError`.
 */
export async function loadPlugins(registry: Registry, plugins: readonly (string | Plugin)[]): Promise<Registry> {
  let loaded = registry;
  for (const [index, plugin] of plugins.entries())
    loaded = typeof plugin === "string" ? await loadFile(loaded, plugin) : withPlugin(loaded, plugin, `${index + 1}`);
  return loaded;
}

export interface NamedPlugins {
  /** The paths in the plan's `plugins` list. */
  readonly paths: readonly string[];
  /** The folder against which relative paths are resolved. */
  readonly folder: string;
  /** Names the plan in errors. */
  readonly source: string;
  /** Whether the user has agreed to run the plugins that the plan names. */
  readonly trust: boolean;
}

/**
 * Returns `registry` with the plugins that a plan names. Each must be loaded already, or `trust` must be set. A loaded
 * file stands in for a missing one of the same name, because a plan from another machine has that machine's paths.
 * Rejects with `PluginError`, before anything is imported if consent is missing.
 */
export async function loadNamedPlugins(registry: Registry, named: NamedPlugins): Promise<Registry> {
  const { pluginFiles } = registry;
  const unloaded = named.paths
    .map((path) => resolve(named.folder, path))
    .filter((path) => {
      const file = realFile(path);
      if (file !== null) return !pluginFiles.includes(file);
      if (pluginFiles.some((loaded) => basename(loaded) === basename(path))) return false;
      throw new PluginError(
        `${named.source}: its plugin ${path} does not exist; pass your copy of ${basename(path)} with --plugin`,
      );
    });
  if (unloaded.length === 0 || named.trust) return await loadPlugins(registry, unloaded);
  const flags = unloaded.map((path) => `--plugin ${shellWord(path)}`).join(" ");
  throw new PluginError(
    `${named.source} names a plugin, which is code that runs with your permissions; to allow it, add ${flags} or --trust`,
  );
}

async function loadFile(registry: Registry, path: string): Promise<Registry> {
  const file = realFile(path);
  if (file === null) throw new PluginError(`plugin ${path}: no such file`);
  if (registry.pluginFiles.includes(file)) return registry;
  const module: { readonly default?: unknown } = await import(pathToFileURL(file).href).catch((error: unknown) => {
    throw new PluginError(`plugin ${path} cannot be loaded: ${messageOf(error)}`);
  });
  return { ...withPlugin(registry, module.default, path), pluginFiles: [...registry.pluginFiles, file] };
}

/** The absolute path without symbolic links, or null if `path` is not a file. */
function realFile(path: string): string | null {
  try {
    return statSync(path).isFile() ? realpathSync(path) : null;
  } catch {
    return null;
  }
}
