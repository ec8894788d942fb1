/** Runs the manifests of docker/kubernetes on a real Kubernetes. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { createNamespace, image, kubectl } from "./kubectl.ts";

test("three members form a cluster", async (t) => {
  const namespace = ["--namespace", await createNamespace(t, "statefulset")];
  for (const name of ["services", "statefulset"]) {
    const text = readFileSync(`docker/kubernetes/${name}.yaml`, "utf8");
    await kubectl([...namespace, "apply", "-f", "-"], text.replace(/image: etcd-ts:\S+/, `image: ${image("etcd-ts")}`));
  }
  await kubectl([...namespace, "rollout", "status", "statefulset/etcd", "--timeout=180s"]);
  assert.equal(await kubectl([...namespace, "exec", "etcd-0", "--", "etcdctl-ts", "put", "a", "b"]), "OK\n");
});
