/** The address on which ports are published: 127.0.0.1 for a local engine, so that other hosts cannot reach them. */
import assert from "node:assert/strict";
import { networkInterfaces } from "node:os";
import { test } from "node:test";
import { publishedAddress } from "../../../../../src/harness/runtimes/docker/engine/engine.ts";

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
