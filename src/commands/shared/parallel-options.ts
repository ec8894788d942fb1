/** `--runtime kubernetes --parallel N`, for the series that can fan out to pods. */
import { type Command, Option } from "commander";
import type { SeriesContext } from "../../harness/run/series.ts";
import { kubernetesSettings } from "../../harness/runtimes/kubernetes/settings.ts";
import type { FanOutRuntime } from "../../harness/worker/fan-out.ts";
import { CommandError } from "./exit.ts";
import { addKubeOptions, type KubeOptions, kubernetesOptionsOf, parseCpus, parseMemory } from "./kubernetes-options.ts";
import { parseCount } from "./option-values.ts";

export interface ParallelOptions extends KubeOptions {
  readonly runtime?: "process" | "kubernetes";
  readonly parallel?: number;
  readonly podCpus?: number;
  /** In MiB. */
  readonly podMemory?: number;
}

/** The coordinator holds a connection to each pod. */
const PODS_MAX = 500;

export function addParallelOptions(command: Command): Command {
  const runtime = new Option("--runtime <runtime>", "work on this machine (default), or in the pods of a Job");
  return addKubeOptions(
    command
      .addOption(runtime.choices(["process", "kubernetes"]))
      .option("--parallel <n>", "with --runtime kubernetes: the number of pods (default: 1)", (text) =>
        parseCount(text, PODS_MAX, "pods"),
      )
      .option("--pod-cpus <n>", "the CPUs that each pod requests (default: 1)", parseCpus)
      .option("--pod-memory <size>", "each pod's memory limit, such as 4Gi (default: none)", parseMemory),
  );
}

/** Whether the command runs in pods. Throws `CommandError` if it does not, but has an option that needs them. */
export function fansOut(options: ParallelOptions): boolean {
  if (options.runtime === "kubernetes") return true;
  const { parallel, podCpus, podMemory } = options;
  for (const [flag, value] of Object.entries({
    "--parallel": parallel,
    "--pod-cpus": podCpus,
    "--pod-memory": podMemory,
  }))
    if (value !== undefined) throw new CommandError(`${flag} needs --runtime kubernetes`);
  kubernetesOptionsOf(options, false);
  return false;
}

export function podCpus(options: ParallelOptions): number {
  return options.podCpus ?? 1;
}

/** `name` is the command's. Rejects with `PlanError` unless a context and an image are named. */
export async function fanOutRuntime(
  name: string,
  options: ParallelOptions,
  context: SeriesContext,
): Promise<FanOutRuntime> {
  const settings = kubernetesSettings(kubernetesOptionsOf(options, true), context.environment);
  const size = { cpus: podCpus(options), memoryMebibytes: options.podMemory ?? null };
  const { kubernetesRuntime } = await import("../../harness/worker/kubernetes.ts");
  return kubernetesRuntime({ name, parallel: options.parallel ?? 1, size, settings }, context);
}
