/** What all of faultline's pods have in common. They meet the "restricted" Pod Security Standard. */
import type { KubernetesSettings } from "../settings.ts";

export const PULL_SECRET = "pull";
/** Where docker/kubernetes/Dockerfile puts the package. */
export const IMAGE_ROOT = "/app";
/** The user ID that our images run as. */
export const IMAGE_USER = 1000;
/** The container that logs, commands and files refer to. */
export const MAIN_CONTAINER = "main";

/** Keeps the cluster's autoscaler from moving a pod, and service meshes from putting their proxy into its links. */
export const POD_ANNOTATIONS: Readonly<Record<string, string>> = {
  "cluster-autoscaler.kubernetes.io/safe-to-evict": "false",
  "karpenter.sh/do-not-disrupt": "true",
  "sidecar.istio.io/inject": "false",
  "linkerd.io/inject": "disabled",
};

export const CONTAINER_SECURITY: object = { allowPrivilegeEscalation: false, capabilities: { drop: ["ALL"] } };

/** The fields of a pod's spec other than its containers and volumes. No pod gets credentials for the API server. */
export function basePodSpec({ pullSecret, nodeSelector = {} }: KubernetesSettings, user: number = IMAGE_USER): object {
  return {
    restartPolicy: "Never",
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    nodeSelector: { "kubernetes.io/os": "linux", ...nodeSelector },
    ...(pullSecret !== undefined && { imagePullSecrets: [{ name: PULL_SECRET }] }),
    securityContext: {
      runAsNonRoot: true,
      runAsUser: user,
      runAsGroup: user,
      fsGroup: user,
      seccompProfile: { type: "RuntimeDefault" },
    },
  };
}

/** The command that runs one of this package's programs in faultline's image. `program` is the local file's URL. */
export function imageCommand(program: URL): readonly string[] {
  const path = program.pathname.slice(program.pathname.lastIndexOf("/src/"));
  return ["node", "--enable-source-maps", `${IMAGE_ROOT}/dist${path}`];
}
