/** `faultline run --runtime kubernetes` on a real cluster, with exactly the permissions of the shipped manifest. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { before, type TestContext, test } from "node:test";
import { loadPlanFile } from "../../../src/harness/run/plan-file.ts";
import { namespaceMetadata } from "../../../src/harness/runtimes/kubernetes/namespace/ownership.ts";
import { readEvents, readSamples, readVerdict } from "../../../src/harness/stored/run-files.ts";
import { type CommandResult, Faultline, faultline, SMALL_PLAN } from "../../support/faultline.ts";
import { killOnExit, temporaryFolder } from "../../support/resources.ts";
import { MINIMAL_CONTEXT, POWERLESS_CONTEXT, writeMinimalKubeconfig } from "./account.ts";
import { image, kubectl, serverImage } from "./kubectl.ts";

const root = temporaryFolder();
const kubeconfig = join(root, "kubeconfig");
before(() => writeMinimalKubeconfig(kubeconfig));

const MIX = "mix: { get-linearizable: 2, get-serializable: 1, put: 2 }";
const phase = (name: string, duration: string): string =>
  `{ name: ${name}, open: { ratePerSecond: 30 }, duration: ${duration}, ${MIX} }`;
/** A plan that does not end before its test stops it. */
const ENDLESS = `{ name: endless, members: 2, phases: [${phase("steady", "10m")}] }`;

function file(name: string, text: string): string {
  const path = join(mkdtempSync(join(root, "file-")), name);
  writeFileSync(path, text);
  return path;
}

/** One command. Later flags override the defaults. */
class Run extends Faultline {
  readonly #out: string;

  constructor(plan: string, ...flags: readonly string[]) {
    const out = mkdtempSync(join(root, "reports-"));
    const cluster = ["--kubeconfig", kubeconfig, "--kube-context", MINIMAL_CONTEXT, "--kube-image", image("faultline")];
    const source = plan.includes(":") ? file("plan.yaml", plan) : plan;
    super(["run", source, "--runtime", "kubernetes", "--seed", "1", "--out", out, ...cluster, ...flags]);
    killOnExit(this.process);
    this.#out = out;
  }

