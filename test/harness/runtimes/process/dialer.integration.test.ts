/** The peer URLs and routes of the peer dialer. */
import assert from "node:assert/strict";
import { isIPv4 } from "node:net";
import { test } from "node:test";
import { reserveInstances, socksAuthority } from "../../../../src/harness/cluster/roles/layout.ts";
import { serverRole } from "../../../../src/harness/cluster/roles/server-role.ts";
import { Ports } from "../../../../src/harness/host/ports.ts";
import { dialerRoutes } from "../../../../src/harness/runtimes/process/dialer.ts";

test("Go etcd's peer URLs are IP addresses outside loopback, so Go dials them through SOCKS5", async () => {
  const ports = new Ports();
  try {
    const members = await reserveInstances([serverRole({ members: 3 }, "socks5")], ports);
    const authorities = members.map(socksAuthority);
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
