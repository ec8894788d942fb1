/** What is made in an engine where the base image cannot be had. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspectImage } from "../../../src/harness/cluster/docker/images/build.ts";
import { ensureBase } from "../../../src/harness/cluster/docker/images/images.ts";
import { engineFor, timeout } from "./support.ts";

test("a base image that cannot be pulled is made under a name of our own", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  // Nobody listens there, on the engine's machine.
  const environment = { ...process.env, FAULTLINE_BASE_IMAGE: "127.0.0.1:9/absent:1" };
  const signal = new AbortController().signal;
  const options = { dockerode: engine.dockerode, environment, say: (text: string) => t.diagnostic(text), signal };
  const { reference, id } = await ensureBase(options);
  assert.equal(reference, "faultline-base:local");
  assert.equal((await inspectImage(reference, options))?.id, id);
  assert.equal(await inspectImage("127.0.0.1:9/absent:1", options), null);
});
