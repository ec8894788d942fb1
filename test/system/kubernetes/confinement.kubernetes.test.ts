/** What the account of docker/kubernetes-rbac.yaml may and may not do in the test cluster. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { pollUntil } from "../../../src/env/poll.ts";
import { basePodSpec, CONTAINER_SECURITY } from "../../../src/harness/runtimes/kubernetes/pods/spec.ts";
import { kubernetesSettings } from "../../../src/harness/runtimes/kubernetes/settings.ts";
import { createNamespace, image, kubectl } from "./kubectl.ts";

const ACCOUNT = ["--as", "system:serviceaccount:faultline:faultline"];
const MARK = { "app.kubernetes.io/managed-by": "faultline" };
const ENFORCE = "pod-security.kubernetes.io/enforce";
const FOREIGN = /faultline may change only the namespaces of its runs/;
const UNRESTRICTED = /must enforce the restricted Pod Security Standard/;

const newName = (): string => `faultline-${randomBytes(6).toString("hex")}`;
const namespaceOf = (name: string, labels: object): string =>
  JSON.stringify({ apiVersion: "v1", kind: "Namespace", metadata: { name, labels } });
/** A dry run passes authorization and admission like any request, and changes nothing if it is wrongly allowed. */
const attempt = (args: readonly string[], input = ""): Promise<string> =>
  kubectl([...ACCOUNT, ...args, "--dry-run=server"], input);
const until = async (what: string, condition: () => Promise<boolean>): Promise<void> =>
  assert.ok(await pollUntil(condition, { clock: nodeClock, intervalMs: 300, timeoutMs: 60_000 }), what);

test("the shipped account is confined to unprivileged pods in the namespaces of runs", async (t) => {
  const bystander = await createNamespace(t, "bystander");
  const [own, lookalike] = [newName(), newName()];
  t.after(() => kubectl(["delete", "namespace", own, lookalike, "--ignore-not-found", "--wait=false"]));
  const deleteBystander = ["delete", "namespace", bystander];
  const isRefused = (cause: RegExp) => () =>
    attempt(deleteBystander).then(
      () => false,
      (error) => cause.test(error.message),
    );

  await t.test("without the binding, it may do nothing", async () => {
    await kubectl(["delete", "-f", "docker/kubernetes-rbac-binding.yaml", "--ignore-not-found"]);
    await kubectl(["apply", "-f", "docker/kubernetes-rbac.yaml"]);
    await until("RBAC refuses", isRefused(/cannot delete resource "namespaces"/));
  });
  await kubectl(["apply", "-f", "docker/kubernetes-rbac-binding.yaml"]);
  await until("the policy refuses", isRefused(FOREIGN));
  await kubectl([...ACCOUNT, "create", "-f", "-"], namespaceOf(own, { ...MARK, [ENFORCE]: "restricted" }));
  await kubectl(["create", "namespace", lookalike]);
  for (const name of [own, lookalike]) await kubectl(["wait", "--for=create", "serviceaccount/default", "-n", name]);
  const create = (namespace: string, kind: string, fields: object): Promise<string> =>
    attempt(
      ["create", "-n", namespace, "-f", "-"],
      JSON.stringify({ apiVersion: "v1", kind, metadata: { name: "x" }, ...fields }),
    );
  const base = basePodSpec(kubernetesSettings({ context: "c", image: "i" }, {}));
  const pod = (spec: object = {}, securityContext: object = CONTAINER_SECURITY): object => ({
    spec: { ...base, containers: [{ name: "main", image: image("faultline"), securityContext }], ...spec },
  });

  await t.test("it cannot delete or use a foreign namespace, even one with a run's name", async () => {
    await attempt(["delete", "namespace", own]);
    for (const name of [bystander, lookalike]) {
      await assert.rejects(attempt(["delete", "namespace", name]), FOREIGN);
      await assert.rejects(create(name, "Pod", pod()), FOREIGN);
    }
  });
  await t.test("it cannot create a privileged pod", async () => {
    await create(own, "Pod", pod());
    for (const privileged of [
      pod({}, { privileged: true }),
      pod({ hostPID: true }),
      pod({ volumes: [{ name: "host", hostPath: { path: "/tmp" } }] }),
    ])
      await assert.rejects(create(own, "Pod", privileged), /violates PodSecurity "restricted:latest"/);
  });
  await t.test("it cannot lift the Pod Security Standard, or claim a namespace", async () => {
    const relabel = (name: string, labels: object): Promise<string> =>
      kubectl(
        [...ACCOUNT, "apply", "--server-side", "--force-conflicts", "--dry-run=server", "-f", "-"],
        namespaceOf(name, labels),
      );
    await relabel(own, { ...MARK, [ENFORCE]: "restricted", other: "label" });
    await assert.rejects(attempt(["create", "-f", "-"], namespaceOf(newName(), MARK)), UNRESTRICTED);
    await assert.rejects(relabel(own, { [ENFORCE]: "privileged" }), UNRESTRICTED);
    await assert.rejects(relabel(own, { [`${ENFORCE}-version`]: "v1.0" }), UNRESTRICTED);
    await assert.rejects(relabel(lookalike, { ...MARK, [ENFORCE]: "restricted" }), FOREIGN);
  });
  await t.test("it cannot expose a Service, or have a token issued", async () => {
    const service = (spec: object): Promise<string> =>
      create(own, "Service", { spec: { ports: [{ port: 80 }], ...spec } });
    await service({});
    for (const spec of [{ type: "NodePort" }, { externalIPs: ["192.0.2.1"] }])
      await assert.rejects(service(spec), /only Services inside the cluster/);
    const metadata = { name: "x", annotations: { "kubernetes.io/service-account.name": "default" } };
    await assert.rejects(
      create(own, "Secret", { metadata, type: "kubernetes.io/service-account-token" }),
      /only pull secrets/,
    );
    await create(own, "Secret", { type: "kubernetes.io/dockerconfigjson", stringData: { ".dockerconfigjson": "{}" } });
  });
});
