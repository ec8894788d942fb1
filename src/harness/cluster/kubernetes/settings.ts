/** What the user says about the Kubernetes cluster to run on. Nothing that selects a cluster has a default. */
import { PlanError } from "../../plan/error.ts";

export const CONTEXT_VARIABLE = "FAULTLINE_KUBE_CONTEXT";
export const IMAGE_VARIABLE = "FAULTLINE_KUBE_IMAGE";
const START_TIMEOUT_MS = 5 * 60_000;
const VOLUME_GIBIBYTES = 4;

/** Where and how pods run. Each setting has a command-line option: `context` is `--kube-context`, and so on. */
export interface KubernetesOptions {
  /** The kubeconfig's context. Default: FAULTLINE_KUBE_CONTEXT. The current context is never used. */
  readonly context?: string | undefined;
  /** The image of this build of faultline. Default: FAULTLINE_KUBE_IMAGE. */
  readonly image?: string | undefined;
  /** The kubeconfig file. Default: those in KUBECONFIG, or else ~/.kube/config. */
  readonly kubeconfig?: string | undefined;
  /** A Docker config.json with the credentials that nodes pull images with. Default: none. */
  readonly pullSecret?: string | undefined;
  /** The labels that a node must have to get pods. Default: any node. */
  readonly nodeSelector?: Readonly<Record<string, string>> | undefined;
  /** The storage class of the members' volumes. Default: none, so data is on the node's disk. */
  readonly storageClass?: string | undefined;
  /** The size of each volume of `storageClass`, in GiB. Default: 4. */
  readonly volumeGibibytes?: number | undefined;
  /** How long a pod may take to be scheduled, pull its images and start, in milliseconds. Default: 5 minutes. */
  readonly startTimeoutMs?: number | undefined;
}

export interface KubernetesSettings extends KubernetesOptions {
  readonly context: string;
  readonly image: string;
  readonly volumeGibibytes: number;
  readonly startTimeoutMs: number;
}

/** Fills in the defaults. Throws `PlanError` unless a context and an image are named. */
export function kubernetesSettings(options: KubernetesOptions, environment: NodeJS.ProcessEnv): KubernetesSettings {
  const { context = environment[CONTEXT_VARIABLE] ?? "", image = environment[IMAGE_VARIABLE] ?? "" } = options;
  const { volumeGibibytes = VOLUME_GIBIBYTES, startTimeoutMs = START_TIMEOUT_MS } = options;
  if (context === "")
    throw new PlanError(
      `name the Kubernetes cluster with --kube-context or ${CONTEXT_VARIABLE}; the current context is never used`,
    );
  if (image === "")
    throw new PlanError(
      `name faultline's image with --kube-image or ${IMAGE_VARIABLE}; docs/kubernetes.md says how to build and push it`,
    );
  return { ...options, context, image, volumeGibibytes, startTimeoutMs };
}
