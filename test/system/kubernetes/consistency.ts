/** Checks what schemas cannot: that the manifests are consistent with each other, with etcd-ts and with faultline. */

import { readFileSync } from "node:fs";
import { isDeepStrictEqual } from "node:util";
import { Command } from "commander";
import { RUN } from "../../../src/commands/run/run.ts";
import { parseConfig } from "../../../src/etcd/config/config.ts";
import { peerUrlsOf } from "../../../src/etcd/config/statefulset.ts";
import type { Plan } from "../../../src/harness/model/plan.ts";
import { isExternal } from "../../../src/harness/model/plan.ts";
import { parsePlan } from "../../../src/harness/plan/plan.ts";
import { parseTarget } from "../../../src/harness/plan/target.ts";
import { BUILT_IN } from "../../../src/harness/registry.ts";
import { type AccessOptions, accessOf } from "../../../src/harness/run/launch/access.ts";
import { at, type Fields, type Json, type Manifest } from "./manifests.ts";

const POD = "/spec/template/spec";
const CONTAINER = `${POD}/containers/0`;
const PROBES = ["startupProbe", "livenessProbe", "readinessProbe"] as const;

type Report = (text: string) => void;

/** Returns one message per inconsistency. */
export function consistencyProblems(manifests: readonly Manifest[]): string[] {
  const problems: string[] = [];
  const report: Report = (text) => problems.push(text);
  const one = (kind: string): Manifest => {
    const found = manifests.filter((manifest) => manifest.kind === kind);
    if (found.length !== 1) report(`expected one ${kind}, found ${found.length}`);
    return found[0] ?? ({ apiVersion: "", kind, metadata: {} } as Manifest);
  };
  const members = one("StatefulSet");
  const services = manifests.filter(({ kind }) => kind === "Service");
  const job = one("Job");
  checkMembers(members, services, report);
  for (const service of services) checkService(service, members, report);
  checkSelector(
    members,
    "the PodDisruptionBudget",
    at(one("PodDisruptionBudget"), "/spec/selector/matchLabels"),
    report,
  );
  if ((at(one("PodDisruptionBudget"), "/spec/maxUnavailable") ?? 0) !== 1)
    report("a drain must evict one member at a time");
  checkAccess(members, one("ServiceAccount"), one("Role"), one("RoleBinding"), report);
  if (at(job, `${POD}/automountServiceAccountToken`) !== false) report("the Job needs no service account");
  checkPolicy(one("NetworkPolicy"), members, report);
  checkMonitor(one("ServiceMonitor"), services, report);
  for (const pod of [members, job]) checkSecurity(pod, report);
  checkJob(job, members, one("PersistentVolumeClaim"), report);
  return problems;
}

/** Returns the HTTP paths of the members' probes. */
export function probedPaths(members: Manifest): string[] {
  return PROBES.map((probe) => String(at(members, `${CONTAINER}/${probe}/httpGet/path`)));
}

function checkMembers(members: Manifest, services: readonly Manifest[], report: Report): void {
  checkSelector(members, "the StatefulSet", at(members, "/spec/selector/matchLabels"), report);
  const spread = `${POD}/topologySpreadConstraints/0`;
  checkSelector(members, "the spread constraint", at(members, `${spread}/labelSelector/matchLabels`), report);
  const apart = {
    topologyKey: "kubernetes.io/hostname",
    maxSkew: 1,
    minDomains: at(members, "/spec/replicas"),
    whenUnsatisfiable: "DoNotSchedule",
    nodeTaintsPolicy: "Honor",
  };
  if (!covers(at(members, spread), apart as Fields)) report("the initial members must run on different nodes");
  if (at(members, "/spec/podManagementPolicy") !== "Parallel")
    report("members must start in parallel, because none becomes ready alone");
  if (at(members, `${POD}/shareProcessNamespace`) !== true)
    report("as process 1, a starting member would miss SIGTERM");
  const governing = services.find((service) => service.metadata["name"] === at(members, "/spec/serviceName"));
  if (governing === undefined || at(governing, "/spec/clusterIP") !== "None")
    report("serviceName must name a headless Service");
  else if (at(governing, "/spec/publishNotReadyAddresses") !== true)
    report("members must resolve each other before they are ready");
  for (const probe of PROBES)
    if (portOf(members, at(members, `${CONTAINER}/${probe}/httpGet/port`)) === undefined)
      report(`${probe} must use a named port`);
  checkMounts(
    members,
    list(at(members, "/spec/volumeClaimTemplates")).map((claim) => at(claim, "/metadata/name")),
    report,
  );
  for (const pod of podNames(members)) checkArguments(members, pod, report);
}

