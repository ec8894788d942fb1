/** Finds out whether a store is Go etcd, which decides whether the checks tolerate Go etcd's deviations. */
import { Exposition } from "../../base/exposition.ts";
import { Prng } from "../../base/prng.ts";
import { isEtcdSince } from "../host/own-metrics.ts";
import type { Target } from "../model/plan.ts";
import { declares, IMPLEMENTATIONS, type Implementation } from "../model/store-traits.ts";
import type { TargetKind } from "../targets/target.ts";
import { clientOf } from "./client.ts";
import type { Cluster } from "./cluster.ts";

type Kinds = readonly TargetKind<Target>[];

const TIMEOUT_MS = 2000;

/** What the target alone tells. Undefined if any store may be behind it. */
export function implementationOf(target: Target, kinds: Kinds): Implementation | undefined {
  // kine reports a version of etcd, but Go etcd never lacks key versions.
  if (declares(target, "no-key-version")) return "other";
  const kind = kinds.find(({ name }) => name === target.kind);
  // A plugin's kind may hold any value under this name, which must not reach the history.
  return IMPLEMENTATIONS.find((name) => name === kind?.implementation);
}

/**
 * What a member's /metrics and the version in its Status tell; each is empty if it could not be read. Metrics without
 * any of etcd's may be those of a gateway in front of Go etcd, so they prove nothing.
 */
export function implementationFrom(metrics: string, version: string): Implementation | undefined {
  const series = new Exposition(metrics, ["etcd_server_"]);
  if (series.has("etcd_server_go_version")) return "go-etcd";
  return series.has("etcd_server_version") || (version !== "" && !version.startsWith("3.")) ? "other" : undefined;
}

/** Why UNIMPLEMENTED for a call of release 3.`minor` is not forgiven, as a clause. Null if the store may lack it. */
export async function whyMustHaveCallsOf(minor: number, target: Target, cluster: Cluster): Promise<string | null> {
  // Such a store at most embeds etcd's packages.
  if (declares(target, "no-key-version")) return null;
  // A store without HTTP ends the request at once. Only this signal tells that from a member that is slow to respond.
  const timeout = AbortSignal.timeout(TIMEOUT_MS);
  const objectionOf = async (member: string): Promise<string | null> => {
    const response = await cluster.httpGet(member, "/metrics", 2 * TIMEOUT_MS, timeout);
    if (response === null)
      return timeout.aborted
        ? `it may be an etcd that has this call: the request for ${member}'s /metrics timed out`
        : null;
    // An etcd has every call of its release, so UNIMPLEMENTED from it is a defect.
    return isEtcdSince(response.body.toString("latin1"), minor) ? "it reports to be an etcd that has this call" : null;
  };
  const objections = await Promise.all(cluster.members.map(({ name }) => objectionOf(name)));
  return objections.find((objection) => objection !== null) ?? null;
}

/** Identifies the store by its target, or else by asking a member for up to 2 s. Undefined if neither tells. */
export async function identifyStore(
  target: Target,
  kinds: Kinds,
  cluster: Cluster,
): Promise<Implementation | undefined> {
  const known = implementationOf(target, kinds);
  const [member] = cluster.members;
  if (known !== undefined || member === undefined) return known;
  const client = clientOf([member.directClientEndpoint], {
    tls: cluster.tls,
    user: cluster.logins?.operator,
    // The run's generator is left alone, so that a seed gives the same load on every target.
    prng: new Prng(0),
    timeoutMs: TIMEOUT_MS,
    pinned: true,
  });
  try {
    const [metrics, status] = await Promise.all([
      cluster.httpGet(member.name, "/metrics", TIMEOUT_MS),
      client.maintenance.status().catch(() => null),
    ]);
    return implementationFrom(metrics?.body.toString("latin1") ?? "", status?.version ?? "");
  } finally {
    client.close();
  }
}
