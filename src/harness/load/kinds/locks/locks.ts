/** Clients that compete for locks through etcd's Lock service, and record every request. */
import { Lock } from "../../../../proto/gen/rpc.ts";
import { LockRequest, UnlockRequest } from "../../../../proto/gen/v3lockpb.ts";
import { Contenders, type LockAttempt, type LockPlan, type LocksContext } from "./contenders.ts";

const encoder = new TextEncoder();

export class Locks extends Contenders {
  constructor(plan: LockPlan, context: LocksContext) {
    super(plan, context, "");
  }

  protected async takeTurn(attempt: LockAttempt, held: () => Promise<void>): Promise<boolean> {
    const { lease, name } = attempt;
    const request = LockRequest.create({ name: encoder.encode(name), lease });
    const lock = await this.send(attempt, Lock.Lock, request, { action: "lock" });
    if (lock === null) return false;
    await Promise.all([this.readWaitQueue(attempt, lock), held()]);
    await this.send(attempt, Lock.Unlock, UnlockRequest.create({ key: lock.key }), { action: "unlock" });
    // Lease expiry would soon hide an unlock that had no effect. This read shows it, and whose turn is next.
    await this.readHead(attempt);
    return true;
  }
}
