/** When a failing administrative request fails the run, on a fake store and a manual clock. */
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import { setImmediate as settled } from "node:timers/promises";
import type { EtcdClient } from "../../../../src/client/client.ts";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import type { LaunchedCluster } from "../../../../src/harness/cluster/cluster.ts";
import { AdminSender } from "../../../../src/harness/faults/admin/sender.ts";
import type { AdminFailure } from "../../../../src/harness/model/admin.ts";
import { effectiveSettings } from "../../../../src/harness/plan/effective-settings.ts";
import { ManualClock } from "../../../support/manual-clock.ts";

const TIMEOUT = new GrpcError(StatusCode.DEADLINE_EXCEEDED, "deadline exceeded", true);

interface Scenario {
  readonly method?: string;
  /** The error of each attempt, which comes at once. Default: the attempt hangs. */
  readonly error?: GrpcError;
  readonly succeedsAtAttempt?: number;
  /** The Raft term of a write's response; null if it fails. n1 leads, and the request goes through n2. */
  readonly write?: (member: string, clock: ManualClock) => number | null;
  readonly dbSize?: number;
  readonly flags?: Readonly<Record<string, number>>;
  readonly options?: Parameters<AdminSender["send"]>[3];
  readonly isImpatient?: boolean;
}

function senderOf({ write = () => 2, dbSize = 1000, flags = {}, isImpatient = false }: Scenario) {
  const clock = new ManualClock();
  const failures: AdminFailure[] = [];
  const at = (member: string): EtcdClient => {
    const deleteRange = async () => ({ header: { raftTerm: write(member, clock) ?? assert.fail() } });
    return { kv: { deleteRange }, maintenance: { status: async () => ({ dbSize }) } } as unknown as EtcdClient;
  };
  const leader = mock.fn(async () => ({ member: "n1", term: 2 }));
  const context = {
    cluster: { leader } as unknown as LaunchedCluster,
    interrupted: new AbortController().signal,
    storeSettings: effectiveSettings({ flags }),
    recordAdminFailure: (failure: AdminFailure) => void failures.push(failure),
  };
  return { clock, failures, leader, sender: new AdminSender(context, { at }, { clock, isImpatient }) };
}

async function send(scenario: Scenario) {
  const { clock, failures, sender } = senderOf(scenario);
  let attempts = 0;
  const sent = sender.send(
    "n2",
    scenario.method ?? "MemberPromote",
    async (_, { timeoutMs = 0, signal }) => {
      if (++attempts === scenario.succeedsAtAttempt) return;
      if (scenario.error !== undefined) throw scenario.error;
      await new Promise((_, reject) => {
        clock.after(timeoutMs, () => reject(TIMEOUT));
        signal?.addEventListener("abort", () => reject(new GrpcError(StatusCode.CANCELLED, "cancelled", true)));
      });
    },
    scenario.options,
  );
  const ended = sent.catch(() => undefined).then(() => clock.nowMs);
  do await settled();
  while (clock.runNext(Infinity));
  return { failures, attempts, endedMs: await ended };
}

test("three timeouts through a member that serves writes fail the run, at the plan's request timeout", async () => {
  const failure = { kind: "admin-unserved", member: "n2", method: "MemberPromote", reason: "deadline exceeded" };
  assert.deepEqual((await send({})).failures, [{ ...failure, waitedNs: 3 * 7.25e9 }]);
  assert.deepEqual((await send({ flags: { "election-timeout": 5000 } })).failures, [
    { ...failure, waitedNs: 3 * 15.25e9 },
  ]);
});

test("a request with a timeout of its own gets three of those", async () => {
  const { failures } = await send({ method: "MoveLeader", options: { timeoutMs: 5000, successor: "n3" } });
  assert.equal(failures[0]?.waitedNs, 3 * 5.25e9);
});

test("neither the size nor the pace of a store excuses the errors of a scan", async () => {
  const error = new GrpcError(StatusCode.INTERNAL, "boom", true);
  const { failures } = await send({ method: "Compact", error, dbSize: 2 ** 30, options: { mayBeSlow: true } });
  assert.equal(failures[0]?.isError, true);
});

