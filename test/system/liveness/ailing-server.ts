/** etcd-ts with one of the `AILMENTS`. */
import { setTimeout as sleep } from "node:timers/promises";
import type { Member } from "../../../src/etcd/member/member.ts";
import { serve } from "../../../src/etcd/server/process.ts";
import { GrpcServer } from "../../../src/grpc/server.ts";
import { GrpcError, StatusCode } from "../../../src/grpc/status.ts";
import { KV } from "../../../src/proto/gen/rpc.ts";
import type { Ailment } from "./breakages.ts";

const LOCKED = new GrpcError(StatusCode.INTERNAL, "the key is locked");
const DELAY_MS = 600;
const ELECTIONS = 8;
const ELECT_EVERY_MS = 1000;

function writtenKey(method, request): string | null {
  const isPlainWrite = method === KV.Put || method === KV.DeleteRange;
  const write = isPlainWrite
    ? request
    : request.success?.find((op) => op.request.kind !== "requestRange")?.request.value;
  return write?.key === undefined ? null : Buffer.from(write.key).toString();
}

/** A member that restarts is healthy again until the next leader change. */
export function serveAiling(ailment: Ailment): void {
  let member: Member;
  /** The term of the first write, which is later than any split vote of the launch. */
  let firstTerm: number | null = null;
  const oldKeys = new Set<string>();

  const { unary } = GrpcServer.prototype;
  GrpcServer.prototype.unary = function (method, handler) {
    if (!Object.values(KV).includes(method)) return unary.call(this, method, handler);
    unary.call(this, method, (request, call) => {
      const key = writtenKey(method, request);
      if (key !== null) firstTerm ??= member.status.term;
      const hasLeaderChanged = firstTerm !== null && member.status.term > firstTerm;
      if (key !== null && !hasLeaderChanged) oldKeys.add(key);
      if (hasLeaderChanged && ailment === "stuck-keys" && oldKeys.has(key)) return Promise.reject(LOCKED);
      if (hasLeaderChanged && ailment === "slow") return sleep(DELAY_MS).then(() => handler(request, call));
      return handler(request, call);
    });
  };

  let ledSinceMs = 0;
  const transferIfDue = (): void => {
    if (firstTerm === null || member.status.role !== "leader") ledSinceMs = performance.now();
    else if (performance.now() - ledSinceMs >= ELECT_EVERY_MS && member.status.term < firstTerm + ELECTIONS)
      void member.moveLeader(member.members.list().find(({ id }) => id !== member.status.leader).id);
  };
  if (ailment === "elects") setInterval(transferIfDue, 100).unref();
  serve(process.argv.slice(2), process.env, { lessor: (own) => (member = own) });
}