/** Checks that one pod's arguments are a valid etcd-ts configuration that finds all pods. */
function checkArguments(members: Manifest, pod: string, report: Report): void {
  const variable = at(members, `${CONTAINER}/env/0/name`);
  if (at(members, `${CONTAINER}/env/0/valueFrom/fieldRef/fieldPath`) !== "metadata.name")
    report("a member must be named after its pod");
  const argv = texts(at(members, `${CONTAINER}/args`)).map((text) => text.replaceAll(`$(${variable})`, pod));
  const parsed = parseConfig(argv, {});
  if (parsed.kind !== "config") {
    report(`${pod}: ${parsed.kind === "error" ? parsed.message : parsed.kind}`);
    return;
  }
  const { config } = parsed;
  const { pod: own, shutdownDelayMs } = config;
  const peers = podNames(members).map((name) => `http://${hostOf(members, name)}:${portOf(members, "peer")}`);
  if (own === null || peers.some((url, ordinal) => peerUrlsOf(own, ordinal).join() !== url))
    report(`${pod}: must follow a StatefulSet with the peer URLs ${peers}`);
  if (shutdownDelayMs === 0) report(`${pod}: must keep serving until it has left the Service`);
  if (config.name !== pod) report(`${pod}: --name is ${config.name}`);
  const client = `http://${hostOf(members, pod)}:${portOf(members, "client")}`;
  if (config.advertiseClientUrls.join() !== client) report(`${pod}: must advertise ${client}`);
  const listening = [config.listenClientUrls, config.listenPeerUrls].map((urls) =>
    urls.map(({ port, host }) => `${host}:${port}`),
  );
  const wanted = ["client", "peer"].map((name) => [`0.0.0.0:${portOf(members, name)}`]);
  if (JSON.stringify(listening) !== JSON.stringify(wanted)) report(`${pod}: listens on ${listening}, not on ${wanted}`);
  if (!isMounted(members, config.dataDir)) report(`${pod}: ${config.dataDir} is not on a volume`);
}

/** Checks that the members may read their own StatefulSet, and nothing else. */
function checkAccess(members: Manifest, account: Manifest, role: Manifest, binding: Manifest, report: Report): void {
  const name = account.metadata["name"];
  const rule = { apiGroups: ["apps"], resources: ["statefulsets"], resourceNames: [members.metadata["name"]] };
  const wanted: readonly (readonly [Manifest, string, unknown])[] = [
    [members, `${POD}/serviceAccountName`, name],
    [role, "/rules", [{ ...rule, verbs: ["get"] }]],
    [binding, "/roleRef", { apiGroup: "rbac.authorization.k8s.io", kind: "Role", name: role.metadata["name"] }],
    [binding, "/subjects", [{ kind: "ServiceAccount", name }]],
  ];
  for (const [manifest, path, value] of wanted)
    if (!isDeepStrictEqual(at(manifest, path), value))
      report(`${manifest.kind}: ${path} must be ${JSON.stringify(value)}`);
}

