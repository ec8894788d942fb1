/** Golden tests of compaction, alarm, defrag, endpoint hashkv and endpoint status. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { GrpcError, StatusCode } from "../../src/grpc/status.ts";
import {
  AlarmResponse,
  CompactionResponse,
  DefragmentResponse,
  HashKVResponse,
  StatusResponse,
} from "../../src/proto/gen/etcdserverpb.ts";
import { KV, Maintenance } from "../../src/proto/gen/rpc.ts";
import { type FakeMember, startMember } from "../client/member.ts";
import { type CaseOptions, compareWithGo, NO_GO_ETCDCTL } from "./go-etcdctl.ts";
import { answering } from "./world.ts";

const seen: unknown[] = [];
let answer: unknown = null;
let member: FakeMember;

before(async () => {
  member = await startMember((server) => {
    const reply = answering(seen, () => answer);
    server.unary(KV.Compact, reply);
    server.unary(Maintenance.Alarm, reply);
    server.unary(Maintenance.Defragment, reply);
    server.unary(Maintenance.HashKV, reply);
    server.unary(Maintenance.Status, reply);
  });
});
after(() => member.close());

/** Runs both etcdctls against the response `given`, and asserts equal results. Returns etcdctl-ts's first request. */
async function compare(line: string, given: unknown, options: CaseOptions = {}): Promise<unknown> {
  answer = given;
  await compareWithGo(member.endpoint, seen, line, options);
  return seen[0];
}

/** The IDs exceed the range of safe integers. */
const header = { clusterId: 11181292361725890910n, memberId: 4246855703801386168n, revision: 23, raftTerm: 2 };
const outOfRange = (text: string): GrpcError => new GrpcError(StatusCode.OUT_OF_RANGE, text);
const COMPACTED = "etcdserver: mvcc: required revision has been compacted";

test("compaction", { skip: NO_GO_ETCDCTL }, async () => {
  await compare("compaction 5", CompactionResponse.create());
  assert.deepEqual(seen, [{ revision: 5, physical: false }]);
  await compare("compaction 6 --physical", CompactionResponse.create());
  assert.deepEqual(seen, [{ revision: 6, physical: true }]);
  await compare("compaction 5", outOfRange(COMPACTED), { exit: 1 });
  await compare("compaction 999999", outOfRange("etcdserver: mvcc: required revision is a future revision"), {
    exit: 1,
  });
  await compare("compaction abc", null, { exit: 1 });
});

test("alarm list and disarm", { skip: NO_GO_ETCDCTL }, async () => {
  const raised = AlarmResponse.create({ header, alarms: [{ memberId: header.memberId, alarm: 1 }] });
  await compare("alarm list", AlarmResponse.create());
  await compare("alarm disarm", AlarmResponse.create());
  await compare("alarm list", raised);
  await compare("alarm list -w json", raised);
  await compare("alarm disarm", raised);
  assert.deepEqual(seen.at(-1), { action: 2, memberId: raised.alarms[0]?.memberId, alarm: 1 });
});

test("defrag", { skip: NO_GO_ETCDCTL }, async () => {
  await compare("defrag", DefragmentResponse.create());
});

test("endpoint hashkv", { skip: NO_GO_ETCDCTL }, async () => {
  await compare("endpoint hashkv", HashKVResponse.create({ hash: 2670903923 }));
  await compare("endpoint hashkv -w table", HashKVResponse.create({ hash: 2670903923 }));
  await compare("endpoint hashkv --rev=8", HashKVResponse.create({ hash: 3667626951 }));
  assert.deepEqual(seen, [{ revision: 8 }]);
  await compare("endpoint hashkv --rev=2", outOfRange(COMPACTED), { exit: 1 });
});

test("endpoint status", { skip: NO_GO_ETCDCTL }, async () => {
  const status = StatusResponse.create({
    header,
    version: "3.4.23",
    dbSize: 24_576,
    dbSizeInUse: 20_480,
    leader: header.memberId,
    raftIndex: 45,
    raftTerm: 2,
    raftAppliedIndex: 44,
  });
  for (const format of ["simple", "json", "table"]) await compare(`endpoint status -w ${format}`, status);
});
