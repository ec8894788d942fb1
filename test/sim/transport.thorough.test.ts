/** The seeds that run the production peer transport: they are deterministic, and their checkers notice its mistakes. */
// Needs its own process, so that its first simulation is the first to use gRPC's modules.
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { PeerSender } from "../../src/etcd/peer/sender.ts";
import { SnapshotReceiver } from "../../src/etcd/peer/snapshot-receiver.ts";
import { PeerTransport } from "../../src/etcd/peer/transport.ts";
import { GrpcConnection } from "../../src/grpc/connection.ts";
import { applyEdit, NO_EDIT } from "../../src/sim/edit.ts";
import type { PlannedFault, Scenario, SimFault } from "../../src/sim/model.ts";
import { scenarioOf } from "../../src/sim/scenario.ts";
import { shrink } from "../../src/sim/shrink.ts";
import { simulate } from "../../src/sim/simulation.ts";
import type { TransportPlan } from "../../src/sim/transport/plan.ts";
import { quiet } from "./quiet.ts";

const PLAN: TransportPlan = {
  limits: { queueBytes: 512, streamQueueBytes: 0, streamWindowBytes: 256 },
  knobs: { peerFrameBytes: 200, snapshotChunkBytes: 512 },
  throttle: null,
  blocks: "packets",
  addressing: { kind: "fixed", followsPeers: false },
  loadMaxMs: 0,
  stranger: null,
};

function cutOff(machine: number): SimFault {
  const others = [0, 1, 2].filter((other) => other !== machine);
  const links = others.flatMap((other) => [[machine, other] as const, [other, machine] as const]);
  return { kind: "cut", shape: "symmetric", links, flapMs: 0, holds: false };
}

/** By default, n3 is cut off until the faults end, and then needs a snapshot. */
function scenario(
  changes: Partial<TransportPlan> = {},
  faults: readonly Omit<PlannedFault, "number">[] = [{ atMs: 2_000, durationMs: 4_000, fault: cutOff(2) }],
): Scenario {
  return {
    ...quiet(faults.map((fault, number) => ({ ...fault, number }))),
    transport: { ...PLAN, ...changes },
    electionMs: 500,
    logCompaction: { snapshotCount: 3, catchUpEntries: 0, commitMs: 100 },
    healMs: 6_000,
    endMs: 6_000,
  };
}

test("a seed gives the same result alone and after other seeds, with or without tracing", async () => {
  const all = Array.from({ length: 100 }, (_, seed) => scenarioOf(seed)).filter(({ transport }) => transport !== null);
  assert.ok(all.length > 15 && all.length < 45, `${all.length} of 100 seeds run the transport`);
  const [first, ...others] = all.map((each) => applyEdit(each, { ...NO_EDIT, healMs: 12_000 }));
  assert.ok(first !== undefined);
  const alone = await simulate(first);
  assert.equal(alone.failure, null, alone.failure?.text);
  for (const other of others.slice(0, 3)) await simulate(other);
  const trace: string[] = [];
  assert.deepEqual(await simulate(first, {}, (line) => void trace.push(line)), alone);
  assert.ok(trace.some((line) => line.includes("tcp: dials")));
});

test("the correct transport passes through congestion, a power loss, a new address and a stranger", async () => {
  const { failure, coverage } = await simulate({
    ...scenario(
      {
        throttle: { atMs: 1_000, durationMs: 3_000, bytesPerSecond: 500 },
        addressing: { kind: "moving", machine: 1 },
        stranger: { atMs: 500, target: 0, claimed: 2, wrong: "cluster" },
      },
      [{ atMs: 4_000, durationMs: 2_500, fault: { kind: "crash", target: 1, how: "power" } }],
    ),
    load: { ...quiet([]).load, valueMaxBytes: 500 },
    healMs: 10_000,
    endMs: 10_000,
  });
  assert.equal(failure, null, failure?.text);
  for (const situation of [
    "send queues overflowed",
    "priority connections",
    "connections left half-open by a power loss",
    "dials unanswered",
    "reconnections checked while DNS was stale",
    "snapshots accepted",
    "strangers",
  ])
    assert.ok((coverage[`transport: ${situation}`] ?? 0) > 0, situation);
});

