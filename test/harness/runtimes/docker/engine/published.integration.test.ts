/** The address on which ports are published: 127.0.0.1 for a local engine, so that other hosts cannot reach them. */
import assert from "node:assert/strict";
import { networkInterfaces } from "node:os";
import { test } from "node:test";
import {
  BIND_VARIABLE,
  namedBindAddress,
  publishedAddress,
  refuseOpenPorts,
} from "../../../../../src/harness/runtimes/docker/engine/published.ts";

test("an engine at any local address publishes on 127.0.0.1", async () => {
  // Link-local IPv6 addresses cannot be used without their interface name.
  const own = Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .filter((each) => each.family === "IPv4" || each.scopeid === 0);
  assert.ok(own.length > 0);
  for (const { address } of own) assert.equal(await publishedAddress(address), "127.0.0.1");
  assert.equal(await publishedAddress("localhost"), "127.0.0.1");
});

test("a remote engine publishes on its own address", async () => {
  // An address from the documentation range of RFC 5737.
  assert.equal(await publishedAddress("192.0.2.7"), "192.0.2.7");
});

test("the address to bind may be a host name, and never stands for all interfaces", async () => {
  assert.equal(await namedBindAddress({ [BIND_VARIABLE]: "192.0.2.7" }), "192.0.2.7");
  assert.equal(await namedBindAddress({ [BIND_VARIABLE]: "localhost" }), "127.0.0.1");
  assert.equal(await namedBindAddress({ [BIND_VARIABLE]: "" }), null);
  for (const address of ["0.0.0.0", "::", "0", "0x0", "00.0.0.0", "::ffff:0.0.0.0", "192.0.2.7:80"])
    await assert.rejects(namedBindAddress({ [BIND_VARIABLE]: address }), /IPv4 .*"/, address);
});

test("only loopback, and a bridge's gateway for a job in a container, need no consent", async () => {
  const networks = async () => [
    { Driver: "host", IPAM: { Config: null } },
    { Driver: "bridge", IPAM: { Config: [{ Subnet: "192.0.2.0/28", Gateway: "192.0.2.1" }] } },
    { Driver: "macvlan", IPAM: { Config: [{ Gateway: "192.0.2.65" }] } },
  ];
  await refuseOpenPorts("127.0.0.1", networks, false);
  await refuseOpenPorts("192.0.2.1", networks, true);
  const refusal = /set FAULTLINE_DOCKER_BIND_ADDRESS=192\.0\.2\./;
  await assert.rejects(refuseOpenPorts("192.0.2.1", networks, false), refusal);
  await assert.rejects(refuseOpenPorts("192.0.2.7", networks, true), refusal);
  await assert.rejects(refuseOpenPorts("192.0.2.65", networks, true), refusal);
  await assert.rejects(
    refuseOpenPorts("192.0.2.1", () => Promise.reject(new Error("denied")), true),
    refusal,
  );
});
