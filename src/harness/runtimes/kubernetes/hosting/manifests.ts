/** The pods and Services of one run, as the API server takes them. */

import { PROXY_NAME } from "../../../cluster/host.ts";
import type { Resources } from "../../../model/plan.ts";
import { AGENT_DIR, VOLUME_DIR } from "../agent/protocol.ts";
import type { PodManifest } from "../pods/admission.ts";
import {
  basePodSpec,
  CONTAINER_SECURITY,
  IMAGE_ROOT,
  IMAGE_USER,
  imageCommand,
  MAIN_CONTAINER,
  POD_ANNOTATIONS,
} from "../pods/spec.ts";
import type { KubernetesSettings } from "../settings.ts";
import { AGENT_PORT, LOAD_POD, type MemberPod, peerName, routedPorts } from "./layout.ts";

const GROUP_LABEL = "faultline/group";
/** What is added to a member's memory limit for the agent in its container. */
const AGENT_MEGABYTES = 64;
const SMALL_REQUESTS = { cpu: "100m", memory: "128Mi" } as const;
const LOAD_REQUESTS = { cpu: "250m", memory: "512Mi" } as const;
const NO_LIMITS: Resources = { cpus: null, memoryMegabytes: null, dataMegabytes: null };

const AGENT = imageCommand(new URL("../agent/agent-main.js", import.meta.url));
/** The same agent where install-main.ts copies it. */
const INSTALLED_AGENT = [
  ...[`${AGENT_DIR}/lib/loader`, "--library-path", `${AGENT_DIR}/lib`, `${AGENT_DIR}/node`],
  (AGENT.at(-1) as string).replace(IMAGE_ROOT, AGENT_DIR),
];
const INSTALLER = imageCommand(new URL("../agent/install-main.js", import.meta.url));
const AGENT_MOUNTS = [
  { name: "agent", mountPath: AGENT_DIR },
  { name: "data", mountPath: VOLUME_DIR },
];

export interface ManifestOptions {
  readonly settings: KubernetesSettings;
  readonly pods: readonly MemberPod[];
  /** The limits of each member. */
  readonly resources: Resources;
  readonly tokenHash: string;
  /** How long a pod waits for its run to begin before it exits. */
  readonly waitSeconds: number;
}

/** The Service through which a member dials its peers. Null if it has none. Each attempt has its own name. */
export function routeService(pod: MemberPod, { pods }: ManifestOptions, attempt: number): object | null {
  const ports = routedPorts(pod, pods);
  if (ports.length === 0) return null;
  const name = `from-${pod.name}${attempt === 1 ? "" : `-try-${attempt}`}`;
  return { metadata: { name }, spec: { selector: { [GROUP_LABEL]: PROXY_NAME }, ports } };
}

/** `route` is the address of the pod's `routeService`. */
export function memberPod(pod: MemberPod, route: string | undefined, options: ManifestOptions): PodManifest {
  const hostAliases = [
    // etcd 3.4 resolves its own peer name when it joins.
    { ip: "127.0.0.1", hostnames: [peerName(pod.name)] },
    ...(route === undefined ? [] : [{ ip: route, hostnames: [...pod.dialPorts.keys()].map(peerName) }]),
  ];
  return podOf(pod, options.settings, { ...agentSpec(pod.images, options, dataVolume(options)), hostAliases });
}

export function proxyPod(options: ManifestOptions): PodManifest {
  const { settings } = options;
  const spec = agentSpec([settings.image], { ...options, resources: NO_LIMITS }, { emptyDir: {} });
  return podOf({ name: PROXY_NAME, group: PROXY_NAME, user: IMAGE_USER }, settings, spec);
}

