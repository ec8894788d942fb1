/** Applications as processes against a real member: their endpoints, their restarts, and the faults on them. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { connect } from "node:net";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { Prng } from "../../../../src/base/prng.ts";
import { clientOf } from "../../../../src/harness/cluster/client.ts";
import { nightlyCases } from "../../../support/nightly.ts";
import { eventually } from "../../cluster/support.ts";
import { withApps } from "./support.ts";

const APP = [process.execPath, fileURLToPath(new URL("./app.js", import.meta.url))];
const env = { DATA: "{data}" };

for (const clientTls of [false, ...nightlyCases("mutual")])
  test(`application faults hit only their instance, through TLS and authentication (clientTls: ${clientTls})`, async (t) => {
    const apps = [{ name: "a", count: 2, command: APP, env, tls: true }];
    await withApps(
      t,
      { apps, clientTls, clients: { users: 1 } },
      async ({ cluster, events, output, printed, write, fault }) => {
        const endpoints = cluster.members.map(({ directClientEndpoint }) => directClientEndpoint);
        const store = clientOf(endpoints, { prng: new Prng(1), user: cluster.logins?.operator, tls: cluster.tls });
        t.after(() => store.close());
        await Promise.all([printed("a-n1", "watching"), printed("a-n2", "watching")]);
        const first = { app: "a", member: "n1" };

        assert.equal(await fault({ "lose-response": first }), "a-n1 made no write that changed the store");
        const loseOne = async (): Promise<void> => {
          write("a-n2");
          await printed("a-n2", "wrote");
          write("a-n1");
          await printed("a-n1", "write failed");
        };
        assert.equal(await fault({ "lose-response": first }, loseOne), null);
        assert.equal((await store.kv.range({ key: "a-n1" })).kvs[0]?.version, 1);
        await printed("a-n1", "watching", 2);

        assert.equal(await fault({ "reset-connections": first }), null);
        await printed("a-n1", "watching", 3);

        assert.equal(await fault({ "revoke-lease": first }), null);
        const left = (await store.lease.list()).leases.map(({ id }) => `lease ${id}`);
        assert.deepEqual(left, [output("a-n2").split("\n")[0]]);
        const revoked = events.filter(({ kind }) => kind === "lease-revoked");
        const id = BigInt(/^lease (\d+)/.exec(output("a-n1"))?.[1] ?? "").toString(16);
        assert.deepEqual(revoked, [{ app: "a", instance: "a-n1", kind: "lease-revoked", lease: id, ttlMs: 600_000 }]);

        assert.equal(await fault({ "compact-watch": first }), null);
        await printed("a-n1", "compacted");
        assert.match(output("a-n2"), /^lease \d+\nwatching\nwrote\n$/);
      },
    );
  });

test("a client that discovers the members is still cut off, and a caller of unknown origin is noticed", async (t) => {
  const child = { name: "child", command: ["sh", "-c", '"$@"; exit', "sh", ...APP, "discover"], env };
  const apps = [{ name: "a", command: [...APP, "discover"], env }, child, { name: "idle" }];
  await withApps(t, { apps }, async ({ cluster, printed, fault }) => {
    await Promise.all([printed("a-n1", "watching"), printed("child-n1", "watching")]);
    assert.equal(await fault({ partition: { app: "child", isolate: "n1" } }), null);
    await printed("child-n1", "watching", 2);
    const partition = { partition: { app: "a", isolate: "random" } };
    assert.equal(await fault(partition), null);
    // Healing closes the connections that were cut, so the watch was on one of them.
    await printed("a-n1", "watching", 2);
    assert.equal(await fault({ partition: { app: "idle", isolate: "n1" } }), "idle-n1 had no connection to a member");

    const store = clientOf([cluster.members[0]?.directClientEndpoint ?? ""], { prng: new Prng(1) });
    t.after(() => store.close());
    const advertised = (await store.cluster.memberList()).members[0]?.clientUrls[0] ?? "";
    const stray = async (): Promise<void> => {
      const socket = connect(Number(new URL(advertised).port), "127.0.0.1");
      socket.write("GET /version HTTP/1.1\r\nHost: test\r\n\r\n");
      await once(socket, "data");
      socket.destroy();
    };
    assert.match((await fault(partition, stray)) ?? "", /^its proxies were bypassed/);
  });
});

test("instances are restarted as the plan says, and their events are in order", async (t) => {
  const exiting = (name: string, restart: string, code: number) => ({
    name,
    restart,
    command: ["sh", "-c", `echo {name} {index} > /dev/stderr; exit ${code}`],
  });
  const apps = [
    exiting("never", "never", 1),
    exiting("done", "on-failure", 0),
    exiting("failed", "on-failure", 3),
    { name: "held", command: ["sh", "-c", "echo up; exec sleep 600"] },
  ];
  await withApps(t, { apps }, async (rig) => {
    const { events, printed, fault } = rig;
    const story = (app: string): string[] =>
      events
        .filter((event) => event.app === app)
        .map((event) => (event.kind === "exited" ? `${event.signal ?? event.code} ${event.planned}` : event.kind));
    await Promise.all([printed("failed-n1", "failed-n1 1", 2), printed("held-n1", "up")]);
    await eventually(() => story("never").length >= 3 && story("done").length >= 3);
    assert.deepEqual(story("failed").slice(0, 4), ["started", "output", "3 false", "started"]);
    assert.deepEqual(story("never"), ["started", "output", "1 false"]);
    assert.deepEqual(story("done"), ["started", "output", "0 false"]);

    assert.equal(await fault({ pause: { app: "held", member: "random" } }), null);
    assert.equal(await fault({ kill: { app: "held", member: "n1" } }), null);
    await eventually(() => story("held").length === 7);
    assert.deepEqual(story("held").slice(2), ["paused", "resumed", "SIGKILL true", "started", "output"]);

    await rig.apps.run("held", ["echo", "earlier"], AbortSignal.timeout(60_000), {
      instance: "held-n1",
      purpose: "verify",
    });
    const verified = await rig.apps.run(
      "held",
      ["sh", "-c", `name=own; echo {name} \${name}; exit 4`],
      AbortSignal.timeout(60_000),
      { instance: "held-n1", purpose: "verify" },
    );
    assert.deepEqual(verified, { code: 4, signal: null, output: "held-n1 own\n" });
  });
});

test("an application that discovers members with mutual TLS is still observed", async (t) => {
  const apps = [{ name: "a", command: [...APP, "discover"], env }];
  await withApps(t, { apps, clientTls: "mutual" }, async ({ printed, fault }) => {
    await printed("a-n1", "watching");
    assert.equal(await fault({ "revoke-lease": { app: "a", member: "n1" } }), null);
  });
});
