/** The peer URLs and routes of the peer dialer. */
import assert from "node:assert/strict";
import { isIPv4 } from "node:net";
import { test } from "node:test";
import { reserveAddresses } from "../../../../src/harness/cluster/proxies.ts";
import { Ports } from "../../../../src/harness/host/ports.ts";
import { dialerRoutes, peerAuthority } from "../../../../src/harness/runtimes/process/dialer.ts";

test("Go etcd's peer URLs are IP addresses outside loopback, so Go dials them through SOCKS5", async () => {
  const ports = new Ports();
  try {
    const members = await reserveAddresses(3, ports);
    const authorities = members.map(peerAuthority);
    assert.equal(new Set(authorities).size, 3);
    for (const authority of authorities) {
      const [host = ""] = authority.split(":");
      assert.ok(isIPv4(host) && !host.startsWith("127."), authority);
    }
    for (const [i, { ports: known }] of dialerRoutes(members).entries())
      assert.deepEqual(Object.keys(known).sort(), authorities.filter((_, j) => j !== i).sort());
  } finally {
    await ports.close();
  }
});
