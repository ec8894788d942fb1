/** JSON Web Tokens on real servers: streams that start with an unverified token, and tokens exchanged with Go etcd. */
import assert from "node:assert/strict";
import { generateKeyPairSync } from "node:crypto";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { JwtTokens } from "../../../src/etcd/auth/jwt/tokens.ts";
import { freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { temporaryFolder } from "../../support/resources.ts";

const KEY = Buffer.from("k").toString("base64");

function rsaKey(modulusLength: number): Buffer {
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength });
  return Buffer.from(privateKey.export({ format: "pem", type: "pkcs1" }));
}

type Post = (path: string, requests: readonly object[], token?: string) => Promise<Response>;

/** Starts a server with authentication enabled. The returned function sends one call through the JSON gateway. */
async function start(context: TestContext, kind: ServerKind, key: Buffer): Promise<Post> {
  const folder = temporaryFolder(context);
  writeFileSync(join(folder, "key.pem"), key);
  const [clientPort] = (await freePorts(context, 1)) as [number];
  const flags = ["--bcrypt-cost=4", `--auth-token=jwt,sign-method=RS256,priv-key=${join(folder, "key.pem")}`];
  const server = new ServerProcess(context, { kind, clientPort, flags });
  server.start();
  await server.ready();
  const post: Post = (path, requests, token) =>
    fetch(`http://127.0.0.1:${clientPort}/v3/${path}`, {
      method: "POST",
      headers: token === undefined ? {} : { authorization: token },
      body: requests.map((request) => JSON.stringify(request)).join("\n"),
    });
  for (const [path, request] of [
    ["user/add", { name: "root", password: "r" }],
    ["role/add", { name: "root" }],
    ["user/grant", { user: "root", role: "root" }],
    ["enable", {}],
  ] as const)
    assert.equal((await post(`auth/${path}`, [request])).status, 200, path);
  return post;
}

/** The `result` of the first `count` messages of a response stream. */
async function results(response: Response, count: number): Promise<readonly Record<string, unknown>[]> {
  let text = "";
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk).toString();
    if (text.split("\n").length > count) break;
  }
  return text.split("\n", count).map((line) => JSON.parse(line).result);
}

test("watch and keepalive streams that start with an unverified token keep the order of their requests", async (context) => {
  const privateKey = rsaKey(2048);
  const post = await start(context, "etcd-ts", privateKey);
  const signer = new JwtTokens({ method: "RS256", privateKey, publicKey: null, ttlMs: 600_000, wallMs: Date.now });
  let authRevision = 100;
  const newToken = async (): Promise<string> =>
    (await signer.issue({ username: "root", authRevision: authRevision++ })) as string;
  const ids = Array.from({ length: 20 }, (_, index) => String(index + 1));
  const creates = ids.map((id) => ({ create_request: { key: KEY, watch_id: id } }));
  const created = await results(await post("watch", creates, await newToken()), ids.length);
  assert.deepEqual(
    created.map((result) => [result["watch_id"], result["canceled"]]),
    ids.map((id) => [id, undefined]),
  );
  const keepAlives = ids.map((id) => ({ ID: id }));
  const renewed = await results(await post("lease/keepalive", keepAlives, await newToken()), ids.length);
  assert.deepEqual(
    renewed.map((result) => result["ID"]),
    ids,
  );
  assert.equal((await post("lock/lock", [{ name: KEY }], await newToken())).status, 200);
});

for (const bits of [1024, 2048])
  test(`etcd-ts and Go etcd accept each other's tokens: RSA, ${bits} bits`, {
    skip: whyUnavailable("etcd") ?? false,
  }, async (context) => {
    const key = rsaKey(bits);
    const [ours, theirs] = [await start(context, "etcd-ts", key), await start(context, "etcd", key)];
    const tokenOf = async (post: Post): Promise<string> =>
      ((await (await post("auth/authenticate", [{ name: "root", password: "r" }])).json()) as { token: string }).token;
    assert.equal((await ours("auth/user/list", [{}], await tokenOf(theirs))).status, 200);
    assert.equal((await theirs("auth/user/list", [{}], await tokenOf(ours))).status, 200);
    assert.equal((await ours("auth/user/list", [{}], `${await tokenOf(theirs)}x`)).status, 401);
  });
