/**
 * Adapts a pod to what its namespace admits. A ResourceQuota on limits refuses containers without them, and OpenShift
 * refuses user IDs outside the range that it has given the namespace.
 */
import type { ContainerLimits } from "../../../model/kubernetes.ts";

/** What a container gets if a quota demands a limit and the user has named none. */
const QUOTA_LIMITS = { cpus: 1, memoryMebibytes: 2048 } as const;
const UID_RANGE = "openshift.io/sa.scc.uid-range";

export interface PodRules {
  /** For the containers that have no limit of their own. */
  readonly limits: ContainerLimits;
  /** Replaces every pod's user and group IDs. */
  readonly user?: number | undefined;
}

type Quantities = Readonly<Partial<Record<"cpu" | "memory", string>>>;

interface Container {
  readonly resources?: { readonly requests?: Quantities; readonly limits?: Quantities };
}

/** A pod, or the template of one. Quantities of CPU are in "m", and those of memory in "Mi". */
export interface PodManifest {
  readonly metadata: { readonly name?: string; readonly labels?: object; readonly annotations?: object };
  readonly spec: {
    readonly securityContext?: object;
    readonly initContainers?: readonly Container[];
    readonly containers?: readonly Container[];
    readonly [field: string]: unknown;
  };
}

export function conform(pod: PodManifest, { limits, user }: PodRules): PodManifest {
  const { securityContext, initContainers = [], containers = [] } = pod.spec;
  const ids = user !== undefined && { runAsUser: user, runAsGroup: user, fsGroup: user };
  const limit = (container: Container): Container => {
    const { requests = {}, limits: own } = container.resources ?? {};
    // A limit below the request is invalid.
    const atLeast = (amount: number, request = "0"): number =>
      Math.max(Math.ceil(amount), Number.parseInt(request, 10));
    const added = {
      ...(limits.cpus !== undefined && { cpu: `${atLeast(limits.cpus * 1000, requests.cpu)}m` }),
      ...(limits.memoryMebibytes !== undefined && { memory: `${atLeast(limits.memoryMebibytes, requests.memory)}Mi` }),
    };
    return { ...container, resources: { requests, limits: { ...added, ...own } } };
  };
  const limited = { initContainers: initContainers.map(limit), containers: containers.map(limit) };
  return { ...pod, spec: { ...pod.spec, securityContext: { ...securityContext, ...ids }, ...limited } };
}

/** The limits that a quota's refusal demands, as in "must specify limits.cpu for: main", and that `limits` lacks. */
export function demandedLimits(refusal: string, limits: ContainerLimits): ContainerLimits | null {
  const demands = (resource: string): boolean => new RegExp(`must specify .*limits\\.${resource}`).test(refusal);
  const added = {
    ...(limits.cpus === undefined && demands("cpu") && { cpus: QUOTA_LIMITS.cpus }),
    ...(limits.memoryMebibytes === undefined && demands("memory") && { memoryMebibytes: QUOTA_LIMITS.memoryMebibytes }),
  };
  return Object.keys(added).length === 0 ? null : added;
}

/** The limits in the syntax of --kube-limits. */
export function limitsText({ cpus, memoryMebibytes }: ContainerLimits): string {
  return [cpus && `cpu=${cpus}`, memoryMebibytes && `memory=${memoryMebibytes}Mi`].filter(Boolean).join(",");
}

/** The first user ID of the range that the platform has assigned to a namespace, such as "1000680000/10000". */
export function assignedUser(annotations: Readonly<Record<string, string>> = {}): number | undefined {
  return Number.parseInt(annotations[UID_RANGE] ?? "", 10) || undefined;
}
