/** Forwarding of lease requests to the leader: batching, retries, limits, and malformed responses. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberId } from "../../../src/base/ids.ts";
import type { EtcdError } from "../../../src/etcd/errors.ts";
import { LeaseForwarder } from "../../../src/etcd/lease/forwarder.ts";
import type { Lessor } from "../../../src/etcd/lease/lessor.ts";
import { type Answer, AnswerKind, Answers, Question, Questions } from "../../../src/proto/gen/leasepb.ts";
import { slowTest } from "../../support/effort.ts";

interface Sent {
  readonly questions: readonly Question[];
  readonly reply: (bytes: Uint8Array | null) => void;
}

/** Member 2, a follower of member 1. The test supplies the leader's replies. */
class Follower {
  nowMs = 0;
  leader = 1n as MemberId;
  readonly sent: Sent[] = [];
  readonly handled: (readonly Question[])[] = [];
  readonly forwarder: LeaseForwarder = new LeaseForwarder(
    {
      handle: async (questions: readonly Question[]) => {
        this.handled.push(questions);
        return questions.map(() => alive(9));
      },
    } as unknown as Lessor,
    {
      self: 2n as MemberId,
      nowMs: () => this.nowMs,
      leader: () => this.leader,
      request: (_, bytes) =>
        new Promise((reply) => this.sent.push({ questions: Questions.decode(bytes).questions, reply })),
    },
    { timeoutMs: 7_000, peerTimeoutMs: 1_000 },
  );

  renew(id: bigint): { answer: number | EtcdError | undefined } {
    const holder: { answer: number | EtcdError | undefined } = { answer: undefined };
    void this.forwarder.renew(id).then((answer) => {
      holder.answer = answer;
    });
    return holder;
  }

  async reply(bytes: Uint8Array | null): Promise<void> {
    this.sent.at(-1)?.reply(bytes);
    await new Promise((resolve) => setImmediate(resolve));
  }

  async tick(): Promise<void> {
    this.nowMs += 100;
    this.forwarder.tick(this.nowMs);
    await new Promise((resolve) => setImmediate(resolve));
  }
}

const alive = (ttl: number): Answer => ({ kind: AnswerKind.ALIVE, ttl, grantedTtl: ttl, keys: [] });
const answers = (count: number, answer: Answer = alive(60)): Uint8Array =>
  Answers.encode({ answers: Array.from({ length: count }, () => answer) });

test("one batch is in flight at a time, and later requests go in the next, up to 1,000 each", async () => {
  const follower = new Follower();
  const pending = Array.from({ length: 2_500 }, (_, i) => follower.renew(BigInt(i + 1)));
  for (const count of [1, 1_000, 1_000, 499]) {
    assert.equal(follower.sent.at(-1)?.questions.length, count);
    await follower.reply(answers(count));
  }
  assert.equal(follower.sent.length, 4);
  assert.ok(pending.every(({ answer }) => answer === 60));
  assert.equal(follower.sent[3]?.questions.at(-1)?.id, 2_500n);
});

test("on the leader, the requests of one turn reach the lessor together, and none waits for a later turn", async () => {
  const leader = new Follower();
  leader.leader = 2n as MemberId;
  const renewals = Array.from({ length: 2_500 }, (_, i) => leader.forwarder.renew(BigInt(i + 1)));
  await null;
  assert.deepEqual(
    leader.handled.map(({ length }) => length),
    [1_000, 1_000, 500],
  );
  assert.deepEqual(new Set(await Promise.all(renewals)), new Set([9]));
});

test("a missing, wrong-length, malformed or AGAIN response is retried at the next tick", async () => {
  const follower = new Follower();
  const { forwarder, sent } = follower;
  const pending = follower.renew(5n);
  const replies = [null, answers(2), Uint8Array.of(255), answers(1, { ...alive(0), kind: AnswerKind.AGAIN })];
  for (const [i, reply] of replies.entries()) {
    assert.equal(sent.length, i + 1);
    await follower.reply(reply);
    assert.equal(sent.length, i + 1, "no retry before the next tick");
    await follower.tick();
  }
  await follower.reply(answers(1, { ...alive(0), kind: AnswerKind.UNKNOWN }));
  assert.equal(pending.answer, 0);
  forwarder.stop();
});

