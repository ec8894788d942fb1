/** Two containers of the shipped image on one volume, as in a rolling update. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type Dockerode from "dockerode";
import { findMemberImage } from "../../../src/harness/runtimes/docker/images/images.ts";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { eventually } from "../../support/etcd-server.ts";
import { engineFor, timeout } from "./support.ts";

const SERVING = /ready to serve client requests/;

const logOf = async (container: Dockerode.Container): Promise<string> =>
  String(await container.logs({ stdout: true, stderr: true }));

async function startUntil(container: Dockerode.Container, line: RegExp): Promise<string> {
  let log = "";
  await container.start();
  const isLogged = async (): Promise<boolean> => {
    log = await logOf(container);
    return line.test(log);
  };
  await eventually(isLogged, () => log);
  return log;
}

test("a second container is refused, and starts once the first has been killed", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const { dockerode } = engine;
  const options = { dockerode, environment: process.env, log: () => undefined, signal: t.signal };
  const { reference } = await findMemberImage({ kind: "ts" }, TARGET_KINDS, options);
  const settings = { Image: reference, Cmd: ["--data-dir=/data/etcd"] };
  const old = await dockerode.createContainer({
    ...settings,
    Volumes: { "/data": {} },
    HostConfig: { NetworkMode: "none" },
  });
  const containers = [old];
  t.after(async () => {
    for (const container of containers.toReversed()) await container.remove({ force: true, v: true });
  });
  const next = await dockerode.createContainer({
    ...settings,
    HostConfig: { NetworkMode: "none", VolumesFrom: [old.id] },
  });
  containers.push(next);

  assert.doesNotMatch(await startUntil(old, SERVING), /is not locked/);
  assert.match(await startUntil(next, /is in use by|ready to serve/), /is in use by another process/);
  assert.equal((await next.wait()).StatusCode, 69);
  await old.kill();
  await old.wait();
  assert.match(await startUntil(next, SERVING), /restarting local member/);
});
