/** Shopify's Toxiproxy in a container, and the token of its API. TOXIPROXY_SERVER selects another release. */
import assert from "node:assert/strict";
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { gunzipSync } from "node:zlib";
import { Faultline, Workspace } from "../../support/faultline.ts";
import { nightlyTest } from "../../support/nightly.ts";
import { findReal } from "../../toxiproxy/servers.ts";
import { buildTestImage, engineFor, eventually, timeout } from "./support.ts";

const PLAN = `
name: small
members: 1
keys: { count: 4 }
phases: [{ name: steady, open: { ratePerSecond: 50 }, duration: 3s, mix: { put: 1, get-linearizable: 1 } }]
faults: [{ latency: { between: clients, delay: 20ms }, phase: steady, at: 1s, duration: 1s }]
`;
const FLAGS = ["--runtime", "docker", "--proxy", "toxiproxy"];

/** Makes commands use an image like Shopify's, which logs all that it can. Resolves with null after a skip. */
async function useRealImage(t: TestContext) {
  const engine = await engineFor(t);
  if (engine === null) return null;
  const real = await findReal();
  if (typeof real === "string") return t.skip(real) ?? null;
  const files = [{ name: "toxiproxy", bytes: readFileSync(real.command[0] as string), executable: true }];
  const dockerfile = 'FROM scratch\nCOPY toxiproxy /\nENV LOG_LEVEL=trace\nENTRYPOINT ["/toxiproxy"]';
  const image = await buildTestImage(t, engine, "toxiproxy", dockerfile, files);
  t.mock.property(process, "env", { ...process.env, FAULTLINE_TOXIPROXY_IMAGE: image });
  const place = new Workspace(PLAN);
  t.after(() => place.remove());
  return { engine, image, place, minor: real.minor };
}

function assertNowhere(token: string, output: string, folder: string): void {
  assert.match(token, /^[0-9a-f]{32}$/);
  assert.ok(!output.includes(token));
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  assert.ok(files.some(({ name }) => name === "toxiproxy.log"));
  for (const { parentPath, name } of files) {
    const bytes = readFileSync(join(parentPath, name));
    assert.ok(!(name.endsWith(".gz") ? gunzipSync(bytes) : bytes).includes(token), name);
  }
}

nightlyTest("a run injects its fault, and neither shows nor stores the token", { timeout }, async (t) => {
  const used = await useRealImage(t);
  if (used === null) return;
  const { engine, image, place } = used;
  const run = place.run(...FLAGS);
  const list = () => engine.dockerode.listContainers({ filters: { ancestor: [image] } });
  await eventually(async () => run.process.exitCode !== null || (await list()).length > 0);
  const [proxy] = await list();
  assert.ok(proxy !== undefined, run.progress);
  const { Env, Cmd } = (await engine.dockerode.getContainer(proxy.Id).inspect()).Config;
  const [, token = ""] = /^TOXIPROXY_AUTH_TOKEN=(.*)$/m.exec(Env.join("\n")) ?? [];
  const { code, stdout, stderr } = await run.ended;
  assert.equal(code, 0, stderr + stdout);
  assertNowhere(token, stderr + stdout + Cmd.join(), place.reports);
});

nightlyTest("`up` hands the token over in a private file, which it removes", { timeout }, async (t) => {
  const used = await useRealImage(t);
  if (used === null) return;
  const { place, minor } = used;
  const up = new Faultline([
    "up",
    ...FLAGS,
    "--plan",
    place.plan,
    "--delay",
    "0s",
    "--keep",
    "--json",
    "--out",
    place.reports,
  ]);
  t.after(() => up.process.kill("SIGINT"));
  let printed = "";
  up.process.stdout?.on("data", (part: Buffer) => {
    printed += part;
  });
  await up.waitForStderr(/1 of 1 faults verified and healed/);
  const { proxyUrl, proxyHeaderFile } = JSON.parse(printed);
  assert.equal(statSync(proxyHeaderFile).mode & 0o777, 0o600);
  const [, token = ""] = /^Authorization: Bearer (.*)\n$/.exec(readFileSync(proxyHeaderFile, "utf8")) ?? [];
  assert.equal((await fetch(`${proxyUrl}/proxies`, { headers: { authorization: `Bearer ${token}` } })).status, 200);
  assert.equal((await fetch(`${proxyUrl}/proxies`)).status, minor < 13 ? 200 : 401);
  up.process.kill("SIGINT");
  const { code, stdout, stderr } = await up.ended;
  assert.equal(code, 0, stderr);
  assert.ok(!existsSync(proxyHeaderFile));
  assertNowhere(token, stderr + stdout, place.reports);
});
