/** Peer messages at and beyond their limits, and fuzzed ones: a member accepts or rejects them, and never crashes. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { CodecError } from "../../../src/base/codec.ts";
import type { LogIndex, MemberId, Term } from "../../../src/base/ids.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { encodeMember } from "../../../src/etcd/cluster/member-codec.ts";
import { initialMember } from "../../../src/etcd/cluster/members.ts";
import { checkMessage } from "../../../src/etcd/member/message-validation.ts";
import { ENTRY_MAX_BYTES, type Entry, type Message } from "../../../src/etcd/model.ts";
import { makeHello } from "../../../src/etcd/peer/hello.ts";
import { fromWire, toWire } from "../../../src/etcd/peer/wire.ts";
import { EMPTY_CONFIGURATION, encodeConfigData } from "../../../src/etcd/raft/configuration.ts";
import { RaftLog } from "../../../src/etcd/raft/log.ts";
import { CORRECT_RAFT } from "../../../src/etcd/raft/mutation-points.ts";
import { GrpcConnection } from "../../../src/grpc/connection.ts";
import type { GrpcError } from "../../../src/grpc/status.ts";
import { Frame } from "../../../src/proto/gen/peerpb.ts";
import { Peer } from "../../../src/proto/gen/rpc.ts";
import { eventually, freePorts } from "../../support/etcd-server.ts";
import fc from "../../support/fast-check.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { A, arrives, B, CLUSTER, startPeer } from "./peers.ts";

const TERM = 2 as Term;
const ZERO = 0 as LogIndex;
const HELLO = makeHello({ identity: { cluster: CLUSTER, member: A }, peerUrls: [] }, B);

function appendOf(...contents: readonly Pick<Entry, "kind" | "data">[]): Message {
  const entries = contents.map((content, i) => ({ ...content, term: TERM, index: (i + 1) as LogIndex }));
  return {
    kind: "append",
    from: A,
    to: B,
    term: TERM,
    previousIndex: ZERO,
    previousTerm: 0 as Term,
    commit: ZERO,
    entries,
  };
}

/**
 * Starts member B. `open` sends it a first frame, and resolves with B's error, or with null if B accepts the stream.
 */
async function receiver(context: TestContext) {
  const [portA, port] = (await freePorts(context, 2)) as [number, number];
  const b = await startPeer(context, { id: B, port, peers: [[A, portA]] });
  const connection = new GrpcConnection(nodeStreams.connect({ host: "127.0.0.1", port }), { clock: nodeClock });
  const open = (frame: Uint8Array): Promise<GrpcError | null> =>
    new Promise((resolve) => {
      connection.stream(Peer.Messages, {}, { message: () => resolve(null), closed: resolve }).sendEncoded(frame);
    });
  context.after(() => connection.close());
  return { b, open };
}

test("a batch larger than a frame arrives, with an entry of the largest size in it", async (context) => {
  const [portA, portB] = (await freePorts(context, 2)) as [number, number];
  const b = await startPeer(context, { id: B, port: portB, peers: [[A, portA]] });
  // A's clock is frozen, so that it does not time out the connection however long the copying takes.
  const a = await startPeer(context, { id: A, port: portA, peers: [[B, portB]], clock: new ManualClock() });
  await arrives(a, b, A, B, 1);
  const sizes = [1_500_000, ENTRY_MAX_BYTES, 1];
  a.transport.send(
    B,
    sizes.map((size) => appendOf({ kind: "normal", data: new Uint8Array(size) })),
  );
  const arrived = () =>
    b.received.flatMap(({ message }) => (message.kind === "append" ? [message.entries[0]?.data.length] : []));
  await eventually(() => arrived().length === sizes.length || a.unreachable.length > 0, "the batch");
  assert.deepEqual(arrived(), sizes);
});

