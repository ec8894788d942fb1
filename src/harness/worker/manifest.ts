/** The Indexed Job of a fan-out: its manifest, and what its status and that of its pods mean for the shards. */
import type { ApiObject, Explained, Pod } from "../runtimes/kubernetes/api/objects.ts";
import type { PodManifest } from "../runtimes/kubernetes/pods/admission.ts";
import {
  basePodSpec,
  CONTAINER_SECURITY,
  IMAGE_ROOT,
  MAIN_CONTAINER,
  POD_ANNOTATIONS,
} from "../runtimes/kubernetes/pods/spec.ts";
import {
  hasEnded,
  isRunning,
  whyCannotStart,
  whyDisrupted,
  whyFailed,
  whyPending,
} from "../runtimes/kubernetes/pods/status.ts";
import type { KubernetesSettings } from "../runtimes/kubernetes/settings.ts";
import type { JobNeeds } from "./fan-out.ts";
import type { PodState } from "./job.ts";
import { WORK_FOLDER } from "./protocol.ts";

export const JOB_NAME = "shard";
/** How often one shard is continued after an eviction. */
const RETRIES_MAX = 3;
/** The time in which an evicted pod stops its run and the coordinator fetches the folder. */
const GRACE_SECONDS = 60;
/** The Job's deadline is the budget plus this, for pods that start late and for the last run. */
const DEADLINE_MARGIN_SECONDS = 2 * 3600;
const MEMORY_REQUEST_MEBIBYTES = 1024;
const INDEX_ANNOTATION = "batch.kubernetes.io/job-completion-index";
const LABELS = { "app.kubernetes.io/name": "faultline", "app.kubernetes.io/component": JOB_NAME };
const NODE_LABEL = "kubernetes.io/hostname";
/** The reason of the disruption that a pod gets when its node no longer exists. */
const NODE_GONE = "DeletionByPodGC";

/**
 * Keeps every other pod off the node, before and after this one is placed. The exceptions are on every node: those of
 * kube-system, and those of DaemonSets, which have this label.
 */
const ALONE_ON_NODE = {
  topologyKey: NODE_LABEL,
  labelSelector: { matchExpressions: [{ key: "pod-template-generation", operator: "DoesNotExist" }] },
  namespaceSelector: {
    matchExpressions: [{ key: "kubernetes.io/metadata.name", operator: "NotIn", values: ["kube-system"] }],
  },
};

/**
 * The first rule that matches decides. FailIndex, unlike FailJob, lets the other shards finish. The last rule covers
 * pods that never started: one that is due a retry keeps its finalizer, which would block the namespace's deletion.
 */
const FAILURE_POLICY = {
  rules: [
    { action: "Count", onPodConditions: [{ type: "DisruptionTarget", status: "True" }] },
    { action: "FailIndex", onExitCodes: { containerName: MAIN_CONTAINER, operator: "NotIn", values: [0] } },
    { action: "FailIndex", onPodConditions: ["True", "False"].map((status) => ({ type: "PodScheduled", status })) },
  ],
};

/** What each pod gets. */
export interface PodSize {
  /** Requested, but not limited: throttling would stall the members like a fault. */
  readonly cpus: number;
  /** Requested and limited. Null requests 1 GiB without a limit. */
  readonly memoryMebibytes: number | null;
}

export interface KubernetesJob extends ApiObject {
  readonly status?: {
    /** Such as "1,3-5", counted from 0. */
    readonly failedIndexes?: string;
    readonly conditions?: readonly (Explained & { readonly type: string; readonly status: string })[];
  };
}

export function shardPod({ isExclusive }: JobNeeds, size: PodSize, settings: KubernetesSettings): PodManifest {
  const memory = `${size.memoryMebibytes ?? MEMORY_REQUEST_MEBIBYTES}Mi`;
  const container = {
    name: MAIN_CONTAINER,
    image: settings.image,
    command: ["node", "--enable-source-maps", `${IMAGE_ROOT}/dist/src/main.js`, "worker", WORK_FOLDER],
    resources: {
      requests: { cpu: `${Math.round(size.cpus * 1000)}m`, memory },
      ...(size.memoryMebibytes !== null && { limits: { memory } }),
    },
    securityContext: CONTAINER_SECURITY,
    terminationMessagePolicy: "FallbackToLogsOnError",
    volumeMounts: [{ name: "work", mountPath: WORK_FOLDER }],
  };
  const spread = {
    maxSkew: 1,
    topologyKey: NODE_LABEL,
    whenUnsatisfiable: "ScheduleAnyway",
    labelSelector: { matchLabels: LABELS },
  };
  const placement = isExclusive
    ? { affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [ALONE_ON_NODE] } } }
    : { topologySpreadConstraints: [spread] };
  return {
    metadata: { labels: LABELS, annotations: POD_ANNOTATIONS },
    spec: {
      ...basePodSpec(settings),
      ...placement,
      terminationGracePeriodSeconds: GRACE_SECONDS,
      // The pod's own first process then reaps orphaned members, which Node as PID 1 would leave as zombies.
      shareProcessNamespace: true,
      containers: [container],
      volumes: [{ name: "work", emptyDir: {} }],
    },
  };
}

export function jobManifest({ shards, budgetMs }: JobNeeds, template: PodManifest): object {
  return {
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: JOB_NAME, labels: LABELS },
    spec: {
      completionMode: "Indexed",
      completions: shards,
      parallelism: shards,
      backoffLimitPerIndex: RETRIES_MAX,
      ...(budgetMs !== null && { activeDeadlineSeconds: Math.ceil(budgetMs / 1000) + DEADLINE_MARGIN_SECONDS }),
      podFailurePolicy: FAILURE_POLICY,
      template,
    },
  };
}

export function podStateOf(pod: Pod): PodState {
  const { metadata, spec, status } = pod;
  const disruption = status?.conditions?.find((each) => each.type === "DisruptionTarget" && each.status === "True");
  const isEvicted = disruption !== undefined && disruption.reason !== NODE_GONE;
  const failure = whyDisrupted(metadata.name, pod) ?? whyCannotStart(pod) ?? whyFailed(pod);
  const started = isRunning(pod) ? "running" : "pending";
  return {
    name: metadata.name,
    shard: Number(metadata.annotations?.[INDEX_ANNOTATION]) + 1,
    node: spec.nodeName ?? null,
    phase: hasEnded(pod) ? "ended" : started,
    isEvicted,
    reason: failure ?? whyPending(pod),
    isFatal: failure !== null && !isEvicted,
  };
}

/** Why the whole Job has failed, such as at its deadline. Null if it has not, or only through its shards. */
export function whyJobFailed(job: KubernetesJob | undefined): string | null {
  if (job === undefined) return "the Job was deleted";
  const failed = job.status?.conditions?.find(({ type, status }) => type === "Failed" && status === "True");
  if (failed === undefined || failed.reason === "FailedIndexes") return null;
  return `the Job failed: ${failed.message ?? failed.reason}`;
}

/** The shards, of `count`, that the Job has given up. */
export function failedShardsOf(job: KubernetesJob | undefined, count: number): readonly number[] {
  const indexes = whyJobFailed(job) === null ? (job?.status?.failedIndexes ?? "") : `0-${count - 1}`;
  return [...indexes.matchAll(/(\d+)(?:-(\d+))?/g)].flatMap(([, first, last = first]) =>
    Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => Number(first) + i + 1),
  );
}
