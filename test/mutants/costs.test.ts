/** The mutants for `compare --plan costs` give correct responses, and each adds only the cost that it is named for. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { ETCD_ERRORS } from "../../src/etcd/errors.ts";
import { costlyTxn } from "../../src/mutants/costly-txn.ts";
import { delayedOf } from "../../src/mutants/delayed.ts";
import { unbatchedReads } from "../../src/mutants/unbatched-reads.ts";
import { PutRequest, RangeRequest, TxnRequest } from "../../src/proto/gen/etcdserverpb.ts";
import { MemberCluster, REQUEST_TIMEOUT_MS } from "../support/members.ts";

const key = Buffer.from("a");
const PUT = PutRequest.create({ key, value: Buffer.from("1") });
const GET = RangeRequest.create({ key });
const WRITING = TxnRequest.create({ success: [{ request: { kind: "requestPut", value: PUT } }] });
const READING = TxnRequest.create({ success: [{ request: { kind: "requestRange", value: GET } }] });
const READS = 20;

async function threeMembers(context: TestContext) {
  const cluster = new MemberCluster(3);
  context.after(() => cluster.stop());
  const leader = await cluster.serving();
  return { cluster, leader, follower: cluster.nodes.find((node) => node !== leader) };
}

/** Sends `READS` gets at once, and resolves with their results. */
function readAtOnce(cluster: MemberCluster, requests, request = GET) {
  const read = async () => {
    const result = await requests.range(request);
    return typeof result === "function" ? result() : result;
  };
  return cluster.responseTo(Promise.all(Array.from({ length: READS }, read)));
}

test("costly-txn burns 1 ms of its own time for a writing transaction, and none for other requests", async (t) => {
  const { cluster, leader } = await threeMembers(t);
  let readings = 0;
  // Each reading of this clock takes 1 µs, and the thread is descheduled for 5 ms after its first 500.
  const requests = costlyTxn(() => ++readings + (readings > 500 ? 5000 : 0)).requests(leader.requests);
  await cluster.responseTo(Promise.all([requests.put(PUT), requests.range(GET), requests.txn(READING)]));
  assert.equal(readings, 0);
  assert.equal((await cluster.responseTo(requests.txn(WRITING))).succeeded, true);
  assert.ok(readings > 950 && readings < 1050, `${readings} µs`);
});

for (const role of ["leader", "follower"] as const)
  test(`unbatched-reads needs a round for each linearizable read on a ${role}`, async (t) => {
    const { cluster, leader, [role]: node } = await threeMembers(t);
    const roundsFor = async (requests, request = GET): Promise<number> => {
      cluster.sent.length = 0;
      for (const { count } of await readAtOnce(cluster, requests, request)) assert.equal(count, 1);
      const rounds = cluster.sent.map((sent) => (sent.kind === "read-index" ? sent.id : sent.readRound));
      return new Set(rounds.filter(Boolean)).size;
    };
    const mutated = unbatchedReads.requests(node.requests, node.member);
    await cluster.responseTo(leader.requests.put(PUT));
    assert.equal(await roundsFor(mutated), READS);
    assert.equal(await roundsFor(node.requests), 1);
    assert.equal(await roundsFor(mutated, { ...GET, serializable: true }), 0);
  });

test("unbatched-reads fails all the reads of an isolated member within one timeout, and serves afterwards", async (t) => {
  const { cluster, follower } = await threeMembers(t);
  const requests = unbatchedReads.requests(follower.requests, follower.member);
  cluster.isolate(follower);
  const startMs = cluster.clock.nowMs;
  assert.deepEqual(new Set(await readAtOnce(cluster, requests)), new Set([ETCD_ERRORS.timeout]));
  assert.ok(cluster.clock.nowMs - startMs < 2 * REQUEST_TIMEOUT_MS);
  cluster.heal();
  for (const { count } of await readAtOnce(cluster, requests)) assert.equal(count, 0);
});

test("slow-put lets concurrent puts sleep 20 ms side by side, and delays no other request", async (t) => {
  const { cluster } = await threeMembers(t);
  const served: string[] = [];
  const serve = (name: string) => () => void served.push(name);
  const correct = { put: serve("put"), range: serve("range"), txn: serve("txn") };
  const requests = delayedOf("slow-put", cluster.clock).requests(correct);
  const pending = [requests.put(PUT), requests.put(PUT), requests.range(GET), requests.txn(WRITING)];
  await cluster.advance(19);
  assert.deepEqual(served, ["range", "txn"]);
  await cluster.advance(1);
  assert.deepEqual(served, ["range", "txn", "put", "put"]);
  await Promise.all(pending);
});
