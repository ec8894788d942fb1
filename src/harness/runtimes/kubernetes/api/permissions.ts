/** The permissions that faultline needs, and the check that reports missing ones before anything is created. */
import { KubernetesError } from "../error.ts";
import type { KubernetesApi } from "./api.ts";
import { RBAC_ADVICE } from "./failures.ts";

/** A rule of docker/kubernetes-rbac.yaml. `resource` may name a subresource, as in "pods/log". */
export interface Permission {
  readonly group: string;
  readonly resource: string;
  readonly verbs: readonly string[];
}

/** What `RunNamespace` and the functions in pods/ need. */
export const BASE_PERMISSIONS: readonly Permission[] = [
  { group: "", resource: "namespaces", verbs: ["create", "list", "patch", "delete"] },
  { group: "networking.k8s.io", resource: "networkpolicies", verbs: ["create"] },
  { group: "", resource: "pods", verbs: ["list"] },
  { group: "", resource: "pods/log", verbs: ["get"] },
  // An exec over WebSocket is a GET, which newer API servers also authorize as "create".
  { group: "", resource: "pods/exec", verbs: ["get", "create"] },
  { group: "", resource: "events", verbs: ["list"] },
];

export const PULL_SECRET_PERMISSION: Permission = { group: "", resource: "secrets", verbs: ["create"] };

/** Asks the API server what the user may do in `namespace`. Rejects with a `KubernetesError` that lists what not. */
export async function requirePermissions(
  api: KubernetesApi,
  permissions: readonly Permission[],
  namespace: string,
  signal: AbortSignal,
): Promise<void> {
  const reviews = permissions.flatMap(({ group, resource: path, verbs }) =>
    verbs.map(async (verb) => {
      const [resource, subresource] = path.split("/");
      const resourceAttributes = { group, resource, subresource, verb, ...(path !== "namespaces" && { namespace }) };
      const { status } = await api.call<{ readonly status?: { readonly allowed?: boolean } }>(
        "POST",
        "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews",
        { body: { spec: { resourceAttributes } }, signal },
      );
      return status?.allowed === true ? [] : [`${verb} ${path}`];
    }),
  );
  const missing = (await Promise.all(reviews)).flat();
  if (missing.length > 0)
    throw new KubernetesError(`context ${api.client.context} may not ${missing.join(", ")}; ${RBAC_ADVICE}`);
}
