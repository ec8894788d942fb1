/** A front for a real server with some quirks, for a target file: `differing-front-main.js LISTEN BACKEND QUIRK...`. */
import { writeSync } from "node:fs";
import type { Method } from "../../../src/base/codec.ts";
import { Prng } from "../../../src/base/prng.ts";
import { parseEndpoint } from "../../../src/client/endpoints.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import { SILENT } from "../../../src/env/trace.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { type Connection, Link } from "../../../src/harness/load/link.ts";
import { PutRequest, type ResponseOp } from "../../../src/proto/gen/etcdserverpb.ts";
import { Cluster, KV, Lease, Maintenance, Watch } from "../../../src/proto/gen/rpc.ts";

export type Quirk =
  | "later-headers"
  | "lease-revisions"
  | "odd-errors"
  | "no-sorting"
  | "no-pages"
  | "short-puts"
  | "lost-event"
  | "constant-hash"
  | "ignored-compaction"
  | "crash-under-load"
  | "crash-on-leases";

/** The harmful quirks begin at this revision, after the others have shown. */
const HARM_REVISION = 40;

const [listen = "", backend = "", ...quirks] = process.argv.slice(2);
const has = (quirk: Quirk): boolean => quirks.includes(quirk);
const { address } = parseEndpoint(backend);
const connection = await new Promise<Connection>((opened) => {
  new Link({ network: nodeStreams, address, clock: nodeClock, prng: new Prng(1), opened });
});

function send<Request, Response>(method: Method<Request, Response>, request: Request): Promise<Response> {
  return new Promise((resolve, reject) => {
    connection.unary(method, request, {}, (error, response) =>
      error === null ? resolve(response as Response) : reject(error),
    );
  });
}

function crash(): never {
  writeSync(2, "panic: no slot\n");
  process.exit(2);
}

function withLaterHeader({ response }: ResponseOp): ResponseOp {
  if (response?.kind !== "responseRange" || response.value.header === null) return { response };
  const header = { ...response.value.header, revision: response.value.header.revision + 1 };
  return { response: { ...response, value: { ...response.value, header } } };
}

const noLease = (): GrpcError => new GrpcError(StatusCode.UNKNOWN, "no such lease");
const grpc = new GrpcServer({ trace: SILENT, clock: nodeClock });
for (const method of [KV.DeleteRange, Lease.LeaseRevoke, Maintenance.Status, Cluster.MemberList])
  grpc.unary(method, (request) => send(method, request));
grpc.unary(KV.Compact, (request) =>
  has("ignored-compaction") ? Promise.resolve({ header: null }) : send(KV.Compact, request),
);
if (has("constant-hash"))
  grpc.unary(Maintenance.HashKV, async (request) => ({ ...(await send(Maintenance.HashKV, request)), hash: 7 }));
grpc.unary(KV.Put, (request) =>
  send(KV.Put, has("short-puts") ? { ...request, value: request.value.subarray(0, 65_536) } : request),
);
grpc.unary(KV.Range, async (request) => {
  if (has("no-pages") && request.limit > 1) throw new GrpcError(StatusCode.UNIMPLEMENTED, "no pages");
  if (has("no-sorting") && request.sortTarget > 0) throw new GrpcError(StatusCode.INVALID_ARGUMENT, "bad option");
  const response = await send(KV.Range, request);
  if (has("odd-errors") && Buffer.from(request.key).includes("range.missing") && response.count === 0)
    throw new GrpcError(StatusCode.UNKNOWN, "no such key");
  return response;
});
grpc.unary(KV.Txn, async (request) => {
  const response = await send(KV.Txn, request);
  if (has("crash-under-load") && (response.header?.revision ?? 0) >= HARM_REVISION) crash();
  return has("later-headers") ? { ...response, responses: response.responses.map(withLaterHeader) } : response;
});
grpc.unary(Lease.LeaseGrant, async (request) => {
  if (has("lease-revisions")) await send(KV.Put, PutRequest.create({ key: Buffer.from("!leases") }));
  return await send(Lease.LeaseGrant, request);
});
grpc.unary(Lease.LeaseLeases, (request) => (has("crash-on-leases") ? crash() : send(Lease.LeaseLeases, request)));
grpc.unary(Lease.LeaseTimeToLive, async (request) => {
  const response = await send(Lease.LeaseTimeToLive, request);
  if (has("odd-errors") && response.ttl < 0) throw noLease();
  return response;
});
grpc.streaming(Lease.LeaseKeepAlive, (near) => {
  const far = connection.stream(
    Lease.LeaseKeepAlive,
    {},
    {
      message: (response) => void (has("odd-errors") && response.ttl <= 0 ? near.end(noLease()) : near.send(response)),
      closed: () => near.end(),
    },
  );
  near.receive({ message: (request) => far.send(request), ended: () => far.cancel(), cancelled: () => far.cancel() });
});
grpc.streaming(Watch.Watch, (near) => {
  const far = connection.stream(
    Watch.Watch,
    {},
    {
      message(response) {
        const events = response.events.filter(({ kv }) => !has("lost-event") || kv?.modRevision !== HARM_REVISION);
        if (events.length > 0 || response.events.length === 0) void near.send({ ...response, events });
      },
      closed: () => near.end(),
    },
  );
  near.receive({ message: (request) => far.send(request), ended: () => far.cancel(), cancelled: () => far.cancel() });
});
await nodeStreams.listen(parseEndpoint(listen).address, (stream) => grpc.accept(stream));
