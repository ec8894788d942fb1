/** Waits for pods to start. */
import { nodeClock } from "../../../../env/node/clock.ts";
import { pollUntil } from "../../../../env/poll.ts";
import type { Pod } from "../api/objects.ts";
import { KubernetesError } from "../error.ts";
import type { RunNamespace } from "../namespace/run-namespace.ts";
import { isRunning, whyLost, whyPending } from "./status.ts";

const POLL_INTERVAL_MS = 300;

/**
 * Resolves with the pods, in the order of `names`, once all of them run. A pending pod is logged and waited for,
 * because an autoscaler may add a node and the kubelet repeats a failed pull. Rejects with `KubernetesError` as soon as
 * one cannot start, or after the start timeout, and otherwise with the signal's reason.
 */
export async function waitUntilRunning(
  namespace: RunNamespace,
  names: readonly string[],
  signal: AbortSignal,
): Promise<readonly Pod[]> {
  const { startTimeoutMs } = namespace.settings;
  const logged = new Set<string>();
  let pending: readonly Pod[] = [];
  const attempt = async (): Promise<readonly Pod[] | null> => {
    const all = await namespace.list<Pod>("pods", signal);
    const pods = names.map((name) => {
      const pod = all.find(({ metadata }) => metadata.name === name);
      const lost = whyLost(name, pod);
      if (lost !== null) throw new KubernetesError(lost);
      return pod as Pod;
    });
    pending = pods.filter((pod) => !isRunning(pod));
    for (const pod of pending) {
      const reason = whyPending(pod);
      // A pod with a volume is unschedulable for a moment, until a controller has created its claim.
      if (reason === null || logged.has(reason) || reason.includes("ephemeral volume controller")) continue;
      logged.add(reason);
      namespace.log(`pod ${pod.metadata.name} is pending: ${reason}`);
    }
    return pending.length === 0 ? pods : null;
  };
  const polling = { clock: nodeClock, intervalMs: POLL_INTERVAL_MS, timeoutMs: startTimeoutMs, signal };
  const running = await pollUntil(attempt, polling);
  signal.throwIfAborted();
  if (running !== null) return running;
  const late = pending.find((pod) => whyPending(pod) !== null) ?? (pending[0] as Pod);
  throw new KubernetesError(await pendingText(namespace, late, signal));
}

/** The line for a pod that has not started within the start timeout. */
async function pendingText(namespace: RunNamespace, pod: Pod, signal?: AbortSignal): Promise<string> {
  const { name } = pod.metadata;
  const reason = whyPending(pod) ?? (await namespace.lastWarning(name, signal)) ?? "its node has not started it";
  return `pod ${name} is still pending after ${namespace.settings.startTimeoutMs / 1000} s (--kube-start-timeout): ${reason}`;
}
