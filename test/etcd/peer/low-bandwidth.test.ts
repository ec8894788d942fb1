/**
 * Links so slow that one append takes several election timeouts. The clock is manual, so machine speed does not matter.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import type { LogIndex, Term } from "../../../src/base/ids.ts";
import type { ByteStream, StreamAddress } from "../../../src/env/streams.ts";
import type { Message } from "../../../src/etcd/model.ts";
import { Output } from "../../../src/grpc/output.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { MemoryNetwork } from "../../support/streams.ts";
import { A, B, contentOf, HEARTBEAT_MS, heartbeat, MemorySink, MemorySource, startPeer } from "./peers.ts";

const ELECTION_BEATS = 10;

/** A network that buffers the dialling side's writes, like a socket's send buffer, until `carry` delivers them. */
class SlowNetwork extends MemoryNetwork {
  readonly links: { waiting: Buffer; isCut: boolean; write: ByteStream["write"] }[] = [];

  override connect(address: StreamAddress): ByteStream {
    const stream = super.connect(address);
    const link = { waiting: Buffer.alloc(0), isCut: false, write: stream.write.bind(stream) };
    this.links.push(link);
    stream.write = (bytes) => {
      link.waiting = Buffer.concat([link.waiting, bytes]);
      return true;
    };
    return stream;
  }

  carry(bytes: number): void {
    for (const link of this.links) {
      if (link.isCut || link.waiting.length === 0) continue;
      link.write(link.waiting.subarray(0, bytes));
      link.waiting = link.waiting.subarray(bytes);
    }
  }
}

async function pair(t: TestContext, bytesPerBeat: number) {
  const [network, clock, sink] = [new SlowNetwork(), new ManualClock(), new MemorySink()];
  const b = await startPeer(t, { id: B, port: 2, peers: [], network, clock, snapshot: async () => sink });
  // B knows A but has no address for it, so that A dials every connection.
  b.transport.setPeers(new Map([[A, []]]), new Set());
  const a = await startPeer(t, { id: A, port: 1, peers: [[B, 2]], network, clock });
  const settle = async () => {
    for (let i = 0; i < 10; i++) await turn();
  };
  /** Runs `count` heartbeat intervals. Resolves with the longest run of intervals in which B received nothing. */
  const beats = async (count: number) => {
    let [gap, longest] = [0, 0];
    for (let i = 0; i < count; i++) {
      const before = b.received.length;
      clock.advance(HEARTBEAT_MS);
      a.transport.send(B, [heartbeat(A, B, i)]);
      await settle();
      network.carry(bytesPerBeat);
      await settle();
      gap = b.received.length > before ? 0 : gap + 1;
      longest = Math.max(longest, gap);
    }
    return longest;
  };
  await beats(3);
  return { a, b, network, sink, beats };
}

function append(bytes: number): Message {
  const [term, index] = [1 as Term, 1 as LogIndex];
  const entries = [{ term, index: 2 as LogIndex, kind: "normal", data: contentOf(bytes) } as const];
  return { kind: "append", from: A, to: B, term, previousIndex: index, previousTerm: term, commit: index, entries };
}

// At 1,000 bytes per heartbeat interval, one HTTP/2 frame takes longer than an election timeout. At 2,000,000, the
// append waits for flow control, which pings bypass.
for (const bytesPerBeat of [1000, 2_000_000])
  test(`at ${bytesPerBeat} bytes per interval a large append arrives once, and heartbeats overtake it`, async (t) => {
    const { a, b, beats } = await pair(t, bytesPerBeat);
    const appends = () => b.received.filter(({ message }) => message.kind === "append").length;
    a.transport.send(B, [append(25 * Math.min(bytesPerBeat, 1_000_000))]);
    assert.ok((await beats(2 * ELECTION_BEATS)) < ELECTION_BEATS / 2);
    assert.equal(appends(), 0, "the append is still in transit");
    await beats(2 * ELECTION_BEATS);
    assert.equal(appends(), 1);
    assert.deepEqual(a.unreachable, []);
  });

test("an uncongested link opens no priority connection", async (t) => {
  const { network, beats } = await pair(t, 1000);
  assert.equal(await beats(3 * ELECTION_BEATS), 0);
  assert.equal(network.dials, 1);
});

test("an uncongested link is pinged in every second interval, and needs no receipts", async (t) => {
  const { beats } = await pair(t, 1000);
  const ping = t.mock.method(Output.prototype, "ping");
  await beats(2 * ELECTION_BEATS);
  assert.equal(ping.mock.calls.filter(({ arguments: [isAck] }) => !isAck).length, ELECTION_BEATS);
});

test("a dead main connection is closed even though the priority connection works", async (t) => {
  const { a, network, beats } = await pair(t, 1000);
  for (const link of network.links) link.isCut = true;
  assert.ok((await beats(ELECTION_BEATS + 2)) < ELECTION_BEATS / 2);
  assert.deepEqual(a.unreachable, [B]);
});

test("a dead priority connection is dialled again", async (t) => {
  const { a, network, beats } = await pair(t, 1000);
  a.transport.send(B, [append(100_000)]);
  await beats(ELECTION_BEATS);
  (network.links[1] ?? assert.fail("a priority connection exists")).isCut = true;
  await beats(2 * ELECTION_BEATS);
  assert.equal(await beats(ELECTION_BEATS), 0);
});

test("a slow snapshot transfer is not aborted", async (t) => {
  const { a, sink, beats } = await pair(t, 1000);
  const taken = a.transport.sendSnapshot(B, new MemorySource(contentOf(60_000)));
  await beats(8 * ELECTION_BEATS);
  assert.deepEqual([await taken, sink.bytes], [true, 60_000]);
});
