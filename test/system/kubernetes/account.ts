/** A kubeconfig whose user has exactly the permissions of docker/kubernetes-rbac.yaml. */
import { writeFileSync } from "node:fs";
import { CONTEXT, kubectl } from "./kubectl.ts";

export const MINIMAL_CONTEXT = "minimal";
/** A context whose service account has no role. */
export const POWERLESS_CONTEXT = "powerless";

/** Applies the shipped manifests, and writes a kubeconfig with both contexts to `file`. */
export async function writeMinimalKubeconfig(file: string): Promise<void> {
  await kubectl(["apply", "-f", "docker/kubernetes-rbac.yaml"]);
  await kubectl(["apply", "-f", "docker/kubernetes-rbac-binding.yaml"]);
  const path = "jsonpath={.clusters[0].cluster}";
  const cluster: unknown = JSON.parse(await kubectl(["config", "view", "--minify", "--flatten", "-o", path]));
  const userOf = async (name: string, account: string): Promise<object> => {
    const token = await kubectl(["create", "token", account, "--namespace", "faultline", "--duration", "3h"]);
    return { name, user: { token: token.trim() } };
  };
  const config = {
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: CONTEXT, cluster }],
    users: [await userOf(MINIMAL_CONTEXT, "faultline"), await userOf(POWERLESS_CONTEXT, "default")],
    contexts: [MINIMAL_CONTEXT, POWERLESS_CONTEXT].map((name) => ({ name, context: { cluster: CONTEXT, user: name } })),
  };
  writeFileSync(file, JSON.stringify(config), { mode: 0o600 });
}
