/** What the user says about the Kubernetes cluster to run on. Nothing that selects a cluster has a default. */
import type { KubernetesOptions } from "../../model/kubernetes.ts";
import { PlanError } from "../../plan/error.ts";

export const CONTEXT_VARIABLE = "FAULTLINE_KUBE_CONTEXT";
export const IMAGE_VARIABLE = "FAULTLINE_KUBE_IMAGE";
const START_TIMEOUT_MS = 5 * 60_000;
const RETRY_TIMEOUT_MS = 60_000;
const VOLUME_GIBIBYTES = 4;

/** What it takes to reach the API server. */
export interface ConnectionSettings extends Pick<KubernetesOptions, "kubeconfig"> {
  readonly context: string;
  readonly retryTimeoutMs: number;
}

export interface KubernetesSettings extends Omit<KubernetesOptions, keyof ConnectionSettings>, ConnectionSettings {
  readonly image: string;
  readonly volumeGibibytes: number;
  readonly startTimeoutMs: number;
}

/** Fills in the defaults. Throws `PlanError` unless a context is named. */
export function connectionSettings(options: KubernetesOptions, environment: NodeJS.ProcessEnv): ConnectionSettings {
  const { context = environment[CONTEXT_VARIABLE] ?? "", kubeconfig, retryTimeoutMs = RETRY_TIMEOUT_MS } = options;
  if (context === "")
    throw new PlanError(
      `name the Kubernetes cluster with --kube-context or ${CONTEXT_VARIABLE}; the current context is never used`,
    );
  return { context, kubeconfig, retryTimeoutMs };
}

/** Fills in the defaults. Throws `PlanError` unless a context and an image are named. */
export function kubernetesSettings(options: KubernetesOptions, environment: NodeJS.ProcessEnv): KubernetesSettings {
  const connection = connectionSettings(options, environment);
  const { image = environment[IMAGE_VARIABLE] ?? "" } = options;
  const { volumeGibibytes = VOLUME_GIBIBYTES, startTimeoutMs = START_TIMEOUT_MS } = options;
  if (image === "")
    throw new PlanError(
      `name faultline's image with --kube-image or ${IMAGE_VARIABLE}; docs/guide/kubernetes.md says how to build and push it`,
    );
  return { ...options, ...connection, image, volumeGibibytes, startTimeoutMs };
}
