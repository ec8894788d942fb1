/** The server's Lock, Campaign and Observe calls, when their lease, token or permission ends while they wait. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Method } from "../../../src/base/codec.ts";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { GrpcChannel } from "../../../src/grpc/channel.ts";
import type { CallOptions } from "../../../src/grpc/connection.ts";
import { PermissionType } from "../../../src/proto/gen/authpb.ts";
import { Auth, Election, Lock } from "../../../src/proto/gen/rpc.ts";
import { clientOf } from "../../client/member.ts";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";

test("waiting calls end with their token, permission, lease or deadline, and leave the queue", async (context) => {
  const [port] = (await freePorts(context, 1)) as [number];
  const server = new ServerProcess(context, { clientPort: port, flags: ["--bcrypt-cost=4"] });
  server.start();
  await server.ready();
  const root = clientOf([server.endpoint], { user: { username: "root", password: "pw" } });
  const address = { host: "127.0.0.1", port };
  const channel = new GrpcChannel({ network: nodeStreams, address, clock: nodeClock, prng: new Prng(1) });
  context.after(() => {
    root.close();
    channel.close();
  });
  const call = <Request, Response>(method: Method<Request, Response>, request: Request, options: CallOptions) =>
    new Promise<Response>((resolve, reject) => {
      channel.unary(method, request, options, (error, response) =>
        error ? reject(error) : resolve(response as Response),
      );
    });
  const keys = { key: "e/", rangeEnd: "e0" };
  const permit = (permType: PermissionType) => root.auth.grantPermission({ name: "role", perm: { ...keys, permType } });
  const lease = async (): Promise<bigint> => (await root.lease.grant({ ttl: 600 })).id;
  const length = async (): Promise<number> => (await root.kv.range(keys)).count;
  await root.auth.addRole("role");
  for (const name of ["root", "user"]) {
    await root.auth.addUser({ name, password: "pw" });
    await root.auth.grantRole(name, name === "root" ? "root" : "role");
  }
  await root.auth.enable();
  const name = Buffer.from("e");
  const { leader } = await root.elections.campaign(name, await lease(), "public");
  assert.ok(leader !== null);

  /**
   * Starts a Lock, a Campaign and an Observe call as "user". `outcomes` and `observed` resolve to the calls' error
   * messages.
   */
  const wait = async () => {
    await permit(PermissionType.READWRITE);
    await root.elections.proclaim(leader, "public");
    const { token } = await call(Auth.Authenticate, { name: "user", password: "pw" }, {});
    const options = { metadata: new Map([["token", token]]), timeoutMs: 30_000 };
    const leases = [await lease(), await lease()] as const;
    const outcomes = [
      call(Lock.Lock, { name, lease: leases[0] }, options),
      call(Election.Campaign, { name, lease: leases[1], value: name }, options),
    ].map((waiting) =>
      waiting.then(
        () => "granted",
        (error: Error) => error.message,
      ),
    );
    const seen: string[] = [];
    const observed = new Promise<string | undefined>((resolve) => {
      const stream = channel.stream(Election.Observe, options, {
        message: ({ kv }) => seen.push(Buffer.from(kv?.value ?? []).toString()),
        closed: (error) => resolve(error?.message),
      });
      stream.send({ name });
      stream.end();
    });
    await eventually(async () => seen.length === 1 && (await length()) === 3, "all three wait");
    return { outcomes, observed, seen, leases, options };
  };

  const first = await wait();
  await root.auth.changePassword("user", "pw");
  await root.elections.proclaim(leader, "secret");
  assert.deepEqual(
    await Promise.all([...first.outcomes, first.observed]),
    Array(3).fill("etcdserver: invalid auth token"),
  );
  assert.deepEqual([first.seen, await length()], [["public"], 1]);

  const second = await wait();
  await permit(PermissionType.READ);
  assert.deepEqual(await Promise.all(second.outcomes), Array(2).fill("etcdserver: permission denied"));
  await root.elections.proclaim(leader, "readable");
  await eventually(() => second.seen.length === 2, "an observer needs no write permission");
  await root.auth.revokeRole("user", "role");
  await root.elections.proclaim(leader, "secret");
  assert.equal(await second.observed, "etcdserver: permission denied");
  assert.deepEqual([second.seen, await length()], [["public", "readable"], 1]);

  await root.auth.grantRole("user", "role");
  const third = await wait();
  const hasty = call(Lock.Lock, { name, lease: await lease() }, { ...third.options, timeoutMs: 300 });
  await assert.rejects(hasty, /deadline/);
  for (const id of third.leases) await root.lease.revoke(id);
  await root.elections.resign(leader);
  assert.deepEqual(await Promise.all(third.outcomes), ["mutex: session is expired", "election: not leader"]);
  await eventually(async () => (await length()) === 0, "the call that timed out has left the queue");
});
