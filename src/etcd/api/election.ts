import type { GrpcServer, ServerCall } from "../../grpc/server.ts";
import { GrpcError, StatusCode } from "../../grpc/status.ts";
import { PutRequest } from "../../proto/gen/etcdserverpb.ts";
import { EventType } from "../../proto/gen/mvccpb.ts";
import { Election } from "../../proto/gen/rpc.ts";
import type { LeaderKey, LeaderResponse } from "../../proto/gen/v3electionpb.ts";
import { Line, type LineOptions, madeAt, operation } from "./wait-queue.ts";

const NO_LEADER_GIVEN = new GrpcError(StatusCode.UNKNOWN, '"leader" field must be provided');
const NO_LEADER = new GrpcError(StatusCode.UNKNOWN, "election: no leader");
const NOT_LEADER = new GrpcError(StatusCode.UNKNOWN, "election: not leader");

/** v3electionpb.Election: who stands first in line leads, and what he has put there is known to whoever observes. */
export function serveElection(server: GrpcServer, options: LineOptions): void {
  server.unary(Election.Campaign, async ({ name, lease, value }, call) => {
    const line = new Line(options, name, call);
    const place = await line.take(lease, value);
    if ((await line.turn(place)) === null) throw NOT_LEADER;
    return { header: place.header, leader: { name, key: place.key, rev: place.revision, lease: place.lease } };
  });
  server.unary(Election.Proclaim, async ({ leader, value }, call) => {
    const { name, key, rev, lease } = given(leader);
    const { header, succeeded } = await new Line(options, name, call).txn({
      compare: [madeAt(key, rev)],
      success: [operation("requestPut", PutRequest.create({ key, value, lease }))],
    });
    if (!succeeded) throw NOT_LEADER;
    return { header };
  });
  server.unary(Election.Leader, async ({ name }, call) => {
    const read = await new Line(options, name, call).first();
    return () => {
      const { header, kvs } = read();
      const [kv] = kvs;
      if (kv === undefined) throw NO_LEADER;
      return { header, kv };
    };
  });
  server.unary(Election.Resign, async ({ leader }, call) => {
    const { name, key, rev } = given(leader);
    return { header: await new Line(options, name, call).leave({ key, revision: rev }) };
  });
  server.streaming(Election.Observe, (stream) => {
    let goOn = (): void => {};
    const tell: Tell = (make) =>
      new Promise((resolve) => {
        if (stream.cancelled) return resolve();
        goOn = resolve;
        stream.whenWritable(() => {
          const response = make();
          if (response === null || stream.send(response)) resolve();
        });
      });
    stream.receive({
      message: ({ name }) => stream.guard(observe(new Line(options, name, stream), stream, tell)),
      ended() {},
      cancelled: () => goOn(),
      drained: () => goOn(),
    });
  });
}

/**
 * Sends what `make` returns, if anything, once the connection has room. Resolves when the stream takes more, or is
 * cancelled.
 */
type Tell = (make: () => LeaderResponse | null) => Promise<void>;

function given(leader: LeaderKey | null): LeaderKey {
  if (leader === null) throw NO_LEADER_GIVEN;
  return leader;
}

/** Who leads, each value that he puts, and then the next. */
async function observe(line: Line, call: ServerCall, tell: Tell): Promise<void> {
  while (!call.cancelled) {
    const { key, startRevision } = await tellLeader(line, tell);
    if (key === null) {
      for await (const { events } of line.changes({ ...line.keys, startRevision })) if (events.length > 0) break;
      continue;
    }
    follow: for await (const response of line.changes({ key, startRevision }))
      for (const event of response.events) {
        if (event.type === EventType.DELETE) break follow;
        await tell(() => ({ header: response.header, kv: event.kv }));
      }
  }
}

/** Sends the present leader, if there is one. Resolves with its key and the next revision, and does not keep its value. */
async function tellLeader(line: Line, tell: Tell): Promise<{ key: Uint8Array | null; startRevision: number }> {
  const read = await line.first();
  let key: Uint8Array | null = null;
  let startRevision = 0;
  await tell(() => {
    const { header, kvs } = read();
    const [kv] = kvs;
    startRevision = (header?.revision ?? 0) + 1;
    if (kv === undefined) return null;
    key = new Uint8Array(kv.key);
    return { header, kv };
  });
  return { key, startRevision };
}
