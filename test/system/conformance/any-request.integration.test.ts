/** Fuzzes the unary RPCs: a member must survive any request, valid or not, and restart from the data that it wrote. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import type { Method } from "../../../src/base/codec.ts";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { GrpcConnection } from "../../../src/grpc/connection.ts";
import { AlarmAction, AlarmRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { Auth, Cluster, Election, KV, Lease, Lock, Maintenance } from "../../../src/proto/gen/rpc.ts";
import type { FieldInfo, MessageCodec } from "../../../src/proto/wire.ts";
import { startWithFixedIds } from "../../etcdctl/fixed-ids.ts";
import { runs } from "../../support/effort.ts";
import fc from "../../support/fast-check.ts";

const bytes = (text: string) => new TextEncoder().encode(text);
/** Small value pools, so that requests collide. They include boundary values. */
const BYTES = ["", "a", "a", "b", "b", "c", "\0", "a\0", "é", "k".repeat(300)].map(bytes);
const TEXTS = ["", "a", "b", "root", "3.6.0", "http://127.0.0.1:1", "x".repeat(300)];
const NUMBERS = [0, 0, 0, 1, 2, 3, 7, 100, -1, -2, 2 ** 31, Number.MAX_SAFE_INTEGER, Number.MIN_SAFE_INTEGER];
const IDS = [0n, 0n, 1n, 7n, 7n, -1n, 2n ** 63n - 1n, -(2n ** 63n)];
const REQUESTS = 600;
const PARTS_MAX = 3;
const DEPTH_MAX = 4;

/**
 * Excluded because they would block all later requests: membership changes cost a single member its quorum, and
 * enabling auth rejects anonymous clients.
 */
const EXCLUDED: readonly string[] = [Cluster.MemberAdd.path, Cluster.MemberRemove.path, Auth.AuthEnable.path];
const METHODS = [KV, KV, KV, Lease, Lease, Cluster, Maintenance, Auth, Lock, Election]
  .flatMap((service) => Object.values(service) as Method<unknown, unknown>[])
  .filter(({ path, requestStream, responseStream }) => !requestStream && !responseStream && !EXCLUDED.includes(path));

function randomMessage(prng: Prng, codec: MessageCodec<unknown>, depth = 0): unknown {
  const message: Record<string, unknown> = {};
  for (const field of codec.fields()) {
    if (field.oneof !== undefined) {
      if (message[field.oneof] === undefined || prng.below(3) === 0)
        message[field.oneof] = prng.below(8) === 0 ? null : { kind: field.key, value: randomValue(prng, field, depth) };
    } else if (field.repeated)
      message[field.key] = Array.from({ length: depth < DEPTH_MAX ? prng.below(PARTS_MAX + 1) : 0 }, () =>
        randomValue(prng, field, depth),
      );
    else message[field.key] = randomValue(prng, field, depth);
  }
  return codec.create(message);
}

function randomValue(prng: Prng, field: FieldInfo, depth: number): unknown {
  switch (field.type) {
    case "bool":
      return prng.below(3) === 0;
    case "bytes":
      return prng.pick(BYTES);
    case "string":
      return prng.pick(TEXTS);
    case "enum":
      return prng.below(6);
    case "message":
      return randomMessage(prng, field.message as MessageCodec<unknown>, depth + 1);
    default: {
      const unsigned = field.type !== "int64";
      if (field.big) return unsigned ? BigInt.asUintN(64, prng.pick(IDS)) : prng.pick(IDS);
      const number = prng.pick(NUMBERS);
      return unsigned ? Math.abs(number) % (field.type === "uint32" ? 2 ** 32 : Number.MAX_SAFE_INTEGER) : number;
    }
  }
}

/** These calls block until the current holder releases, which never happens here, so they get a short timeout. */
const BLOCKING: readonly string[] = [Lock.Lock.path, Election.Campaign.path];

/** Returns the response, or null if the call failed. */
function send<Request, Response>(connection: GrpcConnection, method: Method<Request, Response>, request: Request) {
  const options = BLOCKING.includes(method.path) ? { timeoutMs: 100 } : {};
  return new Promise<Response | null>((resolve) =>
    connection.unary(method, request, options, (_, response) => resolve(response)),
  );
}

/** Disarms all alarms, because an active alarm rejects most writes. */
async function disarmAlarms(connection: GrpcConnection) {
  const raised = await send(connection, Maintenance.Alarm, AlarmRequest.create());
  for (const { memberId, alarm } of raised?.alarms ?? [])
    await send(connection, Maintenance.Alarm, { action: AlarmAction.DEACTIVATE, memberId, alarm });
}

test("no request crashes a member or prevents it from restarting", { timeout: runs(60_000) }, async (t) => {
  const server = await startWithFixedIds(t, "etcd-ts");
  const [host, port] = server.endpoint.split(":") as [string, string];
  const succeeded = new Set<string>();
  const property = fc.property(fc.maxSafeInteger(), async (seed) => {
    const prng = new Prng(seed);
    const connection = new GrpcConnection(nodeStreams.connect({ host, port: Number(port) }), { clock: nodeClock });
    for (let i = 0; i < REQUESTS; i++) {
      const method = prng.pick(METHODS);
      const request = randomMessage(prng, method.request as MessageCodec<unknown>);
      if ((await send(connection, method, request)) !== null) succeeded.add(method.path);
      assert.equal(server.unexpectedExit, null, `${method.path} ${inspect(request, { depth: 20 })}\n${server.log}`);
      if (method === Maintenance.Alarm) await disarmAlarms(connection);
    }
    connection.close();
    await server.kill("SIGKILL");
    server.start();
    await server.ready();
  });
  // No shrinking: the input is only a seed, so a smaller one is an unrelated sequence, and the member has already
  // crashed.
  await fc.assert(property, { numRuns: 1, endOnFailure: true });
  assert.ok(succeeded.size > 20, `most methods succeeded at least once: ${[...succeeded]}`);
});