  get folders(): readonly string[] {
    return readdirSync(this.#out).map((name) => join(this.#out, name));
  }

  get folder(): string {
    assert.equal(this.folders.length, 1, this.progress);
    return this.folders[0] as string;
  }

  get namespace(): string {
    return /pods in the namespace (\S+)/.exec(this.progress)?.[1] ?? assert.fail(this.progress);
  }

  /** Also asserts that the run's namespace, if it got one, is being deleted. */
  async exitsWith(code: number): Promise<CommandResult> {
    const result = await this.ended;
    assert.equal(result.code, code, `${result.stderr}\n${result.stdout}`);
    if (this.progress.includes("pods in the namespace")) assert.equal(await isActive(this.namespace), false);
    return result;
  }

  /** Asserts that the command ends with exit code 69, this line and no run folder. */
  async failsWith(line: RegExp): Promise<void> {
    const { stderr } = await this.exitsWith(69);
    assert.match(stderr.trimEnd().split("\n").at(-1) ?? "", line);
    assert.deepEqual(this.folders, []);
  }
}

async function isActive(namespace: string): Promise<boolean> {
  return (
    (await kubectl(["get", "namespace", namespace, "--ignore-not-found", "-o=jsonpath={.status.phase}"])) === "Active"
  );
}

/** Asserts that the run passes, which needs evidence for each fault, and that it had this many faults. */
async function assertSurvives(run: Run, faults: number): Promise<void> {
  await run.exitsWith(0);
  const kinds = readEvents(run.folder).map(({ kind }) => kind);
  assert.equal(kinds.filter((kind) => kind === "fault-injected").length, faults);
}

async function markedNamespace(t: TestContext, heartbeatMs: number, name?: string): Promise<string> {
  const owner = { run: "other-1", machine: "another machine", pid: 1, start: "0" };
  const marks = namespaceMetadata(randomBytes(6).toString("hex"), owner, heartbeatMs);
  const metadata = { ...marks, name: name ?? marks.name };
  await kubectl(["create", "-f", "-"], JSON.stringify({ apiVersion: "v1", kind: "Namespace", metadata }));
  t.after(() => kubectl(["delete", "namespace", metadata.name, "--ignore-not-found", "--wait=false"]));
  return metadata.name;
}

test("the quickstart passes on three nodes, and its folder is complete", async () => {
  const run = new Run("quickstart");
  await assertSurvives(run, 1);
  assert.equal(new Set([...run.progress.matchAll(/\bn[123] on (\w+)/g)].map(([, node]) => node)).size, 3);
  const { plan } = await loadPlanFile("quickstart");
  const steady = plan.phases.find(({ name }) => name === "steady") ?? assert.fail("no phase is called steady");
  assert.match(run.progress, new RegExp(`steady \\d+/${steady.durationMs / 1000} s: `));
  assert.match(readSamples(run.folder).environment.target, /3 members, pods \(Kubernetes v1\./);
  for (const name of ["report.html", "plan.yaml", "logs/n3.log", "logs/toxiproxy.log"])
    assert.ok(existsSync(join(run.folder, name)), name);
  assert.equal((await faultline("check", run.folder)).code, 0);
  await kubectl(["wait", "--for=delete", `namespace/${run.namespace}`, "--timeout=5m"]);
});

test("a broken server ends in a violation, with a report that names the local folder", async () => {
  const run = new Run(SMALL_PLAN, "--target", "mutant:read-locally");
  await run.exitsWith(2);
  assert.equal(readVerdict(run.folder).checks.find(({ check }) => check === "linearizable")?.verdict, "invalid");
  assert.ok(readFileSync(join(run.folder, "report.html"), "utf8").includes(run.folder));
});

test("network, process and membership faults take effect, on claimed volumes", async () => {
  const faults = [
    "latency: { between: members, delay: 100ms }",
    "partition: { isolate: follower }",
    "pause: { member: follower }",
    "kill: { member: leader }",
    "rolling-restart: {}",
    "replace-member: { member: follower }",
    "grow: { by: 1 }",
  ];
  const plan = `
name: faults
clients: { deadline: 5s }
phases: [${faults.map((_, i) => phase(`p${i}`, "6s")).join(", ")}]
faults: [${faults.map((fault, i) => `{ ${fault}, phase: p${i}, at: 1s, duration: 3s }`).join(", ")}]`;
  const storageClass = await kubectl(["get", "storageclass", "-o=jsonpath={.items[0].metadata.name}"]);
  const run = new Run(plan, "--kube-storage-class", storageClass, "--kube-volume-size", "1Gi", "--keep");
  await run.waitForStderr(/pods on nodes/);
  const claims = await kubectl(["get", "pvc", "--namespace", run.namespace, "-o=jsonpath={.items[*].status.phase}"]);
  assert.equal(claims, "Bound Bound Bound Bound");
  await assertSurvives(run, faults.length);
  assert.ok(existsSync(join(run.folder, "data", "n1", "member", "snap", "db")));
});

test("disk faults take effect under resource limits, and a plugin is sent along", async () => {
  const plan = `
name: disks
resources: { memoryMegabytes: 400 }
clients: { deadline: 5s }
phases: [${["slow", "lossy", "full", "corrupt"].map((name) => phase(name, "5s")).join(", ")}]
faults:
  - { greet: {}, phase: slow, duration: 500ms }
  - { disk: { is: slow, member: follower }, phase: slow, at: 1s, duration: 3s }
  - { disk: { is: lossy, member: follower }, phase: lossy, duration: 3s }
  - { disk: { is: full, member: follower, megabytes: 32 }, phase: full, at: 1s, duration: 2s }
  - { corrupt: { member: follower, file: wal, damage: bit-flip }, phase: corrupt, at: 2s, duration: 1s }`;
  const plugin = `
import { z } from "faultline";
import { hostname } from "../host.mjs";
const inject = () => ({ members: [], description: "injected from " + hostname(), verify: async () => null });
export default { faults: [{ name: "greet", description: "Nothing.", settings: z.strictObject({}), inject }] };`;
  writeFileSync(join(root, "host.mjs"), 'export { hostname } from "node:os";');
  mkdirSync(join(root, "node_modules"));
  symlinkSync(process.cwd(), join(root, "node_modules", "faultline"));
  const run = new Run(plan, "--plugin", file("plugin.mjs", plugin));
  await assertSurvives(run, 5);
  assert.match(run.progress, /injected from load$/m);
});

test("Go etcd runs in its own image, as a release and as the roles of a target file", async (t) => {
  const binary = execFileSync("which", ["etcd"], { encoding: "utf8" }).trim();
  const version = /Version: (\S+)/.exec(execFileSync(binary, ["--version"], { encoding: "utf8" }))?.[1];
  const etcd = serverImage("go-etcd", binary, `v${version}`);
  process.env["FAULTLINE_ETCD_IMAGE"] = "go-etcd";
  t.after(() => delete process.env["FAULTLINE_ETCD_IMAGE"]);
  const plan = (role: string): string => `
name: images
clients: { deadline: 5s }
phases: [${phase("cut", "7s")}, ${phase("kill", "5s")}]
faults:
  - { partition: { isolate: follower }, ${role} phase: cut, at: 1s, duration: 3s }
  - { kill: { member: follower }, ${role} phase: kill, at: 1s, duration: 1s }
checks: [linearizable, converged]`;
  await assertSurvives(new Run(plan(""), "--target", `etcd@${version}`), 2);

  const target = `
name: proxied
deviations: [cached-serializable-reads, backend-member-ids]
roles:
  - name: store
    count: 3
    image: ${etcd}
    prepare: [etcd, --version]
    command: [etcd, "--name={name}", "--data-dir={data}", "--listen-client-urls=http://{client}", "--advertise-client-urls=http://{client}",
      "--listen-peer-urls=http://{peer}", "--initial-advertise-peer-urls={peerUrl}", "--initial-cluster={peers}"]
    peerDialing: socks5
    ready: leader
  - name: proxy
    count: 1
    image: ${etcd}
    command: [etcd, grpc-proxy, start, "--endpoints={link.store}", "--listen-addr={client}", "--data-dir={data}"]`;
  const run = new Run(plan("role: store,"), "--target", file("proxied.yaml", target));
  await assertSurvives(run, 2);
  assert.match(readFileSync(join(run.folder, "logs", "store-n1.log"), "utf8"), /^etcd Version: /);
});

test("after Ctrl-C the results so far arrive, with exit code 130", async () => {
  const run = new Run(ENDLESS);
  await run.waitForStderr(/phase "steady" begins/);
  await kubectl(["get", "namespace", run.namespace, "--show-labels"]).then((labels) =>
    assert.match(labels, /pod-security\.kubernetes\.io\/enforce=restricted/),
  );
  run.process.kill("SIGINT");
  await run.exitsWith(130);
  assert.equal(readVerdict(run.folder).interrupted, true);
  assert.ok(existsSync(join(run.folder, "report.html")));
});

test("an evicted member ends the run as inconclusive, and is no crash", async () => {
  const run = new Run(ENDLESS);
  await run.waitForStderr(/phase "steady" begins/);
  const eviction = JSON.stringify({ apiVersion: "policy/v1", kind: "Eviction", metadata: { name: "n2" } });
  await kubectl(["create", "--raw", `/api/v1/namespaces/${run.namespace}/pods/n2/eviction`, "-f", "-"], eviction);
  await run.exitsWith(3);
  const { crashed, headline } = readVerdict(run.folder);
  assert.deepEqual(crashed, []);
  assert.match(headline, /pod n2 was evicted or deleted/);
});

test("a killed run's namespace goes at the next start, and live or foreign ones stay", async (t) => {
  const killed = new Run(ENDLESS, "--members", "1");
  await killed.waitForStderr(/pods in the namespace/);
  killed.process.kill("SIGKILL");
  await killed.ended;
  assert.equal(await isActive(killed.namespace), true);
  const silent = await markedNamespace(t, 0);
  const alive = await markedNamespace(t, Date.now());
  const lookalike = await markedNamespace(t, 0, `team-${randomBytes(3).toString("hex")}`);

  const next = new Run(ENDLESS, "--members", "1");
  await next.waitForStderr(/phase "steady" begins/);
  assert.match(
    next.progress,
    new RegExp(`cleaned up: endless-\\d+ was killed: deleted the namespace ${killed.namespace}`),
  );
  const namespaces = [killed.namespace, silent, alive, lookalike];
  assert.deepEqual(await Promise.all(namespaces.map(isActive)), [false, false, true, true]);

  await kubectl(["delete", "pod", "load", "--namespace", next.namespace, "--wait=false"]);
  await next.failsWith(/^pod load was deleted; the run's results are lost with it$/);
});

test("each obstacle in the cluster gets one line", async () => {
  const run = (...flags: readonly string[]): Run => new Run(ENDLESS, "--members", "1", ...flags);
  await run("--kube-context", POWERLESS_CONTEXT).failsWith(
    /^context powerless may not create namespaces, .*rbac\.yaml/,
  );
  // A capital letter makes the name invalid. A valid one would be waited for, since these nodes reach no DNS server.
  await run("--kube-image", "absent.invalid/Faultline:1").failsWith(/^pod \S+ cannot pull the image absent\.invalid/);
  await run("--kube-node-selector", "pool=none", "--kube-start-timeout", "10s").failsWith(
    /^pod n1 is still pending after 10 s .*didn't match Pod's node affinity\/selector\.$/,
  );
  await run("--kube-image", image("etcd-ts")).failsWith(/^the image etcd-ts:\S+ lacks this faultline's programs: /);
});

test("a killed run's results outlast the next run's sweep, and the printed command fetches them", async () => {
  const killed = new Run(`{ name: orphan, members: 1, phases: [${phase("steady", "20s")}] }`);
  await killed.waitForStderr(/phase "steady" begins/);
  const proxy = await kubectl(["get", "pod", "toxiproxy", "-n", killed.namespace, "-o=jsonpath={.status.podIP}"]);
  assert.equal((await fetch(`http://${proxy}:8474/proxies`)).status, 401, "the proxy's API needs the run's token");
  killed.process.kill("SIGKILL");
  await killed.ended;

  const next = new Run(ENDLESS, "--members", "1");
  await next.waitForStderr(/pods in the namespace/);
  next.process.kill("SIGINT");
  await next.exitsWith(130);
  const [, command = ""] = /orphan-1 has left its results in the cluster: faultline (.*)/.exec(next.progress) ?? [];
  assert.equal(await isActive(killed.namespace), true);

  const fetched = await faultline(...command.split(" "), "--out", dirname(killed.folder));
  assert.equal(fetched.code, 0, fetched.stderr);
  assert.equal(readVerdict(killed.folder).outcome.status, "PASS");
  assert.ok(existsSync(join(killed.folder, "report.html")));
  assert.equal(await isActive(killed.namespace), false);
});

test("a run passes as a user that its image does not know, with limits on every container", async () => {
  const flags = ["--members", "1", "--kube-user", "1000680000", "--kube-limits", "cpu=1,memory=1Gi"];
  const run = new Run(`{ name: assigned, phases: [${phase("steady", "5s")}] }`, ...flags);
  await run.waitForStderr(/pods on nodes/);
  const fields = "{range .items[*]}{.spec.securityContext.runAsUser} {.spec.containers[0].resources.limits.cpu};{end}";
  assert.equal(await kubectl(["get", "pods", "-n", run.namespace, `-o=jsonpath=${fields}`]), "1000680000 1;".repeat(3));
  await run.exitsWith(0);
});
