/** The log lines with which a member reports its start and the truncation of its log, as Go etcd does. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SILENT } from "../../../src/env/trace.ts";
import { PutRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { MemberCluster } from "../../support/members.ts";

test("a deposed leader logs the conflict at which it truncates its log, and at its next start what is left", async () => {
  const lines: string[] = [];
  const cluster = new MemberCluster(3, { member: { trace: { ...SILENT, info: (line) => void lines.push(line) } } });
  const conflicts = (): string[] => lines.filter((line) => line.startsWith("found conflict"));
  const deposed = await cluster.serving();
  const put = PutRequest.create({ key: Buffer.from("key") });
  await cluster.responseTo(deposed.requests.put(put));
  const { term, commitIndex } = deposed.member.status;
  cluster.isolate(deposed);
  void deposed.requests.put(put);
  const others = cluster.nodes.filter((node) => node !== deposed);
  await cluster.until(() => cluster.leader(others) !== null, "a new leader");
  const successor = cluster.leader(others);
  await cluster.responseTo(successor.requests.put(put));
  assert.deepEqual(conflicts(), []);

  cluster.heal();
  await cluster.until(() => deposed.member.status.appliedIndex === successor.member.status.commitIndex, "the repair");
  const now = deposed.member.status;
  assert.deepEqual(conflicts(), [
    `found conflict at index ${commitIndex + 1} [existing term: ${term}, conflicting term: ${now.term}]`,
  ]);

  await cluster.advance(200);
  cluster.restart(deposed);
  const marks = `term: ${now.term}, commit: \\d+, applied: \\d+, lastindex: ${now.commitIndex}, lastterm: ${now.term}`;
  const started = lines.findLast((line) => line.startsWith("newRaft")) ?? "";
  assert.match(started, new RegExp(`^newRaft ${deposed.id} \\[peers: \\[1,2,3\\], ${marks}\\]$`));
  await cluster.stop();
});
