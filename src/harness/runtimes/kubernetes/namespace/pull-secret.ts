/** Makes the Secret with which a run's pods pull their images. */
import { readFileSync } from "node:fs";
import { PlanError } from "../../../plan/error.ts";
import { PULL_SECRET } from "../pods/spec.ts";

/** Only the file's `auths` are sent, because nodes cannot run its credential helpers. Throws `PlanError`. */
export function pullSecretOf(file: string): object {
  let auths: Readonly<Record<string, object | null>>;
  try {
    auths = JSON.parse(readFileSync(file, "utf8"))?.auths ?? {};
  } catch (error) {
    const reason = error instanceof SyntaxError ? "it is not JSON" : (error as Error).message;
    throw new PlanError(`--kube-pull-secret: cannot read ${file}: ${reason}`);
  }
  if (!Object.values(auths).some((entry) => Object.keys(entry ?? {}).length > 0))
    throw new PlanError(`--kube-pull-secret: ${file} has no credentials under "auths"`);
  const stringData = { ".dockerconfigjson": JSON.stringify({ auths }) };
  return { metadata: { name: PULL_SECRET }, type: "kubernetes.io/dockerconfigjson", stringData };
}
