/** Peers that connect while a member is still loading its store. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../../support/etcd-server.ts";
import { MemoryNetwork } from "../../support/streams.ts";
import { A, arrives, B, type Peer, startPeer } from "./peers.ts";

test("a leader that is not listed, and connects while the member is loading, is dialled back", async (t) => {
  const network = new MemoryNetwork();
  let leader = null as Peer | null;
  const loading = async (): Promise<void> => {
    leader = await startPeer(t, { id: B, port: 2, peers: [[A, 1]], network });
    await eventually(() => leader?.transport.connectedSinceMs(A) !== null, "the leader's connection");
  };
  const member = await startPeer(t, { id: A, port: 1, peers: [], network, loading });
  await arrives(member, leader ?? assert.fail("the leader has started"), A, B, 1);
});
