/** The peer transport over real sockets: ordering, reconnection, and rejection of foreign members. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterId, Term } from "../../../src/base/ids.ts";
import { SILENT, type Trace } from "../../../src/env/trace.ts";
import { eventually, freePorts } from "../../support/etcd-server.ts";
import { TcpLink } from "../../support/tcp-link.ts";
import { A, arrives, B, startPeer as start } from "./peers.ts";

test("each side's messages arrive, in order, over the connection it dialled", async (context) => {
  const [portA, portB] = (await freePorts(context, 2)) as [number, number];
  const a = await start(context, { id: A, port: portA, peers: [[B, portB]] });
  const b = await start(context, { id: B, port: portB, peers: [[A, portA]] });
  await arrives(a, b, A, B, 1);
  await arrives(b, a, B, A, 1);
  b.received.length = 0;
  // Avoid heartbeats: on a busy machine, copies of them may arrive over the priority connection.
  const ids = Array.from({ length: 100 }, (_, id) => id);
  for (const id of ids) a.transport.send(B, [{ kind: "read-index", from: A, to: B, term: 1 as Term, id }]);
  const arrived = () => b.received.flatMap(({ message }) => (message.kind === "read-index" ? [message.id] : []));
  await eventually(() => arrived().includes(99), "the batch");
  assert.deepEqual(arrived(), ids);
  assert.ok(b.received.every(({ from }) => from === A));
});

test("a peer that went away is reported as unreachable and dialled again", async (context) => {
  const [portA, portB] = (await freePorts(context, 2)) as [number, number];
  const a = await start(context, { id: A, port: portA, peers: [[B, portB]] });
  const first = await start(context, { id: B, port: portB, peers: [[A, portA]] });
  await arrives(a, first, A, B, 1);
  a.unreachable.length = 0;
  await first.stop();
  await eventually(() => a.unreachable.includes(B), "B is reported as unreachable");
  const second = await start(context, { id: B, port: portB, peers: [[A, portA]] });
  await arrives(a, second, A, B, 2);
});

test("a partition that drops packets is detected, and a new connection is made once it heals", async (context) => {
  const [portA, portB] = (await freePorts(context, 2)) as [number, number];
  const link = await TcpLink.open(portB);
  context.after(() => link.close());
  const a = await start(context, { id: A, port: portA, peers: [[B, link.port]] });
  const b = await start(context, { id: B, port: portB, peers: [[A, portA]] });
  await arrives(a, b, A, B, 1);
  a.unreachable.length = 0;
  link.cut();
  await eventually(() => a.unreachable.includes(B), "B is reported as unreachable");
  await arrives(b, a, B, A, 2);
  link.heal();
  await arrives(a, b, A, B, 3);
});

test("a member of another cluster is rejected, and the log names it and the reason", async (context) => {
  const [portA, portB] = (await freePorts(context, 2)) as [number, number];
  const warnings: string[] = [];
  const trace: Trace = { ...SILENT, warn: (message, fields) => warnings.push(`${message}: ${fields?.["error"]}`) };
  const b = await start(context, { id: B, port: portB, peers: [[A, portA]], trace });
  const foreign = await start(context, { id: A, port: portA, peers: [[B, portB]], cluster: 0xbadn as ClusterId });
  await eventually(() => foreign.unreachable.length > 0, "refused");
  assert.ok(
    warnings.includes(
      "rejected connection on peer endpoint: cluster ID mismatch: peer 1 belongs to bad, this member to c1",
    ),
    warnings.join("\n"),
  );
  assert.deepEqual(b.received, []);
});
