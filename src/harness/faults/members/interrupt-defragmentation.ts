/**
 * Kills a member in the middle of a defragmentation. Go etcd and etcd-ts write a copy beside the database and then
 * rename it, so a copy that outlives the process proves the interruption, without any hook in the server.
 */

import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { GrpcError } from "../../../grpc/status.ts";
import { memberOf } from "../../cluster/cluster.ts";
import { ADMIN_ATTEMPTS } from "../../model/admin.ts";
import { formatBytes } from "../../model/format.ts";
import { AdminSender, failureReason, isUndocumented } from "../admin/sender.ts";
import { type FaultContext, UnverifiedError } from "../fault.ts";
import { type Operator, TaskError } from "./operator.ts";
import { restartAfter } from "./rolling.ts";

const COPY = /^db\.tmp(\.\d+)?$/;
/**
 * For each attempt, the share of the data that the copy must have before the kill. A later kill leaves more behind, but
 * may miss the defragmentation of a small store.
 */
const COPIED_SHARES = [0.5, 0.1, 0, 0, 0, 0];
const DEFRAGMENT_TIMEOUT_MS = 60_000;

/**
 * Interrupts a defragmentation, and sends the next. If that one fails, it may also remove the leftover that was its
 * cause, and a plain retry would succeed. So each of the attempts that fail a run follows an interruption of its own.
 * Timeouts and refusals are left to the caller's ordinary defragmentation.
 */
export async function interruptDefragmentation(
  member: string,
  operator: Operator,
  context: FaultContext,
): Promise<void> {
  const sender = new AdminSender(context, operator);
  const startMs = performance.now();
  for (let attempts = 1; ; attempts++) {
    const bytes = await killWhileCopying(member, operator, context);
    context.log(`${member} was killed during a defragmentation, and left a copy of ${formatBytes(bytes)}`);
    try {
      await operator.at(member).maintenance.defragment({ timeoutMs: DEFRAGMENT_TIMEOUT_MS });
      return;
    } catch (error) {
      if (!(error instanceof GrpcError)) throw error;
      if (!error.reached || !isUndocumented(error) || !(await sender.servesWrite(member, {}))) return;
      if (attempts < ADMIN_ATTEMPTS) continue;
      context.recordAdminFailure({
        kind: "admin-unserved",
        member,
        method: "Defragment",
        waitedNs: Math.round((performance.now() - startMs) * 1e6),
        reason: `${failureReason(error)} (each time after an interrupted one)`,
        isError: true,
      });
      return;
    }
  }
}

/** Resolves with the size of the unfinished copy, once the member serves again. */
async function killWhileCopying(member: string, operator: Operator, context: FaultContext): Promise<number> {
  const { cluster, interrupted } = context;
  const directory = join(memberOf(cluster, member)?.dataDir ?? "", "member", "snap");
  if (!existsSync(directory)) throw new TaskError(`${member} does not keep its database in member/snap, as etcd does`);
  for (const share of COPIED_SHARES) {
    if (interrupted.aborted) break;
    const { maintenance } = operator.at(member);
    const wantedBytes = share * Number((await maintenance.status()).dbSizeInUse);
    const earlier = readdirSync(directory);
    const copiedBytes = (): number => sizeOfCopy(directory, earlier);
    let isPending = true;
    // This request is meant to fail.
    const request = Promise.allSettled([maintenance.defragment({ timeoutMs: DEFRAGMENT_TIMEOUT_MS })]);
    void request.then(() => (isPending = false));
    while (isPending && copiedBytes() <= wantedBytes) await delay(1);
    if (!isPending) continue;
    let leftBytes = 0;
    const kill = async (): Promise<void> => {
      await cluster.kill(member);
      operator.reconnect();
      leftBytes = copiedBytes();
    };
    await restartAfter(member, kill, context).catch((error: Error) => {
      throw error instanceof UnverifiedError ? error : new TaskError(error.message);
    });
    if (leftBytes > 0) return leftBytes;
  }
  throw new TaskError(`${member} ended each defragmentation before it could be killed; a larger store takes longer`);
}

/** The size of a copy that is not among the `earlier` files; 0 if there is none. */
function sizeOfCopy(directory: string, earlier: readonly string[]): number {
  const copy = readdirSync(directory).find((name) => COPY.test(name) && !earlier.includes(name));
  return copy === undefined ? 0 : (statSync(join(directory, copy), { throwIfNoEntry: false })?.size ?? 0);
}
