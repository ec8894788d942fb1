/** Tests what a plan turns into on Kubernetes, and what is refused before the cluster is contacted. */
import assert from "node:assert/strict";
import * as crypto from "node:crypto";
import * as fs from "node:fs";
import { dirname, join, normalize } from "node:path";
import { test } from "node:test";
import { parseAllDocuments } from "yaml";
import { routesOf } from "../../../../src/harness/cluster/roles/layout.ts";
import { loadPlanText } from "../../../../src/harness/run/plan-file.ts";
import { runPlan } from "../../../../src/harness/run-plan.ts";
import {
  BASE_PERMISSIONS,
  PULL_SECRET_PERMISSION,
} from "../../../../src/harness/runtimes/kubernetes/api/permissions.ts";
import { layoutOf, routedPorts } from "../../../../src/harness/runtimes/kubernetes/hosting/layout.ts";
import { memberPod } from "../../../../src/harness/runtimes/kubernetes/hosting/manifests.ts";
import { buildOf } from "../../../../src/harness/runtimes/kubernetes/pods/same-build.ts";
import { kubernetesSettings } from "../../../../src/harness/runtimes/kubernetes/settings.ts";
import { RUN_PERMISSIONS } from "../../../../src/harness/worker/remote-run/remote-run.ts";
import { temporaryDirectory } from "../../cluster/support.ts";

const server = (image: string) => ({ image, command: ["etcd"] });

test("each Service port leads to the proxy of that one directed link", async () => {
  const { pods } = await layoutOf({ target: server("a"), others: [], roles: [] }, 3, 1);
  const proxies = new Map(routesOf(pods).map((route) => [route.listenPort, route]));
  assert.equal(proxies.size, 4 + 4 * 3);
  for (const from of pods) {
    const reached = routedPorts(from, pods).map(({ port, targetPort }) => {
      const { name, upstream } = proxies.get(targetPort) ?? assert.fail();
      assert.equal(upstream, `127.0.0.1:${port}`);
      return name;
    });
    const peers = pods.filter((pod) => pod !== from);
    assert.deepEqual(
      reached,
      peers.map(({ name }) => `peer-${from.name}-${name}`),
    );
  }
});

test("a member that will be upgraded has a container for each image, and no credentials", async () => {
  const others = [["new", server("etcd:2")] as const, ["same", server("own")] as const];
  const { pods } = await layoutOf({ target: server("own"), others, roles: [] }, 2, 0);
  const settings = kubernetesSettings({ context: "c", image: "own" }, {});
  const resources = { cpus: 0.5, memoryMegabytes: 100, dataMegabytes: null };
  const options = { settings, pods, resources, tokenHash: "h", waitSeconds: 1 };
  const { spec } = JSON.parse(JSON.stringify(memberPod(pods[0] ?? assert.fail(), "10.0.0.1", options)));
  const [first, second] = spec.containers;
  assert.equal(spec.containers.length, 2);
  assert.deepEqual([first.image, first.command[0], first.command.at(-3)], ["own", "node", "7700"]);
  assert.deepEqual(
    [second.image, second.command[0], second.command.at(-3)],
    ["etcd:2", "/faultline/lib/loader", "7701"],
  );
  assert.deepEqual(second.resources.limits, { cpu: "500m", memory: "164Mi" });
  assert.equal(spec.initContainers[0].image, "own");
  assert.deepEqual(spec.hostAliases[1], { ip: "10.0.0.1", hostnames: ["n2.peer.test"] });
  assert.equal(spec.automountServiceAccountToken, false);
});

