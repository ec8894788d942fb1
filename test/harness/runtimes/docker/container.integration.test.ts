/**
 * Tests the real testcontainers with a container that exits before it has published its ports. A mock engine makes that
 * race deterministic.
 */
import assert from "node:assert/strict";
import type { RequestListener } from "node:http";
import { join } from "node:path";
import { test } from "node:test";
import { type ContainerSpec, startContainer } from "../../../../src/harness/runtimes/docker/container.ts";
import { connectEngine } from "../../../../src/harness/runtimes/docker/engine/engine.ts";
import { temporaryDirectory } from "../../cluster/support.ts";
import { mockEngine } from "./mock-engine.ts";

const SPEC: ContainerSpec = {
  name: "n1",
  image: "etcd",
  command: [],
  labels: {},
  networks: [],
  ports: new Map([[2379, 20_000]]),
  volumes: new Map(),
  limits: { cpus: null, memoryMegabytes: null },
};
const BOUND = { "2379/tcp": [{ HostIp: "127.0.0.1", HostPort: "20000" }] };

/** `PortBindings` has a port that only the image exposes, as Podman's does. */
function inspection(Status: string, Ports: object | null): object {
  return {
    Config: {},
    State: { Status, Running: Status === "running" },
    HostConfig: { PortBindings: { ...BOUND, "2380/tcp": null } },
    NetworkSettings: { Ports, Networks: {} },
  };
}

test("a start ends as soon as the container has its ports or has exited, and leaves it for its log", async (t) => {
  let inspections: object[] = [];
  let canStart = true;
  const also: RequestListener = ({ url = "" }, response) => {
    if (url.startsWith("/containers/create")) response.writeHead(201).end('{"Id":"c1"}');
    else if (url.startsWith("/containers/c1/start"))
      response.writeHead(canStart ? 204 : 400).end('{"message":"no such program"}');
    else if (!url.startsWith("/containers/c1/json")) response.end("{}");
    else if (inspections.length > 0) response.end(JSON.stringify(inspections.shift()));
    else response.writeHead(500).end('{"message":"it is still waited for"}');
  };
  const folder = temporaryDirectory(t);
  const { at, requests } = await mockEngine(t, { socket: join(folder, "engine.sock"), also });
  const engine = await connectEngine({ HOME: folder, DOCKER_HOST: `unix://${at}` });
  const start = () => startContainer(engine, SPEC, async () => undefined);

  for (const sequence of [
    [inspection("exited", {})],
    [inspection("stopped", null)],
    [inspection("running", {}), inspection("exited", {})],
    [inspection("running", {}), inspection("running", BOUND)],
  ]) {
    inspections = sequence;
    await start();
    assert.deepEqual(inspections, []);
  }
  assert.deepEqual(
    requests.filter((request) => request.startsWith("DELETE")),
    [],
  );

  canStart = false;
  await assert.rejects(start(), /no such program/);
});
