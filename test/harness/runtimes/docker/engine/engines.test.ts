/** The rules for engines other than a local Docker that runs as root. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isAlreadyDone } from "../../../../../src/harness/runtimes/docker/engine/engine.ts";
import { hostNetworkNeed, ownUserIn } from "../../../../../src/harness/runtimes/docker/engine/host-network.ts";
import { createPodmanVolume } from "../../../../../src/harness/runtimes/docker/engine/podman.ts";

test("the host's network needs a local engine that shares it", () => {
  const rootless = { url: "unix:///s", product: "Docker", version: "29.4.1", isRootless: true } as const;
  assert.match(hostNetworkNeed(rootless, "linux") ?? "", /rootless Docker shares only since 29\.5/);
  for (const change of [
    { version: "29.5.0" },
    { version: "29.10.0" },
    { isRootless: false },
    { product: "Podman" },
  ] as const)
    assert.equal(hostNetworkNeed({ ...rootless, ...change }, "linux"), null);
  assert.match(hostNetworkNeed(rootless, "darwin") ?? "", /a local engine on Linux/);
  assert.match(hostNetworkNeed({ ...rootless, url: "ssh://h" }, "linux") ?? "", /a local engine on Linux/);
});

test("faultline's user is root in the containers of a rootless engine", (t) => {
  t.mock.method(process, "getuid", () => 1001);
  t.mock.method(process, "getgid", () => 1002);
  assert.deepEqual(ownUserIn({ isRootless: false }), { uid: 1001, gid: 1002 });
  assert.deepEqual(ownUserIn({ isRootless: true }), { uid: 0, gid: 0 });
});

test("of Podman's server errors, only a conflict of states means that a request is already done", () => {
  assert.ok(isAlreadyDone({ statusCode: 500, message: "is not paused, can't unpause: container state improper" }));
  assert.ok(!isAlreadyDone({ statusCode: 500, message: "no space left on device" }));
});

test("a size that Podman refuses is given in pages only where their size is known", async () => {
  const created: string[] = [];
  const volume = { DriverOpts: { o: "size=2m,mode=0700" } };
  const createVolume = async ({ DriverOpts }: typeof volume): Promise<void> => {
    if (DriverOpts.o.includes("size=")) throw new Error("Filesystem does not support Project Quota");
    created.push(DriverOpts.o);
  };
  const clientOn = (architecture: string) =>
    ({ container: { dockerode: { createVolume } }, info: { containerRuntime: { architecture } } }) as never;
  await createPodmanVolume(clientOn("amd64"), volume);
  await assert.rejects(createPodmanVolume(clientOn("arm64"), volume), /cannot limit the size of a volume on arm64/);
  assert.deepEqual(created, ["nr_blocks=512,mode=0700"]);
});
