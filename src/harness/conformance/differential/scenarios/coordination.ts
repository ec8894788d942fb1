/** The scenario for locks and elections: a holder, a waiter, and each way in which the wait can end. */
import { Election, KV, Lease, Lock } from "../../../../proto/gen/rpc.ts";
import { call, near, type Step, whileOpen } from "../step.ts";

const [HOLDER, WAITER, UNKNOWN] = [0xa1n, 0xb2n, 0xc3n];
const name = "name";
const key = `${name}/${HOLDER.toString(16)}`;
const LIST = call(KV.Range, { key: "\0", rangeEnd: "\0" });

export function coordinationSteps(): readonly Step[] {
  const revoke = (id: bigint): Step => call(Lease.LeaseRevoke, { id });
  const withLeases = (steps: readonly Step[]): readonly Step[] => [
    ...[HOLDER, WAITER].map((id) => call(Lease.LeaseGrant, { id, ttl: 600 })),
    ...steps,
    LIST,
    call(Election.Leader, { name }),
    ...[HOLDER, WAITER].map(revoke),
  ];
  const lock = (lease: bigint, during: readonly Step[] = []) => whileOpen(Lock.Lock, [{ name, lease }], during);
  const campaign = (lease: bigint, value: string, during: readonly Step[] = []) =>
    whileOpen(Election.Campaign, [{ name, lease, value }], during);
  const endings = [[LIST], [call(Lock.Unlock, { key })], [revoke(HOLDER)]];
  // The holder's key was created `age` revisions ago. Any other revision names a former leader.
  const leader = (age: number) => ({ name, key, lease: HOLDER, rev: near(-age) });
  const proclaim = (age: number): Step => call(Election.Proclaim, { leader: leader(age), value: `after ${age}` });
  const resign = (age: number): Step => call(Election.Resign, { leader: leader(age) });
  return [
    ...endings.map((ending) => [lock(HOLDER), lock(HOLDER), lock(WAITER, ending)]),
    ...endings.map((ending) => [campaign(HOLDER, "a"), campaign(HOLDER, "b"), campaign(WAITER, "c", ending)]),
    [campaign(HOLDER, "a"), LIST, whileOpen(Election.Observe, [{ name }], [proclaim(0), proclaim(5), proclaim(1)])],
    [campaign(HOLDER, "a"), campaign(WAITER, "b", [LIST, resign(5), LIST, resign(1)])],
    [lock(UNKNOWN), campaign(UNKNOWN, "a"), call(Lock.Unlock, {}), call(Lock.Unlock, { key })],
    [call(Election.Proclaim, {}), call(Election.Resign, {}), proclaim(0), resign(0)],
    [lock(HOLDER), lock(WAITER, [revoke(WAITER), revoke(HOLDER)])],
  ].flatMap((steps) => withLeases(steps.flat()));
}
