/** Containers that exit as soon as they have started. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { findImage } from "../../../src/harness/run/launch/containers.ts";
import type { Engine } from "../../../src/harness/runtimes/docker/engine/engine.ts";
import { TARGET_KINDS } from "../../../src/harness/targets/catalogue.ts";
import { Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { buildTestImage, clustersOf, engineFor, timeout } from "./support.ts";

const PLAN = `
name: small
members: 1
keys: { count: 4 }
phases: [{ name: steady, open: { ratePerSecond: 50 }, duration: 3s, mix: { put: 1, get-linearizable: 1 } }]
`;
/** It passes for a server until it is started as a member. */
const SCRIPT = `#!/bin/sh
case "$*" in *--version* | *--help*) exec etcd-ts "$@" ;; esac
echo 'panic: the new build is broken' >&2
exit 2
`;

async function panickingImage(t: TestContext, engine: Engine): Promise<string> {
  const context = { environment: process.env, log: () => undefined, signal: t.signal };
  const { reference } = await findImage({ kind: "ts" }, TARGET_KINDS, context);
  const files = [{ name: "server", bytes: Buffer.from(SCRIPT), executable: true }];
  return await buildTestImage(t, engine, "panics", `FROM ${reference}\nCOPY server /\nENTRYPOINT ["/server"]`, files);
}

async function run(t: TestContext, engine: Engine, plan: string, ...args: readonly string[]) {
  const place = new Workspace(plan);
  t.after(() => place.remove());
  const command = place.run("--runtime", "docker", ...args);
  const { code, stdout, stderr } = await command.ended;
  t.diagnostic(stderr + stdout);
  assert.doesNotMatch(stderr + stdout, /container ports/);
  assert.deepEqual(await clustersOf(engine, command.process.pid as number), []);
  return { code, output: stderr + stdout, folder: place.runs()[0] as string };
}

test("an upgrade to a build that panics at once fails for that crash, and keeps its log", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const upgrade = {
    upgrade: { to: `ts@image:${await panickingImage(t, engine)}` },
    phase: "steady",
    at: "1s",
    duration: "1s",
  };
  const { code, output, folder } = await run(t, engine, `${PLAN}faults: [${JSON.stringify(upgrade)}]`, "--trust");
  assert.equal(code, 1, output);
  assert.match(output, /FAIL .*the new build is broken/);
  assert.match(readFileSync(join(folder, "logs", "n1.log"), "utf8"), /^panic: the new build is broken$/m);
});

nightlyTest("a member or a proxy that exits at the launch is reported with what it printed", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const image = await panickingImage(t, engine);
  const member = await run(t, engine, PLAN, "--target", `ts@image:${image}`);
  assert.match(member.output, /n1 crashed at its start: .*the new build is broken/);
  t.mock.property(process, "env", { ...process.env, FAULTLINE_TOXIPROXY_IMAGE: image });
  const proxy = await run(t, engine, PLAN, "--proxy", "toxiproxy");
  assert.equal(proxy.code, 69, proxy.output);
  assert.match(proxy.output, /toxiproxy exited with code 2; .*the new build is broken/s);
});
