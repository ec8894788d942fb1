/** The options of the commands that can run on Kubernetes. */
import { InvalidArgumentError } from "commander";
import type { ContainerLimits, KubernetesOptions } from "../../harness/model/kubernetes.ts";
import { CONTEXT_VARIABLE, IMAGE_VARIABLE } from "../../harness/runtimes/kubernetes/settings.ts";
import { CommandError } from "./exit.ts";
import { type Declared, firstGiven, option, repeatable, section } from "./option.ts";
import { timeBetween } from "./options.ts";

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

const parseTimeout = timeBetween(1000, 3_600_000, "the timeout must be from 1s to 1h");

export const KUBE_OPTIONS: Declared<KubeOptions> = section("Kubernetes:", {
  kubeContext: option("<name>", `the kubeconfig context to use; required unless ${CONTEXT_VARIABLE} is set`),
  kubeImage: option(
    "<image>",
    `the container image that holds this build of faultline; required unless ${IMAGE_VARIABLE} is set`,
  ),
  kubeconfig: option("<file>", "the kubeconfig file (default: KUBECONFIG, or ~/.kube/config)"),
  kubePullSecret: option(
    "<file>",
    "a Docker config.json, of which the logins for the run's images are sent to the cluster",
  ),
  kubeNodeSelector: repeatable("<label=value>", "use only nodes with this label; repeatable", addNodeLabel),
  kubeStartTimeout: option("<duration>", "how long a pod may stay pending (default: 5m)", parseTimeout),
  kubeRetryTimeout: option(
    "<duration>",
    "how long to retry a Kubernetes request after a transient error (default: 1m)",
    parseTimeout,
  ),
  kubeLimits: option(
    "<limits>",
    "resource limits for containers that have no other limits, such as cpu=2,memory=4Gi",
    parseLimits,
  ),
  kubeUser: option(
    "<id>",
    "the user and group ID that the pods run as (default: the ID that the platform assigns, or 1000)",
    (text) => {
      if (/^[1-9]\d*$/.test(text) && Number(text) < 2 ** 31) return Number(text);
      throw new InvalidArgumentError("a user ID is a number from 1 to 2147483647.");
    },
  ),
  kubeStorageClass: option("<name>", "give each member a volume of this storage class (default: use the node's disk)"),
  kubeVolumeSize: option(
    "<size>",
    "with --kube-storage-class: the size of each member's volume (default: 4Gi)",
    (text) => {
      if (/^[1-9]\d{0,4}Gi$/.test(text)) return Number.parseInt(text, 10);
      throw new InvalidArgumentError("a size is a whole number of GiB, such as 20Gi.");
    },
  ),
});

/** The options as the harness takes them. Throws `CommandError` if one is given that has no effect. */
export function kubernetesOptionsOf(options: KubeOptions, isOnKubernetes: boolean): KubernetesOptions {
  const given = firstGiven(KUBE_OPTIONS, options);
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
