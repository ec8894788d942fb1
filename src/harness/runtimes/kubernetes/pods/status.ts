/** Explains a pod's status in one line: why it has not started, will never start, or was lost. */
import type { ContainerStatus, Explained, Pod } from "../api/objects.ts";
import { MAIN_CONTAINER } from "./spec.ts";

const PULL_FAILURES = ["ErrImagePull", "ImagePullBackOff", "ErrImageNeverPull", "InvalidImageName"];
const CREATE_FAILURES = ["CreateContainerConfigError", "RunContainerError"];
const PERMANENT_REASONS = ["ErrImageNeverPull", "InvalidImageName"];
/** Causes that the kubelet's retries cannot overcome. Any other is waited for, until the start timeout. */
const PERMANENT_CAUSES = [
  // The image, or something that the container needs, does not exist. "no such host" may be an outage of DNS.
  /not found|(?:manifest|name) unknown|does not exist/i,
  // The registry refuses the node.
  /\b(?:unauthorized|forbidden|denied)\b|authentication required|no basic auth credentials/i,
  // The node does not trust the registry.
  /x509: |HTTP response to HTTPS client/,
  // The container cannot run as it is specified.
  /runAsNonRoot|non-root policy|exec: .*no such file/,
];
/** What containerd, Docker and CRI-O say of an image without the node's platform, and Linux of such a program. */
const OTHER_PLATFORM =
  /no match for platform|no matching manifest|no image found in \w+ (?:list|index)|exec format error/;

/** Whether all containers run, and the pod has an address. */
export function isRunning({ status }: Pod): boolean {
  const running = status?.containerStatuses?.every(({ state }) => state?.running !== undefined) ?? false;
  return running && status?.phase === "Running" && status.podIP !== undefined;
}

/** Whether the pod's main container has ended, after which no command can run in it. */
export function hasEnded({ status }: Pod): boolean {
  const main = status?.containerStatuses?.find(({ name }) => name === MAIN_CONTAINER);
  return main?.state?.terminated !== undefined || status?.phase === "Succeeded" || status?.phase === "Failed";
}

/** Why a container of the pod cannot be created, or null if waiting may still help. */
export function whyCannotStart(pod: Pod): string | null {
  for (const { image, state } of containersOf(pod)) {
    const { reason = "", message = "" } = state?.waiting ?? {};
    if (OTHER_PLATFORM.test(message)) return otherPlatformText(pod, image);
    if (!isPermanent(reason, message)) continue;
    if (PULL_FAILURES.includes(reason))
      return `pod ${pod.metadata.name} cannot pull the image ${image} (${message || reason}); push it to a registry that the nodes can reach, and pass --kube-pull-secret if that is private`;
    if (CREATE_FAILURES.includes(reason)) return `pod ${pod.metadata.name} cannot start: ${message || reason}`;
  }
  return null;
}

/** What keeps a pod pending although it may still start: the scheduler, or a failure that the kubelet retries. */
export function whyPending(pod: Pod): string | null {
  const failures = [...PULL_FAILURES, ...CREATE_FAILURES];
  const retried = containersOf(pod).find(({ state }) => failures.includes(state?.waiting?.reason ?? ""));
  return whyUnscheduled(pod) ?? retried?.state?.waiting?.message ?? null;
}

/** The scheduler's reason for not placing the pod, or null if it has none. */
export function whyUnscheduled({ status }: Pod): string | null {
  const condition = status?.conditions?.find((each) => each.type === "PodScheduled" && each.status === "False");
  // The rest repeats the same for preemption.
  return condition === undefined ? null : (textOf(condition).split(/ (?:no new claims|preemption:)/)[0] as string);
}

/** How the cluster took the pod away, or null if it did not. `pod` is undefined if it no longer exists. */
export function whyDisrupted(name: string, pod: Pod | undefined): string | null {
  if (pod === undefined) return `pod ${name} was deleted`;
  const { status = {}, metadata } = pod;
  const disruption = status.conditions?.find((each) => each.type === "DisruptionTarget" && each.status === "True");
  if (disruption !== undefined) return `pod ${name} was evicted: ${textOf(disruption)}`;
  if (metadata.deletionTimestamp !== undefined) return `pod ${name} was deleted`;
  const isEnded = status.phase === "Failed" || status.phase === "Unknown";
  return isEnded && status.reason !== undefined ? `pod ${name} was stopped by its node: ${textOf(status)}` : null;
}

/** How a container of the pod failed, or null if none did. */
export function whyFailed(pod: Pod): string | null {
  for (const { image, state } of containersOf(pod)) {
    const { exitCode = 0, reason, message = "" } = state?.terminated ?? {};
    if (reason === "OOMKilled") return `pod ${pod.metadata.name} ran out of memory`;
    if (exitCode !== 0 && OTHER_PLATFORM.test(message)) return otherPlatformText(pod, image);
    // Node prints the location before an error's message, and the stack after it.
    const cause = /^\w*Error\b.*$/m.exec(message)?.[0] ?? message.trim().split("\n").at(-1);
    if (exitCode !== 0) return `pod ${pod.metadata.name} exited with code ${exitCode}${cause ? `: ${cause}` : ""}`;
  }
  return null;
}

/** Why a pod that should keep running does not, or null if it does or still may. */
export function whyLost(name: string, pod: Pod | undefined): string | null {
  return whyDisrupted(name, pod) ?? whyCannotStart(pod as Pod) ?? whyFailed(pod as Pod);
}

function isPermanent(reason: string, message: string): boolean {
  // The names of images and URLs may contain any word.
  const cause = message.replace(/"[^"\s]*"|\S*\/\S*/g, "");
  return PERMANENT_REASONS.includes(reason) || PERMANENT_CAUSES.some((pattern) => pattern.test(cause));
}

function otherPlatformText({ metadata, spec }: Pod, image: string): string {
  return `pod ${metadata.name} cannot start: the image ${image} is built for another architecture than the node ${spec.nodeName} has; build it with docker build --platform, or select other nodes with --kube-node-selector kubernetes.io/arch=ARCH`;
}

function containersOf({ status }: Pod): readonly ContainerStatus[] {
  return [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
}

function textOf({ message, reason }: Explained): string {
  return message ?? reason ?? "no reason given";
}
