/** Formats the endpoints and example commands that `faultline up` prints once the cluster is ready. */
import type { LaunchedCluster } from "../../harness/cluster/cluster.ts";
import { onPath } from "../../harness/host/exec.ts";
import { formatTable } from "../shared/table.ts";
import { hints } from "./hints.ts";

interface Details {
  readonly folder: string;
  readonly leader: string | null;
  /** The file with the header that the proxy's API needs, if it needs one. */
  readonly proxyHeaderFile: string | undefined;
}

export function overview(cluster: LaunchedCluster, { folder, leader, proxyHeaderFile }: Details): string {
  const { members, proxyUrl, proxyVersion } = cluster;
  const rows = members.map(({ name, clientEndpoint, directClientEndpoint, pid }) => [
    name,
    clientEndpoint,
    directClientEndpoint,
    String(pid ?? "down"),
  ]);
  const subject = leader ?? (members[0] as (typeof members)[number]).name;
  const etcdctl = onPath("etcdctl", process.env) !== null;
  const examples = hints({
    members,
    subject,
    hasPeers: cluster.builds.initial.role?.hasPeers,
    proxyUrl,
    proxyHeaderFile,
    tls: cluster.keys?.clientFiles(),
    etcdctl,
  }).flatMap(({ about, commands }) => [`  # ${about}`, ...commands.map((command) => `  ${command}`)]);
  return [
    formatTable([["member", "endpoint (via proxy)", "endpoint (direct)", "pid"], ...rows]),
    "",
    `proxy    ${proxyUrl} (${proxyVersion})`,
    ...(proxyHeaderFile === undefined ? [] : [`token    ${proxyHeaderFile} (the header for the proxy's API)`]),
    `files    ${folder}`,
    "",
    "Try in another terminal:",
    ...examples,
  ].join("\n");
}

/** The same for a script. It is one line, because the output stays open until the cluster stops. */
export function overviewJson(cluster: LaunchedCluster, { folder, leader, proxyHeaderFile }: Details): string {
  const members = cluster.members.map(({ name, clientEndpoint, directClientEndpoint, pid }) => ({
    name,
    endpoint: clientEndpoint,
    directEndpoint: directClientEndpoint,
    pid,
  }));
  const endpoints = members.map(({ endpoint }) => endpoint);
  const tls = cluster.keys?.clientFiles();
  const { proxyUrl } = cluster;
  return JSON.stringify({ endpoints, tls, members, leader, proxyUrl, proxyHeaderFile, folder, pid: process.pid });
}
