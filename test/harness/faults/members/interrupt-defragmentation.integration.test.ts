/** A defragmentation counts as interrupted only if it leaves its copy, and the next one gets a verdict. */
import assert from "node:assert/strict";
import { mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { GrpcError, StatusCode } from "../../../../src/grpc/status.ts";
import { interruptDefragmentation } from "../../../../src/harness/faults/members/interrupt-defragmentation.ts";
import { Operator } from "../../../../src/harness/faults/members/operator.ts";
import { temporaryFolder } from "../../../support/resources.ts";

/** The member fails its first defragmentation after each of the first `errors` kills. */
async function interrupt(t: TestContext, { errors = 0, isKillLate = false, comesBack = true }): Promise<unknown> {
  const dataDir = temporaryFolder(t);
  mkdirSync(join(dataDir, "member", "snap"), { recursive: true });
  const copy = join(dataDir, "member", "snap", "db.tmp");
  const counts = { kills: 0, failures: 0 };
  let hasLeftover = false;
  const maintenance = {
    status: async () => ({ dbSizeInUse: 4 }),
    async defragment() {
      if (!hasLeftover) return await new Promise(() => writeFileSync(copy, "data"));
      hasLeftover = false;
      rmSync(copy);
      if (counts.kills <= errors) throw new GrpcError(StatusCode.UNKNOWN, "File exists", true);
    },
  };
  const cluster = {
    members: [{ name: "n1", dataDir }],
    servesLinearizable: async () => comesBack,
    async kill() {
      counts.kills++;
      if (isKillLate) rmSync(copy);
      else hasLeftover = true;
    },
  };
  const operator = { at: () => ({ maintenance, kv: { deleteRange: async () => ({}) } }), reconnect() {} };
  const recorders = { log() {}, recordStanding() {}, recordAdminFailure: () => counts.failures++ };
  const context = { cluster, interrupted: t.signal, undo() {}, ...recorders };
  await interruptDefragmentation("n1", operator as never, context as never);
  return counts;
}

test("an error fails the run once it has followed three interruptions, although a retry would succeed", async (t) => {
  assert.deepEqual(await interrupt(t, {}), { kills: 1, failures: 0 });
  assert.deepEqual(await interrupt(t, { errors: 2 }), { kills: 3, failures: 0 });
  assert.deepEqual(await interrupt(t, { errors: 3 }), { kills: 3, failures: 1 });
});

test("a member that does not come back ends the fault, although an earlier repetition succeeded", async (t) => {
  let nowMs = 0;
  t.mock.method(performance, "now", () => (nowMs += 20_000));
  const context = { cluster: { members: [{ name: "n1", pid: 1 }] }, interrupted: t.signal, undo() {}, metric() {} };
  const ended = new AbortController();
  let turns = 0;
  const task = { what: "defragmentation", everyMs: 0, description: "", rotation: { next: async () => "n1" } };
  const { sustain } = new Operator(context as never).repeating(task, async () => {
    if (++turns === 2) ended.abort();
    await interrupt(t, { comesBack: turns === 1 });
  });
  await assert.rejects(sustain(ended.signal), ({ unverified }) => unverified?.cause === "restart-timeout");
});

test("a kill that comes after the rename is no interruption", async (t) => {
  await assert.rejects(interrupt(t, { isKillLate: true }), /ended each defragmentation before it could be killed/);
});
