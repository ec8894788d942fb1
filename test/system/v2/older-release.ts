/**
 * `npm run program -- system/v2/older-release`: the v2 API during a rolling upgrade from release 2d1094b, and rollbacks
 * to it. Builds that release from the git history, so it needs a full clone.
 */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { symlinkSync } from "node:fs";
import { join, resolve } from "node:path";
import { test } from "node:test";
import { eventually } from "../../support/etcd-server.ts";
import { temporaryFolder } from "../../support/resources.ts";
import type { V2Server } from "./client.ts";
import { clusterOf } from "./three.ts";

const RELEASE = "2d1094b";

/** Returns the path of the release's server program. */
function buildRelease(): string {
  const folder = temporaryFolder();
  const archive = join(folder, "source.tar");
  execFileSync("git", ["archive", "--output", archive, RELEASE, "package.json", "tsconfig.json", "src"]);
  execFileSync("tar", ["-xf", archive], { cwd: folder });
  symlinkSync(resolve("node_modules"), join(folder, "node_modules"));
  execFileSync(resolve("node_modules/.bin/tsc"), ["--noCheck"], { cwd: folder });
  return join(folder, "dist/src/etcd/main.js");
}

/** Writes a key once the member has heard that the last older member was upgraded. */
function writeAfterUpgrade({ client }: V2Server, key: string): Promise<void> {
  return eventually(async () => {
    const { status, body } = await client.put(key, "");
    if (status !== 201) assert.match(body, /not capable/);
    return status === 201;
  }, "a v2 write");
}

test(`v2 writes are refused while a member of ${RELEASE} is in the cluster, or may be`, async (t) => {
  const older = buildRelease();
  const members = await clusterOf(t, ["--enable-v2=true"]);
  const [a, b, c] = members;
  const restart = async ({ server }: V2Server, program?: string): Promise<void> => {
    await server.kill("SIGTERM");
    server.start([], program);
    await server.ready();
  };
  const refused = (cause: RegExp): Promise<void> =>
    eventually(async () => {
      const responses = await Promise.all([a, b].map(({ client }) => client.put("/refused", "")));
      for (const { status, body } of responses) assert.equal(status, 500, body);
      return responses.every(({ body }) => cause.test(body));
    }, `a refusal that matches ${cause}`);
  const v3 = async ({ client }: V2Server, call: string): Promise<string> =>
    (await client.send({ method: "POST", path: `/v3/kv/${call}`, body: '{"key":"aw=="}' })).body;

  for (const { server } of members) server.start([], older);
  for (const { server } of members) await server.ready();
  await v3(a, "put");
  for (const member of [a, b]) await restart(member);
  await refused(/runs a release without/);
  assert.equal((await a.client.get("/v2/keys?quorum=true")).status, 200);

  await t.test("also while that member is down, and unknown to a restarted one", async () => {
    await c.server.kill("SIGKILL");
    await refused(/runs a release without/);
    for (const member of [a, b]) await restart(member);
    await refused(/may run a release without/);
  });

  await t.test("also while an upgraded member is down, which can then be rolled back", async () => {
    await restart(c);
    await c.server.kill("SIGTERM");
    await eventually(() => /lost connection to peer(?![\s\S]*established connection)/.test(a.server.log), "a knows");
    await eventually(() => /lost connection to peer(?![\s\S]*established connection)/.test(b.server.log), "b knows");
    await refused(/may run a release without/);
    for (const member of [c, a, b]) await restart(member, older);
    assert.match(await v3(a, "range"), /"version":"1"/);
  });

  await t.test("and succeed after the upgrade", async () => {
    for (const member of members) await restart(member);
    await writeAfterUpgrade(a, "/kept");
    assert.equal((await c.client.get("/v2/keys/kept?quorum=true")).status, 200);
  });

  await t.test("a member that is rolled back anyway serves v3, stops v2 writes, and keeps the tree", async () => {
    await restart(c, older);
    await refused(/runs a release without/);
    await v3(c, "put");
    await restart(c);
    assert.equal((await c.client.get("/v2/keys/kept")).status, 200);
    await writeAfterUpgrade(a, "/again");
  });

  await t.test("if it missed a v2 write, it exits instead of skipping it, and recovers when upgraded", async () => {
    await c.server.kill("SIGTERM");
    assert.equal((await a.client.put("/missed", "")).status, 201);
    c.server.start([], older);
    assert.notEqual(await c.server.exited(), 0);
    assert.match(c.server.log, /a committed command is of a kind this server knows/);
    await restart(c);
    assert.equal((await c.client.get("/v2/keys/missed")).status, 200);
  });
});
