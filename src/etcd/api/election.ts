/** The v3electionpb.Election gRPC service: leader election for applications, built on leases. */
import type { GrpcServer, ServerCall } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { PutRequest } from "../../proto/gen/etcdserverpb.ts";
import { EventType } from "../../proto/gen/mvccpb.ts";
import { Election } from "../../proto/gen/rpc.ts";
import type { LeaderKey, LeaderResponse } from "../../proto/gen/v3electionpb.ts";
import { createRevisionIs, operation, WaitQueue, type WaitQueueOptions, waiting } from "./wait-queue.ts";

const NO_LEADER_GIVEN = new GrpcError(StatusCode.UNKNOWN, '"leader" field must be provided');
const NO_LEADER = new GrpcError(StatusCode.UNKNOWN, "election: no leader");
const NOT_LEADER = new GrpcError(StatusCode.UNKNOWN, "election: not leader");

/** Registers the Election methods. The oldest key in the wait queue is the leader, and observers see its value. */
export function serveElection(server: GrpcServer, options: WaitQueueOptions): void {
  server.unary(waiting(Election.Campaign), async ({ name, lease, value }, call) => {
    const queue = new WaitQueue(options, name, call);
    const entry = await queue.enqueue(lease, value);
    if ((await queue.waitUntilFirst(entry)) === null) throw NOT_LEADER;
    return { header: entry.header, leader: { name, key: entry.key, rev: entry.revision, lease: entry.lease } };
  });
  server.unary(Election.Proclaim, async ({ leader, value }, call) => {
    const { name, key, rev, lease } = requireLeaderKey(leader);
    const { header, succeeded } = await new WaitQueue(options, name, call).txn({
      compare: [createRevisionIs(key, rev)],
      success: [operation("requestPut", PutRequest.create({ key, value, lease }))],
    });
    if (!succeeded) throw NOT_LEADER;
    return { header };
  });
  server.unary(Election.Leader, async ({ name }, call) => {
    const read = await new WaitQueue(options, name, call).first();
    return () => {
      const { header, kvs } = read();
      const [kv] = kvs;
      if (kv === undefined) throw NO_LEADER;
      return { header, kv };
    };
  });
  server.unary(Election.Resign, async ({ leader }, call) => {
    const { name, key, rev } = requireLeaderKey(leader);
    return { header: await new WaitQueue(options, name, call).leave({ key, revision: rev }) };
  });
  server.streaming(Election.Observe, (stream) => {
    let resume = (): void => {};
    const send: Send = (build) =>
      new Promise((resolve) => {
        if (stream.cancelled) return resolve();
        resume = resolve;
        stream.whenWritable(() => {
          const response = build();
          if (response === null || stream.send(response)) resolve();
        });
      });
    stream.receive({
      message: ({ name }) => stream.guard(observe(new WaitQueue(options, name, stream), stream, send)),
      ended() {},
      cancelled: () => resume(),
      drained: () => resume(),
    });
  });
}

/**
 * Sends an observer the response that `build` returns, unless it is null, once the connection has capacity. Resolves
 * when the stream can accept more or is cancelled.
 */
type Send = (build: () => LeaderResponse | null) => Promise<void>;

function requireLeaderKey(leader: LeaderKey | null): LeaderKey {
  if (leader === null) throw NO_LEADER_GIVEN;
  return leader;
}

/** Streams the current leader and each value it proclaims, then does the same for its successor. */
async function observe(queue: WaitQueue, call: ServerCall, send: Send): Promise<void> {
  while (!call.cancelled) {
    const { key, startRevision } = await sendLeader(queue, send);
    if (key === null) {
      for await (const { events } of queue.watch({ ...queue.keys, startRevision })) if (events.length > 0) break;
      continue;
    }
    follow: for await (const response of queue.watch({ key, startRevision }))
      for (const event of response.events) {
        if (event.type === EventType.DELETE) break follow;
        await send(() => ({ header: response.header, kv: event.kv }));
      }
  }
}

/**
 * Sends the current leader, if any. Resolves to its key and the revision to watch from, without retaining its value.
 */
async function sendLeader(queue: WaitQueue, send: Send): Promise<{ key: Uint8Array | null; startRevision: number }> {
  const read = await queue.first();
  let key: Uint8Array | null = null;
  let startRevision = 0;
  await send(() => {
    const { header, kvs } = read();
    const [kv] = kvs;
    startRevision = (header?.revision ?? 0) + 1;
    if (kv === undefined) return null;
    key = new Uint8Array(kv.key);
    return { header, kv };
  });
  return { key, startRevision };
}
