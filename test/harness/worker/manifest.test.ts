/** The Job of a fan-out, and how the states of its pods are read. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Job as JobModel } from "kubernetes-models/batch/v1/Job";
import type { Pod } from "../../../src/harness/runtimes/kubernetes/api/objects.ts";
import { kubernetesSettings } from "../../../src/harness/runtimes/kubernetes/settings.ts";
import {
  failedShardsOf,
  jobManifest,
  type KubernetesJob,
  podStateOf,
  shardPod,
} from "../../../src/harness/worker/manifest.ts";

const settings = kubernetesSettings({ context: "c", image: "i" }, {});
const metadata = {
  name: "p",
  uid: "",
  resourceVersion: "",
  annotations: { "batch.kubernetes.io/job-completion-index": "2" },
};

test("the Job is valid, retries only disruptions, and reserves nodes only if asked to", () => {
  for (const isExclusive of [false, true]) {
    const needs = { shards: 3, isExclusive, budgetMs: isExclusive ? 60_000 : null };
    const job = new JobModel(
      jobManifest(needs, shardPod(needs, { cpus: 0.5, memoryMebibytes: isExclusive ? 512 : null }, settings)),
    );
    job.validate();
    const { completions, parallelism, podFailurePolicy, template, activeDeadlineSeconds } = job.spec ?? assert.fail();
    assert.deepEqual([completions, parallelism, activeDeadlineSeconds], [3, 3, isExclusive ? 7260 : undefined]);
    assert.deepEqual(
      podFailurePolicy?.rules.map(({ action, onPodConditions }) => [action, onPodConditions?.[0]?.type]),
      [
        ["Count", "DisruptionTarget"],
        ["FailIndex", undefined],
        ["FailIndex", "PodScheduled"],
      ],
    );
    assert.equal(template.spec?.affinity?.podAntiAffinity !== undefined, isExclusive);
    assert.deepEqual(template.spec?.containers[0]?.resources?.limits, isExclusive ? { memory: "512Mi" } : undefined);
  }
});

test("only an eviction is not fatal, and a pod on a deleted node does not count as evicted", () => {
  const container = (state: object) => ({ containerStatuses: [{ name: "main", image: "i", state }] });
  const disrupted = (reason: string) => ({ conditions: [{ type: "DisruptionTarget", status: "True", reason }] });
  const running = { phase: "Running", podIP: "10.0.0.1", ...container({ running: {} }) } as const;
  const killed = { phase: "Failed", ...container({ terminated: { exitCode: 137, reason: "OOMKilled" } }) } as const;
  const cases: readonly (readonly [Pod["status"] & object, string, deletionTimestamp?: string])[] = [
    [running, "running"],
    [{ phase: "Pending", conditions: [{ type: "PodScheduled", status: "False", message: "no room" }] }, "pending"],
    [{ phase: "Pending", ...container({ waiting: { reason: "ErrImagePull" } }) }, "pending"],
    [{ phase: "Pending", ...container({ waiting: { reason: "InvalidImageName" } }) }, "pending, fatal"],
    [{ ...running, ...disrupted("EvictionByEvictionAPI") }, "running, evicted", "now"],
    [{ ...killed, ...disrupted("TerminationByKubelet") }, "ended, evicted"],
    [{ ...running, phase: "Failed", ...disrupted("DeletionByPodGC") }, "ended, fatal"],
    [running, "running, fatal", "now"],
    [killed, "ended, fatal"],
  ];
  for (const [status, expected, deletionTimestamp] of cases) {
    const pod = { metadata: { ...metadata, ...(deletionTimestamp && { deletionTimestamp }) }, spec: {}, status };
    const { shard, phase, isEvicted, isFatal } = podStateOf(pod);
    assert.deepEqual([shard, `${phase}${isEvicted ? ", evicted" : ""}${isFatal ? ", fatal" : ""}`], [3, expected]);
  }
});

test("a shard has failed if its index has, or if the whole Job has failed or is gone", () => {
  const failed = (reason: string): KubernetesJob => ({
    metadata,
    status: { failedIndexes: "0,2-3", conditions: [{ type: "Failed", status: "True", reason }] },
  });
  assert.deepEqual(failedShardsOf({ metadata }, 5), []);
  assert.deepEqual(failedShardsOf(failed("FailedIndexes"), 5), [1, 3, 4]);
  assert.deepEqual(failedShardsOf(failed("DeadlineExceeded"), 5), [1, 2, 3, 4, 5]);
  assert.deepEqual(failedShardsOf(undefined, 1), [1]);
});
