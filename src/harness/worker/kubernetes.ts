/** Gives a fan-out its Job on a Kubernetes cluster, in a namespace of its own. */

import { nodeClock } from "../../env/node/clock.ts";
import { plural } from "../model/format.ts";
import { unlessInterrupted } from "../run/hooks.ts";
import type { SeriesContext } from "../run/series/series.ts";
import type { Pod } from "../runtimes/kubernetes/api/objects.ts";
import type { Permission } from "../runtimes/kubernetes/api/permissions.ts";
import { PodAdmitter } from "../runtimes/kubernetes/namespace/pod-admitter.ts";
import { RunNamespace } from "../runtimes/kubernetes/namespace/run-namespace.ts";
import { fetchFolder, sendFiles } from "../runtimes/kubernetes/pods/files.ts";
import { followLog } from "../runtimes/kubernetes/pods/log.ts";
import { requireSameBuild } from "../runtimes/kubernetes/pods/same-build.ts";
import type { KubernetesSettings } from "../runtimes/kubernetes/settings.ts";
import type { FanOutRuntime } from "./fan-out.ts";
import type { JobState, ShardJob } from "./job.ts";
import {
  failedShardsOf,
  JOB_NAME,
  jobManifest,
  type KubernetesJob,
  type PodSize,
  podStateOf,
  shardPod,
  whyJobFailed,
} from "./manifest.ts";
import { INBOX, WORK_FOLDER } from "./protocol.ts";

const JOB_PERMISSIONS: readonly Permission[] = [
  { group: "batch", resource: "jobs", verbs: ["create", "list", "delete"] },
];

const DELETE_TIMEOUT_MS = 10_000;

interface KubernetesFanOut {
  /** The command, for messages. */
  readonly name: string;
  readonly parallel: number;
  readonly size: PodSize;
  readonly settings: KubernetesSettings;
}

/** Contacts the cluster only once a Job is asked for. */
export function kubernetesRuntime(
  { name, parallel, size, settings }: KubernetesFanOut,
  { environment, progress, interruption }: SeriesContext,
): FanOutRuntime {
  const { signal } = interruption;
  const log = (text: string): void => progress.log(text);
  const starting = <Result>(step: Promise<Result>): Promise<Result> =>
    unlessInterrupted(step, interruption, "the first pod was ready");
  return {
    parallel,
    clock: nodeClock,
    startTimeoutMs: settings.startTimeoutMs,
    async withJob(needs, body) {
      const namespace = await starting(
        RunNamespace.open({ settings, run: name, permissions: JOB_PERMISSIONS, environment, log, signal }),
      );
      try {
        const template = await starting(new PodAdmitter(namespace).adapt(shardPod(needs, size, settings), signal));
        await starting(namespace.create("jobs", jobManifest(needs, template), signal));
        const placement = needs.isExclusive ? ", each on a node of its own (--shared-nodes waives that)" : "";
        log(`${plural(needs.shards, "pod")} in the namespace ${namespace.name}${placement}`);
        return await body(jobIn(namespace, needs.shards));
      } finally {
        await deleteJob(namespace);
        await namespace.close();
      }
    },
  };
}

/**
 * A namespace deletes its pods before its Job. An evicted pod that awaits its replacement would then keep its finalizer
 * for ever, because the Job can create no pod in a terminating namespace. Never rejects.
 */
async function deleteJob(namespace: RunNamespace): Promise<void> {
  const call = { body: { propagationPolicy: "Background" }, signal: AbortSignal.timeout(DELETE_TIMEOUT_MS) };
  // If the API server is away, the deletion of the namespace reports that.
  await namespace.api.call("DELETE", `${namespace.path("jobs")}/${JOB_NAME}`, call).catch(() => undefined);
}

/** Writes a message's file into the inbox of the worker in `pod`. Rejects as `sendFiles` does. */
export function deliver(
  namespace: RunNamespace,
  pod: string,
  file: string,
  text: string,
  signal: AbortSignal,
): Promise<void> {
  return sendFiles(namespace, pod, `${WORK_FOLDER}/${INBOX}`, new Map([[file, text]]), signal);
}

function jobIn(namespace: RunNamespace, shards: number): ShardJob {
  return {
    read: () => readState(namespace, shards),
    followLog: (pod, onLine, signal) => followLog(namespace, pod, onLine, signal),
    checkImage: (pod, signal) => requireSameBuild(namespace, pod, signal),
    deliver: (pod, file, text, signal) => deliver(namespace, pod, file, text, signal),
    download: (pod, from, to) => fetchFolder(namespace, pod, from, to),
  };
}

async function readState(namespace: RunNamespace, shards: number): Promise<JobState> {
  // The Job is read first, so that the pods that explain a failed shard are at least as recent.
  const [job] = await namespace.list<KubernetesJob>("jobs");
  const pods = (await namespace.list<Pod>("pods")).map(podStateOf);
  const lacksPods = new Set(pods.map(({ shard }) => shard)).size < shards;
  return {
    pods,
    failedShards: failedShardsOf(job, shards),
    failure: whyJobFailed(job),
    warning: lacksPods ? await namespace.lastWarning(JOB_NAME) : null,
  };
}
