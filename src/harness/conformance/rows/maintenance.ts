/** The rows for the Maintenance and Cluster services, and for the gRPC health check. */
import { createHash } from "node:crypto";
import type { Method } from "../../../base/codec.ts";
import type { Input } from "../../../client/request.ts";
import {
  AlarmAction,
  AlarmType,
  DowngradeAction,
  type Member,
  SnapshotResponse,
  type StatusResponse,
} from "../../../proto/gen/etcdserverpb.ts";
import { ServingStatus } from "../../../proto/gen/healthpb.ts";
import { Cluster, Health, KV, Maintenance } from "../../../proto/gen/rpc.ts";
import { Ports } from "../../host/ports.ts";
import { atLeast, Matcher, NOT_ZERO } from "../pattern.ts";
import type { Probe } from "../probe.ts";
import { create, createThree, createTxn, expectKeys, update } from "../requests.ts";
import { RowEnded } from "../result.ts";
import { CLUSTER_WIDE, KUBERNETES, type Row, row } from "../row.ts";
import { Stream } from "../stream.ts";
import { anyOf, wrongField } from "../symptoms.ts";
import { etcdError } from "./errors.ts";

const VERSION = new Matcher("a version such as 3.7.0", (text: string) => /^\d+\.\d+\.\d+/.test(text));
const UNHEALTHY = etcdError("unhealthy cluster");
const MEMBER_NOT_FOUND = etcdError("member not found");

function statuses(t: Probe): Promise<readonly StatusResponse[]> {
  return Promise.all(t.store.endpoints.map((via) => t.call(Maintenance.Status, {}, null, { via })));
}

function having(id: bigint, text: string, holds: (member: Member | undefined) => boolean): Matcher {
  return new Matcher(`member ${id} ${text}`, (members: Member[]) => holds(members.find((one) => one.id === id)));
}

/** Changes the membership. etcd refuses that until the members have been connected for 5 s. */
async function reconfigure<Request, Response>(
  t: Probe,
  method: Method<Request, Response>,
  request: Input<Request>,
): Promise<Response> {
  const response = await t.poll(
    () => t.attempt(method, request),
    (one) => !UNHEALTHY.matches(one),
  );
  t.check(method, request, null, response);
  return response as Response;
}

/** A peer URL for a member that never starts. The members will dial it, so the row holds the port. */
async function unusedPeerUrl(t: Probe): Promise<string> {
  const ports = new Ports();
  t.defer(() => ports.close());
  return `http://127.0.0.1:${await ports.reserve()}`;
}

