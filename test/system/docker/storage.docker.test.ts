/** The storage of a container that has no tools, as with a distroless image. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { ensureBase } from "../../../src/harness/runtimes/docker/images/images.ts";
import { inspectStorage } from "../../../src/harness/runtimes/docker/storage.ts";
import { engineFor, timeout } from "./support.ts";

test("without cat and node, data in memory is noticed, and nothing else is a warning", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const { dockerode } = engine;
  const base = await ensureBase({ ...engine, log: (text) => t.diagnostic(text), signal: t.signal });
  const volume = `faultline-storage-test-${process.pid}`;
  await dockerode.createVolume({ Name: volume, DriverOpts: { type: "tmpfs", device: "tmpfs" } });
  const container = await dockerode.createContainer({
    Image: base.id,
    Entrypoint: ["/bin/sleep", "180"],
    Env: ["PATH=/nowhere"],
    StopSignal: "SIGKILL",
    Volumes: { "/disk": {} },
    HostConfig: { NetworkMode: "none", Binds: [`${volume}:/memory`] },
  });
  t.after(async () => {
    await container.remove({ force: true, v: true });
    await dockerode.getVolume(volume).remove();
  });
  await container.start();
  const inspected = await container.inspect();
  t.mock.method(dockerode, "getContainer", () => container);
  // No process has the ID 0, so the container then seems to be on another machine.
  for (const Pid of [inspected.State.Pid, 0]) {
    container.inspect = async () => ({ ...inspected, State: { ...inspected.State, Pid } });
    const memory = await inspectStorage(engine, container.id, "/memory");
    assert.deepEqual([memory.filesystem, memory.fsyncP99Ns], ["tmpfs", null]);
    assert.deepEqual(memory.qualifiers, [{ kind: "in-memory", filesystem: "tmpfs" }]);
    assert.deepEqual((await inspectStorage(engine, container.id, "/disk")).qualifiers, undefined);
  }
});
