/** The fallback when the base image cannot be pulled. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspectImage } from "../../../src/harness/runtimes/docker/images/build.ts";
import { ensureBase } from "../../../src/harness/runtimes/docker/images/images.ts";
import { engineFor, timeout } from "./support.ts";

test("if the base image cannot be pulled, a local one is built under its own name", { timeout }, async (t) => {
  const engine = await engineFor(t);
  if (engine === null) return;
  // Nothing listens on this port of the engine's host.
  const environment = { ...process.env, FAULTLINE_BASE_IMAGE: "127.0.0.1:9/absent:1" };
  const signal = new AbortController().signal;
  const options = { dockerode: engine.dockerode, environment, log: (text: string) => t.diagnostic(text), signal };
  const { reference, id } = await ensureBase(options);
  assert.equal(reference, "faultline-base:local");
  assert.equal((await inspectImage(reference, options))?.id, id);
  assert.equal(await inspectImage("127.0.0.1:9/absent:1", options), null);
});
