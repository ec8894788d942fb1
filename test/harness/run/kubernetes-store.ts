/**
 * A store like kine for tests: a front for a real server that rejects whatever kube-apiserver does not send, and
 * reports no key versions, no ids and no revision in its status.
 */
import type { TestContext } from "node:test";
import type { Method } from "../../../src/base/codec.ts";
import { Prng } from "../../../src/base/prng.ts";
import { nodeClock } from "../../../src/env/node/clock.ts";
import { nodeStreams } from "../../../src/env/node/streams.ts";
import type { StreamAddress } from "../../../src/env/streams.ts";
import { SILENT } from "../../../src/env/trace.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { type Connection, Link } from "../../../src/harness/load/link.ts";
import { ResponseHeader, type TxnRequest, type WatchRequest } from "../../../src/proto/gen/etcdserverpb.ts";
import { KV, Lease, Maintenance, Watch } from "../../../src/proto/gen/rpc.ts";

export interface KubernetesStore {
  readonly address: StreamAddress;
  /** The requests that were rejected. */
  readonly rejected: readonly string[];
}

const isCompactKey = (key: Uint8Array): boolean => Buffer.from(key).toString() === "compact_rev_key";

export async function kubernetesStore(t: TestContext, backend: StreamAddress): Promise<KubernetesStore> {
  const connection = await new Promise<Connection>((opened) => {
    const link = new Link({ network: nodeStreams, address: backend, clock: nodeClock, prng: new Prng(1), opened });
    t.after(() => link.close());
  });
  const rejected: string[] = [];
  const reject = (what: string): GrpcError => {
    rejected.push(what);
    return new GrpcError(StatusCode.INVALID_ARGUMENT, "kube-apiserver does not send this");
  };
  const grpc = new GrpcServer({ trace: SILENT, clock: nodeClock });
  const forward = <Request, Response>(
    method: Method<Request, Response>,
    accepts: (request: Request) => boolean = () => true,
    change: (response: Response) => Response = withoutVersions,
  ): void =>
    grpc.unary(method, (request) => {
      if (!accepts(request)) throw reject(method.path);
      return new Promise<Response>((resolve, fail) => {
        connection.unary(method, request, {}, (error, response) =>
          error === null ? resolve(change(response as Response)) : fail(error),
        );
      });
    });
  forward(KV.Range, ({ serializable, sortOrder }) => !serializable && sortOrder === 0);
  forward(KV.Txn, isCompareAndSwap);
  forward(KV.Compact);
  forward(Lease.LeaseGrant);
  forward(Maintenance.Status, undefined, (status) => ({ ...status, header: ResponseHeader.create(), leader: 0n }));
  forward(KV.Put, () => false);
  forward(KV.DeleteRange, () => false);
  grpc.streaming(Watch.Watch, (near) => {
    const far = connection.stream(
      Watch.Watch,
      {},
      { message: (response) => void near.send(withoutVersions(response)), closed: () => near.end() },
    );
    near.receive({
      message: (request) => (isCacheWatch(request) ? void far.send(request) : near.end(reject("watch"))),
      ended: () => far.cancel(),
      cancelled: () => far.cancel(),
    });
  });
  const listener = await nodeStreams.listen({ host: "127.0.0.1", port: 0 }, (stream) => grpc.accept(stream));
  t.after(() => Promise.all([listener.close(), grpc.close(0)]));
  return { address: listener.address, rejected };
}

function isCompareAndSwap({ compare: [only, ...others], success, failure }: TxnRequest): boolean {
  const [write, read] = [success[0]?.request?.kind, failure[0]?.request?.kind];
  if (only === undefined || others.length > 0 || success.length > 1 || read !== "requestRange") return false;
  const { key, targetUnion: target } = only;
  if (target?.kind === "version") return write === "requestPut" && isCompactKey(key);
  if (target?.kind !== "modRevision") return false;
  return write === "requestPut" || (write === "requestDeleteRange" && target.value > 0);
}

function isCacheWatch({ requestUnion: request }: WatchRequest): boolean {
  if (request?.kind !== "createRequest") return true;
  return request.value.watchId === 0n && request.value.prevKv && request.value.progressNotify;
}

/** Sets the version of every key-value pair in a message to 0, except that of `compact_rev_key`. */
function withoutVersions<Message>(message: Message): Message {
  if (typeof message !== "object" || message === null || message instanceof Uint8Array) return message;
  if ("modRevision" in message && "key" in message && !isCompactKey(message.key as Uint8Array))
    Object.assign(message, { version: 0 });
  for (const part of Object.values(message)) withoutVersions(part);
  return message;
}
