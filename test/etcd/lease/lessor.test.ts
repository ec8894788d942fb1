/** The lessor's guarantees for renewal and expiry, with leaders that are paused, replaced and resumed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { EtcdError } from "../../../src/etcd/errors.ts";
import { AnswerKind } from "../../../src/proto/gen/leasepb.ts";
import { runs } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";
import type { Node } from "./world.ts";
import { ELECTION_MS, TIMEOUT_MS, World } from "./world.ts";

interface Tracked<Answer> {
  answer: Answer | EtcdError | undefined;
  atMs: number;
}

function track<Answer>(world: World, promise: Promise<Answer | EtcdError>): Tracked<Answer> {
  const holder: Tracked<Answer> = { answer: undefined, atMs: 0 };
  void promise.then((answer) => {
    holder.answer = answer;
    holder.atMs = world.nowMs;
  });
  return holder;
}

function errorOf({ answer }: Tracked<unknown>): string | undefined {
  return (answer as EtcdError | undefined)?.message;
}

const renew = (world: World, node: Node, id: bigint): Tracked<number> => track(world, node.forwarder.renew(id));

async function worldWith(leases: Readonly<Record<string, number>>): Promise<World> {
  const world = new World(3);
  await world.advance(0);
  for (const [id, ttl] of Object.entries(leases)) world.grant(BigInt(id), ttl);
  await world.advance(0);
  return world;
}

test("a lease that is not renewed is revoked within a second after it expires", async () => {
  const world = await worldWith({ 7: 5 });
  await world.advance(4_900);
  assert.equal(world.revokedMs(7n), null);
  await world.advance(1_100);
  assert.notEqual(world.revokedMs(7n), null);
  for (const node of world.nodes) assert.equal(node.leases.size, 0);
});

test("keep-alives through any member renew a lease and return its granted TTL", async () => {
  const world = await worldWith({ 7: 5 });
  for (let i = 0; i < 30; i++) {
    const answer = renew(world, world.node((i % 3) + 1), 7n);
    await world.advance(2_000);
    assert.equal(answer.answer, 5);
  }
  assert.equal(world.revokedMs(7n), null);
  const unknown = world.nodes.map((node) => renew(world, node, 8n));
  await world.advance(0);
  assert.deepEqual(
    unknown.map(({ answer }) => answer),
    [0, 0, 0],
  );
});

test("a paused leader that was replaced neither revokes what was renewed elsewhere nor acknowledges a renewal (etcd 15247)", async () => {
  const world = await worldWith(Object.fromEntries(Array.from({ length: 64 }, (_, i) => [i + 1, 4])));
  const old = world.node(1);
  // Renewals that the old leader has received but not answered.
  const stale = [1n, 2n].map((id) => renew(world, old, id));
  old.isPaused = true;
  await world.advance(1_500);
  world.elect(2);
  for (let i = 0; i < 8; i++) {
    const answers = world.log.flatMap(({ command }) =>
      command !== null && "leaseGrant" in command ? [renew(world, world.node(3), command.leaseGrant.id)] : [],
    );
    await world.advance(1_000);
    assert.ok(answers.every(({ answer }) => answer === 4));
  }
  assert.deepEqual(
    stale.map(({ answer }) => answer),
    [undefined, undefined],
  );
  // The old leader resumes. By its clock all leases have expired, and its timers fire before it hears of the new
  // leader.
  old.isPaused = false;
  for (let i = 0; i < 20; i++) {
    old.run();
    await world.exchange();
    await world.run();
    world.nowMs += 100;
  }
  assert.equal(world.log.filter(({ command }) => command !== null && "leaseRevoke" in command).length, 0);
  assert.equal(old.leases.size, 64);
  assert.ok(
    stale.every(({ answer }) => answer === undefined || typeof answer === "object"),
    "no stale acknowledgement",
  );
  await world.advance(6_000);
  assert.equal(world.node(2).leases.size, 0, "without renewals the new leader revokes them");
});

test("a leadership confirmation from before a long pause is not used", async () => {
  const world = await worldWith({ 7: 4 });
  const leader = world.node(1);
  const answer = renew(world, leader, 7n);
  await world.exchange();
  // The quorum has responded, but the process is paused before it sees that.
  leader.isPaused = true;
  await world.advance(1_500);
  world.elect(2);
  await world.advance(1_000);
  leader.isPaused = false;
  leader.run();
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(answer.answer, undefined, "the leader repeats the quorum round");
  await world.advance(500);
  assert.equal(answer.answer, 4, "the request is then forwarded to the new leader");
});

test("a revocation that was proposed and not committed before its leader was replaced never takes effect", async () => {
  const world = await worldWith({ 7: 2 });
  const old = world.node(1);
  // Run until the old leader has confirmed its leadership and proposed the revocation, but has not committed it.
  world.nowMs += 2_600;
  old.run();
  await world.exchange();
  old.run();
  await new Promise((resolve) => setImmediate(resolve));
  old.isPaused = true;
  world.elect(2);
  const answer = renew(world, world.node(3), 7n);
  await world.advance(300);
  assert.equal(answer.answer, 2);
  old.isPaused = false;
  await world.advance(1_000);
  assert.equal(world.revokedMs(7n), null);
});

test("a new leader gives every lease its full TTL plus one election timeout", async () => {
  const world = await worldWith({ 7: 5 });
  await world.advance(4_000);
  world.elect(2);
  const electedMs = world.nowMs;
  await world.advance(5_000 + ELECTION_MS + 1_000);
  const revokedMs = world.revokedMs(7n);
  assert.ok(revokedMs !== null && revokedMs >= electedMs + 5_000 + ELECTION_MS, `${revokedMs}`);
});

test("a renewal on the new leader does not shorten one that the old leader acknowledges later", async () => {
  const world = await worldWith({ 7: 4 });
  const old = world.node(1);
  const stale = renew(world, old, 7n);
  // The renewal's quorum round starts once the forwarder has gathered its batch.
  await null;
  await world.exchange();
  // The quorum has responded, and the process is paused for less than an election timeout.
  old.isPaused = true;
  world.elect(2);
  const renewed = renew(world, world.node(3), 7n);
  await world.advance(100);
  assert.equal(renewed.answer, 4);
  await world.advance(700);
  old.isPaused = false;
  old.run();
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(stale.answer, 4, "the old leader's confirmation is still valid");
  const acknowledgedMs = world.nowMs;
  await world.advance(10_000);
  const revokedMs = world.revokedMs(7n);
  assert.ok(revokedMs !== null && revokedMs >= acknowledgedMs + 4_000, `${revokedMs} after ${acknowledgedMs}`);
});

test("a new leader starts its deadlines only after applying what earlier leaders committed", async () => {
  const world = await worldWith({});
  world.grant(7n, 5);
  world.elect(2);
  // The new leader knows that it leads, but has not applied the grant yet.
  world.node(2).learnLeader();
  await world.exchange();
  const electedMs = world.nowMs;
  await world.advance(5_000 + ELECTION_MS + 1_000);
  const revokedMs = world.revokedMs(7n);
  assert.ok(revokedMs !== null && revokedMs >= electedMs + 5_000 + ELECTION_MS, `${revokedMs}`);
});

test("a renewal of an expired lease waits for the revocation and then reports the lease as unknown", async () => {
  const world = await worldWith({ 7: 2 });
  world.nowMs += 2_001;
  const answers = [renew(world, world.node(1), 7n), renew(world, world.node(2), 7n)];
  world.node(1).isPaused = true;
  await world.advance(50);
  assert.deepEqual(
    answers.map(({ answer }) => answer),
    [undefined, undefined],
  );
  world.node(1).isPaused = false;
  await world.advance(2_000);
  assert.deepEqual(
    answers.map(({ answer }) => answer),
    [0, 0],
  );
  assert.ok(answers.every(({ atMs }) => atMs >= (world.revokedMs(7n) ?? 0)));
});

test("without a quorum no lease is revoked or renewed, and expired ones are revoked once it returns", async () => {
  const world = await worldWith({ 7: 2 });
  for (const i of [2, 3]) world.node(i).isPaused = true;
  const answer = renew(world, world.node(1), 7n);
  await world.advance(TIMEOUT_MS - 100);
  assert.equal(answer.answer, undefined);
  assert.equal(world.revokedMs(7n), null);
  await world.advance(200);
  assert.equal(errorOf(answer), "etcdserver: request timed out");
  for (const i of [2, 3]) world.node(i).isPaused = false;
  await world.advance(4_000);
  assert.notEqual(world.revokedMs(7n), null);
});

test("without a leader a request waits for one until it times out", async () => {
  const world = await worldWith({ 7: 60 });
  const forget = (): void => {
    for (const node of world.nodes) {
      node.leader = 0n as Node["leader"];
      node.lessor.demote();
    }
  };
  const step = async (ms: number): Promise<void> => {
    for (let i = 0; i < ms / 100; i++) {
      forget();
      await world.run();
      await world.exchange();
      world.nowMs += 100;
    }
  };
  forget();
  const waiting = renew(world, world.node(2), 7n);
  const late = renew(world, world.node(3), 7n);
  await step(3_000);
  assert.equal(waiting.answer, undefined);
  world.elect(2);
  world.node(2).learnLeader();
  await world.settle();
  assert.equal(waiting.answer, 60);
  world.nowMs += TIMEOUT_MS;
  forget();
  await world.run();
  assert.equal(errorOf(late), "etcdserver: no leader");
  world.node(1).forwarder.stop();
});

test("time-to-live counts down, lists the keys in order, and reports a revoked lease as unknown", async () => {
  const world = await worldWith({ 7: 10 });
  for (const node of world.nodes) for (const key of ["b", "a\0", "a"]) node.leases.attach(key, 7n);
  const ask = async (node: number, keys: boolean): Promise<unknown> => {
    const answer = track(world, world.node(node).forwarder.timeLeft(7n, keys));
    await world.advance(0);
    return answer.answer;
  };
  await world.advance(1_500);
  const names = ["a", "a\0", "b"].map((name) => new TextEncoder().encode(name));
  assert.deepEqual(await ask(1, true), { kind: 2, ttl: 8, grantedTtl: 10, keys: names });
  assert.deepEqual(
    ((await ask(2, true)) as { keys: Uint8Array[] }).keys.map((key) => Uint8Array.from(key)),
    names,
  );
  assert.deepEqual(await ask(1, false), { kind: 2, ttl: 8, grantedTtl: 10, keys: [] });
  await world.advance(20_000);
  assert.equal(await ask(1, true), null);
  assert.equal(await ask(3, true), null);
});

test("a long lease is checkpointed every five minutes, across leader changes, and a renewal clears the checkpoint", async () => {
  const world = await worldWith({ 7: 1_000, 8: 300 });
  await world.advance(301_000, 500);
  for (const node of world.nodes) {
    assert.equal(node.leases.get(7n)?.remainingSeconds, 700);
    assert.equal(node.leases.get(8n), null, "the short lease has expired");
  }
  await world.advance(301_000, 500);
  assert.equal(world.node(3).leases.get(7n)?.remainingSeconds, 400);
  const answer = renew(world, world.node(2), 7n);
  await world.advance(0);
  assert.equal(answer.answer, 1_000);
  for (const node of world.nodes) assert.equal(node.leases.get(7n)?.remainingSeconds, null);
  await world.advance(301_000, 500);
  world.elect(3);
  const electedMs = world.nowMs;
  await world.advance(702_000, 500);
  const aliveMs = (world.revokedMs(7n) ?? 0) - electedMs;
  assert.ok(aliveMs >= 700_000 + ELECTION_MS && aliveMs <= 702_000, `${aliveMs}`);
});

test("no renewal is acknowledged if its batch has waited an election timeout for a checkpoint to be cleared", async () => {
  const kindsAfter = async (waitMs: number): Promise<readonly number[]> => {
    const world = await worldWith({ 7: 1_000 });
    await world.advance(301_000, 301_000);
    world.grant(8n, 60);
    await world.advance(0);
    const answers = world.node(1).lessor.handle([7n, 8n].map((id) => ({ id, renew: true, keys: false })));
    await world.exchange();
    await world.run();
    await world.exchange();
    world.nowMs += waitMs;
    await world.run();
    return (await answers).map(({ kind }) => kind);
  };
  assert.deepEqual(await kindsAfter(ELECTION_MS - 1), [AnswerKind.ALIVE, AnswerKind.ALIVE]);
  assert.deepEqual(await kindsAfter(ELECTION_MS), [AnswerKind.AGAIN, AnswerKind.AGAIN]);
});

test("mass expiry is limited to 1,000 revocations per second, and a new leader staggers the deadlines", async () => {
  const world = await worldWith(Object.fromEntries(Array.from({ length: 3_000 }, (_, i) => [i + 1, 2])));
  world.nowMs += 2_000;
  const left: number[] = [];
  for (let i = 0; i < 8; i++) {
    await world.advance(500, 500);
    left.push(world.node(2).leases.size);
  }
  for (const [i, size] of left.entries()) assert.ok(size >= 3_000 - 500 * (i + 2), `${size} left after ${i + 1} scans`);
  assert.equal(left.at(-1), 0);
  const second = await worldWith(Object.fromEntries(Array.from({ length: 3_000 }, (_, i) => [i + 1, 2])));
  second.elect(2);
  await second.advance(0);
  const electedMs = second.nowMs;
  await second.advance(4_500);
  assert.ok(second.node(2).leases.size > 1_500, "about 1,125 are revoked in the first 1.5 s of expiry");
  await second.advance(3_500);
  assert.equal(second.node(2).leases.size, 0, `spread from ${electedMs}`);
});

type Step =
  | { readonly kind: "advance"; readonly ms: number }
  | { readonly kind: "pause" | "resume" | "elect" | "learn-leader"; readonly node: number }
  | { readonly kind: "renew"; readonly node: number; readonly lease: bigint }
  | { readonly kind: "exchange" | "run" | "settle" };

const node = fc.integer({ min: 1, max: 3 });
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant("advance" as const), ms: fc.constantFrom(50, 300, 900, 2_500) }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constantFrom("pause" as const, "resume" as const), node }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant("elect" as const), node }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant("learn-leader" as const), node }) },
  {
    weight: 4,
    arbitrary: fc.record({ kind: fc.constant("renew" as const), node, lease: fc.constantFrom(1n, 2n) }),
  },
  { weight: 4, arbitrary: fc.record({ kind: fc.constantFrom("exchange" as const, "run" as const) }) },
  { weight: 4, arbitrary: fc.constant({ kind: "settle" as const }) },
);

test("under any pauses and elections, a lease lives at least as long as was acknowledged", async () => {
  const seen = { revoked: 0, acknowledged: 0 };
  await fc.assert(
    fc.property(fc.array(step, { minLength: 20, maxLength: 120 }), async (steps) => {
      const world = new World(3);
      const ttls = [2, 4];
      for (const [i, ttl] of ttls.entries()) world.grant(BigInt(i + 1), ttl);
      const grantedMs = world.nowMs;
      const acks: Acknowledgement[] = [];
      for (const each of steps) await take(world, each, acks);
      for (const [i, ttl] of ttls.entries()) {
        const revokedMs = world.revokedMs(BigInt(i + 1));
        if (revokedMs === null) continue;
        seen.revoked++;
        assert.ok(revokedMs >= grantedMs + ttl * 1_000);
        for (const { fromMs } of acks.filter(({ lease }) => lease === BigInt(i + 1))) {
          seen.acknowledged++;
          assert.ok(revokedMs >= fromMs + ttl * 1_000, `renewed at ${fromMs}, revoked at ${revokedMs}`);
        }
      }
      for (const { forwarder } of world.nodes) forwarder.stop();
    }),
    { numRuns: 400 },
  );
  assert.ok(
    seen.revoked > runs(400) / 10 && seen.acknowledged > runs(400) / 10,
    `the schedules cover too few revocations and renewals: ${JSON.stringify(seen)}`,
  );
});

interface Acknowledgement {
  readonly lease: bigint;
  readonly fromMs: number;
}

/**
 * Records an acknowledged renewal. Its TTL counts from the response on the leader, but from the request if it was
 * forwarded.
 */
function collect(world: World, member: Node, lease: bigint, acks: Acknowledgement[]): void {
  const { leader, term } = member;
  const requestedMs = world.nowMs;
  void member.forwarder.renew(lease).then((answer) => {
    const own = leader === member.id && member.leader === leader && member.term === term;
    if (answer === 2 || answer === 4) acks.push({ lease, fromMs: own ? world.nowMs : requestedMs });
  });
}

async function take(world: World, each: Step, acks: Acknowledgement[]): Promise<void> {
  switch (each.kind) {
    case "advance":
      world.nowMs += each.ms;
      break;
    case "pause":
    case "resume":
      world.node(each.node).isPaused = each.kind === "pause";
      break;
    case "elect":
      if (world.hasQuorum() && !world.node(each.node).isPaused) world.elect(each.node);
      break;
    case "learn-leader":
      world.node(each.node).learnLeader();
      break;
    case "renew":
      if (!world.node(each.node).isPaused) collect(world, world.node(each.node), each.lease, acks);
      break;
    case "exchange":
      await world.exchange();
      break;
    case "run":
      await world.run();
      break;
    case "settle":
      await world.settle();
  }
}
