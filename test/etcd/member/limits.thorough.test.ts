/** Every request that a member accepts applies identically on all members and on replay, at and around each limit. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { CodecError } from "../../../src/base/codec.ts";
import type { LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import { SILENT } from "../../../src/env/trace.ts";
import { NAME_MAX_BYTES } from "../../../src/etcd/auth/buckets.ts";
import { ETCD_ERRORS, isEtcdError } from "../../../src/etcd/errors.ts";
import { TTL_MAX_SECONDS } from "../../../src/etcd/lease/leases.ts";
import type { MemberOptions } from "../../../src/etcd/member/options.ts";
import { type Command, Proposals } from "../../../src/etcd/member/proposals.ts";
import { ENTRY_MAX_BYTES, type Message } from "../../../src/etcd/model.ts";
import { KvService } from "../../../src/etcd/service/kv.ts";
import {
  AuthUserAddRequest,
  InternalRaftRequest,
  PutRequest,
  TxnRequest,
  TxnResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import fc from "../../support/fast-check.ts";
import { MemberCluster, type TestNode } from "../../support/members.ts";
import { bytes, deleteRequest, putRequest, txnRequest } from "../apply/arbitraries.ts";
import { deleteOp, EVERYTHING, nested, putOp, rangeOp, txnOf, txnOp } from "../apply/txns.ts";

const REQUEST_BYTES = 8192;

/** Three members whose stores never become durable: a restart replays the whole log. */
async function start(member: Partial<MemberOptions> = {}) {
  const cluster = new MemberCluster(3, { member });
  const empty = cluster.nodes.map(({ log }) => log.durableState().state);
  const leader = await cluster.serving();
  const follower = cluster.nodes.find((node) => node !== leader) as TestNode;
  const stateOf = async ({ member }: TestNode) => {
    const { store, users, leases, alarms } = member;
    const hash = await cluster.responseTo(store.hashByRevision(0, async () => {}));
    return [hash, store.revision, users.userNames, users.roleNames, [...leases.list()], alarms.raised];
  };
  /** Asserts that all members have the same state, before and after replaying the log. */
  const checkReplay = async (): Promise<void> => {
    await cluster.advance(200);
    const expected = await stateOf(leader);
    for (const [i, node] of cluster.nodes.entries()) {
      assert.deepEqual(await stateOf(node), expected);
      const kept = node.log.durableState();
      node.log.durableState = () => ({ ...kept, state: empty[i] as typeof kept.state });
    }
    for (const node of cluster.nodes) cluster.restart(node);
    await cluster.serving();
    for (const node of cluster.nodes) assert.deepEqual([node.failure, await stateOf(node)], [null, expected]);
  };
  return { cluster, leader, follower, checkReplay };
}

async function started(context: TestContext, member: Partial<MemberOptions> = {}) {
  const all = await start(member);
  context.after(() => all.cluster.stop());
  return all;
}

/** Sends a transaction, passing the request and the response through their wire encoding. */
async function sendTxn(cluster: MemberCluster, requests: KvService, txn: TxnRequest) {
  const late = await cluster.responseTo(requests.txn(TxnRequest.decode(TxnRequest.encode(txn))));
  const answer = typeof late === "function" ? late() : late;
  return isEtcdError(answer) ? answer : TxnResponse.decode(TxnResponse.encode(answer));
}

const around = (...limits: readonly number[]) => fc.constantFrom(...limits.flatMap((n) => [n - 1, n, n + 1]));

const extremeTxn = fc.oneof(
  fc.tuple(around(49, 127, 129), fc.oneof(txnRequest, fc.constant(txnOf([])))).map(([n, txn]) => nested(n, txn)),
  around(128).map((length) => txnOf(Array.from({ length }, (_, i) => putOp(`k${i}`, { prevKv: true })))),
  around(64).map((count) =>
    txnOf([putOp("p"), txnOp(txnOf(Array(count).fill(rangeOp()))), ...Array(62).fill(deleteOp({ key: bytes("q") }))]),
  ),
  around(8).map((count) => txnOf([putOp("c"), rangeOp()], Array(count).fill(EVERYTHING))),
  txnRequest,
);

const name = around(1, NAME_MAX_BYTES).map((length) => "n".repeat(length));
const ordinal = fc.constantFrom(
  Number.MIN_SAFE_INTEGER,
  -1,
  0,
  1,
  2,
  TTL_MAX_SECONDS,
  TTL_MAX_SECONDS + 1,
  Number.MAX_SAFE_INTEGER,
);
const id = fc.constantFrom(0n, 1n, -1n, 2n ** 63n - 1n, -(2n ** 63n));
/** Byte strings close to the request limit. The entry's envelope takes about 25 bytes. */
const nearlyAll = fc
  .integer({ min: REQUEST_BYTES - 30, max: REQUEST_BYTES - 10 })
  .map((length) => new Uint8Array(length));

