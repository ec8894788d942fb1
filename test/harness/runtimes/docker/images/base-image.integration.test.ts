/** Choosing the base image, by what the engine has and can pull. */
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { ensureBase } from "../../../../../src/harness/runtimes/docker/images/images.ts";
import { ImageError, type ImageOptions } from "../../../../../src/harness/runtimes/docker/images/model.ts";
import { NO_DOWNLOADS } from "../../../../support/no-downloads.ts";

const PUBLIC = "node:26-bookworm-slim";
const LOCAL = "faultline-base:local";
const THIS_NODE = [`NODE_VERSION=${process.versions.node}`];

/** Runs `ensureBase` on a mock engine that has `images` (name to variables) and can pull those in `registry`. */
async function baseOf(
  images: Record<string, readonly string[]>,
  registry: readonly string[] = [],
  named: NodeJS.ProcessEnv = {},
): Promise<{ readonly base: string | null; readonly messages: string }> {
  const dockerode = {
    getImage: (name: string) => ({
      inspect: async () => {
        if (images[name] === undefined) throw Object.assign(new Error("no such image"), { statusCode: 404 });
        return { Id: `sha256:${name}`, Config: { Env: images[name] } };
      },
    }),
    pull: async (name: string) => {
      if (!registry.includes(name)) throw new Error("no such host");
      images[name] = [];
      return Readable.from(['{"status":"Pulled"}\n']);
    },
  };
  const messages: string[] = [];
  // Without `sh` on the PATH, no local base image is built.
  const environment = { ...NO_DOWNLOADS, PATH: "/nowhere", HOME: "/nowhere", ...named };
  const log = (text: string): void => void messages.push(text);
  const options = { dockerode, environment, log, signal: new AbortController().signal } as unknown as ImageOptions;
  const base = await ensureBase(options).catch((error: unknown) => {
    assert.ok(error instanceof ImageError);
    log(error.message);
    return null;
  });
  if (base !== null) assert.equal(base.id, `sha256:${base.reference}`);
  return { base: base?.reference ?? null, messages: messages.join("\n") };
}

test("the public image is used if present or pullable, and a local base only under its own name", async () => {
  assert.deepEqual(await baseOf({ [PUBLIC]: [], [LOCAL]: THIS_NODE }), { base: PUBLIC, messages: "" });
  assert.equal((await baseOf({}, [PUBLIC])).base, PUBLIC);
  assert.deepEqual(await baseOf({ [LOCAL]: THIS_NODE }), { base: LOCAL, messages: "" });
});

test("a local base is built if the public image cannot be pulled, whatever release 0.1.0 left in the engine", async () => {
  assert.match(
    (await baseOf({ "node:20-bookworm-slim": THIS_NODE })).messages,
    /\nnode:26-bookworm-slim cannot be pulled: .*\nbuilding faultline-base:local/,
  );
});

test("a local base with another Node is not used, even if it cannot be built again", async () => {
  for (const variables of [["NODE_VERSION=20.20.2"], [`${THIS_NODE}0`], []]) {
    assert.equal((await baseOf({ [LOCAL]: variables }, [PUBLIC])).base, PUBLIC);
    const { base, messages } = await baseOf({ [LOCAL]: variables });
    assert.equal(base, null);
    assert.match(messages, /\nbuilding faultline-base:local .*\n.* has no faultline-base:local with Node \d/);
  }
});

test("an image named by FAULTLINE_BASE_IMAGE is used, pulled or refused, whatever else the engine has", async () => {
  const environment = { FAULTLINE_BASE_IMAGE: "mine" };
  const others = { [PUBLIC]: [], [LOCAL]: THIS_NODE };
  assert.deepEqual(await baseOf({ ...others, mine: [] }, [], environment), { base: "mine", messages: "" });
  assert.equal((await baseOf({ ...others }, ["mine"], environment)).base, "mine");
  const { base, messages } = await baseOf({ ...others }, [], environment);
  assert.equal(base, null);
  assert.match(messages, /no such host\nmine, which FAULTLINE_BASE_IMAGE names, is not in the Docker engine/);
});
