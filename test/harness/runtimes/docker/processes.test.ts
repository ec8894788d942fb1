/** Which `docker-proxy` works for a container. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { forwardsTo } from "../../../../src/harness/runtimes/docker/processes.ts";

const SETTINGS = {
  Ports: { "2379/tcp": [{ HostIp: "127.0.0.1", HostPort: "23790" }], "2380/tcp": null },
  Networks: { first: { IPAddress: "172.18.0.2" }, second: { IPAddress: "172.19.0.2" } },
};

function commandLine(port: number, address: string): string {
  const flags = `-proto tcp -host-ip 127.0.0.1 -host-port ${port} -container-ip ${address} -container-port 2379`;
  return `/usr/sbin/docker-proxy ${flags} `.replaceAll(" ", "\0");
}

test("a forwarder must have both a port and an address of the container", () => {
  assert.equal(forwardsTo(commandLine(23790, "172.19.0.2"), SETTINGS), true);
  assert.equal(forwardsTo(commandLine(2379, "172.19.0.2"), SETTINGS), false);
  assert.equal(forwardsTo(commandLine(23790, "172.19.0.20"), SETTINGS), false);
  assert.equal(forwardsTo("", SETTINGS), false);
});