const extremeCommand: fc.Arbitrary<Command> = fc.oneof(
  fc
    .oneof(
      putRequest,
      nearlyAll.map((value) => PutRequest.create({ key: bytes("a"), value })),
      nearlyAll.map((key) => PutRequest.create({ key })),
    )
    .map((put) => ({ put })),
  deleteRequest.map((deleteRange) => ({ deleteRange })),
  ordinal.map((revision) => ({ compaction: { revision, physical: false } })),
  fc.record({ id, ttl: ordinal }).map((leaseGrant) => ({ leaseGrant })),
  fc.record({ id }).map((leaseRevoke) => ({ leaseRevoke })),
  name.map((name) => ({ authUserAdd: AuthUserAddRequest.create({ name }) })),
  name.map((name) => ({ authRoleAdd: { name } })),
  name.map((role) => ({ authRoleDelete: { role } })),
);

test("accepted requests apply on every member and on replay", async () => {
  const request = fc.oneof(
    extremeTxn.map((txn) => ({ txn })),
    extremeCommand,
  );
  const seen = new Set<string>();
  await fc.assert(
    fc.property(fc.array(fc.tuple(request, fc.nat(2)), { minLength: 10, maxLength: 40 }), async (steps) => {
      const { cluster, checkReplay } = await start({ requestMaxBytes: REQUEST_BYTES, readMaxBytes: 20_000 });
      for (const [command, at] of steps) {
        const { member, requests } = cluster.node(at);
        if (command.txn) {
          const answer = await sendTxn(cluster, requests, command.txn);
          seen.add(isEtcdError(answer) ? answer.message : "txn");
        } else {
          const outcome = await cluster.responseTo(member.write(command));
          seen.add(outcome.kind === "refused" ? outcome.error.message : outcome.kind);
        }
      }
      await checkReplay();
      await cluster.stop();
    }),
    { numRuns: 20 },
  );
  const { tooManyOperations, requestTooLarge, appliedWithoutResponse } = ETCD_ERRORS;
  for (const kind of ["txn", "put", tooManyOperations.message, requestTooLarge.message, appliedWithoutResponse.message])
    assert.ok(seen.has(kind), kind);
});

test("transactions nest as deeply as in Go etcd 3.7, through a follower too", async (context) => {
  const { cluster, follower, checkReplay } = await started(context);
  const served = async (txn: TxnRequest, requests = follower.requests): Promise<boolean> => {
    const answer = await sendTxn(cluster, requests, txn);
    if (isEtcdError(answer)) assert.equal(answer, ETCD_ERRORS.tooManyOperations);
    return !isEtcdError(answer);
  };
  const withOperation = (levels: number) => nested(levels, txnOf([rangeOp()]));
  for (const levels of [49, 50, 127]) assert.ok(await served(nested(levels, txnOf([putOp(`k${levels}`)]))));
  assert.deepEqual([await served(withOperation(127)), await served(withOperation(128))], [true, false]);
  assert.deepEqual([await served(nested(128)), await served(nested(129))], [true, false]);
  const generous = new KvService(follower.member, null, { txnOperationsMax: 1000 });
  assert.deepEqual([await served(withOperation(128), generous), await served(nested(129), generous)], [true, false]);
  assert.equal(follower.member.store.revision, 4);
  await checkReplay();
});

test("with an older member in the cluster, only entries that it can decode are proposed", async (context) => {
  const { cluster, follower } = await started(context);
  const requests = new KvService(follower.member, null, { allDecode: (nesting) => nesting <= 100 });
  const answers = [];
  for (const txn of [
    nested(48, txnOf([putOp("k")])),
    nested(49, txnOf([], [EVERYTHING])),
    nested(49, txnOf([putOp("k")])),
    nested(50),
  ])
    answers.push((await sendTxn(cluster, requests, txn)) === ETCD_ERRORS.notCapable);
  assert.deepEqual(answers, [false, false, true, true]);
});

test("the ranges of a write transaction run only on the member that its client called, and not on replay", async (context) => {
  const { cluster, follower, checkReplay } = await started(context);
  const prototype = Object.getPrototypeOf(follower.member.store) as typeof follower.member.store;
  const reads = (["scan", "range"] as const).map((method) => context.mock.method(prototype, method));
  const answer = await sendTxn(cluster, follower.requests, txnOf([putOp("k"), rangeOp()]));
  assert.ok(!isEtcdError(answer) && answer.responses[1]?.response?.kind === "responseRange");
  assert.equal(answer.responses[1].response.value.count, 1);
  const { store } = follower.member;
  await checkReplay();
  assert.deepEqual(
    reads.flatMap(({ mock }) => mock.calls.map((call) => call.this === store)),
    [true],
  );
});

