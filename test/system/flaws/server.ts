/** etcd-ts with a flaw that its load does not show, and that only a fault's own requests or observations can. */
import { copyFileSync, existsSync } from "node:fs";
import { join } from "node:path";
import { serve } from "../../../src/etcd/server/process.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { KV, Maintenance } from "../../../src/proto/gen/rpc.ts";

const BROKEN = new GrpcError(StatusCode.INTERNAL, "broken on purpose");
const BUSY = new GrpcError(StatusCode.FAILED_PRECONDITION, "busy");
const NO_SPACE = new GrpcError(StatusCode.RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded");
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
  FLAWS[flaw]();
  serve(process.argv.slice(2), process.env, {});
}

type Interceptor = (serve: () => Promise<unknown>) => Promise<unknown>;

function intercept(wanted: { path: string }, interceptor: Interceptor): void {
  const { unary } = GrpcServer.prototype;
  GrpcServer.prototype.unary = function (method, handler) {
    const intercepted = (request, call) => interceptor(async () => handler(request, call));
    unary.call(this, method, method.path === wanted.path ? intercepted : handler);
  };
}

/** One success must not hide the failures that follow. */
function afterFirst(method: { path: string }, interceptor: Interceptor): void {
  let calls = 0;
  intercept(method, (serve) => (++calls === 1 ? serve() : interceptor(serve)));
}

function corruptLaterBackups(): void {
  const { streaming } = GrpcServer.prototype;
  let backups = 0;
  GrpcServer.prototype.streaming = function (method, handler) {
    streaming.call(this, method, (stream) => {
      if (method === Maintenance.Snapshot && ++backups > 1) {
        const send = stream.send.bind(stream);
        stream.send = (chunk) => send({ ...chunk, blob: chunk.blob.map((byte, i) => (i === 0 ? byte ^ 1 : byte)) });
      }
      handler(stream);
    });
  };
}