test("deeply nested entries are allowed only once every peer has announced that it decodes them", async (context) => {
  const { b, open } = await receiver(context);
  const allowed = () => [100, 101, 259].map((nesting) => b.transport.allDecode(nesting));
  const hello = (nestingMax: number) => open(Frame.encode(Frame.create({ hello: { ...HELLO, nestingMax } })));
  assert.deepEqual(allowed(), [true, false, false], "not heard from");
  await hello(HELLO.nestingMax);
  assert.deepEqual(allowed(), [true, true, true]);
  await hello(0);
  assert.deepEqual(allowed(), [true, false, false], "the peer was rolled back to a release that announces no limit");
});

test("a peer counts as applying v2 entries only while connected, and as older until it says otherwise", async (context) => {
  const [portA, portB] = (await freePorts(context, 2)) as [number, number];
  const b = await startPeer(context, { id: B, port: portB, peers: [[A, portA]] });
  const support = () => b.transport.v2Support.get(A);
  assert.equal(support(), "unknown");
  const a = await startPeer(context, { id: A, port: portA, peers: [[B, portB]] });
  await eventually(() => support() === "yes", "connected in both directions");
  await a.transport.close();
  await eventually(() => support() === "unknown", "disconnected");
  const older = await receiver(context);
  await older.open(Frame.encode(Frame.create({ hello: { ...HELLO, appliesV2: false } })));
  assert.equal(older.b.transport.v2Support.get(A), "no");
});

test("a frame with more than two million fields is rejected while it is decoded", async (context) => {
  const { open } = await receiver(context);
  const hello = Frame.encode(Frame.create({ hello: HELLO }));
  // The hello accounts for seven fields. The rest are unknown fields.
  const frameOf = (fields: number) => Buffer.concat([hello, Buffer.alloc(2 * (fields - 7), Uint8Array.of(0x78, 0))]);
  assert.equal(await open(frameOf(2_000_000)), null);
  assert.match((await open(frameOf(2_000_001)))?.message ?? "", /too many fields/);
});

test("a damaged frame is a CodecError, or its entries can be appended to a log", async () => {
  const added = 3n as MemberId;
  const context = encodeMember(initialMember(added, ["http://n3:2380"]));
  const config = encodeConfigData({ voters: [A, B], learners: [added] }, context);
  const messages: Message[] = [
    appendOf({ kind: "normal", data: Uint8Array.of(1) }, { kind: "config", data: config }),
    {
      kind: "propose-change",
      from: A,
      to: B,
      term: TERM,
      sequence: 1,
      change: { kind: "add-learner", member: added },
      context,
    },
    { kind: "propose", from: A, to: B, term: TERM, sequence: 2, data: [context] },
    { kind: "change-refused", from: A, to: B, term: TERM, sequence: 3, reason: "no-leader" },
  ];
  const frames = messages.map((message) => Frame.encode(Frame.create({ messages: [toWire(message)] })));
  const damage = fc.tuple(fc.nat(1000), fc.oneof(fc.nat(4), fc.nat(255)));
  const seen = new Set<string>();
  const receive = (bytes: Uint8Array): void => {
    for (const message of Frame.decode(bytes).messages.map((each) => fromWire(each, A, B))) {
      checkMessage(message);
      if (message.kind !== "append") continue;
      const base = { index: message.previousIndex, term: message.previousTerm, configuration: EMPTY_CONFIGURATION };
      new RaftLog({ base, entries: [], committed: base.index, applied: base.index }, CORRECT_RAFT).tryAppend(
        base,
        message.entries,
      );
      seen.add("appended");
    }
  };
  await fc.assert(
    fc.property(fc.constantFrom(...frames), fc.array(damage, { minLength: 1, maxLength: 3 }), (frame, damages) => {
      const bytes = frame.slice();
      for (const [place, byte] of damages) bytes[place % bytes.length] = byte;
      try {
        receive(bytes);
      } catch (error) {
        if (!(error instanceof CodecError)) throw error;
        seen.add(error.message);
      }
    }),
    { numRuns: 5000 },
  );
  for (const kind of ["appended", "a config entry is malformed", "the entries of an append are not contiguous"])
    assert.ok(seen.has(kind), kind);
});