test("over the read limit, a response is lost but not its write; costly compares are not proposed", async (context) => {
  const { cluster, follower, checkReplay } = await started(context, { readMaxBytes: 1000 });
  const send = (txn: TxnRequest) => sendTxn(cluster, follower.requests, txn);
  assert.equal(await send(txnOf([putOp("a"), putOp("b"), rangeOp()])), ETCD_ERRORS.appliedWithoutResponse);
  assert.equal(await send(txnOf([rangeOp()])), ETCD_ERRORS.readLimitExceeded);
  assert.equal(await send(txnOf([putOp("c")], Array(30).fill(EVERYTHING))), ETCD_ERRORS.readLimitExceeded);
  assert.ok(!isEtcdError(await send(txnOf([putOp("c")], Array(29).fill(EVERYTHING)))));
  await checkReplay();
  assert.equal(follower.member.store.counts.keys, 2);
});

/** Delivers these bytes to the leader as a proposal forwarded by the follower. */
function forward(leader: TestNode, follower: TestNode, data: Uint8Array): void {
  const { term } = leader.member.status;
  const sequence = Number.MAX_SAFE_INTEGER;
  leader.handler?.messages(follower.id, [
    { kind: "propose", from: follower.id, to: leader.id, term, sequence, data: [data] },
  ]);
}

test("an entry that cannot be decoded is skipped and logged by every member, on replay too", async (context) => {
  const errors: string[] = [];
  const { cluster, leader, follower, checkReplay } = await started(context, {
    trace: { ...SILENT, error: (message) => errors.push(message) },
  });
  forward(
    leader,
    follower,
    InternalRaftRequest.encode(InternalRaftRequest.create({ txn: nested(300, txnOf([putOp("lost")])) })),
  );
  await sendTxn(cluster, leader.requests, txnOf([putOp("next")]));
  await checkReplay();
  assert.equal(follower.member.store.counts.keys, 1);
  assert.deepEqual(errors, Array(6).fill("skipped a committed entry that cannot be decoded"));
});

test("a decoding error in the store is not swallowed like an undecodable entry", async (context) => {
  const cluster = new MemberCluster(1);
  const { member } = await cluster.serving();
  context.mock.method(member.store, "put", () => {
    throw new CodecError("damaged value");
  });
  let isAnswered = false;
  void member.write({ put: PutRequest.create({ key: bytes("k") }) }).then(({ kind }) => {
    isAnswered = kind !== "refused";
  });
  await assert.rejects(cluster.settle(), /damaged value/);
  assert.ok(!isAnswered);
});

test("no entry is larger than peers accept, whatever --max-request-bytes says", () => {
  const proposals = new Proposals(1n as MemberId, 1, { requestMaxBytes: 2 ** 30, timeoutMs: 1 });
  const value = new Uint8Array(ENTRY_MAX_BYTES);
  const sizeWith = (length: number) =>
    proposals.add({ put: PutRequest.create({ key: bytes("k"), value: value.subarray(0, length) }) }, 0, () => {})?.data
      .length;
  const envelope = (sizeWith(2 ** 21) as number) - 2 ** 21;
  assert.equal(sizeWith(ENTRY_MAX_BYTES - envelope), ENTRY_MAX_BYTES);
  assert.equal(sizeWith(ENTRY_MAX_BYTES - envelope + 1), undefined);
});

test("a malformed peer message is refused before it reaches the log", async (context) => {
  const { leader, follower, checkReplay } = await started(context);
  const { term, commitIndex } = leader.member.status;
  const change = { kind: "add-learner", member: 9n as MemberId } as const;
  const append = (index: number, entryTerm: number, kind: "normal" | "config"): Message => {
    const entries = [{ index: index as LogIndex, term: entryTerm as Term, kind, data: bytes("") }];
    return {
      kind: "append",
      from: leader.id,
      to: follower.id,
      term,
      previousIndex: commitIndex,
      previousTerm: term,
      commit: commitIndex,
      entries,
    };
  };
  for (const message of [
    append(commitIndex + 2, term, "normal"),
    append(commitIndex + 1, term - 1, "normal"),
    append(commitIndex + 1, term, "config"),
  ])
    assert.throws(() => follower.handler?.messages(leader.id, [message]), CodecError);
  for (const context of [bytes(""), bytes("\xff")]) {
    const message: Message = {
      kind: "propose-change",
      from: follower.id,
      to: leader.id,
      term,
      sequence: 2 ** 52,
      change,
      context,
    };
    assert.throws(() => leader.handler?.messages(follower.id, [message]), CodecError);
  }
  await checkReplay();
});