/** Checks that only the members reach the peer port, and that everything reaches every other port. */
function checkPolicy(policy: Manifest, members: Manifest, report: Report): void {
  const peers = at(policy, "/spec/ingress/0/from/0/podSelector/matchLabels");
  checkSelector(members, "the NetworkPolicy", at(policy, "/spec/podSelector/matchLabels"), report);
  checkSelector(members, "the NetworkPolicy's rule for peers", peers, report);
  const [client, peer] = ["client", "peer"].map((name) => Number(portOf(members, name))) as [number, number];
  const others = [{ port: client }, { port: 1, endPort: client - 1 }, { port: peer + 1, endPort: 65535 }];
  const ingress = [
    { from: [{ podSelector: { matchLabels: peers } }], ports: [{ protocol: "TCP", port: peer }] },
    { ports: [...others.map((range) => ({ protocol: "TCP", ...range })), { protocol: "UDP" }, { protocol: "SCTP" }] },
  ];
  if (!isDeepStrictEqual([at(policy, "/spec/policyTypes"), at(policy, "/spec/ingress")], [["Ingress"], ingress]))
    report("the NetworkPolicy must limit the peer port to the members, and leave the other ports open");
}

function checkService(service: Manifest, members: Manifest, report: Report): void {
  const name = String(service.metadata["name"]);
  checkSelector(members, `Service ${name}`, at(service, "/spec/selector"), report);
  for (const port of list(at(service, "/spec/ports"))) {
    const target = portOf(members, at(port, "/targetPort"));
    if (target === undefined || target !== at(port, "/port"))
      report(`Service ${name}: port ${at(port, "/port")} targets ${target}`);
    if (at(port, "/name") !== at(port, "/targetPort"))
      report(`Service ${name}: a port must have the name of its target port`);
  }
}

function checkMonitor(monitor: Manifest, services: readonly Manifest[], report: Report): void {
  const wanted = at(monitor, "/spec/selector/matchLabels");
  const watched = services.filter((service) => covers(service.metadata["labels"], wanted));
  const [service, ...more] = watched;
  if (service === undefined || more.length > 0) {
    report(`the monitor must select one Service, not ${watched.length}`);
    return;
  }
  if (at(service, "/spec/publishNotReadyAddresses") !== true) report("members that are not ready must be scraped too");
  const names = list(at(service, "/spec/ports")).map((port) => at(port, "/name"));
  for (const endpoint of list(at(monitor, "/spec/endpoints"))) {
    if (!names.includes(at(endpoint, "/port") as Json))
      report(`the monitor scrapes the unknown port ${at(endpoint, "/port")}`);
    if (at(endpoint, "/path") !== "/metrics") report(`the monitor scrapes the wrong path ${at(endpoint, "/path")}`);
  }
}

function checkJob(job: Manifest, members: Manifest, claim: Manifest, report: Report): void {
  const addresses = podNames(members).map((pod) => `http://${hostOf(members, pod)}:${portOf(members, "client")}`);
  checkCommand(texts(at(job, `${CONTAINER}/args`)), addresses, job, report);
  const volumes = list(at(job, `${POD}/volumes`));
  checkMounts(
    job,
    volumes.map((volume) => at(volume, "/name")),
    report,
  );
  if (at(job, `${POD}/volumes/0/persistentVolumeClaim/claimName`) !== claim.metadata["name"])
    report("the Job refers to the wrong PersistentVolumeClaim");
  if (at(job, "/spec/backoffLimit") !== 0 || at(job, `${POD}/restartPolicy`) !== "Never")
    report("a failed run must not be retried");
  const [drained, failed] = list(at(job, "/spec/podFailurePolicy/rules")) as [Json, Json];
  if (at(drained, "/action") !== "Ignore" || at(drained, "/onPodConditions/0/type") !== "DisruptionTarget")
    report("an evicted pod must be retried");
  if (at(drained, "/onPodConditions/0/status") !== "True") report("the DisruptionTarget condition must be True");
  const codes = at(failed, "/onExitCodes") ?? null;
  if (at(codes, "/containerName") !== at(job, `${CONTAINER}/name`))
    report("the exit code rule must name faultline's container");
  const passes = at(codes, "/operator") === "NotIn" && at(codes, "/values/0") === 0;
  if (at(failed, "/action") !== "FailJob" || !passes) report("any exit code but 0 must fail the Job");
}

function shippedPlan(name: string): Plan {
  const file = `workloads/${name}.yaml`;
  return parsePlan(readFileSync(file, "utf8"), file, () => 1, BUILT_IN);
}

