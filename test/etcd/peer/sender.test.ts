/** Dialling and backoff of a peer sender. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId, MemberId } from "../../../src/base/ids.ts";
import { Prng } from "../../../src/base/prng.ts";
import type { ByteStream, StreamHandler, StreamNetwork } from "../../../src/env/streams.ts";
import { SILENT } from "../../../src/env/trace.ts";
import { PeerCounts } from "../../../src/etcd/peer/counts.ts";
import { PeerSender } from "../../../src/etcd/peer/sender.ts";
import { ManualClock } from "../../support/manual-clock.ts";

/** A network on which every dial hangs until the test fails it, and a manual clock. */
function hangingNetwork(): { network: StreamNetwork; clock: ManualClock; dials: StreamHandler[] } {
  const dials: StreamHandler[] = [];
  const stream: ByteStream = {
    remote: "nowhere",
    queuedBytes: 0,
    handle: (handler) => void dials.push(handler),
    write: () => true,
    pause: () => {},
    resume: () => {},
    end: () => {},
    destroy: () => {},
  };
  const network: StreamNetwork = {
    listen: () => Promise.reject(new Error("this network cannot listen")),
    connect: () => stream,
  };
  return { network, clock: new ManualClock(), dials };
}

test("a peer that dials us is dialled back without waiting for the backoff, one dial at a time", () => {
  const { network, clock, dials } = hangingNetwork();
  const lost: MemberId[] = [];
  const sender = new PeerSender({
    identity: { cluster: 1n as ClusterId, member: 1n as MemberId },
    peerUrls: [],
    peer: 2n as MemberId,
    addresses: [{ host: "127.0.0.1", port: 1 }],
    heartbeatMs: 100,
    electionMs: 1000,
    network,
    clock,
    trace: SILENT,
    prng: new Prng(1),
    counts: new PeerCounts(),
    unreachable: (peer) => lost.push(peer),
    removed: () => {},
  });
  assert.equal(dials.length, 1);
  sender.peerDialled();
  assert.equal(dials.length, 1, "a dial is already in progress");
  dials[0]?.closed(new Error("refused"));
  assert.deepEqual([dials.length, lost.length], [1, 1], "backing off");
  sender.peerDialled();
  assert.equal(dials.length, 2);
  sender.peerDialled();
  assert.equal(dials.length, 2);
  dials[1]?.closed(new Error("refused"));
  sender.close();
  sender.peerDialled();
  assert.equal(dials.length, 2, "closed");
});
