/** Tests the options of the commands that run on Kubernetes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  KUBE_OPTIONS,
  type KubeOptions,
  kubernetesOptionsOf,
} from "../../../src/commands/shared/kubernetes-options.ts";
import { parsed } from "./parsed.ts";

async function parse(line: string): Promise<KubeOptions> {
  return (await parsed(KUBE_OPTIONS, line.split(" "))).values;
}

test("the options come back as they were written, for the command that reproduces a run", async () => {
  const line =
    "--kube-context c --kube-image i:1 --kubeconfig f --kube-pull-secret s --kube-node-selector a/b=c --kube-node-selector d= --kube-start-timeout 1.5s --kube-retry-timeout 300s --kube-limits cpu=0.5,memory=512Mi --kube-user 5000 --kube-storage-class fast --kube-volume-size 20Gi";
  assert.equal((await parsed(KUBE_OPTIONS, line.split(" "))).line.words(KUBE_OPTIONS).join(" "), line);
  assert.deepEqual((await parse("--kube-limits cpu=250m")).kubeLimits, { cpus: 0.25 });
  assert.deepEqual(kubernetesOptionsOf(await parse(line), true).nodeSelector, { "a/b": "c", d: "" });
});

test("an option that is malformed or has no effect is refused", async () => {
  await assert.rejects(async () => parse("--kube-node-selector pool"), /LABEL=VALUE/);
  await assert.rejects(async () => parse("--kube-limits disk=1Gi"), /cpu=2,memory=4Gi/);
  await assert.rejects(async () => parse("--kube-user 0"), /from 1 to/);
  await assert.rejects(async () => parse("--kube-volume-size 20GB"), /such as 20Gi/);
  await assert.rejects(
    async () => kubernetesOptionsOf(await parse("--kube-context c"), false),
    /needs --runtime kubernetes/,
  );
  await assert.rejects(
    async () => kubernetesOptionsOf(await parse("--kube-volume-size 1Gi"), true),
    /needs --kube-storage-class/,
  );
});
