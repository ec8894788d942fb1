/** The options of the commands that can run on Kubernetes. */
import { type Command, InvalidArgumentError } from "commander";
import type { ContainerLimits, KubernetesOptions } from "../../harness/model/kubernetes.ts";
import { limitsText } from "../../harness/runtimes/kubernetes/pods/admission.ts";
import { CONTEXT_VARIABLE, IMAGE_VARIABLE } from "../../harness/runtimes/kubernetes/settings.ts";
import { CommandError } from "./exit.ts";
import { parseTime } from "./option-values.ts";

export interface KubeOptions {
  readonly kubeContext?: string;
  readonly kubeImage?: string;
  readonly kubeconfig?: string;
  readonly kubePullSecret?: string;
  readonly kubeNodeSelector?: Readonly<Record<string, string>>;
  readonly kubeStartTimeout?: number;
  readonly kubeRetryTimeout?: number;
  readonly kubeLimits?: ContainerLimits;
  readonly kubeUser?: number;
  readonly kubeStorageClass?: string;
  readonly kubeVolumeSize?: number;
}

const CPUS_MAX = 256;
const NODE_LABEL = /^([a-zA-Z0-9][\w./-]*)=([\w.-]*)$/;

/** Adds the options that say how to reach the API server. */
export function addKubeConnectionOptions(command: Command): Command {
  return command
    .option("--kube-context <name>", `the kubeconfig context to run in; required, or set ${CONTEXT_VARIABLE}`)
    .option("--kubeconfig <file>", "the kubeconfig (default: KUBECONFIG, or ~/.kube/config)")
    .option("--kube-retry-timeout <duration>", "how long to retry after a transient error (default: 1m)", (text) =>
      parseTime(text, 1000, 3_600_000, "the timeout must be from 1s to 1h"),
    );
}

/** Adds the options that say where pods run. */
export function addKubeOptions(command: Command): Command {
  return addKubeConnectionOptions(command)
    .option("--kube-image <image>", `the image of this build of faultline; required, or set ${IMAGE_VARIABLE}`)
    .option("--kube-limits <limits>", "limits for containers without their own, such as cpu=2,memory=4Gi", parseLimits)
    .option("--kube-user <id>", "the pods' user and group ID (default: the platform's, or 1000)", (text) => {
      if (/^[1-9]\d*$/.test(text) && Number(text) < 2 ** 31) return Number(text);
      throw new InvalidArgumentError("a user ID is a number from 1 to 2147483647.");
    })
    .option("--kube-pull-secret <file>", "a Docker config.json with the credentials to pull images with")
    .option("--kube-node-selector <label=value>", "use only nodes with this label; repeatable", addNodeLabel)
    .option("--kube-start-timeout <duration>", "how long a pod may stay pending (default: 5m)", (text) =>
      parseTime(text, 1000, 3_600_000, "the timeout must be from 1s to 1h"),
    );
}

/** Adds the options for members that run as pods. */
export function addKubeVolumeOptions(command: Command): Command {
  return command
    .option("--kube-storage-class <name>", "give each member a volume of this class (default: the node's disk)")
    .option("--kube-volume-size <size>", "the size of each such volume (default: 4Gi)", (text) => {
      if (/^[1-9]\d{0,4}Gi$/.test(text)) return Number.parseInt(text, 10);
      throw new InvalidArgumentError("a size is a whole number of GiB, such as 20Gi.");
    });
}

/** The options as the harness takes them. Throws `CommandError` if one is given that has no effect. */
export function kubernetesOptionsOf(options: KubeOptions, isOnKubernetes: boolean): KubernetesOptions {
  const [given] = kubeArguments(options);
  if (given !== undefined && !isOnKubernetes) throw new CommandError(`${given} needs --runtime kubernetes`);
  if (options.kubeVolumeSize !== undefined && options.kubeStorageClass === undefined)
    throw new CommandError("--kube-volume-size needs --kube-storage-class");
  return {
    context: options.kubeContext,
    image: options.kubeImage,
    kubeconfig: options.kubeconfig,
    pullSecret: options.kubePullSecret,
    nodeSelector: options.kubeNodeSelector,
    startTimeoutMs: options.kubeStartTimeout,
    retryTimeoutMs: options.kubeRetryTimeout,
    limits: options.kubeLimits,
    user: options.kubeUser,
    storageClass: options.kubeStorageClass,
    volumeGibibytes: options.kubeVolumeSize,
  };
}

/** The same options again, for a command line that reproduces a run. */
export function kubeArguments(options: KubeOptions): readonly string[] {
  const { kubeStartTimeout, kubeRetryTimeout, kubeLimits, kubeVolumeSize, kubeNodeSelector = {} } = options;
  return [
    ["--kube-context", options.kubeContext],
    ["--kube-image", options.kubeImage],
    ["--kubeconfig", options.kubeconfig],
    ["--kube-pull-secret", options.kubePullSecret],
    ...Object.entries(kubeNodeSelector).map((label) => ["--kube-node-selector", label.join("=")]),
    ["--kube-start-timeout", kubeStartTimeout === undefined ? undefined : `${kubeStartTimeout / 1000}s`],
    ["--kube-retry-timeout", kubeRetryTimeout === undefined ? undefined : `${kubeRetryTimeout / 1000}s`],
    ["--kube-limits", kubeLimits && limitsText(kubeLimits)],
    ["--kube-user", options.kubeUser?.toString()],
    ["--kube-storage-class", options.kubeStorageClass],
    ["--kube-volume-size", kubeVolumeSize === undefined ? undefined : `${kubeVolumeSize}Gi`],
  ].flatMap(([flag, value]) => (value === undefined ? [] : [flag as string, value]));
}

function addNodeLabel(text: string, before: Readonly<Record<string, string>> = {}): Readonly<Record<string, string>> {
  const [, label, value = ""] = NODE_LABEL.exec(text) ?? [];
  if (label === undefined) throw new InvalidArgumentError("write a node label as LABEL=VALUE.");
  return { ...before, [label]: value };
}

function parseLimits(text: string): ContainerLimits {
  const limits = text.split(",").map((part) => {
    const [, resource, amount = ""] = /^(cpu|memory)=(.*)$/.exec(part) ?? [];
    if (resource === undefined) throw new InvalidArgumentError("write limits as cpu=2,memory=4Gi.");
    if (resource === "memory") return { memoryMebibytes: parseMemory(amount) };
    return { cpus: parseCpus(/^\d+m$/.test(amount) ? String(Number.parseInt(amount, 10) / 1000) : amount) };
  });
  return Object.assign({}, ...limits);
}

export function parseCpus(text: string): number {
  const cpus = Number(text);
  if (/^\d+(\.\d{1,3})?$/.test(text) && cpus > 0 && cpus <= CPUS_MAX) return cpus;
  throw new InvalidArgumentError(`expected a number from 0.001 to ${CPUS_MAX}, such as 0.5 or 4.`);
}

/** Returns MiB. */
export function parseMemory(text: string): number {
  const [, number, unit] = /^([1-9]\d{0,5})(Mi|Gi)$/.exec(text) ?? [];
  if (number === undefined) throw new InvalidArgumentError("a size is a whole number of MiB or GiB, such as 4Gi.");
  return Number(number) * (unit === "Gi" ? 1024 : 1);
}
