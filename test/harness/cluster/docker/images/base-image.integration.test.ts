/** Under which image all others are built, by what the engine has and can get. */
import assert from "node:assert/strict";
import { Readable } from "node:stream";
import { test } from "node:test";
import { ensureBase } from "../../../../../src/harness/cluster/docker/images/images.ts";
import { ImageError, type ImageOptions } from "../../../../../src/harness/cluster/docker/images/model.ts";

const PUBLIC = "node:20-bookworm-slim";
const LOCAL = "faultline-base:local";

/** An engine with these images, name -> labels; it can pull those of `registry`. */
async function baseOf(
  images: Record<string, object>,
  registry: readonly string[] = [],
  named: NodeJS.ProcessEnv = {},
): Promise<{ readonly base: string | null; readonly said: string }> {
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
  const said: string[] = [];
  // Nothing can be made on a machine without programs.
  const environment = { PATH: "/nowhere", HOME: "/nowhere", ...named };
  const say = (text: string): void => void said.push(text);
  const options = { dockerode, environment, say, signal: new AbortController().signal } as unknown as ImageOptions;
  const base = await ensureBase(options).catch((error: unknown) => {
    assert.ok(error instanceof ImageError);
    return null;
  });
  if (base !== null) assert.equal(base.id, `sha256:${base.reference}`);
  return { base: base?.reference ?? null, said: said.join("\n") };
}

test("the public image is taken where it is or can be pulled, one made here only under its own name", async () => {
  assert.deepEqual(await baseOf({ [PUBLIC]: {}, [LOCAL]: { "local.base": "1" } }), { base: PUBLIC, said: "" });
  assert.equal((await baseOf({}, [PUBLIC])).base, PUBLIC);
  assert.equal((await baseOf({ [LOCAL]: { "local.base": "1" } })).base, LOCAL);
});

test("what release 0.1.0 made under the public name is not taken for the public image", async () => {
  const misnamed = { [PUBLIC]: { "local.base": "1" } };
  assert.deepEqual(await baseOf({ ...misnamed, [LOCAL]: {} }), { base: LOCAL, said: "" });
  assert.match(
    (await baseOf({ ...misnamed })).said,
    /docker rmi node:20-bookworm-slim removes it\n.*making faultline-base:local/,
  );
  assert.equal((await baseOf({ ...misnamed }, [PUBLIC])).base, PUBLIC);
});

test("an image that a person has named is theirs, wherever it comes from", async () => {
  const environment = { FAULTLINE_BASE_IMAGE: "mine" };
  assert.equal((await baseOf({ mine: { "local.base": "1" } }, [], environment)).base, "mine");
  assert.equal((await baseOf({}, ["mine"], environment)).base, "mine");
});
