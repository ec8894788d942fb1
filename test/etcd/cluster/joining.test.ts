/** How a member without data finds its identity in an existing cluster, and when it may not start. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId, MemberId } from "../../../src/base/ids.ts";
import { joinCluster, whyNotBootstrap } from "../../../src/etcd/cluster/joining.ts";
import type { ClusterMember } from "../../../src/etcd/model.ts";

const CLUSTER = 0xc1n as ClusterId;

function member(id: number, name: string, ...peerUrls: string[]): ClusterMember {
  return { id: BigInt(id) as MemberId, name, peerUrls, clientUrls: [], isLearner: false };
}

const DESCRIPTION = {
  cluster: CLUSTER,
  members: [member(1, "a", "http://a:1"), member(2, "b", "http://b:2", "http://b:1"), member(3, "", "http://c:1")],
};
const INITIAL_CLUSTER = new Map([
  ["a", ["http://a:1"]],
  ["b", ["http://b:1", "http://b:2"]],
  ["c", ["http://c:1"]],
]);

function reasonOf(name: string, named: ReadonlyMap<string, readonly string[]>): string {
  const result = joinCluster(name, named, DESCRIPTION);
  return result.kind === "refused" ? result.reason : `joins as ${result.identity.member}`;
}

test("a joining member is identified by its peer URLs, in any order", () => {
  const result = joinCluster("c", INITIAL_CLUSTER, DESCRIPTION);
  assert.deepEqual(result, { kind: "joins", identity: { cluster: CLUSTER, member: 3n }, members: DESCRIPTION.members });
});

test("flags that do not match the cluster's members are rejected with etcd's messages", () => {
  const two = new Map([...INITIAL_CLUSTER].slice(0, 2));
  assert.match(reasonOf("a", two), /^error validating peerURLs: member count is unequal: the cluster has 3, .* 2$/);
  const other = new Map([...INITIAL_CLUSTER, ["c", ["http://d:1"]] as const]);
  assert.equal(
    reasonOf("c", other),
    "error validating peerURLs: PeerURLs: no match found for existing member (3, [http://c:1])",
  );
});

test("a member that lost its data may not rejoin under its old id", () => {
  assert.match(reasonOf("a", INITIAL_CLUSTER), /^member 1 has already been bootstrapped, /);
  assert.match(whyNotBootstrap(2n as MemberId, DESCRIPTION) ?? "", /^member 2 has already been bootstrapped, /);
  assert.equal(whyNotBootstrap(3n as MemberId, DESCRIPTION), null, "a member that never started may bootstrap");
  assert.equal(whyNotBootstrap(9n as MemberId, DESCRIPTION), null);
});
