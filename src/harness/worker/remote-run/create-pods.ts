/** Creates the pods and Services of a run, and waits until all of them run. */
import { PROXY_NAME } from "../../cluster/host.ts";
import type { Pod } from "../../runtimes/kubernetes/api/objects.ts";
import { KubernetesError } from "../../runtimes/kubernetes/error.ts";
import { LOAD_POD, type MemberPod, type Placement } from "../../runtimes/kubernetes/hosting/layout.ts";
import {
  loadPod,
  type ManifestOptions,
  memberPod,
  proxyPod,
  routeService,
} from "../../runtimes/kubernetes/hosting/manifests.ts";
import { PodAdmitter } from "../../runtimes/kubernetes/namespace/pod-admitter.ts";
import type { RunNamespace } from "../../runtimes/kubernetes/namespace/run-namespace.ts";
import { IMAGE_ADVICE, requireSameBuild } from "../../runtimes/kubernetes/pods/same-build.ts";
import { imageCommand, MAIN_CONTAINER } from "../../runtimes/kubernetes/pods/spec.ts";
import { waitUntilRunning } from "../../runtimes/kubernetes/pods/wait.ts";
import { WORK_FOLDER } from "../protocol.ts";

const LOAD_PROGRAM = imageCommand(new URL("./load-pod-main.js", import.meta.url));
const ROUTE_ATTEMPTS_MAX = 5;

interface Service {
  readonly spec: { readonly clusterIP: string };
}

/** Resolves with every pod's placement, by its name. Rejects with `KubernetesError`, or with the signal's reason. */
export async function createPods(
  namespace: RunNamespace,
  options: ManifestOptions,
  signal: AbortSignal,
): Promise<Readonly<Record<string, Placement>>> {
  const routes = new Map<string, string>();
  const admitter = new PodAdmitter(namespace);
  // The members come first, so that the scheduler has the most room to spread them.
  for (const pod of options.pods) {
    const route = await createRoute(namespace, pod, options, signal);
    if (route !== undefined) routes.set(pod.name, route);
    await admitter.create(memberPod(pod, route, options), signal);
  }
  await admitter.create(proxyPod(options), signal);
  await admitter.create(
    loadPod([...LOAD_PROGRAM, WORK_FOLDER, String(options.waitSeconds)], WORK_FOLDER, options),
    signal,
  );
  const names = [...options.pods.map(({ name }) => name), PROXY_NAME, LOAD_POD];
  // A pod whose program is missing may be seen running for a moment, so either step can find that out.
  const explain = (error: Error): never => {
    if (!/Cannot find module|"node": executable file not found/.test(error.message)) throw error;
    throw new KubernetesError(`the image ${options.settings.image} lacks this faultline's programs: ${IMAGE_ADVICE}`);
  };
  const pods = await waitUntilRunning(namespace, names, signal).catch(explain);
  // Nodes may have cached different builds under one tag, so each distinct image is checked in one of its pods.
  const foreign = options.pods.filter(({ images }) => images[0] !== options.settings.image).map(({ name }) => name);
  const own = pods.filter(({ metadata }) => !foreign.includes(metadata.name));
  const byImage = new Map(own.map((pod) => [imageIdOf(pod), pod.metadata.name]));
  for (const name of byImage.values()) await requireSameBuild(namespace, name, signal).catch(explain);
  return Object.fromEntries(
    pods.map(({ metadata: { name }, spec, status }) => [
      name,
      { address: status?.podIP as string, node: spec.nodeName as string, route: routes.get(name) },
    ]),
  );
}

/**
 * Resolves with the address of the pod's Service, if it needs one. Only the response to a create tells the address,
 * because the shipped role cannot read Services. If that response is lost, an equal Service with another name does too.
 */
async function createRoute(
  namespace: RunNamespace,
  pod: MemberPod,
  options: ManifestOptions,
  signal: AbortSignal,
): Promise<string | undefined> {
  for (let attempt = 1; attempt <= ROUTE_ATTEMPTS_MAX; attempt++) {
    const service = routeService(pod, options, attempt);
    if (service === null) return undefined;
    const created = await namespace.create<Service>("services", service, signal);
    if (created !== null) return created.spec.clusterIP;
  }
  throw new KubernetesError(
    `the responses to ${ROUTE_ATTEMPTS_MAX} attempts to create a Service for pod ${pod.name} were lost`,
  );
}

function imageIdOf({ status }: Pod): string | undefined {
  return status?.containerStatuses?.find(({ name }) => name === MAIN_CONTAINER)?.imageID;
}
