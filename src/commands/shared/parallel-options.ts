/** `--runtime kubernetes --parallel N`, for the series that can fan out to pods. */

import type { Runtime } from "../../harness/model/plan.ts";
import type { SeriesContext } from "../../harness/run/series/series.ts";
import { kubernetesSettings } from "../../harness/runtimes/kubernetes/settings.ts";
import type { FanOutRuntime } from "../../harness/worker/fan-out.ts";
import { CommandError } from "./exit.ts";
import { KUBE_OPTIONS, type KubeOptions, kubernetesOptionsOf, parseCpus, parseMemory } from "./kubernetes-options.ts";
import { type Declared, firstGiven, option, section } from "./option.ts";
import { countUpTo, runtimeOption } from "./options.ts";

interface ParallelOptions extends Omit<KubeOptions, "kubeStorageClass" | "kubeVolumeSize"> {
  readonly runtime?: Runtime;
  readonly parallel?: number;
  readonly podCpus?: number;
  /** In MiB. */
  readonly podMemory?: number;
}

/** The coordinator holds a connection to each pod. */
const PODS_MAX = 500;

const POD_OPTIONS = {
  parallel: option("<n>", "with --runtime kubernetes: the number of pods (default: 1)", countUpTo(PODS_MAX, "pods")),
  podCpus: option("<n>", "the number of CPUs that each pod requests (default: 1)", parseCpus),
  podMemory: option("<size>", "each pod's memory limit, such as 4Gi (default: none)", parseMemory),
};

// Volumes are only for members that run as pods.
const { kubeStorageClass: _class, kubeVolumeSize: _size, ...PLACEMENT_OPTIONS } = KUBE_OPTIONS;

export const PARALLEL_OPTIONS: Declared<ParallelOptions> = {
  runtime: runtimeOption("faultline distributes the runs over the pods of a Job"),
  ...section("Kubernetes:", { ...POD_OPTIONS, ...PLACEMENT_OPTIONS }),
};

/** Whether the command runs in pods. Throws `CommandError` if it does not, but has an option that needs them. */
export function fansOut(options: ParallelOptions): boolean {
  if (options.runtime === "kubernetes") return true;
  const given = firstGiven({ ...POD_OPTIONS, ...PLACEMENT_OPTIONS }, options);
  if (given !== undefined) throw new CommandError(`${given} needs --runtime kubernetes`);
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
