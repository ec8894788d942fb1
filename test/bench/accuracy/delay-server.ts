/**
 * A child process with an empty store whose reads take a known time, and with an echo server that shows what the
 * loopback adds. Timers are too coarse for the delay, so it polls the clock while a response is held.
 */
import { once } from "node:events";
import { createServer } from "node:net";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { SILENT } from "../../../src/env/trace.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import {
  DeleteRangeResponse,
  Member,
  MemberListResponse,
  RangeResponse,
  ResponseHeader,
  StatusResponse,
} from "../../../src/proto/gen/etcdserverpb.ts";
import { Cluster, KV, Maintenance } from "../../../src/proto/gen/rpc.ts";

const delayMs = Number(process.argv[2]);
const header = ResponseHeader.create({ clusterId: 1n, memberId: 1n, revision: 1 });

const held: { readonly dueMs: number; readonly release: () => void }[] = [];

function hold(): Promise<void> {
  if (held.length === 0) setImmediate(poll);
  return new Promise((release) => held.push({ dueMs: performance.now() + delayMs, release }));
}

function poll(): void {
  while (held.length > 0 && held[0].dueMs <= performance.now()) held.shift().release();
  if (held.length > 0) setImmediate(poll);
}

const grpc = new GrpcServer({ trace: SILENT, clock: nodeClock });
grpc.unary(Maintenance.Status, () => StatusResponse.create({ header, leader: 1n, version: "3.7.0" }));
grpc.unary(Cluster.MemberList, () =>
  MemberListResponse.create({ header, members: [Member.create({ id: 1n, name: "n1" })] }),
);
grpc.unary(KV.DeleteRange, () => DeleteRangeResponse.create({ header }));
grpc.unary(KV.Range, async () => {
  await hold();
  return RangeResponse.create({ header });
});
const store = await nodeStreams.listen({ host: "127.0.0.1", port: 0 }, (stream) => grpc.accept(stream));

const echo = createServer({ noDelay: true }, (socket) => socket.pipe(socket)).listen(0, "127.0.0.1");
await once(echo, "listening");

process.on("disconnect", () => process.exit());
process.send({ storePort: store.address.port, echoPort: echo.address().port });
