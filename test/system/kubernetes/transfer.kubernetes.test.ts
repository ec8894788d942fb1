/** Files and log lines between this process and a real pod, with the shipped permissions. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { PodAdmitter } from "../../../src/harness/runtimes/kubernetes/namespace/pod-admitter.ts";
import { RunNamespace } from "../../../src/harness/runtimes/kubernetes/namespace/run-namespace.ts";
import { fetchFolder, sendFiles } from "../../../src/harness/runtimes/kubernetes/pods/files.ts";
import { followLog } from "../../../src/harness/runtimes/kubernetes/pods/log.ts";
import { requireSameBuild } from "../../../src/harness/runtimes/kubernetes/pods/same-build.ts";
import { basePodSpec, CONTAINER_SECURITY, MAIN_CONTAINER } from "../../../src/harness/runtimes/kubernetes/pods/spec.ts";
import { waitUntilRunning } from "../../../src/harness/runtimes/kubernetes/pods/wait.ts";
import { kubernetesSettings } from "../../../src/harness/runtimes/kubernetes/settings.ts";
import { temporaryDirectory } from "../../harness/cluster/support.ts";
import { MINIMAL_CONTEXT, writeMinimalKubeconfig } from "./account.ts";
import { image, kubectl } from "./kubectl.ts";

test("20 MB reach a pod and come back, a fetch past its limit leaves nothing, the log ends with the pod, and a quota is met or named", async (t) => {
  const folder = temporaryDirectory(t);
  const kubeconfig = join(folder, "kubeconfig");
  await writeMinimalKubeconfig(kubeconfig);
  const settings = kubernetesSettings({ context: MINIMAL_CONTEXT, image: image("faultline"), kubeconfig }, {});
  const { signal } = t;
  const options = { settings, run: "transfer", permissions: [], environment: {}, log: () => undefined, signal };
  const namespace = await RunNamespace.open(options);
  t.after(() => namespace.close());
  const script = "echo first; until [ -e /tmp/in/end ]; do sleep 1; done; sleep 2; echo last";
  const containers = [
    { name: MAIN_CONTAINER, image: settings.image, command: ["sh", "-c", script], securityContext: CONTAINER_SECURITY },
  ];
  await namespace.create("pods", { metadata: { name: "p" }, spec: { ...basePodSpec(settings), containers } });
  await waitUntilRunning(namespace, ["p"], signal);
  await requireSameBuild(namespace, "p");
  const lines: string[] = [];
  const followed = followLog(namespace, "p", (line) => lines.push(line));

  const content = Buffer.alloc(20e6, "0123456789\n");
  await sendFiles(namespace, "p", "/tmp/in", new Map([["a/b", content]]));
  await sendFiles(namespace, "p", "/tmp/in", new Map([["a/b", "a repeated exec changes nothing"]]));
  await assert.rejects(fetchFolder(namespace, "p", "/tmp/absent", join(folder, "all")), /failed: ENOENT.*absent'$/);
  await fetchFolder(namespace, "p", "/tmp/in", join(folder, "all"));
  assert.ok(readFileSync(join(folder, "all", "a", "b")).equals(content));
  const limited = fetchFolder(namespace, "p", "/tmp/in", join(folder, "none"), { bytesMax: 2 ** 20 });
  await assert.rejects(limited, /exceed the limit of 1 MiB at a\/b$/);
  assert.deepEqual(readdirSync(join(folder, "none")), []);

  await sendFiles(namespace, "p", "/tmp/in", new Map([["end", ""]]));
  await followed;
  assert.deepEqual(lines, ["first", "last"]);

  await assert.rejects(sendFiles(namespace, "p", "/tmp/in", new Map()), /^KubernetesError: pod p has ended$/);

  const setQuota = async (name: string, hard: string): Promise<void> => {
    await kubectl(["create", "quota", name, "--hard", hard, "--namespace", namespace.name]);
    // The API server enforces a quota only after its controller has written the status.
    await kubectl(["wait", `quota/${name}`, "--for=jsonpath={.status.used}", "--namespace", namespace.name]);
  };
  await setQuota("limits", "limits.cpu=4,limits.memory=8Gi");
  const pod = { metadata: { name: "limited" }, spec: { ...basePodSpec(settings), containers: containers as object[] } };
  const template = await new PodAdmitter(namespace).adapt(pod, signal);
  assert.deepEqual(template.spec.containers?.[0]?.resources?.limits, { cpu: "1000m", memory: "2048Mi" });
  await new PodAdmitter(namespace).create(pod, signal);

  await setQuota("none", "pods=0");
  const another = namespace.create("pods", { ...template, metadata: { name: "q" } });
  await assert.rejects(another, /^KubernetesError: a resource quota is in the way: .*exceeded quota: none/);
});
