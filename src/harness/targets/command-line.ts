/** The flags and the environment that members are started with. */

import { ELECTION_TIMEOUT_MS, variableOf } from "../plan/effective-settings.ts";
import type { MemberFlags, MemberSettings, ServerBuild, ServerCapability } from "./target.ts";

const HEARTBEAT_INTERVAL_MS = 100;
const BCRYPT_COST_MIN = 4;

/**
 * A key for `MemberFlags`: how many log entries members keep for slow followers. The question mark makes it optional:
 * it is left out for servers without the "catch-up-entries" capability, which keep 5,000.
 */
export const CATCHUP_ENTRIES_FLAG = "--snapshot-catchup-entries?";
/** Likewise: how many revisions one batch of a compaction examines. Only builds with failpoints need it. */
export const COMPACTION_BATCH_FLAG = "--compaction-batch-limit?";
const OPTIONAL_FLAGS: Readonly<Record<string, ServerCapability>> = {
  [CATCHUP_ENTRIES_FLAG]: "catch-up-entries",
  [COMPACTION_BATCH_FLAG]: "failpoints",
};

/** Formats `flags` as `--name=value`, without the optional ones that the server does not accept. */
export function formatFlags({ capabilities }: ServerBuild, flags: MemberFlags): readonly string[] {
  return Object.entries(flags)
    .filter(([name]) => OPTIONAL_FLAGS[name] === undefined || capabilities.includes(OPTIONAL_FLAGS[name]))
    .map(([name, value]) => `${name.replace("?", "")}=${value}`);
}

/** Drops the variables that `flags`, as `--name=value`, override: etcd refuses to start if it gets both. */
export function withoutOverridden(
  environment: Readonly<Record<string, string>>,
  flags: readonly string[],
): Readonly<Record<string, string>> {
  const overridden = flags.map((flag) => variableOf(flag.replace(/^--|=.*$/gs, "")));
  return Object.fromEntries(Object.entries(environment).filter(([name]) => !overridden.includes(name)));
}

/** The flags that every etcd accepts. `member.extraFlags` come last, so they override the timeouts. */
export function etcdFlags(member: MemberSettings): readonly string[] {
  // etcd refuses to start if a flag and its variable are both set.
  const byDefault = (flag: string, value: number): readonly string[] =>
    member.environment?.[variableOf(flag)] === undefined ? [`--${flag}`, String(value)] : [];
  return [
    ["--name", member.name],
    ["--data-dir", member.dataDir],
    ["--listen-peer-urls", member.listenPeerUrl],
    ["--initial-advertise-peer-urls", member.initialCluster.get(member.name) as string],
    ["--listen-client-urls", member.listenClientUrl],
    ["--advertise-client-urls", member.advertiseClientUrl],
    ["--initial-cluster", [...member.initialCluster].map(([name, url]) => `${name}=${url}`).join(",")],
    ["--initial-cluster-state", member.initialClusterState],
    ["--initial-cluster-token", member.token],
    byDefault("heartbeat-interval", HEARTBEAT_INTERVAL_MS),
    byDefault("election-timeout", ELECTION_TIMEOUT_MS),
    member.logLevel === "info" ? [] : ["--log-level", member.logLevel],
    member.extraFlags,
  ].flat();
}

/**
 * The flags for Go etcd, including its log level. In 3.4 that needs the zap logger, which is the only logger in later
 * releases.
 */
export function goEtcdFlags(member: MemberSettings): readonly string[] {
  return [...etcdFlags(member), ...(member.logLevel === "info" ? [] : ["--logger", "zap"])];
}

/** Under the race detector, hashing a password at the default cost takes seconds, and logins would time out. */
export function raceBuildFlags(member: MemberSettings): readonly string[] {
  const cost =
    member.environment?.[variableOf("bcrypt-cost")] === undefined ? [`--bcrypt-cost=${BCRYPT_COST_MIN}`] : [];
  return goEtcdFlags({ ...member, extraFlags: [...cost, ...member.extraFlags] });
}

/** The variables with which etcdctl finds a cluster, and logs in to it. */
const ETCDCTL_ACCESS = /^ETCDCTL_(ENDPOINTS?|PEERS|DISCOVERY_|USER|PASSWORD|AUTH_JWT_TOKEN|CA|CERT|KEY$|KEY_FILE)/;

/**
 * The environment for a member or an application. Settings that are meant for another etcd must not configure the one
 * under test, and a script's etcdctl must not reach the cluster that the user's shell is set up for.
 */
export function memberEnvironment(environment: NodeJS.ProcessEnv = process.env): NodeJS.ProcessEnv {
  const kept = Object.entries(environment).filter(
    ([name]) => !/^(ETCD|GOFAIL)_/.test(name) && !ETCDCTL_ACCESS.test(name),
  );
  return { ...Object.fromEntries(kept), ...architectureOptIn(environment) };
}

/**
 * The variable without which etcd 3.4 does not start on arm64, even for `--version`. Later releases ignore it there.
 * The user's own value is kept, for other architectures.
 */
export function architectureOptIn(environment: NodeJS.ProcessEnv, arch: string = process.arch): Record<string, string> {
  const value = environment["ETCD_UNSUPPORTED_ARCH"] || (arch === "arm64" ? arch : undefined);
  return value === undefined ? {} : { ETCD_UNSUPPORTED_ARCH: value };
}
