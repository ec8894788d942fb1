/** Who a member with an empty data directory is, by what the flags say and what the cluster's members answered: etcd's rules. */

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
 * `named`: everybody's peer URLs by name, this member's under `name`, as the flags give them. They must be just the cluster's, and
 * this member one that has never run: who has lost its data must not vote again under its old id.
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

/** A founder without data that the cluster knows to have run; null when it may begin. */
export function whyNotBootstrap(member: MemberId, { members }: ClusterDescription): string | null {
  const own = members.find(({ id }) => id === member);
  return own === undefined ? null : whyBootstrapped(own);
}

/**
 * The answer that keeps an initial member without data from creating an empty store; null: none does. The cluster was restored
 * from a backup, or it is running and no member can tell. The member then joins, and gets the state as a snapshot.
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
    `member ${hex(id)} has already been bootstrapped, and its data is not here: ` +
    "give it its --data-dir, or remove the member and add it anew"
  );
}

function memberAt(members: readonly ClusterMember[], urls: readonly string[]): ClusterMember | null {
  return members.find(({ peerUrls }) => isSame(peerUrls, urls)) ?? null;
}

function isSame(some: readonly string[], others: readonly string[]): boolean {
  return some.length === others.length && some.every((url) => others.includes(url));
}
