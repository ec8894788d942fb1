/** Authentication and authorization through our client and etcdctl-ts, against etcd-ts and (if installed) Go etcd. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import type { EtcdClient } from "../../../src/client/client.ts";
import type { Password } from "../../../src/client/credentials.ts";
import type { WatchError } from "../../../src/client/errors.ts";
import { JwtTokens } from "../../../src/etcd/auth/jwt/tokens.ts";
import { clientOf } from "../../client/member.ts";
import { etcdctl } from "../../etcdctl/world.ts";
import { freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { nightlyCases } from "../../support/nightly.ts";

const bytes = (text: string): Uint8Array => Buffer.from(text);
const text = (value: Uint8Array | undefined): string => Buffer.from(value ?? []).toString();

const KINDS: readonly ServerKind[] = ["etcd-ts", ...nightlyCases("etcd")];
/** etcdctl commands in order, each with its expected output. */
const SESSION: readonly (readonly [command: string, printed: string | RegExp])[] = [
  ["auth enable", "Error: etcdserver: root user does not exist\n"],
  ["user add root:rootpw", "User root created\n"],
  ["user add alice --new-user-password alicepw", "User alice created\n"],
  ["user add bob --no-password", "User bob created\n"],
  ["user list", "alice\nbob\nroot\n"],
  ["role add r", "Role r created\n"],
  ["role grant-permission r readwrite a --prefix", "Role r updated\n"],
  ["role grant-permission r read z --from-key=true", "Role r updated\n"],
  ["role grant-permission r write k", "Role r updated\n"],
  ["role get r", "Role r\nKV Read:\n\t[a, b) (prefix a)\n\t[z, <open ended>\nKV Write:\n\t[a, b) (prefix a)\n\tk\n"],
  ["role revoke-permission r k", "Permission of key k is revoked from role r\n"],
  ["user grant-role alice r", "Role r is granted to user alice\n"],
  ["user get alice", "User: alice\nRoles: r\n"],
  ["auth enable", "Authentication Enabled\n"],
  ["put a1 v", "Error: etcdserver: user name is empty\n"],
  ["--user alice:alicepw put a1 v", "OK\n"],
  ["--user alice --password alicepw get a1", "a1\nv\n"],
  ["--user alice:alicepw put b v", "Error: etcdserver: permission denied\n"],
  ["--user alice:wrong get a1", "Error: etcdserver: authentication failed, invalid user ID or password\n"],
  ["--user alice:alicepw user list", "Error: etcdserver: permission denied\n"],
  [
    "--user alice:alicepw watch b",
    /^watch was canceled \(.*etcdserver: permission denied\)\nError: watch is canceled by the server\n$/,
  ],
  ["--user root:rootpw user revoke-role alice r", "Role r is revoked from user alice\n"],
  ["--user alice:alicepw get a1", "Error: etcdserver: permission denied\n"],
  ["--user root:rootpw role delete r", "Role r deleted\n"],
  ["--user root:rootpw user delete bob", "User bob deleted\n"],
  ["--user root:rootpw user delete root", "Error: etcdserver: invalid auth management\n"],
  ["--user root:rootpw auth disable", "Authentication Disabled\n"],
  ["--user root:rootpw get a1", "a1\nv\n"],
];

async function start(context: TestContext, kind: ServerKind, flags: readonly string[] = []): Promise<ServerProcess> {
  const [clientPort] = (await freePorts(context, 1)) as [number];
  // Use the lowest bcrypt cost, because hashing is not under test.
  const server = new ServerProcess(context, { kind, clientPort, flags: ["--bcrypt-cost=4", ...flags] });
  server.start();
  await server.ready();
  return server;
}

for (const kind of KINDS)
  test(`${kind}: etcdctl-ts manages users and roles, and permissions are enforced`, {
    skip: whyUnavailable(kind) ?? false,
  }, async (context) => {
    const { endpoint } = await start(context, kind);
    for (const [command, printed] of SESSION) {
      const { stdout, stderr } = await etcdctl(endpoint, command.split(" "));
      if (typeof printed === "string") assert.equal(stdout + stderr, printed, command);
      else assert.match(stdout + stderr, printed, command);
    }
  });

