/** The peer transport under membership changes, and peer-to-peer requests, over real sockets. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberId } from "../../../src/base/ids.ts";
import { SILENT, type Trace } from "../../../src/env/trace.ts";
import { eventually, freePorts } from "../../support/etcd-server.ts";
import { A, arrives, B, startPeer, urlOf } from "./peers.ts";

const C = 3n as MemberId;
const NONE_REMOVED: ReadonlySet<MemberId> = new Set();

test("an unlisted member is accepted and dialled back at its announced URLs, until it is removed", async (context) => {
  const [portA, portB] = (await freePorts(context, 2)) as [number, number];
  const a = await startPeer(context, { id: A, port: portA, peers: [], request: async () => Buffer.from("answer") });
  const b = await startPeer(context, { id: B, port: portB, peers: [[A, portA]] });
  await arrives(b, a, B, A, 1);
  await arrives(a, b, A, B, 2);
  assert.equal(Buffer.from((await b.transport.request(A, new Uint8Array(1), 10_000)) ?? []).toString(), "answer");
  a.transport.setPeers(new Map([[C, [urlOf(1)]]]), NONE_REMOVED);
  await arrives(a, b, A, B, 3);
  assert.deepEqual([...a.transport.peers.keys()], [C], "a hello alone does not make it a listed peer");
  a.transport.setPeers(new Map([[B, [urlOf(portB)]]]), NONE_REMOVED);
  await arrives(a, b, A, B, 4);
  await arrives(b, a, B, A, 5);
  a.transport.setPeers(new Map(), new Set([B]));
  await eventually(() => b.removals() > 0, "B learns of its removal");
});

test("an unlisted member that announces no URLs is rejected until it is listed", async (context) => {
  const [portA, portB] = (await freePorts(context, 2)) as [number, number];
  const a = await startPeer(context, { id: A, port: portA, peers: [] });
  const b = await startPeer(context, { id: B, port: portB, peers: [[A, portA]], peerUrls: [] });
  await eventually(() => b.unreachable.length > 1, "refused");
  assert.deepEqual(a.received, []);
  assert.equal(b.removals(), 0, "an unknown member is not reported as removed");
  a.transport.setPeers(new Map([[B, [urlOf(portB)]]]), NONE_REMOVED);
  await arrives(a, b, A, B, 1);
  await arrives(b, a, B, A, 2);
});

test("a removed member learns of its removal once, and its messages are dropped", async (context) => {
  const [portA, portB] = (await freePorts(context, 2)) as [number, number];
  const a = await startPeer(context, { id: A, port: portA, peers: [[B, portB]] });
  const b = await startPeer(context, { id: B, port: portB, peers: [[A, portA]] });
  await arrives(b, a, B, A, 1);
  a.transport.setPeers(new Map(), new Set([B]));
  a.received.length = 0;
  await eventually(() => b.removals() > 0, "B learns of its removal");
  b.unreachable.length = 0;
  await eventually(() => b.unreachable.length > 2, "dialled and refused again");
  assert.equal(b.removals(), 1);
  assert.deepEqual(a.received, []);
  assert.equal(await b.transport.request(A, new Uint8Array(1), 1000), null);
});

test("a peer whose URLs changed is dialled at the new ones; peers that stay keep their connections", async (context) => {
  const [portA, portB, portC, moved] = (await freePorts(context, 4)) as [number, number, number, number];
  const established: string[] = [];
  const trace: Trace = {
    ...SILENT,
    info: (message, fields) => {
      if (message === "established connection to peer") established.push(String(fields?.["address"]));
    },
  };
  const a = await startPeer(context, {
    id: A,
    port: portA,
    peers: [
      [B, portB],
      [C, portC],
    ],
    trace,
  });
  const b = await startPeer(context, { id: B, port: portB, peers: [[A, portA]] });
  const c = await startPeer(context, { id: C, port: portC, peers: [[A, portA]] });
  await arrives(a, b, A, B, 1);
  await arrives(a, c, A, C, 1);
  await b.stop();
  const again = await startPeer(context, { id: B, port: moved, peers: [[A, portA]] });
  a.transport.setPeers(
    new Map([
      [B, [urlOf(portB), urlOf(moved)]],
      [C, [urlOf(portC)]],
    ]),
    NONE_REMOVED,
  );
  await arrives(a, again, A, B, 2);
  await arrives(a, c, A, C, 2);
  assert.equal(established.filter((address) => address.endsWith(`:${portC}`)).length, 1);
});

test("a request reaches its peer once, and resolves with null if there is no response in time", async (context) => {
  const [portA, portB] = (await freePorts(context, 2)) as [number, number];
  const requests: string[] = [];
  const a = await startPeer(context, {
    id: A,
    port: portA,
    peers: [
      [B, portB],
      [C, 1],
    ],
  });
  const b = await startPeer(context, {
    id: B,
    port: portB,
    peers: [[A, portA]],
    request: async (from, request) => {
      const text = Buffer.from(request).toString();
      requests.push(`${from} ${text}`);
      if (text === "never") return new Promise(() => {});
      return text === "nothing" ? null : Buffer.from(`${text}!`);
    },
  });
  await arrives(a, b, A, B, 1);
  const send = (to: MemberId, text: string, timeoutMs: number): Promise<Uint8Array | null> =>
    a.transport.request(to, Buffer.from(text), timeoutMs);
  assert.equal(Buffer.from((await send(B, "who", 10_000)) ?? []).toString(), "who!");
  assert.equal(Buffer.from((await send(B, "", 10_000)) ?? []).toString(), "!");
  assert.equal(await send(B, "nothing", 10_000), null);
  assert.equal(await send(B, "never", 30), null);
  assert.equal(await send(C, "down", 30), null);
  assert.equal(await send(4n as MemberId, "unknown", 10_000), null);
  assert.deepEqual(requests, ["1 who", "1 ", "1 nothing", "1 never"]);
});
