/**
 * Runs the unmodified command lines of kubeadm's etcd manifests on three simulated hosts, with etcd-ts in place of
 * etcd. It then starts kube-apiserver on these members and kills the leader between two batches of writes:
 *
 *   npm run program -- system/kubeadm
 *
 * Needs Linux, root (for network namespaces), and kubeadm, kube-apiserver and kubectl on the PATH, for example from:
 *   micromamba create -y -p kubernetes -c conda-forge kubernetes-server kubernetes-client
 *
 * Exits with 1 if a check fails, and with 3 if a prerequisite is missing.
 */
import assert from "node:assert/strict";
import { type ChildProcess, spawnSync } from "node:child_process";
import { mkdtempSync, openSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { MEMBER_NODE_OPTIONS } from "../../../src/base/node-options.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { eventually } from "../../support/etcd-server.ts";
import { type Host, makeHosts } from "./hosts.ts";
import { Kubeadm, type Manifest } from "./manifests.ts";

const MAIN = fileURLToPath(new URL("../../../src/etcd/main.js", import.meta.url));
const TIMEOUT_MS = 180_000;
const OBJECTS = 200;
const startedMs = nodeClock.monotonicMs();

function report(text: string): void {
  console.log(`${Math.round((nodeClock.monotonicMs() - startedMs) / 1000)} s: ${text}`);
}

function checkPrograms(): void {
  const missing = ["ip", "kubeadm", "kube-apiserver", "kubectl"].filter(
    (program) => spawnSync(program, ["--help"], { stdio: "ignore" }).error !== undefined,
  );
  if (missing.length === 0 && process.getuid?.() === 0) return;
  console.error(
    missing.length > 0 ? `not on the PATH: ${missing.join(", ")}` : "must run as root to create network namespaces",
  );
  process.exit(3);
}

interface Running {
  readonly host: Host;
  readonly manifest: Manifest;
  readonly log: string;
  child: ChildProcess;
}

/** Runs the manifest's command line with only the program replaced, as swapping the image would. */
function startMember({ host, manifest, log }: Omit<Running, "child">): ChildProcess {
  const [program, ...flags] = manifest.command;
  assert.equal(program, "etcd");
  const output = openSync(log, "a");
  return host.start([process.execPath, ...MEMBER_NODE_OPTIONS, MAIN, ...flags], { stdio: ["ignore", output, output] });
}

async function ready({ host, manifest, log }: Running): Promise<void> {
  for (const [kind, url] of manifest.probes)
    await eventually(async () => (await host.statusOf(url)) === 200, `${kind} of ${host.name}, see ${log}`, TIMEOUT_MS);
}

/** Returns a member whose metrics show that it is the leader. */
async function leaderOf(members: readonly Running[]): Promise<Running> {
  for (const member of members) {
    const script = `fetch("http://127.0.0.1:2381/metrics").then((r) => r.text()).then(console.log)`;
    if (/^etcd_server_is_leader 1$/m.test(await member.host.run([process.execPath, "-e", script]))) return member;
  }
  return assert.fail("no member is the leader");
}

function configMaps(first: number): string {
  const items = Array.from({ length: OBJECTS }, (_, i) => ({
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: `c${first + i}`, namespace: "default" },
    data: { number: String(first + i) },
  }));
  return JSON.stringify({ apiVersion: "v1", kind: "List", items });
}

/** Runs the test, keeping data, certificates and logs in `folder`. */
async function run(folder: string): Promise<void> {
  const hosts = makeHosts(3);
  const kubeadm = new Kubeadm(folder);
  report(`kubeadm ${kubeadm.version} generates the manifests for ${hosts.length} members`);
  const members = hosts.map((host): Running => {
    const member = { host, manifest: kubeadm.etcdOn(host, hosts), log: join(folder, `${host.name}.log`) };
    return { ...member, child: startMember(member) };
  });
  report(members[0]?.manifest.command.join(" ") ?? "");
  await Promise.all(members.map(ready));
  report("all probes of all members return 200");

  const [host] = hosts as [Host];
  const { command, conf } = kubeadm.apiServerOn(host, hosts);
  const log = join(folder, "kube-apiserver.log");
  const output = openSync(log, "a");
  host.start(command, { stdio: ["ignore", output, output] });
  const kubectl = (...args: string[]): Promise<string> => host.run(["kubectl", `--kubeconfig=${conf}`, ...args]);
  const isReady = (): Promise<boolean> =>
    kubectl("get", "--raw=/readyz").then(
      (text) => text === "ok",
      () => false,
    );
  await eventually(isReady, `the API server is ready, see ${log}`, TIMEOUT_MS);
  report("kube-apiserver is ready");
  /**
   * Creates a batch of objects. Retries, because a request to a member that was just killed has an unknown outcome, as
   * with etcd.
   */
  const make = async (first: number): Promise<void> => {
    const file = join(folder, `objects-${first}.json`);
    writeFileSync(file, configMaps(first));
    const apply = (): Promise<boolean> =>
      kubectl("apply", "--server-side", `--filename=${file}`).then(
        () => true,
        () => false,
      );
    await eventually(apply, `the API server accepts ${file}`, TIMEOUT_MS);
  };
  await make(0);
  report(`created ${OBJECTS} objects`);

  const leader = await leaderOf(members);
  leader.child.kill("SIGKILL");
  await make(OBJECTS);
  report(`created ${OBJECTS} more after killing the leader, ${leader.host.name}`);
  leader.child = startMember(leader);
  await ready(leader);
  const names = (await kubectl("get", "configmaps", "--output=name"))
    .split("\n")
    .filter((name) => /\/c\d+$/.test(name));
  assert.equal(names.length, 2 * OBJECTS);
  assert.match(await kubectl("get", "--raw=/readyz?verbose"), /\[\+\]etcd ok/);
  report(`all ${names.length} objects exist, and the killed member has rejoined`);
}

checkPrograms();
const folder = mkdtempSync(join(tmpdir(), "faultline-kubeadm-"));
await run(folder).then(
  () => {
    process.once("exit", () => rmSync(folder, { recursive: true, force: true }));
    process.exit(0);
  },
  (error: unknown) => {
    console.error(error, `\nlogs and data are kept in ${folder}`);
    process.exit(1);
  },
);
