/** Golden tests of compaction, alarm, defrag, endpoint hashkv and the endpoint status table. */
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
import { fromGoJson, readTranscript, skipGolden } from "./golden.ts";
import { answering, etcdctl } from "./world.ts";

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

/**
 * Replays a transcript. The fake endpoint is replaced by the recorded one; their lengths are equal, so tables align.
 */
async function replay(name: string, given: unknown): Promise<void> {
  const transcript = readTranscript(name);
  answer = given;
  seen.length = 0;
  const result = await etcdctl(member.endpoint, transcript.args, transcript.stdin);
  const asRecorded = (text: string): string => text.replaceAll(member.endpoint, "127.0.0.1:33790");
  const { stdout, stderr, exit } = transcript;
  assert.deepEqual(
    { ...result, stdout: asRecorded(result.stdout), stderr: asRecorded(result.stderr) },
    { exit, stdout, stderr },
    name,
  );
}

const outOfRange = (text: string): GrpcError => new GrpcError(StatusCode.OUT_OF_RANGE, text);
const COMPACTED = "etcdserver: mvcc: required revision has been compacted";

test("compaction", { skip: skipGolden }, async () => {
  await replay("A-062-compact", CompactionResponse.create());
  assert.deepEqual(seen, [{ revision: 5, physical: false }]);
  await replay("A-065-compact-physical", CompactionResponse.create());
  assert.deepEqual(seen, [{ revision: 6, physical: true }]);
  await replay("A-063-compact-again", outOfRange(COMPACTED));
  await replay("A-064-compact-future", outOfRange("etcdserver: mvcc: required revision is a future revision"));
  await replay("A-066-compact-badarg", null);
});

test("alarm list and disarm", { skip: skipGolden }, async () => {
  const raised = fromGoJson<AlarmResponse>(AlarmResponse, readTranscript("B-019-alarm-list-json").stdout);
  await replay("A-126-alarm-list-empty", AlarmResponse.create());
  await replay("A-127-alarm-disarm-empty", AlarmResponse.create());
  await replay("B-018-alarm-list", raised);
  await replay("B-019-alarm-list-json", raised);
  await replay("B-027-alarm-disarm", raised);
  assert.deepEqual(seen.at(-1), { action: 2, memberId: raised.alarms[0]?.memberId, alarm: 1 });
});

test("defrag", { skip: skipGolden }, async () => {
  await replay("A-128-defrag", DefragmentResponse.create());
});

test("endpoint hashkv", { skip: skipGolden }, async () => {
  await replay("A-121-endpoint-hashkv", HashKVResponse.create({ hash: 2670903923 }));
  await replay("A-123-endpoint-hashkv-table", HashKVResponse.create({ hash: 2670903923 }));
  await replay("A-124-endpoint-hashkv-rev", HashKVResponse.create({ hash: 3667626951 }));
  assert.deepEqual(seen, [{ revision: 8 }]);
  await replay("A-125-endpoint-hashkv-rev-compacted", outOfRange(COMPACTED));
});

test("endpoint status as a table", { skip: skipGolden }, async () => {
  const json = readTranscript("A-118-endpoint-status-json").stdout;
  const [, status = ""] = /"Status":(.*)\}\]$/s.exec(json.trim()) ?? [];
  await replay("A-120-endpoint-status-table", fromGoJson<StatusResponse>(StatusResponse, status));
});
