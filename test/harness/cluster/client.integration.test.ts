/** The TLS connections of the load, which `connection-storm` measures. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import tls from "node:tls";
import { networkOf } from "../../../src/harness/cluster/client.ts";
import { ClusterKeys } from "../../../src/harness/cluster/keys.ts";

test("each connection has a full handshake without a common name, and all share one secure context", async (t) => {
  const keys = new ClusterKeys(["tls", "mutualTls"], []);
  const { cert, key } = keys.server;
  const server = tls.createServer({ cert, key, ca: keys.authority.cert, requestCert: true });
  t.after(() => server.close());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const contexts = t.mock.method(tls, "createSecureContext");
  for (let i = 0; i < 3; i++) {
    const stream = networkOf(keys.tls).connect({ host: "127.0.0.1", port: server.address().port });
    const ignore = (): void => undefined;
    const ended = new Promise((closed) => stream.handle({ data: ignore, closed }));
    const [socket] = await once(server, "secureConnection");
    assert.equal(socket.isSessionReused(), false);
    assert.equal(socket.getPeerCertificate().subject.CN, undefined);
    // The server's session tickets arrive before the end of the stream.
    socket.on("error", ignore).resume().end();
    await ended;
  }
  assert.equal(contexts.mock.callCount(), 1);
});