test("what pods cannot do is refused before a kubeconfig is even looked for", async (t) => {
  const folder = temporaryDirectory(t);
  const never = new Promise<never>(() => undefined);
  const run = async (settings: string): Promise<unknown> => {
    const phases = "phases: [{ name: p, open: { ratePerSecond: 1 }, duration: 5s, mix: { get-linearizable: 1 } }]";
    return await runPlan({
      ...(await loadPlanText(`name: p\nruntime: kubernetes\n${phases}\n${settings}`, "plan", folder, {})),
      kubernetes: { context: "c", image: "i", kubeconfig: join(folder, "absent") },
      command: () => "",
      reportsDir: folder,
      keep: false,
      environment: {},
      progress: { log: () => undefined, status: () => undefined, end: () => undefined },
      interruption: { signal: t.signal, by: null, again: never },
    });
  };
  const fault = (text: string): string => `faults: [{ ${text}, phase: p, at: 1s, duration: 1s }]`;
  const etcd = "target: etcd@3.7.5\n";
  await assert.rejects(run(etcd + fault("power-loss: { member: n1 }")), /a pod's volume cannot lose power/);
  await assert.rejects(run(etcd + fault("disk: { is: slow, member: n1 }")), /in pods only etcd-ts supports it/);
  await assert.rejects(run("peerTls: true"), /peerTls: run this plan with --runtime process/);
  await assert.rejects(run("proxy: toxiproxy"), /only the embedded proxy/);
  await assert.rejects(run("target: ts=elsewhere"), /is a program on this machine, and pods need an image/);
  await assert.rejects(run("target: kine"), /role kine has no `image`: .* --runtime kubernetes$/);
  await assert.rejects(run(etcd + fault("kill: { member: n1 }")), /there is no kubeconfig at .*absent/);
  assert.deepEqual(fs.readdirSync(folder), []);
});

test("two builds of one version differ by their code, and not by source maps or the attribute files of macOS", (t) => {
  const root = temporaryDirectory(t);
  fs.mkdirSync(join(root, "dist", "src"), { recursive: true });
  fs.writeFileSync(join(root, "package.json"), '{ "version": "1.2.3" }');
  const after = (name: string, text: string): string => {
    fs.writeFileSync(join(root, "dist", "src", name), text);
    return buildOf(fs, crypto, root);
  };
  const first = after("a.js", "1");
  assert.match(first, /^1\.2\.3 \(build [0-9a-f]{12}\)$/);
  assert.equal(after("a.js.map", "1"), first);
  assert.equal(after("._a.js", "1"), first);
  assert.notEqual(after("a.js", "2"), first);
});

test("the shipped role grants every permission that a run checks for", () => {
  const documents = parseAllDocuments(fs.readFileSync("docker/kubernetes-rbac.yaml", "utf8"));
  const { rules } = documents.map((each) => each.toJS()).find(({ kind }) => kind === "ClusterRole");
  const granted = (rules as Record<"apiGroups" | "resources" | "verbs", string[]>[]).flatMap(
    ({ apiGroups, resources, verbs }) => verbs.map((verb) => `${apiGroups} ${resources} ${verb}`),
  );
  for (const { group, resource, verbs } of [...BASE_PERMISSIONS, ...RUN_PERMISSIONS, PULL_SECRET_PERMISSION])
    for (const verb of verbs) assert.ok(granted.includes(`${group} ${resource} ${verb}`), `${verb} ${resource}`);
});

test("the manifest with the admission policy binds no role, so applying a part of it grants nothing", () => {
  const kindsIn = (file: string): readonly string[] =>
    parseAllDocuments(fs.readFileSync(`docker/${file}.yaml`, "utf8")).map((each) => each.toJS().kind);
  const bindings = kindsIn("kubernetes-rbac").filter((kind) => kind.endsWith("Binding"));
  assert.deepEqual(bindings, ["ValidatingAdmissionPolicyBinding"]);
  assert.deepEqual(kindsIn("kubernetes-rbac-binding"), ["ClusterRoleBinding"]);
});

test("the agent imports only what is copied into other images", () => {
  const files = new Set(["dist/src/harness/runtimes/kubernetes/agent/agent-main.js"]);
  for (const file of files) {
    assert.match(file, /^dist\/src\/(base|env|harness)\//);
    for (const [, name = ""] of fs.readFileSync(file, "utf8").matchAll(/^import .*"(.+)";$/gm))
      if (name.startsWith(".")) files.add(normalize(join(dirname(file), name)));
      else assert.match(name, /^node:/, file);
  }
  assert.ok(files.size > 10);
});
