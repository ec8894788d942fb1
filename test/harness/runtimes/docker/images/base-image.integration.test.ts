/** Choosing the base image, by what the engine has and can pull. */
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { ensureBase } from "../../../../../src/harness/runtimes/docker/images/images.ts";
import { ImageError, type ImageOptions } from "../../../../../src/harness/runtimes/docker/images/model.ts";
import { NO_DOWNLOADS } from "../../../../support/no-downloads.ts";

const PUBLIC = "node:26-bookworm-slim";
const LOCAL = "faultline-base:local";

/** Runs `ensureBase` on a mock engine that has `images` (name to labels) and can pull those in `registry`. */
async function baseOf(
  images: Record<string, object>,
  registry: readonly string[] = [],
  named: NodeJS.ProcessEnv = {},
): Promise<{ readonly base: string | null; readonly messages: string }> {
  const dockerode = {
    getImage: (name: string) => ({
      inspect: async () => {
        if (images[name] === undefined) throw Object.assign(new Error("no such image"), { statusCode: 404 });
        return { Id: `sha256:${name}`, Config: { Labels: images[name] } };
      },
    }),
    pull: async (name: string) => {
      if (!registry.includes(name)) throw new Error("no such host");
      images[name] = {};
      return Readable.from(['{"status":"Pulled"}\n']);
    },
  };
  const messages: string[] = [];
  // With an empty PATH, building a local base image fails.
  const environment = { ...NO_DOWNLOADS, PATH: "/nowhere", HOME: "/nowhere", ...named };
  const log = (text: string): void => void messages.push(text);
  const options = { dockerode, environment, log, signal: new AbortController().signal } as unknown as ImageOptions;
  const base = await ensureBase(options).catch((error: unknown) => {
    assert.ok(error instanceof ImageError);
    return null;
  });
  if (base !== null) assert.equal(base.id, `sha256:${base.reference}`);
  return { base: base?.reference ?? null, messages: messages.join("\n") };
}

test("the public image is used if present or pullable, and a local base only under its own name", async () => {
  assert.deepEqual(await baseOf({ [PUBLIC]: {}, [LOCAL]: { "local.base": "1" } }), { base: PUBLIC, messages: "" });
  assert.equal((await baseOf({}, [PUBLIC])).base, PUBLIC);
  assert.equal((await baseOf({ [LOCAL]: { "local.base": "1" } })).base, LOCAL);
});

test("a local base is built if the public image cannot be pulled, whatever release 0.1.0 left in the engine", async () => {
  assert.match(
    (await baseOf({ "node:20-bookworm-slim": { "local.base": "1" } })).messages,
    /\nnode:26-bookworm-slim cannot be pulled .*building faultline-base:local/,
  );
});

test("an image named by FAULTLINE_BASE_IMAGE is used whatever its origin", async () => {
  const environment = { FAULTLINE_BASE_IMAGE: "mine" };
  assert.equal((await baseOf({ mine: { "local.base": "1" } }, [], environment)).base, "mine");
  assert.equal((await baseOf({}, ["mine"], environment)).base, "mine");
});