test("passwords are prompted for or read from stdin", async (context) => {
  const { endpoint } = await start(context, "etcd-ts");
  const run = async (command: string, stdin = "", password = ""): Promise<string> => {
    const { stdout, stderr } = await etcdctl(endpoint, command.split(" "), stdin, { PASSWORD: password });
    return stdout + stderr;
  };
  const prompts = "Password of root: Type password of root again for confirmation: ";
  assert.equal(await run("user add root", "", "first"), `User root created\n${prompts}`);
  assert.equal(await run("user add u --interactive=false", "first line\n"), "User u created\n");
  assert.equal(await run("user passwd u --interactive=false", "second\n"), "Password updated\n");
  await run("auth enable");
  assert.match(await run("--user root user list", "", "first"), /^root\nu\nPassword: $/);
  assert.match(await run("--user u:second get k"), /permission denied/);
  assert.match(await run("--user u:first get k"), /authentication failed/);
});

test("a client with a signed JWT needs no password", async (context) => {
  const key = import.meta.filename;
  const { endpoint } = await start(context, "etcd-ts", [`--auth-token=jwt,sign-method=HS256,priv-key=${key}`]);
  const user = { username: "u", password: "p" };
  const open = clientOf([endpoint], { user });
  context.after(() => open.close());
  await createUsers(open, user);
  await open.auth.enable();
  const options = { method: "HS256", privateKey: readFileSync(key), publicKey: null } as const;
  const tokens = new JwtTokens({ ...options, ttlMs: 60_000, wallMs: Date.now });
  const token = (await tokens.issue({ username: "u", authRevision: 100 })) ?? "";
  const run = async (...command: string[]): Promise<string> => {
    const { stdout, stderr } = await etcdctl(endpoint, command);
    return stdout + stderr;
  };
  assert.equal(await run("--auth-jwt-token", token, "put", "k", "v"), "OK\n");
  assert.equal(await run("--auth-jwt-token", `${token}x`, "get", "k"), "Error: etcdserver: invalid auth token\n");
});

async function createUsers(client: EtcdClient, user: Password): Promise<void> {
  const { auth } = client;
  await auth.addUser({ name: "root", password: "r" });
  await auth.grantRole("root", "root");
  await auth.addUser({ name: user.username, password: user.password });
  await auth.addRole("all");
  await auth.grantRole(user.username, "all");
  await auth.grantPermission({ name: "all", perm: { permType: 2, key: bytes("\0"), rangeEnd: bytes("\0") } });
}

test("a client re-authenticates when its token becomes invalid, without disturbing calls, watches or leases", async (context) => {
  const server = await start(context, "etcd-ts");
  const user = { username: "u", password: "p" };
  const open = clientOf([server.endpoint], { user });
  context.after(() => open.close());
  await createUsers(open, user);
  await open.kv.put({ key: bytes("k"), value: bytes("before auth is enabled") });
  const seen: string[] = [];
  const ended: (WatchError | null)[] = [];
  const arrived = new Promise<void>((resolve) => {
    open.watch.watch(
      { key: bytes("k") },
      {
        events: (events) => {
          for (const { kv } of events) seen.push(text(kv?.value));
          if (seen.includes("last")) resolve();
        },
        closed: (error) => {
          ended.push(error);
          resolve();
        },
      },
    );
  });
  const { id, ttl } = await open.lease.grant({ ttl: 60 });
  await open.auth.enable();
  await open.kv.put({ key: bytes("k"), value: bytes("logged in"), lease: id });
  await server.kill("SIGKILL");
  server.start();
  await server.ready();
  await open.kv.put({ key: bytes("k"), value: bytes("after a restart"), lease: id });
  assert.equal((await open.lease.keepAliveOnce(id)).ttl, ttl);
  const again = clientOf([server.endpoint], { user });
  context.after(() => again.close());
  await again.kv.put({ key: bytes("k"), value: bytes("last") });
  await arrived;
  assert.deepEqual([seen.at(-1), ended], ["last", []]);
  await assert.rejects(clientOf([server.endpoint]).kv.range({ key: bytes("k") }), /user name is empty/);
  const wrong = clientOf([server.endpoint], { user: { username: "u", password: "wrong" } });
  context.after(() => wrong.close());
  await assert.rejects(wrong.kv.range({ key: bytes("k") }), /authentication failed/);
  await assert.rejects(wrong.lease.keepAliveOnce(id), /authentication failed/);
});
