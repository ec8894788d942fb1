/** Tests how `cut-clients` looks to a TCP client in each mode. */
import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { test } from "node:test";
import { clientProxy, peerProxy } from "../../../../src/harness/cluster/proxies.ts";
import { begin, fakeCluster } from "../support.ts";

interface Talk {
  readonly sent: Promise<unknown>;
  /** "answered", "ended" if the connection closed without a response, or the socket's error code. */
  readonly outcome: Promise<string>;
}

/** Connects to an echo server and sends one byte. */
function talk(address: string | undefined): Talk {
  const [host, port] = (address ?? "").split(":");
  const socket = net.connect(Number(port), host);
  const sent = once(socket, "connect").then(() => new Promise((resolve) => socket.write("x", resolve)));
  const outcome = Promise.race([
    once(socket, "data").then(() => "answered"),
    once(socket, "close").then(() => "ended"),
  ]).catch((error: NodeJS.ErrnoException) => error.code ?? "error");
  sent.catch(() => undefined);
  return { sent, outcome: outcome.finally(() => socket.destroy()) };
}

for (const [as, expected] of [
  // Healing closes the connections that were hanging.
  ["drop", "ended"],
  ["reject", "ECONNREFUSED"],
  ["reset", "ECONNRESET"],
] as const)
  test(`cut-clients (${as}) blocks only the member's clients, until it is healed`, async (t) => {
    const { cluster, listen } = await fakeCluster(t);
    const fault = begin({ kind: "cut-clients", member: "leader", as }, cluster);
    assert.deepEqual((await fault.effect).members, ["n2"]);
    assert.equal(await talk(listen.get(peerProxy("n2", "n1"))).outcome, "answered");
    assert.equal(await talk(listen.get(clientProxy("n1"))).outcome, "answered");
    const { sent, outcome } = talk(listen.get(clientProxy("n2")));
    if (as === "drop") await sent;
    else assert.equal(await outcome, expected);
    await fault.heal();
    assert.equal(await outcome, expected);
    assert.equal(await talk(listen.get(clientProxy("n2"))).outcome, "answered");
  });
