/** The example commands that `faultline up` suggests for its cluster. */
import { fileURLToPath } from "node:url";
import { shellWord } from "../../base/shell-word.ts";
import type { ClusterMember } from "../../harness/cluster/cluster.ts";
import type { ClientFiles } from "../../harness/cluster/keys.ts";
import { peerProxy } from "../../harness/cluster/proxies.ts";

/** A description with the shell commands to run, in order. */
interface Hint {
  readonly about: string;
  readonly commands: readonly string[];
}

interface HintOptions {
  readonly members: readonly Pick<ClusterMember, "name" | "clientEndpoint">[];
  /** The member that the examples query for health and partition from its peers. */
  readonly subject: string;
  /** Whether the members connect to each other. Default: true. */
  readonly hasPeers?: boolean | undefined;
  readonly proxyUrl: string;
  /** The file with the header that the proxy's API needs. Absent if it needs none. */
  readonly proxyHeaderFile?: string | undefined;
  /** Absent if the members have no TLS. */
  readonly tls?: ClientFiles | undefined;
  /** Whether Go's etcdctl is on the PATH. */
  readonly etcdctl: boolean;
}

const ETCDCTL_TS: string = fileURLToPath(new URL("../../etcdctl/main.js", import.meta.url));

/** Returns commands that work when pasted into a shell on this machine, from any directory. */
export function hints(options: HintOptions): readonly Hint[] {
  const { members, subject, tls, etcdctl, hasPeers = true } = options;
  const endpoints = members.map(({ clientEndpoint }) => clientEndpoint.replace("http://", "")).join(",");
  const variables = Object.entries(tls ?? {}).map(([flag, path]) => ({
    flag,
    path,
    name: `ETCDCTL_${flag.toUpperCase()}`,
  }));
  const exports = variables.map(({ name, path }) => `export ${name}=${shellWord(path)}`);
  const curl = ["curl", ...variables.map(({ flag, name }) => `--${flag} "$${name}"`)].join(" ");
  const url = members.find(({ name }) => name === subject)?.clientEndpoint;
  const others = members.map(({ name }) => name).filter((name) => name !== subject);
  const client = (program: string, key: string): Hint["commands"] => [
    `${program} --endpoints ${endpoints} put ${key} hello`,
    `${program} --endpoints ${endpoints} get ${key}`,
  ];
  return [
    ...(tls === undefined
      ? []
      : [{ about: "name the TLS files, which exist until the cluster stops", commands: exports }]),
    { about: "write and read", commands: client(`node ${shellWord(ETCDCTL_TS)}`, "greeting") },
    ...(etcdctl ? [{ about: "the same with Go's etcdctl", commands: client("etcdctl", "greeting-from-go") }] : []),
    {
      about: `check ${subject}'s health with a linearizable and a serializable read`,
      commands: [`${curl} '${url}/health'`, `${curl} '${url}/health?serializable=true'`],
    },
    ...(others.length === 0 || !hasPeers ? [] : partition(others, options)),
  ];
}

function partition(others: readonly string[], { subject, proxyUrl, proxyHeaderFile }: HintOptions): readonly Hint[] {
  const proxies = others.flatMap((other) => [peerProxy(subject, other), peerProxy(other, subject)]);
  const header = proxyHeaderFile === undefined ? "" : ` -H ${shellWord(`@${proxyHeaderFile}`)}`;
  // The braces are expanded by curl, so the command works in any shell.
  const set = (enabled: boolean): string =>
    `curl${header} '${proxyUrl}/proxies/{${proxies.join(",")}}' -d '{"enabled":${enabled}}'`;
  return [
    {
      about: `partition ${subject} from its peers (clients still reach it), then check its health again`,
      commands: [set(false)],
    },
    { about: "heal the partition", commands: [set(true)] },
  ];
}
