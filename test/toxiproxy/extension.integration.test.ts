/** The embedded server's extensions: stalls, the event log, traffic counts and seeded randomness. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { Prng } from "../../src/base/prng.ts";
import { nodeClock } from "../../src/env/node/clock.ts";
import { EventLog } from "../../src/toxiproxy/events.ts";
import { OURS, startProcess } from "./servers.ts";
import { dial, echo, eventually, Peer, startServer, startToxiproxy } from "./support.ts";

const timeout = 60_000;
const MIB: number = 1024 * 1024;

const proxyTo = (upstream: string) => ({ name: "p", listen: "127.0.0.1:0", upstream });
const toxic = (type: "latency", stream: "upstream" | "downstream", latency: number) => ({
  name: `${type}_${stream}`,
  type,
  stream,
  toxicity: 1,
  attributes: { latency, jitter: 0 },
});

test("a stall freezes both directions and new connections, and resuming loses no data", { timeout }, async (t) => {
  const client = await startToxiproxy(t);
  const backends: Peer[] = [];
  const { address } = await startServer(t, (socket) => backends.push(new Peer(socket)));
  const [proxy] = await client.populate([proxyTo(address)]);
  assert.ok(proxy);
  await client.addToxic("p", toxic("latency", "upstream", 5));
  const peer = await dial(t, proxy.listen);
  peer.socket.write("first");
  await eventually(() => backends[0]?.length === 5);
  await client.stall("p");
  const sent = Buffer.alloc(16 * MIB);
  const prng = new Prng(5);
  for (let at = 0; at < sent.length; at += 4096) sent.writeUInt32LE(prng.uint32(), at);
  let written = false;
  peer.socket.write(sent, () => {
    written = true;
  });
  backends[0]?.socket.write("an answer");
  // The kernel accepts a new client, but the proxy does not dial the upstream yet.
  const late = await dial(t, proxy.listen);
  late.socket.write("late");
  // The API shares the proxy's event loop, so after 50 round trips any forwarded byte would have arrived.
  for (let i = 0; i < 50; i++) await client.proxies();
  assert.deepEqual([backends.length, backends[0]?.length, peer.length, written], [1, 5, 0, false]);
  assert.equal((await client.events()).events.at(-1)?.kind, "stalled");
  await client.resume("p");
  await peer.until(() => peer.length === 9);
  await eventually(() => backends[0]?.length === 5 + sent.length && backends[1]?.length === 4);
  const digest = (bytes: Uint8Array): string => createHash("sha256").update(bytes).digest("hex");
  assert.equal(digest(backends[0]?.received.subarray(5) ?? sent), digest(sent));
  assert.deepEqual([peer.closed, late.closed], [false, false]);
});

test("a stall also holds back EOF and the data that toxics had buffered", { timeout }, async (t) => {
  const client = await startToxiproxy(t);
  const backends: Peer[] = [];
  const { address } = await startServer(t, (socket) => backends.push(new Peer(socket)));
  const [proxy] = await client.populate([proxyTo(address)]);
  assert.ok(proxy);
  await client.addToxic("p", toxic("latency", "upstream", 3_600_000));
  const peer = await dial(t, proxy.listen);
  peer.socket.end("held by a toxic");
  await eventually(() => backends.length === 1);
  await client.stall("p");
  // Removing the toxic flushes its data, but the stall still holds that back.
  await client.removeToxic("p", "latency_upstream");
  backends[0]?.socket.write("no answer gets through either");
  for (let i = 0; i < 20; i++) await client.proxies();
  assert.deepEqual([backends[0]?.length, backends[0]?.ended, peer.length], [0, false, 0]);
  await client.resume("p");
  await eventually(() => backends[0]?.ended === true);
  assert.equal(backends[0]?.received.toString(), "held by a toxic");
});

test("a stall affects one proxy, survives disabling, and ends with reset", { timeout }, async (t) => {
  const client = await startToxiproxy(t);
  const { address } = await startServer(t, echo);
  const [p, q] = await client.populate([proxyTo(address), { ...proxyTo(address), name: "q" }]);
  assert.ok(p !== undefined && q !== undefined);
  await client.stall("p");
  await client.stall("p");
  const free = await dial(t, q.listen);
  free.socket.write("x");
  await free.until(() => free.length === 1);
  const held = await dial(t, p.listen);
  await client.setEnabled("p", false);
  await held.until(() => held.closed);
  await client.setEnabled("p", true);
  const url = `${client.url}/x/proxies/p/stall`;
  assert.deepEqual(await (await fetch(url)).json(), { stalled: true });
  const again = await dial(t, p.listen);
  again.socket.write("x");
  await client.reset();
  await again.until(() => again.length === 1);
  assert.deepEqual(await (await fetch(url)).json(), { stalled: false });
  await assert.rejects(client.stall("missing"), { status: 404 });
});

test("the event log lists events in order and can be read incrementally", { timeout }, async (t) => {
  const client = await startToxiproxy(t);
  const { address } = await startServer(t, echo);
  const [proxy] = await client.populate([proxyTo(address)]);
  assert.ok(proxy);
  await client.addToxic("p", toxic("latency", "upstream", 1));
  const peer = await dial(t, proxy.listen);
  peer.socket.end("12345");
  await peer.until(() => peer.closed);
  await eventually(async () => (await client.events()).events.at(-1)?.kind === "connection-closed");
  const first = await client.events();
  assert.deepEqual(
    first.events.map(({ seq, kind }) => [seq, kind]),
    ["proxy-started", "toxic-added", "connection-opened", "connection-closed"].map((kind, i) => [i + 1, kind]),
  );
  const [, , opened, closed] = first.events;
  assert.ok(opened?.kind === "connection-opened" && closed?.kind === "connection-closed");
  assert.deepEqual([opened.active, closed.upstreamBytes], [["latency_upstream"], 5]);
  await client.setEnabled("p", false);
  await client.removeProxy("p");
  const more = await client.events(first.last);
  assert.deepEqual(
    more.events.map(({ kind }) => kind),
    ["proxy-stopped", "proxy-removed"],
  );
  assert.deepEqual([more.last, more.dropped], [6, 0]);
  assert.deepEqual(await client.events(more.last), { events: [], last: 6, dropped: 0 });
});

test("the event log keeps the newest events and reports how many were dropped", () => {
  const log = new EventLog(nodeClock);
  for (let i = 0; i < 25_000; i++) log.add({ kind: "stalled", proxy: `${i}` });
  const all = log.since(0);
  assert.deepEqual([all.events.length, all.last, all.dropped], [10_000, 25_000, 15_000]);
  assert.deepEqual([all.events[0]?.seq, all.events[0]?.proxy, all.events.at(-1)?.proxy], [15_001, "15000", "24999"]);
  assert.deepEqual(log.since(14_999).dropped, 1);
  assert.deepEqual(
    log.since(24_998).events.map(({ seq }) => seq),
    [24_999, 25_000],
  );
});

test("the seed determines on which connections a toxic is active", { timeout }, async (t) => {
  const activations = async (seed: number): Promise<string> => {
    const { client } = await startProcess(t, OURS, ["-seed", String(seed)]);
    const { address } = await startServer(t, echo);
    const [proxy] = await client.populate([proxyTo(address)]);
    assert.ok(proxy);
    await client.addToxic("p", { ...toxic("latency", "upstream", 1), toxicity: 0.5 });
    for (let i = 0; i < 40; i++) {
      // Connect sequentially, because the random decisions follow the order of accepts.
      const peer = await dial(t, proxy.listen);
      peer.socket.write("x");
      await peer.until(() => peer.length === 1);
    }
    const opened = (await client.events()).events.filter((event) => event.kind === "connection-opened");
    return opened.map((event) => event.active.length).join("");
  };
  const [first, same, other] = await Promise.all([activations(11), activations(11), activations(12)]);
  assert.equal(first?.length, 40);
  assert.equal(first, same);
  assert.notEqual(first, other);
});

test("a delay beyond setTimeout's maximum waits instead of firing at once", { timeout }, async (t) => {
  const client = await startToxiproxy(t);
  const { address } = await startServer(t, echo);
  const [proxy] = await client.populate([proxyTo(address)]);
  assert.ok(proxy);
  await client.addToxic("p", toxic("latency", "upstream", 2 ** 40));
  const peer = await dial(t, proxy.listen);
  peer.socket.write("x");
  for (let i = 0; i < 20; i++) await client.proxies();
  assert.equal(peer.length, 0);
  await client.reset();
  await peer.until(() => peer.length === 1);
});

test("traffic counts cover both open and closed connections", {
  timeout,
}, async (t) => {
  const client = await startToxiproxy(t);
  const { address } = await startServer(t, echo);
  const [proxy] = await client.populate([proxyTo(address)]);
  assert.ok(proxy);
  const peer = await dial(t, proxy.listen);
  peer.socket.write("12345");
  await peer.until(() => peer.length === 5);
  const passed = { receivedBytes: 5, sentBytes: 5 };
  assert.deepEqual(await client.traffic(), { p: { upstream: passed, downstream: passed, open: 1, closed: 0 } });
  await client.addToxic("p", {
    name: "cut",
    type: "timeout",
    stream: "upstream",
    toxicity: 1,
    attributes: { timeout: 0 },
  });
  peer.socket.write("678");
  await eventually(async () => (await client.traffic())?.["p"]?.upstream.receivedBytes === 8);
  await client.removeToxic("p", "cut");
  await peer.until(() => peer.closed);
  const upstream = { receivedBytes: 8, sentBytes: 5 };
  await eventually(async () => (await client.traffic())?.["p"]?.open === 0);
  assert.deepEqual(await client.traffic(), { p: { upstream, downstream: passed, open: 0, closed: 1 } });
});
