/** The gateway in front of a member with TLS. */
import { once } from "node:events";
import { test } from "node:test";
import { connect } from "node:tls";
import { Gateway, Listeners } from "../../../../src/harness/apps/runtimes/gateway.ts";
import { reencrypting } from "../../../../src/harness/apps/runtimes/transport.ts";
import { ClusterKeys } from "../../../../src/harness/cluster/keys.ts";
import { eventually } from "../../cluster/support.ts";

test("a link that ends during the member's handshake releases the instance's connection", async (t) => {
  const { server, tls } = new ClusterKeys(["tls", "mutualTls"], []);
  const gateway = new Gateway(reencrypting({ cert: server.cert, key: server.key }, tls));
  const listeners = new Listeners();
  t.after(() => listeners.close());
  const link = await listeners.add((socket) => socket.resume().end());
  const port = await listeners.add((socket) => gateway.serve(socket, "n1", link));
  const client = connect({ host: "127.0.0.1", port, ...tls }).resume();
  t.after(() => client.destroy());
  await once(client, "secureConnect");
  client.on("error", () => undefined);
  await eventually(() => gateway.open === 0);
});
