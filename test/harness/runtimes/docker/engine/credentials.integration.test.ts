/** The registry credentials that a pull sends to the engine, from what `docker login` stored. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import Dockerode from "dockerode";
import { registryOf } from "../../../../../src/harness/runtimes/docker/engine/credentials.ts";
import { pullImage } from "../../../../../src/harness/runtimes/docker/images/build.ts";
import { temporaryDirectory } from "../../../cluster/support.ts";
import { mockEngine } from "../mock-engine.ts";

interface Pulled {
  /** The decoded X-Registry-Auth header, or null if there was none. */
  readonly sent: unknown;
  readonly messages: readonly string[];
}

/**
 * Pulls through a mock engine, with `config` as config.json and the script `helper` on the PATH as
 * docker-credential-keys.
 */
async function pull(t: TestContext, image: string, config: object | string, helper = "exit 1"): Promise<Pulled> {
  const folder = temporaryDirectory(t);
  writeFileSync(join(folder, "config.json"), typeof config === "string" ? config : JSON.stringify(config));
  writeFileSync(join(folder, "docker-credential-keys"), `#!/bin/sh\n${helper}\n`, { mode: 0o755 });
  let sent: unknown;
  const engine = await mockEngine(t, {
    socket: join(folder, "engine.sock"),
    also: ({ headers }, response) => {
      const header = headers["x-registry-auth"];
      sent = typeof header === "string" ? JSON.parse(Buffer.from(header, "base64url").toString()) : null;
      response.end('{"status":"Pulled"}\n');
    },
  });
  const messages: string[] = [];
  const refused = await pullImage(image, {
    dockerode: new Dockerode({ socketPath: engine.at }),
    environment: { DOCKER_CONFIG: folder, PATH: `${folder}:/usr/bin:/bin` },
    log: (text) => messages.push(text),
    signal: new AbortController().signal,
  });
  assert.equal(refused, null);
  return { sent, messages: messages.slice(0, -1) };
}

const auth = Buffer.from("me:se:cret").toString("base64");
const me = { username: "me", password: "se:cret" };
const HUB = "https://index.docker.io/v1/";

test("the registry is derived from the image reference", () => {
  for (const name of ["node:20", "me/app", "docker.io/library/node", "index.docker.io/me/app:1"])
    assert.equal(registryOf(name), HUB, name);
  assert.equal(registryOf("ghcr.io/shopify/toxiproxy:2.12.0"), "ghcr.io");
  assert.equal(registryOf("localhost/app"), "localhost");
  assert.equal(registryOf("mine:5000/app"), "mine:5000");
});

test("credentials in config.json are sent only to their own registry", async (t) => {
  const auths = {
    "ghcr.io": { auth },
    [HUB]: { auth },
    "https://old.example/v1/": { auth },
    "t.io": { identitytoken: "t" },
  };
  assert.deepEqual((await pull(t, "ghcr.io/a/b:1", { auths })).sent, { ...me, serveraddress: "ghcr.io" });
  assert.deepEqual((await pull(t, "node:20", { auths })).sent, { ...me, serveraddress: HUB });
  assert.deepEqual((await pull(t, "old.example/a", { auths })).sent, { ...me, serveraddress: "old.example" });
  assert.deepEqual((await pull(t, "t.io/a", { auths })).sent, { identitytoken: "t", serveraddress: "t.io" });
  assert.deepEqual(await pull(t, "other.io/a", { auths }), { sent: null, messages: [] });
});

test("a registry's own credential helper overrides the default store", async (t) => {
  const keys = `read -r server; echo "{\\"ServerURL\\":\\"$server\\",\\"Username\\":\\"me\\",\\"Secret\\":\\"for $server\\"}"`;
  const of = (server: string): object => ({ username: "me", password: `for ${server}`, serveraddress: server });
  assert.deepEqual((await pull(t, "node:20", { credsStore: "keys" }, keys)).sent, of(HUB));
  const both = { credsStore: "absent", credHelpers: { "ghcr.io": "keys" } };
  assert.deepEqual((await pull(t, "ghcr.io/a", both, keys)).sent, of("ghcr.io"));
  const token = `echo '{"Username":"<token>","Secret":"t"}'`;
  const { sent } = await pull(t, "ghcr.io/a", both, token);
  assert.deepEqual(sent, { identitytoken: "t", serveraddress: "ghcr.io" });
  const none = "echo credentials not found in native keychain; exit 1";
  assert.deepEqual(await pull(t, "ghcr.io/a", both, none), { sent: null, messages: [] });
});

test("unreadable credentials are reported, and the pull continues without them", async (t) => {
  const locked = await pull(t, "ghcr.io/a", { credsStore: "keys" }, "echo the keychain is locked; exit 1");
  assert.equal(locked.sent, null);
  assert.deepEqual(locked.messages, [
    "ghcr.io/a is pulled without credentials: docker-credential-keys: the keychain is locked",
  ]);
  assert.match((await pull(t, "ghcr.io/a", "{")).messages.join(), /config\.json .*JSON/);
});
