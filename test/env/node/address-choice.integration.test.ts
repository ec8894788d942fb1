/** The choice among the addresses of a name, over real sockets with a made-up resolver. */
import assert from "node:assert/strict";
import dns from "node:dns";
import { type TestContext, test } from "node:test";
import { issue } from "../../../src/env/node/pki.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { tlsStreams } from "../../../src/env/node/streams-tls.ts";
import type { StreamNetwork } from "../../../src/env/streams.ts";

const skip = process.platform !== "linux" && "only Linux has all of 127.0.0.0/8 on its loopback";
/** Only the first two have a listener. */
const IPS = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
const ca = issue("ca");
const { cert, key } = issue("member", { by: ca, hosts: ["etcd.test"] });

/** Dials `host`, the last address first. Resolves with the attempts, and with the listener's greeting or the error. */
async function dial(t: TestContext, network: StreamNetwork, host: string) {
  const found = IPS.map((address) => ({ address, family: 4 }));
  const { lookup } = dns;
  t.mock.method(dns, "lookup", (name, options, done) =>
    name.endsWith(".test") ? process.nextTick(done, null, found) : lookup(name, options, done),
  );
  let port = 0;
  for (const ip of IPS.slice(0, 2)) {
    const listener = await network.listen({ host: ip, port }, (stream) => {
      stream.handle({ data() {}, closed() {} });
      stream.write(Buffer.from(ip));
    });
    t.after(() => listener.close());
    port = listener.address.port;
  }
  const attempts: string[] = [];
  const stream = network.connect(
    { host, port },
    { order: (ips) => ips.toReversed(), attempted: (ip) => attempts.push(ip) },
  );
  const result = await new Promise((resolve) => stream.handle({ data: resolve, closed: resolve }));
  stream.destroy();
  return { attempts, result: String(result) };
}

const secure = tlsStreams({ cert, key, ca: ca.cert });

for (const [name, network] of Object.entries({ TCP: nodeStreams, TLS: secure }))
  test(`${name} tries the addresses in the chosen order, until one accepts`, { skip }, async (t) => {
    assert.deepEqual(await dial(t, network, "etcd.test"), {
      attempts: ["127.0.0.3", "127.0.0.2"],
      result: "127.0.0.2",
    });
  });

test("TLS verifies the name at a chosen address", { skip }, async (t) => {
  assert.match((await dial(t, secure, "other.test")).result, /other\.test\. is not in the cert's altnames/);
});