const EXCUSED: Readonly<Record<string, Scenario>> = {
  "the third attempt succeeds": { succeedsAtAttempt: 3 },
  "a single write fails": { write: (_, { nowMs }) => (nowMs === 20_000 ? null : 2) },
  "the term changes": { write: (_, { nowMs }) => (nowMs < 20_000 ? 2 : 3) },
  "the leader applies nothing": { write: (member) => (member === "n1" ? null : 2) },
  "the store is too large to hash in time": { method: "Hash", dbSize: 2 ** 30 },
  "the store is too large to compact in time": { method: "Compact", dbSize: 2 ** 24 },
  "the request may be slow": { method: "Compact", options: { mayBeSlow: true } },
  "the successor is cut off": {
    method: "MoveLeader",
    options: { successor: "n3" },
    write: (member) => (member === "n3" ? null : 2),
  },
  "the member gives up early": { error: new GrpcError(StatusCode.UNAVAILABLE, "etcdserver: request timed out", true) },
  "the host freezes": {
    write(_, clock) {
      if (clock.nowMs === 15_000) clock.nowMs += 6000;
      return 2;
    },
  },
};

for (const [name, scenario] of Object.entries(EXCUSED))
  test(`timeouts do not fail the run if ${name}`, async () => {
    assert.deepEqual((await send(scenario)).failures, []);
  });

test("a small store must be hashed in time, whatever the leader applies", async () => {
  const { failures } = await send({ method: "Hash", write: (member) => (member === "n1" ? null : 2) });
  assert.equal(failures.length, 1);
});

test("documented refusals are sent once, and three undocumented errors fail the run", async () => {
  for (const [code, message, isDefect] of [
    [StatusCode.UNIMPLEMENTED, "unknown method", false],
    [StatusCode.UNAVAILABLE, "etcdserver: unhealthy cluster", false],
    [StatusCode.FAILED_PRECONDITION, "etcdserver: role name not found", false],
    [StatusCode.UNKNOWN, "etcdserver: re-configuration failed due to not enough started members", false],
    [StatusCode.UNKNOWN, "raft proposal dropped", false],
    [StatusCode.UNKNOWN, "database not open", true],
    [StatusCode.INTERNAL, "boom", true],
  ] as const) {
    const { attempts, failures } = await send({ error: new GrpcError(code, message, true) });
    assert.deepEqual([attempts, failures.length], isDefect ? [3, 1] : [1, 0], message);
  }
});

test("only an impatient sender gives up on a member that serves no writes", async () => {
  assert.equal((await send({ write: () => null, isImpatient: true })).endedMs, 250);
  assert.equal((await send({ write: () => null })).endedMs, 7250);
});

test("configuration changes take turns, each after a write through the leader, even if one fails", async () => {
  const steps: string[] = [];
  const { sender } = senderOf({ write: (member) => steps.push(`write ${member}`) });
  const change = async (): Promise<void> => {
    steps.push("begin");
    await settled();
    steps.push("end");
    throw TIMEOUT;
  };
  await Promise.allSettled([sender.exclusively(change), sender.exclusively(change)]);
  assert.deepEqual(steps, ["write n1", "begin", "end", "write n1", "begin", "end"]);
});

test("the members are asked for their leader again only in a new term", async () => {
  let term = 2;
  const { sender, leader } = senderOf({ write: () => term });
  const lookups: number[] = [];
  for (term of [2, 2, 3]) await sender.exclusively(async () => lookups.push(leader.mock.callCount()));
  assert.deepEqual(lookups, [1, 1, 2]);
});

test("a reset stream is backpressure only under a memory budget, which excuses no other error", async () => {
  const flags = { "max-client-queue-bytes": 1024 };
  const reset = new GrpcError(StatusCode.INTERNAL, "the server reset the stream (code 2)", true);
  assert.equal((await send({ error: reset, flags })).failures.length, 0);
  assert.equal((await send({ error: reset })).failures.length, 1);
  assert.equal((await send({ error: new GrpcError(StatusCode.INTERNAL, "boom", true), flags })).failures.length, 1);
});
