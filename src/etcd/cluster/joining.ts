/**
 * Decides, by etcd's rules, how a member with an empty data directory starts, from its flags and its peers' responses.
 */

import type { ClusterId } from "../../base/ids.ts";
import { hex, type MemberId } from "../../base/ids.ts";
import type { ClusterMember, Identity } from "../model.ts";
import { EMPTY_STATE, UNKNOWN_STATE } from "./bootstrap.ts";

/** A cluster as one of its members describes it. */
export interface ClusterDescription {
  readonly cluster: ClusterId;
  readonly members: readonly ClusterMember[];
}

export type JoinResult =
  | { readonly kind: "joins"; readonly identity: Identity; readonly members: readonly ClusterMember[] }
  | { readonly kind: "refused"; readonly reason: string };

/**
 * Finds this member's identity in an existing cluster. `initialCluster` maps member names to peer URLs, as in the
 * flags, and must match the cluster's members exactly. This member must never have started: one that lost its data must
 * not vote again under its old id.
 */
export function joinCluster(
  name: string,
  initialCluster: ReadonlyMap<string, readonly string[]>,
  { cluster, members }: ClusterDescription,
): JoinResult {
  const refused = (reason: string): JoinResult => ({ kind: "refused", reason: `error validating peerURLs: ${reason}` });
  if (members.length !== initialCluster.size)
    return refused(
      `member count is unequal: the cluster has ${members.length}, --initial-cluster names ${initialCluster.size}`,
    );
  for (const { id, peerUrls } of members) {
    if (![...initialCluster.values()].some((urls) => isSame(urls, peerUrls)))
      return refused(`PeerURLs: no match found for existing member (${hex(id)}, [${peerUrls.join(" ")}])`);
  }
  const own = memberAt(members, initialCluster.get(name) ?? []);
  if (own === null) return refused(`unmatched member while checking PeerURLs: --initial-cluster repeats URLs`);
  const bootstrapped = whyBootstrapped(own);
  if (bootstrapped !== null) return { kind: "refused", reason: bootstrapped };
  return { kind: "joins", identity: { cluster, member: own.id }, members };
}

/**
 * Returns why an initial member without data must not bootstrap (the cluster knows that it has run before), or null.
 */
export function whyNotBootstrap(member: MemberId, { members }: ClusterDescription): string | null {
  const own = members.find(({ id }) => id === member);
  return own === undefined ? null : whyBootstrapped(own);
}

/**
 * Returns the description of a cluster that an initial member without data must join instead of creating an empty
 * store, or null. That is the case if the cluster was restored from a backup, or if it is running and no member knows
 * its initial state. The joining member then receives the state as a snapshot.
 */
export function clusterToJoin<Description extends ClusterDescription & { readonly initialState: string }>(
  descriptions: readonly Description[],
): Description | null {
  const known = descriptions.filter(({ initialState }) => initialState !== UNKNOWN_STATE);
  if (known.length > 0) return known.find(({ initialState }) => initialState !== EMPTY_STATE) ?? null;
  return descriptions.find(({ members }) => members.some(({ name }) => name !== "")) ?? null;
}

function whyBootstrapped({ id, name }: ClusterMember): string | null {
  if (name === "") return null;
  return (
    `member ${hex(id)} has already been bootstrapped, but its data is missing: ` +
    "start it with its --data-dir, or remove the member and add it again"
  );
}

function memberAt(members: readonly ClusterMember[], urls: readonly string[]): ClusterMember | null {
  return members.find(({ peerUrls }) => isSame(peerUrls, urls)) ?? null;
}

function isSame(some: readonly string[], others: readonly string[]): boolean {
  return some.length === others.length && some.every((url) => others.includes(url));
}
