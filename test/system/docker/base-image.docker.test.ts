/** The base image: one that the user names, and the fallback for the public one. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspectImage } from "../../../src/harness/runtimes/docker/images/build.ts";
import { ensureBase } from "../../../src/harness/runtimes/docker/images/images.ts";
import { Workspace } from "../../support/faultline.ts";
import { buildTestImage, engineFor, timeout } from "./support.ts";

const LOCAL = "faultline-base:local";
const context = { environment: process.env, log: () => undefined, signal: new AbortController().signal };

test("without the public image, a local one is built in place of one with another Node", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const { reference: base } = await ensureBase({ ...context, dockerode: engine.dockerode });
  const stale = await buildTestImage(t, engine, "stale", `FROM ${base}\nLABEL local.base=1\nENV NODE_VERSION=20.0.0`);
  await engine.dockerode.getImage(stale).tag({ repo: "faultline-base", tag: "local" });
  // Whatever this engine has or can reach, the public image is to be missing.
  const dockerode = {
    getImage: (name: string) => engine.dockerode.getImage(name.startsWith("node:") ? "faultline-absent" : name),
    pull: () => Promise.reject(new Error("no registry")),
  };
  const options = { ...context, dockerode, environment: { ...process.env, FAULTLINE_BASE_IMAGE: "" } };
  const { reference, id } = await ensureBase(options);
  assert.equal(reference, LOCAL);
  assert.notEqual(id, (await inspectImage(stale, options))?.id);
  assert.ok((await inspectImage(LOCAL, options))?.content.includes(`NODE_VERSION=${process.versions.node}`));
});

test("a named base image that is missing or cannot build is an error that says why", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  const { reference: base } = await ensureBase({ ...context, dockerode: engine.dockerode });
  // Nothing listens on this port of the engine's host.
  const settings = "npm_config_registry=http://127.0.0.1:9 npm_config_fetch_retries=0 npm_config_offline=false";
  const isolated = await buildTestImage(
    t,
    engine,
    "isolated",
    `FROM ${base}\nENV ${settings} npm_config_cache=/tmp/npm`,
  );
  const environment = { ...process.env };
  t.mock.property(process, "env", environment);
  const place = new Workspace();
  t.after(() => place.remove());
  for (const [image, message] of [
    ["127.0.0.1:9/absent:1", /\n127\.0\.0\.1:9\/absent:1, which FAULTLINE_BASE_IMAGE names, is not in the Docker/],
    [isolated, /\ncannot build faultline-etcd-ts:\w+: .*npm ci .*; npm error .*ECONNREFUSED 127\.0\.0\.1:9\n$/],
  ] as const) {
    environment["FAULTLINE_BASE_IMAGE"] = image;
    const { code, stderr } = await place.run("--runtime", "docker").ended;
    assert.equal(code, 69, stderr);
    assert.match(stderr, message);
    assert.ok(!stderr.includes("\x1b"), stderr);
  }
});