/** Parses and validates the Job's command line as faultline would, without running it. */
function checkCommand(argv: readonly string[], addresses: readonly string[], job: Manifest, report: Report): void {
  const program = new Command("faultline").exitOverride();
  RUN(program, () => undefined);
  const quiet = { writeErr: () => undefined, writeOut: () => undefined };
  for (const command of program.commands)
    command
      .exitOverride()
      .configureOutput(quiet)
      .action((plan: string, options: AccessOptions & { readonly target: string; readonly out: string }) => {
        const target = parseTarget(options.target, BUILT_IN.targets);
        accessOf(
          { plan: { ...shippedPlan(plan), ...(target === null ? {} : { target }) }, registry: BUILT_IN },
          options,
        );
        const endpoints = target !== null && isExternal(target) ? target.endpoints : [];
        if (endpoints.join() !== addresses.join()) report(`the Job targets ${endpoints}, not ${addresses}`);
        if (!isMounted(job, options.out)) report(`${options.out} is not on a volume`);
      });
  try {
    program.configureOutput(quiet).parse(argv, { from: "user" });
  } catch (error) {
    report(`the Job's command: ${(error as Error).message}`);
  }
}

/** Checks that the pod runs unprivileged and can write only to its volumes. */
function checkSecurity(pod: Manifest, report: Report): void {
  const rules: readonly (readonly [string, Json])[] = [
    [`${POD}/enableServiceLinks`, false],
    [`${POD}/securityContext/runAsNonRoot`, true],
    [`${POD}/securityContext/runAsUser`, 1000],
    [`${POD}/securityContext/runAsGroup`, 1000],
    [`${POD}/securityContext/fsGroup`, 1000],
    [`${POD}/securityContext/seccompProfile/type`, "RuntimeDefault"],
    [`${CONTAINER}/securityContext/allowPrivilegeEscalation`, false],
    [`${CONTAINER}/securityContext/readOnlyRootFilesystem`, true],
    [`${CONTAINER}/securityContext/capabilities/drop/0`, "ALL"],
  ];
  for (const [path, wanted] of rules) if (at(pod, path) !== wanted) report(`${pod.kind}: ${path} must be ${wanted}`);
}

function checkSelector(members: Manifest, owner: string, selector: Json | undefined, report: Report): void {
  const size = Object.keys((selector ?? {}) as Fields).length;
  if (size !== 2 || !covers(at(members, "/spec/template/metadata/labels"), selector))
    report(`${owner} must select the members`);
}

function checkMounts(pod: Manifest, volumes: readonly (Json | undefined)[], report: Report): void {
  for (const mount of list(at(pod, `${CONTAINER}/volumeMounts`)))
    if (!volumes.includes(at(mount, "/name"))) report(`${pod.kind}: no volume is named ${at(mount, "/name")}`);
}

function isMounted(pod: Manifest, folder: string): boolean {
  const mounts = list(at(pod, `${CONTAINER}/volumeMounts`)).map((mount) => at(mount, "/mountPath"));
  return mounts.some((path) => folder === path || folder.startsWith(`${path}/`));
}

function covers(labels: Json | undefined, wanted: Json | undefined): boolean {
  const given = (labels ?? {}) as Fields;
  return Object.entries((wanted ?? {}) as Fields).every(([name, value]) => given[name] === value);
}

function podNames(members: Manifest): string[] {
  const replicas = Number(at(members, "/spec/replicas"));
  return Array.from({ length: replicas }, (_, i) => `${members.metadata["name"]}-${i}`);
}

function hostOf(members: Manifest, pod: string): string {
  return `${pod}.${at(members, "/spec/serviceName")}`;
}

function portOf(pod: Manifest, name: Json | undefined): number | undefined {
  const port = list(at(pod, `${CONTAINER}/ports`)).find((each) => at(each, "/name") === name);
  return port === undefined ? undefined : Number(at(port, "/containerPort"));
}

function list(value: Json | undefined): readonly Json[] {
  return Array.isArray(value) ? value : [];
}

function texts(value: Json | undefined): readonly string[] {
  return list(value).map(String);
}
