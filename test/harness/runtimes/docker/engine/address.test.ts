/** How the address of a Docker engine is read. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { addressOf } from "../../../../../src/harness/runtimes/docker/engine/dial.ts";

test("a host is parsed as the Docker CLI parses it", () => {
  const read = (host: string, tls: "none" | "verified" = "none"): object =>
    addressOf({ host, tls, setting: "", certificates: "" });
  const tcp = (host: string, port: number, tls = "none"): object => ({ kind: "tcp", host, port, tls });
  assert.deepEqual(read("tcp://engine"), tcp("engine", 2375));
  assert.deepEqual(read("tcp://engine", "verified"), tcp("engine", 2376, "verified"));
  assert.deepEqual(read("engine:80"), tcp("engine", 80));
  assert.deepEqual(read("tcp://:2375"), tcp("localhost", 2375));
  assert.deepEqual(read("tcp://[::1]/"), tcp("::1", 2375));
  assert.deepEqual(read("http://engine:80"), tcp("engine", 80));
  assert.deepEqual(read("https://engine"), tcp("engine", 2376, "verified"));
  assert.deepEqual(read("unix://"), { kind: "socket", path: "/var/run/docker.sock" });
  const ssh = { kind: "ssh", host: "engine", user: "me", port: "2222", path: "/run/d.sock" };
  assert.deepEqual(read("ssh://me@engine:2222/run/d.sock"), ssh);
  assert.throws(() => read("fd://3"), /unsupported scheme: expected unix:/);
  assert.throws(() => read("tcp://engine:2375/behind/a/proxy"), /has a path/);
});