test("a run does not end before every link has been checked after the heal", async (t) => {
  assert.equal((await simulate(scenario())).failure, null);
  // Raft does not need the link between the two followers.
  const { connectedSinceMs } = PeerTransport.prototype;
  let lost: [PeerTransport, bigint] | null = null;
  t.mock.method(PeerTransport.prototype, "connectedSinceMs", function (this: PeerTransport, peer: never) {
    const sinceMs = connectedSinceMs.call(this, peer);
    if (sinceMs !== null && sinceMs > 7_000) lost ??= [this, peer];
    return lost?.[0] === this && lost[1] === peer ? null : sinceMs;
  });
  assert.match((await simulate(scenario())).failure?.text ?? "", /is not connected to/);
});

function dropsAppends(t: TestContext): void {
  const { send } = PeerSender.prototype;
  let batches = 0;
  t.mock.method(PeerSender.prototype, "send", function (this: PeerSender, messages: Parameters<typeof send>[0]) {
    send.call(this, ++batches % 5 === 0 ? messages.filter(({ kind }) => kind !== "append") : messages);
  });
}

const MISTAKES: Readonly<Record<string, readonly [plant: (t: TestContext) => void, noticed: RegExp]>> = {
  "drops messages without a report": [dropsAppends, /neither delivered/],
  "alters messages": [
    (t) => {
      const { send } = PeerSender.prototype;
      t.mock.method(PeerSender.prototype, "send", function (this: PeerSender, messages: Parameters<typeof send>[0]) {
        send.call(
          this,
          messages.map((each) => (each.kind === "heartbeat" ? { ...each, commit: 0 as never } : each)),
        );
      });
    },
    /never sent/,
  ],
  "takes silence for an answer": [
    (t) => t.mock.method(GrpcConnection.prototype, "takeReceived", () => true),
    /silence/,
  ],
  "gives up working connections": [
    (t) => t.mock.method(GrpcConnection.prototype, "takeReceived", () => false),
    /without a fault/,
  ],
  "reports a snapshot that it has not sent": [
    (t) =>
      t.mock.method(PeerTransport.prototype, "sendSnapshot", (_: unknown, source: { close(): Promise<void> }) =>
        source.close().then(() => true),
      ),
    /reported as accepted/,
  ],
  "leaves a snapshot's file open": [
    (t) => t.mock.method(PeerTransport.prototype, "sendSnapshot", async () => false),
    /closed 0 times/,
  ],
  "never answers a snapshot": [
    (t) => t.mock.method(SnapshotReceiver.prototype, "accept", () => {}),
    /neither advanced nor ended/,
  ],
  "makes up responses": [
    (t) => t.mock.method(PeerSender.prototype, "request", async () => new Uint8Array()),
    /did not give/,
  ],
};

for (const [name, [plant, noticed]] of Object.entries(MISTAKES)) {
  test(`a transport that ${name} is caught`, async (t) => {
    plant(t);
    assert.match((await simulate(scenario())).failure?.text ?? "no failure", noticed);
  });
}

test("a transport that keeps its connections when it is closed is caught", async (t) => {
  const stop = scenario({}, [{ atMs: 3_000, durationMs: 2_000, fault: { kind: "crash", target: 0, how: "stop" } }]);
  assert.equal((await simulate(stop)).failure, null);
  t.mock.method(PeerSender.prototype, "close", () => {});
  assert.match((await simulate(stop)).failure?.text ?? "no failure", /still has 2 sockets|not the URL/);
});

test("a member that stops just after a pause does not own the connections that it has yet to accept", async () => {
  const { failure, coverage } = await simulate(
    scenario({}, [
      { atMs: 1_500, durationMs: 1, fault: { kind: "transfer", target: 1 } },
      { atMs: 2_000, durationMs: 2_000, fault: { kind: "pause", target: 0 } },
      { atMs: 4_000, durationMs: 500, fault: { kind: "crash", target: 0, how: "stop" } },
    ]),
  );
  assert.equal(failure, null, failure?.text);
  assert.equal(coverage["transport: shutdowns"], 1);
});

test("shrinking keeps the transport if the failure needs it", async (t) => {
  t.mock.method(GrpcConnection.prototype, "takeReceived", () => true);
  const shrunk = await shrink(scenario(), simulate, () => {});
  assert.equal(shrunk?.result.failure?.kind, "transport");
  assert.deepEqual([shrunk.edit.modelled, shrunk.edit.unwatched], [false, true]);
});
