/** Validates the library's options, which JavaScript callers pass without a type check. */

import { z } from "zod";
import { MEMBERS_MAX, type ProxyChoice, type Runtime } from "../harness/model/plan.ts";
import { PlanError } from "../harness/plan/error.ts";
import { loadPlugins } from "../harness/plugins/load.ts";
import type { Plugin } from "../harness/plugins/plugin.ts";
import { BUILT_IN, type Registry } from "../harness/registry.ts";

export interface PluginOptions {
  /** Plugin objects, or paths of modules that export one by default. */
  readonly plugins?: readonly (string | Plugin)[] | undefined;
}

export interface TrustOptions extends PluginOptions {
  /** Allows the plugins and the target file that a plan or run folder names to run. Default: false. */
  readonly trust?: boolean | undefined;
}

/** What the cluster is made of. Each setting overrides the plan's, if there is a plan. */
export interface ClusterSettings {
  /** The store to launch, as for `--target`: "ts" (default), "etcd", "etcd@3.7.3", "etcd=BINARY", … */
  readonly target?: string | undefined;
  /** The number of members, from 1 to 7. Default: 3. */
  readonly members?: number | undefined;
  /** Whether members run as processes, in Docker containers or, for `run` only, in pods. Default: "process". */
  readonly runtime?: Runtime | undefined;
  /** Which Toxiproxy runs between the members: Shopify's or the embedded one. Default: "auto". */
  readonly proxy?: ProxyChoice | undefined;
  /** Seeds every random choice. Default: random. */
  readonly seed?: number | undefined;
}

export interface OutputOptions {
  /** The directory in which the folder of the run or cluster is created. Default: "reports". */
  readonly out?: string | undefined;
  /** Keeps the members' data afterwards. Default: false. */
  readonly keep?: boolean | undefined;
  /** Receives a line for each step, fault and leader change. Default: nothing is printed. */
  readonly log?: ((line: string) => void) | undefined;
}

export const PLUGIN_FIELDS: z.ZodRawShape = {
  plugins: z.array(
    z.unknown().refine((plugin) => !(plugin instanceof URL), "expected a path, not a URL; use fileURLToPath"),
  ),
};
export const TRUST_FIELDS: z.ZodRawShape = { ...PLUGIN_FIELDS, trust: z.boolean() };
export const CLUSTER_FIELDS: z.ZodRawShape = {
  target: z.string(),
  members: z.int().min(1).max(MEMBERS_MAX),
  runtime: z.enum(["process", "docker", "kubernetes"]),
  proxy: z.enum(["auto", "toxiproxy", "embedded"]),
  seed: z.int().nonnegative(),
};
export const OUTPUT_FIELDS: z.ZodRawShape = {
  out: z.string().min(1),
  keep: z.boolean(),
  log: z.custom((value) => typeof value === "function", "expected a function"),
};

/** Throws `PlanError` for an unknown or invalid option of the function named `caller`. All fields are optional. */
export function validateOptions(caller: string, options: unknown, fields: z.ZodRawShape): void {
  const [issue] = z.strictObject(fields).partial().safeParse(options).error?.issues ?? [];
  if (issue !== undefined) throw new PlanError(`${caller}: ${["options", ...issue.path].join(".")}: ${issue.message}`);
}

export function registryOf({ plugins = [] }: PluginOptions): Promise<Registry> {
  return loadPlugins(BUILT_IN, plugins);
}