/** The pod that runs the harness with `command`, and has an empty volume at `workDir`. */
export function loadPod(command: readonly string[], workDir: string, { settings }: ManifestOptions): PodManifest {
  const main = containerOf(MAIN_CONTAINER, settings.image, command, [{ name: "work", mountPath: workDir }]);
  return podOf({ name: LOAD_POD, group: LOAD_POD, user: IMAGE_USER }, settings, {
    containers: [{ ...main, resources: { requests: LOAD_REQUESTS } }],
    volumes: [{ name: "work", emptyDir: {} }],
    // By default, Kubernetes evicts the pod with its results after its node has been out of reach for five minutes.
    tolerations: ["not-ready", "unreachable"].map((condition) => ({
      key: `node.kubernetes.io/${condition}`,
      operator: "Exists",
      effect: "NoExecute",
      tolerationSeconds: 24 * 3600,
    })),
  });
}

function podOf(
  { name, group, user }: Pick<MemberPod, "name" | "group" | "user">,
  settings: KubernetesSettings,
  spec: object,
): PodManifest {
  const apartFrom = (weight: number, labelSelector: object): object => ({
    weight,
    podAffinityTerm: { labelSelector, topologyKey: "kubernetes.io/hostname" },
  });
  // Preferences, so that a run fits on any number of nodes. The report warns if members share one.
  const apart = [apartFrom(100, { matchLabels: { [GROUP_LABEL]: group } }), apartFrom(5, {})];
  return {
    metadata: { name, labels: { [GROUP_LABEL]: group }, annotations: POD_ANNOTATIONS },
    spec: {
      ...basePodSpec(settings, user),
      terminationGracePeriodSeconds: 5,
      affinity: { podAntiAffinity: { preferredDuringSchedulingIgnoredDuringExecution: apart } },
      ...spec,
    },
  };
}

function agentSpec(images: readonly string[], options: ManifestOptions, data: object): object {
  const { settings, resources, tokenHash, waitSeconds } = options;
  const { cpus, memoryMegabytes } = resources;
  const limits = {
    ...(cpus !== null && { cpu: `${Math.ceil(cpus * 1000)}m` }),
    ...(memoryMegabytes !== null && { memory: `${memoryMegabytes + AGENT_MEGABYTES}Mi` }),
  };
  const containers = images.map((image, index) => {
    const agent = image === settings.image ? AGENT : INSTALLED_AGENT;
    const command = [...agent, String(AGENT_PORT + index), tokenHash, String(waitSeconds)];
    // Only one of the containers runs a server at a time.
    const requests = index === 0 ? { ...SMALL_REQUESTS, ...limits } : { cpu: "0", memory: "0" };
    const name = index === 0 ? MAIN_CONTAINER : `other-${index}`;
    return { ...containerOf(name, image, command, AGENT_MOUNTS), resources: { requests, limits } };
  });
  const install = {
    ...containerOf("install", settings.image, INSTALLER, AGENT_MOUNTS),
    resources: { requests: SMALL_REQUESTS },
  };
  return {
    // The pod's first process then reaps the orphans of a killed server.
    shareProcessNamespace: true,
    initContainers: images.every((image) => image === settings.image) ? [] : [install],
    containers,
    volumes: [
      { name: "agent", emptyDir: {} },
      { name: "data", ...data },
    ],
  };
}

function containerOf(name: string, image: string, command: readonly string[], volumeMounts: readonly object[]): object {
  const terminationMessagePolicy = "FallbackToLogsOnError";
  return { name, image, command, volumeMounts, securityContext: CONTAINER_SECURITY, terminationMessagePolicy };
}

/** A claim that is created and deleted with its pod needs no permission of its own. */
function dataVolume({ settings, resources }: ManifestOptions): object {
  const { storageClass: storageClassName, volumeGibibytes } = settings;
  if (resources.dataMegabytes !== null)
    return { emptyDir: { medium: "Memory", sizeLimit: `${resources.dataMegabytes}Mi` } };
  if (storageClassName === undefined) return { emptyDir: {} };
  const size = { requests: { storage: `${volumeGibibytes}Gi` } };
  return {
    ephemeral: { volumeClaimTemplate: { spec: { storageClassName, accessModes: ["ReadWriteOnce"], resources: size } } },
  };
}
