/** The options of the runtime "kubernetes". They belong to a command, not to a plan. */

export interface ContainerLimits {
  readonly cpus?: number | undefined;
  readonly memoryMebibytes?: number | undefined;
}

/** Where and how pods run. Each setting has a command-line option: `context` is `--kube-context`, and so on. */
export interface KubernetesOptions {
  /** The kubeconfig's context. Default: FAULTLINE_KUBE_CONTEXT. The current context is never used. */
  readonly context?: string | undefined;
  /** The image of this build of faultline. Default: FAULTLINE_KUBE_IMAGE. */
  readonly image?: string | undefined;
  /** The kubeconfig file. Default: those in KUBECONFIG, or else ~/.kube/config. */
  readonly kubeconfig?: string | undefined;
  /** A Docker config.json, of which the logins for the run's images are sent to the cluster. Default: none. */
  readonly pullSecret?: string | undefined;
  /** The labels that a node must have to get pods. Default: any node. */
  readonly nodeSelector?: Readonly<Record<string, string>> | undefined;
  /** The storage class of the members' volumes. Default: none, so data is on the node's disk. */
  readonly storageClass?: string | undefined;
  /** The size of each volume of `storageClass`, in GiB. Default: 4. */
  readonly volumeGibibytes?: number | undefined;
  /** How long a pod may take to be scheduled, pull its images and start, in milliseconds. Default: 5 minutes. */
  readonly startTimeoutMs?: number | undefined;
  /** How long a call is retried after a transient error, in milliseconds. Default: 1 minute. */
  readonly retryTimeoutMs?: number | undefined;
  /** The limits of each container that has none of its own. Default: none, unless a quota demands them. */
  readonly limits?: ContainerLimits | undefined;
  /** The user and group ID of every pod. Default: the one that the platform assigns, or else 1000. */
  readonly user?: number | undefined;
}
