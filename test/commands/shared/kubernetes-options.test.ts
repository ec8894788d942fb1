/** Tests the options of the commands that run on Kubernetes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Command } from "commander";
import {
  addKubeOptions,
  addKubeVolumeOptions,
  type KubeOptions,
  kubeArguments,
  kubernetesOptionsOf,
} from "../../../src/commands/shared/kubernetes-options.ts";

function parse(line: string): KubeOptions {
  const command = new Command().exitOverride().configureOutput({ outputError: () => undefined });
  return addKubeVolumeOptions(addKubeOptions(command)).parse(line.split(" "), { from: "user" }).opts();
}

test("the options come back as they were written, for the command that reproduces a run", () => {
  const line =
    "--kube-context c --kube-image i:1 --kubeconfig f --kube-pull-secret s --kube-node-selector a/b=c --kube-node-selector d= --kube-start-timeout 1.5s --kube-retry-timeout 300s --kube-limits cpu=0.5,memory=512Mi --kube-user 5000 --kube-storage-class fast --kube-volume-size 20Gi";
  assert.equal(kubeArguments(parse(line)).join(" "), line);
  assert.deepEqual(parse("--kube-limits cpu=250m").kubeLimits, { cpus: 0.25 });
  assert.deepEqual(kubernetesOptionsOf(parse(line), true).nodeSelector, { "a/b": "c", d: "" });
});

test("an option that is malformed or has no effect is refused", () => {
  assert.throws(() => parse("--kube-node-selector pool"), /LABEL=VALUE/);
  assert.throws(() => parse("--kube-limits disk=1Gi"), /cpu=2,memory=4Gi/);
  assert.throws(() => parse("--kube-user 0"), /from 1 to/);
  assert.throws(() => parse("--kube-volume-size 20GB"), /such as 20Gi/);
  assert.throws(() => kubernetesOptionsOf(parse("--kube-context c"), false), /needs --runtime kubernetes/);
  assert.throws(() => kubernetesOptionsOf(parse("--kube-volume-size 1Gi"), true), /needs --kube-storage-class/);
});
