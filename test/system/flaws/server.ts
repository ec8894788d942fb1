/** etcd-ts with a flaw that its load does not show, and that only a fault's own requests or observations can. */
import { copyFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import { serve } from "../../../src/etcd/server/process.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { Auth, Cluster, KV, Lease, Maintenance } from "../../../src/proto/gen/rpc.ts";

const BROKEN = new GrpcError(StatusCode.INTERNAL, "broken on purpose");
const BUSY = new GrpcError(StatusCode.FAILED_PRECONDITION, "busy");
const NO_SPACE = new GrpcError(StatusCode.RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded");
const NO_MEMBER = new GrpcError(StatusCode.NOT_FOUND, "no such member");
const NO_LEASE = new GrpcError(StatusCode.NOT_FOUND, "no such thing");
const UNSUPPORTED = new GrpcError(StatusCode.UNKNOWN, "this call is not supported");
const FORBIDDEN = new GrpcError(StatusCode.PERMISSION_DENIED, "forbidden");
const CRASH_AFTER_MS = 2000;

const FLAWS = {
  "broken-maintenance"() {
    for (const method of [Maintenance.Defragment, KV.Compact]) afterFirst(method, () => Promise.reject(BROKEN));
    corruptLaterBackups();
  },
  "refused-defragment": () => afterFirst(Maintenance.Defragment, () => Promise.reject(BUSY)),
  "hanging-compaction": () => afterFirst(KV.Compact, (serve) => serve().then(() => new Promise(() => {}))),
  "failing-compaction": () => intercept(KV.Compact, (serve) => serve().then(() => Promise.reject(BROKEN))),
  "hanging-transfer": () => intercept(Maintenance.MoveLeader, () => new Promise(() => {})),
  "full-refuses-transactions"() {
    let isFull = false;
    intercept(KV.Put, async (serve) => {
      try {
        const response = await serve();
        isFull = false;
        return response;
      } catch (error) {
        isFull = error.message === NO_SPACE.message;
        throw error;
      }
    });
    intercept(KV.Txn, (serve) => (isFull ? Promise.reject(NO_SPACE) : serve()));
  },
  "unguarded-in-other-words"() {
    let requests = 0;
    intercept(Cluster.MemberRemove, () =>
      Promise.reject(new GrpcError(NO_MEMBER.code, `no such member, request ${++requests}`)),
    );
    return { unguardedPaths: [Cluster.MemberRemove.path] };
  },
  /** It only differs from etcd: no call serves a forbidden caller. */
  "guarded-in-other-words"() {
    intercept(Cluster.MemberRemove, () => Promise.reject(NO_MEMBER));
    intercept(Maintenance.Downgrade, () => Promise.reject(UNSUPPORTED));
    intercept(Auth.RoleDelete, (serve) =>
      serve().catch(({ message }) => Promise.reject(message.includes("role name not found") ? BUSY : FORBIDDEN)),
    );
    intercept(KV.Range, (serve, { key }) =>
      serve().catch((error) =>
        Promise.reject(
          Buffer.from(key).includes("probe") && error.message.includes("user name is empty") ? FORBIDDEN : error,
        ),
      ),
    );
    return { unguardedPaths: [Maintenance.Downgrade.path] };
  },
  "no-lease-in-other-words"() {
    for (const method of [KV.Put, KV.Txn, Lease.LeaseRevoke])
      intercept(method, (serve) =>
        serve().catch((error) => Promise.reject(error.code === StatusCode.NOT_FOUND ? NO_LEASE : error)),
      );
  },
  "denies-leases-in-other-words"() {
    intercept(KV.Put, (serve, { lease }) => (lease === 0n ? serve() : Promise.reject(NO_LEASE)));
  },
  "says-nothing"() {
    intercept(Maintenance.HashKV, async (serve) => ({ ...(await serve()), hash: 0 }));
    intercept(Lease.LeaseLeases, () => Promise.reject(BUSY));
  },
  "denies-once-in-other-words"() {
    let puts = 0;
    intercept(KV.Put, (serve) => (++puts === 5 ? Promise.reject(FORBIDDEN) : serve()));
  },
  "lacks-administration"() {
    const { MemberList: _list, ...changes } = Cluster;
    const others = [Maintenance.HashKV, Maintenance.MoveLeader, Maintenance.Downgrade];
    for (const method of [...Object.values(changes), ...Object.values(Auth), ...others])
      intercept(method, () => Promise.reject(new GrpcError(StatusCode.INVALID_ARGUMENT, UNSUPPORTED.message)));
  },
  "ignores-sigterm"() {
    const on = process.on.bind(process);
    process.on = (event, listener) => on(event, event === "SIGTERM" ? () => {} : listener);
  },
  "crashes-after-restart"() {
    const dataDir = /--data-dir[= ](\S+)/.exec(process.argv.join(" "))?.[1];
    if (dataDir === undefined) return;
    // It undoes the damage, so that it starts wherever that fell.
    const database = join(dataDir, "member", "snap", "db");
    const intact = join(dataDir, "intact");
    process.on("exit", () => copyFileSync(database, intact));
    if (!existsSync(intact)) return;
    copyFileSync(intact, database);
    intercept(KV.Range, async (serve) => {
      const response = await serve();
      setTimeout(() => {
        throw new TypeError("unrelated to the damage");
      }, CRASH_AFTER_MS);
      return response;
    });
  },
};

export type Flaw = keyof typeof FLAWS;

export function serveFlawed(flaw: Flaw): void {
  const hooks = FLAWS[flaw]() ?? {};
  serve(process.argv.slice(2), process.env, hooks);
}

type Interceptor = (serve: () => Promise<unknown>, request: object) => Promise<unknown>;

function intercept(wanted: { path: string }, interceptor: Interceptor): void {
  const { unary } = GrpcServer.prototype;
  GrpcServer.prototype.unary = function (method, handler) {
    const intercepted = (request, call) => interceptor(async () => handler(request, call), request);
    unary.call(this, method, method.path === wanted.path ? intercepted : handler);
  };
}

/** One success must not hide the failures that follow. */
function afterFirst(method: { path: string }, interceptor: Interceptor): void {
  let calls = 0;
  intercept(method, (serve, request) => (++calls === 1 ? serve() : interceptor(serve, request)));
}

function corruptLaterBackups(): void {
  const { streaming } = GrpcServer.prototype;
  let backups = 0;
  GrpcServer.prototype.streaming = function (method, handler) {
    streaming.call(this, method, (stream) => {
      if (method === Maintenance.Snapshot && ++backups > 1) {
        stream.sendEncoded = ({ pieces }) => {
          const chunk = Maintenance.Snapshot.response.decode(Buffer.concat(pieces));
          return stream.send({ ...chunk, blob: chunk.blob.map((byte, i) => (i === 0 ? byte ^ 1 : byte)) });
        };
      }
      handler(stream);
    });
  };
}
