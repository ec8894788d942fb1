/** The tokens that close a Toxiproxy's API: the embedded one's in the URL, and Shopify's in a header. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { inspect } from "node:util";
import { ToxiproxyClient } from "../../src/toxiproxy/client.ts";
import { nightlyTest } from "../support/nightly.ts";
import { findReal, OURS, startProcess } from "./servers.ts";

const TOKEN = "0123456789abcdef";

test("only a client with the token is served, and its errors do not show the token", async (t) => {
  const { client: stranger } = await startProcess(t, OURS, [], { TOXIPROXY_TOKEN: TOKEN });
  const proxy = { name: "a", listen: "127.0.0.1:0", upstream: "127.0.0.1:1" };
  for (const path of ["", "/wrong", `/${TOKEN}0`, `/${TOKEN.slice(1)}`])
    await assert.rejects(new ToxiproxyClient(stranger.url + path).populate([proxy]), /: 401 token required$/, path);
  const owner = new ToxiproxyClient(`${stranger.url}/${TOKEN}`);
  assert.deepEqual(await owner.proxies(), []);
  await owner.populate([proxy]);
  assert.deepEqual(Object.keys((await owner.traffic()) ?? {}), ["a"]);
  assert.equal((await fetch(`${owner.url}//proxies/a`)).status, 200, "a redirect keeps the token");
  await assert.rejects(owner.stall("b"), { message: "toxiproxy: POST /x/proxies/b/stall: 404 proxy not found" });
});

test("an empty token is refused, and does not open the API", () => {
  const [program = "", ...first] = OURS.command;
  const { status, stderr } = spawnSync(program, [...first, "-version"], {
    env: { TOXIPROXY_TOKEN: "" },
    encoding: "utf8",
  });
  assert.deepEqual([status, /TOXIPROXY_TOKEN must have at least 16/.test(stderr)], [64, true]);
});

nightlyTest("Shopify's server serves a client with the bearer token, and since 2.13 no other", async (t) => {
  const real = await findReal();
  if (typeof real === "string") return t.skip(real);
  const environment = { TOXIPROXY_AUTH_TOKEN: TOKEN, LOG_LEVEL: "trace" };
  const { client: stranger, output } = await startProcess(t, real, [], environment);
  const owner = new ToxiproxyClient(stranger.url, TOKEN);
  await owner.populate([{ name: "a", listen: "127.0.0.1:0", upstream: "127.0.0.1:1" }]);
  await owner.removeProxy("a");
  assert.equal(await owner.isEmbedded(), false);
  if (real.minor >= 13) await assert.rejects(stranger.proxies(), { status: 401 });
  assert.doesNotMatch(output() + inspect(owner, { depth: null }), new RegExp(TOKEN));
});