test("requests are resent to a new leader, and the first response from either leader counts", async () => {
  const follower = new Follower();
  const early = follower.renew(5n);
  follower.leader = 3n as MemberId;
  await follower.tick();
  assert.equal(follower.sent.length, 2);
  follower.sent[0]?.reply(answers(1, alive(30)));
  await follower.reply(answers(1, alive(60)));
  assert.equal(early.answer, 30);
  follower.leader = 2n as MemberId;
  const own = follower.renew(6n);
  await follower.tick();
  assert.equal(own.answer, 9);
  assert.deepEqual(
    follower.handled.flat().map(({ id }) => id),
    [6n],
  );
});

test("a peer's batch is answered in order, and a malformed or oversized one is not answered", async () => {
  const { forwarder, handled } = new Follower();
  const questions = [3n, 1n].map((id) => Question.create({ id, renew: true }));
  const reply = await forwarder.handlePeerRequest(Questions.encode({ questions }));
  assert.deepEqual(reply === null ? null : Answers.decode(reply).answers, [alive(9), alive(9)]);
  assert.deepEqual(
    handled[0]?.map(({ id }) => id),
    [3n, 1n],
  );
  assert.equal(await forwarder.handlePeerRequest(Uint8Array.of(255)), null);
  const many = Array.from({ length: 1_001 }, () => Question.create({ id: 1n }));
  assert.equal(await forwarder.handlePeerRequest(Questions.encode({ questions: many })), null);
});

slowTest("50,000 requests may be pending, and more are rejected", async () => {
  const follower = new Follower();
  follower.leader = 0n as MemberId;
  for (let i = 0; i < 50_000; i++) void follower.forwarder.renew(1n);
  const refused = (await follower.forwarder.renew(1n)) as EtcdError;
  assert.equal(refused.message, "etcdserver: too many requests");
  follower.nowMs += 7_000;
  await follower.tick();
  follower.leader = 2n as MemberId;
  assert.equal(await follower.forwarder.renew(1n), 9, "requests are accepted again once the others have timed out");
});

test("a request that timed out without a leader is not sent to the next one", async () => {
  const follower = new Follower();
  follower.leader = 0n as MemberId;
  const late = follower.renew(1n);
  while (late.answer === undefined) await follower.tick();
  assert.equal(follower.nowMs, 7_000);
  follower.leader = 1n as MemberId;
  follower.renew(2n);
  await follower.tick();
  assert.deepEqual(
    follower.sent.flatMap(({ questions }) => questions.map(({ id }) => id)),
    [2n],
  );
});

test("requests for the same lease's keys are merged and share the response", async () => {
  const follower = new Follower();
  const first = follower.forwarder.timeLeft(9n, true);
  const pending = Array.from({ length: 1_000 }, (_, i) => follower.forwarder.timeLeft(BigInt(1 + (i % 2)), true));
  await follower.reply(answers(1));
  await first;
  assert.deepEqual(
    follower.sent[1]?.questions.map(({ id }) => id),
    [1n, 2n],
  );
  await follower.reply(Answers.encode({ answers: [alive(10), alive(20)] }));
  const left = await Promise.all(pending);
  assert.deepEqual(left.slice(0, 2), [alive(10), alive(20)]);
  assert.ok(left.every((answer, i) => answer === left[i % 2]));
});

test("a renewal does not wait for a lease's keys", async () => {
  const follower = new Follower();
  void follower.forwarder.timeLeft(1n, true);
  const renewal = follower.renew(2n);
  await follower.reply(answers(1));
  assert.equal(renewal.answer, 60);
  follower.forwarder.stop();
});
