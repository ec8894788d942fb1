/** Lines on which one append takes several election time-outs. The clock is the test's, so the machine's speed does not matter. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import type { LogIndex, Term } from "../../../src/base/ids.ts";
import type { ByteStream, StreamAddress } from "../../../src/env/streams.ts";
import type { Message } from "../../../src/etcd/model.ts";
import { ManualClock } from "../../support/manual-clock.ts";
import { MemoryNetwork } from "../../support/streams.ts";
import { A, B, contentOf, HEARTBEAT_MS, heartbeat, MemorySink, MemorySource, startPeer } from "./peers.ts";

const ELECTION_BEATS = 10;

/** What a dialler writes waits, as in the system's buffers, until it is carried. */
class NarrowNetwork extends MemoryNetwork {
  readonly lines: { waiting: Buffer; isCut: boolean; write: ByteStream["write"] }[] = [];

  override connect(address: StreamAddress): ByteStream {
    const stream = super.connect(address);
    const line = { waiting: Buffer.alloc(0), isCut: false, write: stream.write.bind(stream) };
    this.lines.push(line);
    stream.write = (bytes) => {
      line.waiting = Buffer.concat([line.waiting, bytes]);
      return true;
    };
    return stream;
  }

  carry(bytes: number): void {
    for (const line of this.lines) {
      if (line.isCut || line.waiting.length === 0) continue;
      line.write(line.waiting.subarray(0, bytes));
      line.waiting = line.waiting.subarray(bytes);
    }
  }
}

async function pair(t: TestContext, bytesPerBeat: number) {
  const [network, clock, sink] = [new NarrowNetwork(), new ManualClock(), new MemorySink()];
  const b = await startPeer(t, { id: B, port: 2, peers: [], network, clock, snapshot: async () => sink });
  // B knows A and has no address of it, so that every line is A's.
  b.transport.setPeers(new Map([[A, []]]), new Set());
  const a = await startPeer(t, { id: A, port: 1, peers: [[B, 2]], network, clock });
  const settle = async () => {
    for (let i = 0; i < 10; i++) await turn();
  };
  /** Sends a heartbeat in each; resolves with the most in a row in which B heard nothing. */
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

// The first takes longer than an election for one HTTP/2 frame. The second waits for the stream's window, and pings pass it.
for (const bytesPerBeat of [1000, 2_000_000])
  test(`at ${bytesPerBeat} bytes a beat a long append arrives once, and heartbeats pass it`, async (t) => {
    const { a, b, beats } = await pair(t, bytesPerBeat);
    const appends = () => b.received.filter(({ message }) => message.kind === "append").length;
    a.transport.send(B, [append(25 * Math.min(bytesPerBeat, 1_000_000))]);
    assert.ok((await beats(2 * ELECTION_BEATS)) < ELECTION_BEATS / 2);
    assert.equal(appends(), 0, "it is still on its way");
    await beats(2 * ELECTION_BEATS);
    assert.equal(appends(), 1);
    assert.deepEqual(a.unreachable, []);
  });

test("a line that keeps up needs no second connection", async (t) => {
  const { network, beats } = await pair(t, 1000);
  assert.equal(await beats(3 * ELECTION_BEATS), 0);
  assert.equal(network.dials, 1);
});

test("a connection that is cut is given up, though its detour works", async (t) => {
  const { a, network, beats } = await pair(t, 1000);
  for (const line of network.lines) line.isCut = true;
  assert.ok((await beats(ELECTION_BEATS + 2)) < ELECTION_BEATS / 2);
  assert.deepEqual(a.unreachable, [B]);
});

test("a detour that is cut is dialled again", async (t) => {
  const { a, network, beats } = await pair(t, 1000);
  a.transport.send(B, [append(100_000)]);
  await beats(ELECTION_BEATS);
  (network.lines[1] ?? assert.fail("there is a detour")).isCut = true;
  await beats(2 * ELECTION_BEATS);
  assert.equal(await beats(ELECTION_BEATS), 0);
});

test("a snapshot that is long on its way is not given up", async (t) => {
  const { a, sink, beats } = await pair(t, 1000);
  const taken = a.transport.sendSnapshot(B, new MemorySource(contentOf(60_000)));
  await beats(8 * ELECTION_BEATS);
  assert.deepEqual([await taken, sink.bytes], [true, 60_000]);
});