export const MAINTENANCE_ROWS: readonly Row[] = [
  row("maintenance.status", "Status returns the version and the database size", KUBERNETES, (t) =>
    t.call(Maintenance.Status, {}, { version: VERSION, dbSize: atLeast(1) }),
  ),
  row("maintenance.status-raft", "Status returns the revision, the leader and the Raft position", {}, async (t) => {
    const header = { revision: atLeast((await create(t, "a")).modRevision) };
    await t.call(Maintenance.Status, {}, { header, leader: NOT_ZERO, raftTerm: NOT_ZERO, raftIndex: NOT_ZERO });
  }),
  row(
    "maintenance.header",
    "Response headers name the cluster, the term and the endpoint's member",
    {
      deviation: "backend-member-ids",
      symptom: anyOf(wrongField("header.cluster_id"), wrongField("header.member_id"), wrongField("header.raft_term")),
    },
    async (t) => {
      const seen: bigint[] = [];
      const memberId = new Matcher("not 0 or another endpoint's", (id: bigint) => id !== 0n && !seen.includes(id));
      for (const via of t.store.endpoints) {
        const expected = { header: { clusterId: NOT_ZERO, memberId, raftTerm: NOT_ZERO } };
        const id = (await t.call(KV.Range, t.all, expected, { via })).header?.memberId ?? 0n;
        for (let i = 0; i < 3; i++) await t.call(KV.Range, t.all, { header: { memberId: id } }, { via });
        seen.push(id);
      }
    },
  ),
  row("maintenance.health", "The gRPC health service reports SERVING", {}, (t) =>
    t.call(Health.Check, {}, { status: ServingStatus.SERVING }),
  ),
  row("maintenance.alarm", "A NOSPACE alarm is listed, and blocks writes until cleared", CLUSTER_WIDE, async (t) => {
    const list = { action: AlarmAction.GET };
    await t.call(Maintenance.Alarm, list, { alarms: [] });
    const { header } = await t.given(t.call(Maintenance.Status, {}));
    const alarm = { memberId: header?.memberId ?? 0n, alarm: AlarmType.NOSPACE };
    const clear = { ...alarm, action: AlarmAction.DEACTIVATE };
    t.defer(() => t.store.unary(Maintenance.Alarm, clear));
    await t.call(Maintenance.Alarm, { ...alarm, action: AlarmAction.ACTIVATE }, { alarms: [alarm] });
    await t.call(Maintenance.Alarm, list, { alarms: [alarm] });
    const txn = createTxn(t.key("a"), "1");
    await t.rejects(KV.Txn, txn, etcdError("mvcc: database space exceeded"));
    await t.call(Maintenance.Alarm, clear, { alarms: [alarm] });
    await t.call(KV.Txn, txn, { succeeded: true });
  }),
  row("maintenance.defragment", "Defragment keeps the keys", CLUSTER_WIDE, async (t) => {
    const kvs = await createThree(t);
    await t.call(Maintenance.Defragment, {});
    await expectKeys(t, kvs);
  }),
  row("maintenance.hash", "Hash returns a hash of the database", CLUSTER_WIDE, (t) =>
    t.call(Maintenance.Hash, {}, { hash: NOT_ZERO }),
  ),
  row("maintenance.hash-kv", "HashKV is the same on all members, and changes with a write", CLUSTER_WIDE, async (t) => {
    const a = await create(t, "a");
    const { hash } = await t.call(Maintenance.HashKV, { revision: a.modRevision }, { hash: NOT_ZERO });
    const newer = await update(t, a, "2");
    // HashKV reads local state, so every member must have applied the writes.
    for (const via of t.store.endpoints) await t.given(expectKeys(t, [newer], via));
    for (const via of t.store.endpoints)
      await t.call(Maintenance.HashKV, { revision: a.modRevision }, { hash }, { via });
    const other = new Matcher(`not ${hash}`, (found: number) => found !== hash);
    await t.call(Maintenance.HashKV, { revision: newer.modRevision }, { hash: other });
  }),
  row("maintenance.snapshot", "Snapshot streams the database, and then its SHA-256", CLUSTER_WIDE, async (t) => {
    const stream = new Stream(t, Maintenance.Snapshot, {});
    const hash = createHash("sha256");
    let last = SnapshotResponse.create();
    await stream.drain((response) => {
      hash.update(last.blob);
      last = response;
    });
    const inHex = Buffer.from(Buffer.from(last.blob).toString("hex"));
    stream.check({ remainingBytes: 0, blob: hash.digest("hex") }, { ...last, blob: inHex });
  }),
  row("maintenance.move-leader", "MoveLeader transfers the leadership", CLUSTER_WIDE, async (t) => {
    const all = await t.given(statuses(t));
    const ids = all.map(({ header }) => header?.memberId ?? 0n);
    const via = Math.max(0, ids.indexOf(all[0]?.leader ?? 0n));
    // With one endpoint, the leader transfers to itself.
    const targetId = ids[(via + 1) % ids.length] as bigint;
    const response = await t.attempt(Maintenance.MoveLeader, { targetId }, { via });
    if (etcdError("not leader").matches(response))
      throw new RowEnded("prerequisite", "no endpoint leads to the leader");
    t.check(Maintenance.MoveLeader, { targetId }, null, response);
    const after = await t.poll(
      () => statuses(t),
      (found) => found.every(({ leader }) => leader === targetId),
    );
    for (const status of after) t.check(Maintenance.Status, {}, { leader: targetId }, status);
  }),
  row("maintenance.downgrade", "Downgrade validates the target version", { clusterWide: true, since: 5 }, (t) => {
    const invalid = etcdError("invalid downgrade target version");
    return t.rejects(Maintenance.Downgrade, { action: DowngradeAction.VALIDATE, version: "3.0.0" }, invalid);
  }),
];

export const MEMBER_ROWS: readonly Row[] = [
  row("member.list", "MemberList has the responding member, with its name and URLs", CLUSTER_WIDE, async (t) => {
    const response = await t.call(Cluster.MemberList, {});
    const isComplete = (one: Member | undefined): boolean =>
      one !== undefined && one.id !== 0n && one.name !== "" && one.clientUrls.length > 0 && one.peerUrls.length > 0;
    const members = having(response.header?.memberId ?? 0n, "with an ID, a name and URLs", isComplete);
    t.check(Cluster.MemberList, {}, { members }, response);
  }),
  row("member.unknown", "Changing an unknown member is an error", CLUSTER_WIDE, async (t) => {
    await t.rejects(Cluster.MemberUpdate, { id: 1n, peerUrls: [await unusedPeerUrl(t)] }, MEMBER_NOT_FOUND);
  }),
  row(
    "member.learner",
    "A learner can be added, updated and removed, but not promoted before it has caught up",
    { clusterWide: true, slow: true },
    async (t) => {
      const [first, second] = [await unusedPeerUrl(t), await unusedPeerUrl(t)];
      const request = { peerUrls: [first], isLearner: true };
      const added = await reconfigure(t, Cluster.MemberAdd, request);
      const id = added.member?.id ?? 0n;
      t.defer(() => t.store.unary(Cluster.MemberRemove, { id }));
      t.check(Cluster.MemberAdd, request, { member: { ...request, id: NOT_ZERO } }, added);
      const members = having(id, `at ${second}`, (one) => one?.peerUrls[0] === second);
      await t.call(Cluster.MemberUpdate, { id, peerUrls: [second] }, { members });
      const behind = etcdError("can only promote a learner member which is in sync with leader");
      await t.rejects(Cluster.MemberPromote, { id }, behind);
      await t.call(Cluster.MemberRemove, { id }, { members: having(id, "is absent", (one) => one === undefined) });
    },
  ),
];
