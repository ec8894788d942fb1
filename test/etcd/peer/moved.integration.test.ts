/** A peer that comes back with another IP address, while its host name does not lead to it. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type { MemberId } from "../../../src/base/ids.ts";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { issue } from "../../../src/env/node/pki.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { tlsStreams } from "../../../src/env/node/streams-tls.ts";
import type { StreamAddress, StreamNetwork } from "../../../src/env/streams.ts";
import { SILENT } from "../../../src/env/trace.ts";
import { ipOf, isNamed } from "../../../src/etcd/peer/sightings.ts";
import { PeerTransport } from "../../../src/etcd/peer/transport.ts";
import { eventually, freePorts } from "../../support/etcd-server.ts";
import { A, B, CLUSTER } from "./peers.ts";

const C = 3n as MemberId;
const hostOf = (id: MemberId): string => `etcd-${id}.peers.test`;

interface Spec {
  readonly id: MemberId;
  /** The peers whose names resolve. Every other name leads to a closed port. */
  readonly resolves: readonly MemberId[];
  readonly followsPeers?: boolean;
  readonly network?: StreamNetwork;
}

async function world(t: TestContext) {
  const [closed, ...ports] = (await freePorts(t, 4)) as [number, ...number[]];
  const portOf = (id: MemberId): number => ports[Number(id) - 1] as number;
  return async ({ id, resolves, followsPeers = true, network = nodeStreams }: Spec) => {
    const dials: StreamAddress[] = [];
    const errors: string[] = [];
    const connect = (address: StreamAddress) => {
      dials.push(address);
      if (address.ip !== undefined) return network.connect(address);
      const isResolved = resolves.some((peer) => hostOf(peer) === address.host);
      return network.connect({ host: address.host, ip: "127.0.0.1", port: isResolved ? address.port : closed });
    };
    const transport = new PeerTransport({
      identity: { cluster: CLUSTER, member: id },
      peerUrls: [],
      addressesOf: (peer) => [{ host: hostOf(peer), port: portOf(peer) }],
      followsPeers,
      heartbeatMs: 10,
      electionMs: 20_000,
      network: { listen: network.listen, connect },
      clock: nodeClock,
      trace: { ...SILENT, warn: (_, fields) => void errors.push(String(fields?.["error"])) },
      prng: new Prng(Number(id)),
    });
    transport.setPeers(new Map([A, B, C].map((peer) => [peer, []])), new Set());
    const server = transport.makeServer();
    const listener = await network.listen({ host: "127.0.0.1", port: portOf(id) }, (stream) => server.accept(stream));
    transport.receive({
      messages() {},
      unreachable() {},
      removed() {},
      snapshot: async () => null,
      request: async () => null,
    });
    t.after(() => Promise.all([listener.close(), transport.close(), server.close(0)]));
    const reaches = (peer: MemberId): boolean => transport.connectedSinceMs(peer) !== null;
    const dialsTo = (peer: MemberId) => dials.filter(({ host }) => host === hostOf(peer));
    return { reaches, dialsTo, errors };
  };
}

test("a peer is dialled where it connects from, and two that cannot resolve each other meet through a third", async (t) => {
  const start = await world(t);
  const a = await start({ id: A, resolves: [] });
  const b = await start({ id: B, resolves: [A] });
  await eventually(() => a.reaches(B), "A follows B");
  const c = await start({ id: C, resolves: [A] });
  await eventually(() => a.reaches(C) && b.reaches(C) && c.reaches(B), "all are connected");
  assert.deepEqual(new Set(b.dialsTo(A).map(({ ip }) => ip)), new Set([undefined]), "a name that works is kept");
});

test("a member that does not follow peers keeps a one-way partition", async (t) => {
  const start = await world(t);
  const a = await start({ id: A, resolves: [], followsPeers: false });
  const b = await start({ id: B, resolves: [A] });
  await eventually(() => b.reaches(A), "B reaches A");
  const before = a.dialsTo(B).length;
  await eventually(() => a.dialsTo(B).length >= before + 2, "A has dialled again");
  assert.ok(!a.reaches(B) && a.dialsTo(B).every(({ ip }) => ip === undefined));
});

test("with TLS, a peer at a new address needs the certificate for the name in its URL", async (t) => {
  const ca = issue("ca");
  const secured = (...hosts: string[]) =>
    tlsStreams({ ...issue("peer", { by: ca, hosts }), ca: ca.cert, requireClientCert: true });
  const start = await world(t);
  const a = await start({ id: A, resolves: [], network: secured(hostOf(A)) });
  await start({ id: B, resolves: [A], network: secured(hostOf(B)) });
  await start({ id: C, resolves: [A], network: secured("other.peers.test", "127.0.0.1") });
  await eventually(() => a.reaches(B), "A follows B");
  await eventually(
    () => a.errors.some((error) => error.includes(`${hostOf(C)}. is not in the cert's altnames`)),
    () => `A rejects C: ${a.errors}`,
  );
  assert.ok(!a.reaches(C));
});

test("only IP addresses are taken from a connection, and only host names are replaced", () => {
  const remotes = ["10.0.0.7:41000", "fd00::7:41000", "@", "beef.de:2380"];
  assert.deepEqual(remotes.map(ipOf), ["10.0.0.7", "fd00::7", null, null]);
  const hosts = ["etcd-0.peers", "10.0.0.7", "fd00::7", "localhost"];
  assert.deepEqual(
    hosts.map((host) => isNamed({ host, port: 1 })),
    [true, false, false, false],
  );
  assert.ok(!isNamed({ host: "socket", port: 0, path: "socket" }));
});
