/** Locks and elections through etcdctl-ts, against etcd-ts and (if installed) Go etcd. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { type TestContext, test } from "node:test";
import { fileURLToPath } from "node:url";
import type { EtcdClient } from "../../../src/client/client.ts";
import { clientOf } from "../../client/member.ts";
import { etcdctl } from "../../etcdctl/world.ts";
import { eventually, freePorts, type ServerKind, ServerProcess, whyUnavailable } from "../../support/etcd-server.ts";
import { nightlyCases } from "../../support/nightly.ts";
import { killOnExit } from "../../support/resources.ts";

const bytes = (text: string): Uint8Array => Buffer.from(text);

async function start(context: TestContext, kind: ServerKind): Promise<{ client: EtcdClient; endpoint: string }> {
  const [clientPort] = (await freePorts(context, 1)) as [number];
  const server = new ServerProcess(context, { kind, clientPort });
  server.start();
  await server.ready();
  const client = clientOf([server.endpoint]);
  context.after(() => client.close());
  return { client, endpoint: server.endpoint };
}

/** Returns the length of the wait queue of a lock or election, including the holder. */
async function queueLength(client: EtcdClient, name: string): Promise<number> {
  return (await client.kv.range({ key: bytes(`${name}/`), rangeEnd: bytes(`${name}0`), countOnly: true })).count;
}

for (const kind of ["etcd-ts", ...nightlyCases("etcd")] as const satisfies readonly ServerKind[]) {
  test(`${kind}: a lock has one holder at a time and leaves no keys behind`, {
    skip: whyUnavailable(kind) ?? false,
  }, async (context) => {
    const { client, endpoint } = await start(context, kind);
    const ran = await etcdctl(endpoint, ["lock", "l", "--", "sh", "-c", 'echo "$ETCD_LOCK_KEY" "$ETCD_LOCK_REV"']);
    assert.match(ran.stdout, /^l\/[0-9a-f]+ \d+\n$/);
    assert.equal((await etcdctl(endpoint, ["lock", "l", "false"])).exit, 1);
    assert.equal(await queueLength(client, "l"), 0);
    const { id } = await client.lease.grant({ ttl: 600 });
    const { key } = await client.locks.lock(bytes("l"), id);
    let interrupt = (): void => {};
    const interrupted = new Promise<void>((resolve) => {
      interrupt = resolve;
    });
    const waiting = etcdctl(endpoint, ["lock", "l"], "", {}, interrupted);
    const next = etcdctl(endpoint, ["lock", "l", "echo", "mine"]);
    await eventually(async () => (await queueLength(client, "l")) === 3, "both waiters are queued");
    interrupt();
    assert.deepEqual(await waiting, { exit: 1, stdout: "", stderr: "Error: context canceled\n" });
    assert.equal(await queueLength(client, "l"), 2);
    await client.locks.unlock(key);
    assert.equal((await next).stdout, "mine\n");
  });

  test(`${kind}: an elected candidate leads until it resigns, and observers see each change`, {
    skip: whyUnavailable(kind) ?? false,
  }, async (context) => {
    const { client, endpoint } = await start(context, kind);
    const seen: string[] = [];
    const observing = client.elections.observe(bytes("e"), {
      leader: ({ kv }) => seen.push(Buffer.from(kv?.value ?? []).toString()),
      closed() {},
    });
    let interrupt = (): void => {};
    const interrupted = new Promise<void>((resolve) => {
      interrupt = resolve;
    });
    const first = etcdctl(endpoint, ["elect", "e", "one"], "", {}, interrupted);
    await eventually(async () => seen.includes("one"), "the first candidate leads");
    const { id: lease } = await client.lease.grant({ ttl: 600 });
    const second = client.elections.campaign(bytes("e"), lease, bytes("two"));
    await eventually(async () => (await queueLength(client, "e")) === 2, "the second candidate is queued");
    interrupt();
    assert.match((await first).stdout, /^e\/[0-9a-f]+\none\n$/);
    const { leader } = await second;
    assert.ok(leader !== null);
    // Go etcd reads a new leader's key afresh, so its observer would miss a value that has been replaced by then.
    await eventually(async () => seen.includes("two"), "the second candidate is observed");
    await client.elections.proclaim(leader, bytes("three"));
    await eventually(async () => seen.includes("three"), "the proclaimed value is observed");
    assert.deepEqual(
      seen.filter((value, i) => value !== seen[i - 1]),
      ["one", "two", "three"],
    );
    await client.elections.resign(leader);
    await assert.rejects(client.elections.leader(bytes("e")), /election: no leader/);
    observing.cancel();
  });
}

test("a waiter that times out leaves the lock's queue", async (context) => {
  const { client } = await start(context, "etcd-ts");
  const { id } = await client.lease.grant({ ttl: 600 });
  await client.locks.lock(bytes("l"), id);
  const { id: other } = await client.lease.grant({ ttl: 600 });
  await assert.rejects(client.locks.lock(bytes("l"), other, { timeoutMs: 300 }), /deadline/);
  await eventually(async () => (await queueLength(client, "l")) === 1, "the waiter's key is deleted");
});

test("lock warns when its lease is lost under a running command", async (context) => {
  const { client, endpoint } = await start(context, "etcd-ts");
  const main = fileURLToPath(new URL("../../../src/etcdctl/main.js", import.meta.url));
  const command = ["sh", "-c", "echo $$; exec sleep 60"];
  const child = spawn(process.execPath, [main, `--endpoints=${endpoint}`, "lock", "--ttl=3", "l", "--", ...command]);
  killOnExit(child);
  let stderr = "";
  child.stderr.on("data", (text) => {
    stderr += text;
  });
  const pid = Number(String(await once(child.stdout, "data")));
  context.after(() => process.kill(pid));
  const [held] = (await client.kv.range({ key: "l/", rangeEnd: "l0" })).kvs;
  await client.lease.revoke(held?.lease ?? 0n);
  await eventually(() => stderr.endsWith("\n"), "the warning");
  assert.equal(stderr, "Warning: session expired: the command keeps running without the lock\n");
});
