/** Random calls of all services from users whose permissions keep changing. */
import type { Prng } from "../../../../base/prng.ts";
import { Auth, Cluster, Election, KV, Lease, Lock, Maintenance, Watch } from "../../../../proto/gen/rpc.ts";
import { type CallStep, call, get, near, PASSWORD, restart, type Step, whileOpen } from "../step.ts";

type Weighted = readonly (readonly [weight: number, step: CallStep])[];

const USERS = ["root", "a", "b"];
const CALLERS = [undefined, "root", "a", "a", "a", "b", "b"];
const ROLES = ["r", "r", "s", "s", "root"];
const KEYS = ["j", "k", "k1", "l", "m", "z"];
const ENDS = ["", "", "", "\0", "l", "m", "z", "zz"];
/**
 * One range per start key. When a permission is granted again, Go etcd only checks the first permission with that key,
 * and so stores duplicates of the others.
 */
const PERMISSION_RANGES = [
  { key: "k", rangeEnd: "l" },
  { key: "k1", rangeEnd: "" },
  { key: "l", rangeEnd: "m" },
  { key: "m", rangeEnd: "z" },
  { key: "z", rangeEnd: "\0" },
];
const LEASES = [5n, 6n];
/** `PASSWORD` as a client hashes it. */
const HASHED_PASSWORD = btoa("$2b$04$.bzfWlFeEg7XRHzPBvOJoOZIBmwTJRzswqs2abntcD/1ZbqR74LNS");
const AS_ROOT = { user: "root" };

/** The first attempts to enable authentication come too early. */
export const ENABLE_AUTH: readonly Step[] = [
  call(Auth.AuthEnable, {}),
  ...USERS.map((name) => call(Auth.UserAdd, { name, password: PASSWORD })),
  call(Auth.AuthEnable, {}),
  call(Auth.UserGrantRole, { user: "root", role: "root" }),
  call(Auth.RoleAdd, { name: "r" }),
  call(Auth.UserGrantRole, { user: "a", role: "r" }),
  call(Auth.RoleGrantPermission, { name: "r", perm: { permType: 2, key: "k", rangeEnd: "l" } }),
  call(Auth.AuthEnable, {}),
].map((step) => ({ ...step, ...AS_ROOT }));

const LIST_USERS: readonly Step[] = [
  call(Auth.AuthStatus, {}),
  call(Auth.UserList, {}),
  call(Auth.RoleList, {}),
  ...USERS.flatMap((name) => [call(Auth.UserGet, { name }), call(Auth.Authenticate, { name, password: PASSWORD })]),
  ...[...new Set(ROLES)].map((role) => call(Auth.RoleGet, { role })),
].map((step) => ({ ...step, ...AS_ROOT }));

const UNUSUAL: readonly Step[] = [
  call(Auth.UserAdd, { password: PASSWORD }),
  call(Auth.UserAdd, { name: "c", hashedPassword: HASHED_PASSWORD }),
  call(Auth.UserChangePassword, { name: "b", hashedPassword: HASHED_PASSWORD }),
  call(Auth.Authenticate, { name: "c", password: PASSWORD }),
  call(Auth.RoleAdd, {}),
  call(Auth.UserDelete, { name: "root" }),
  call(Auth.UserRevokeRole, { name: "root", role: "root" }),
  call(Auth.RoleGrantPermission, { name: "r", perm: { key: "y", rangeEnd: "x" } }),
  call(Auth.RoleGrantPermission, { name: "r", perm: { key: "y", rangeEnd: "y" } }),
  call(Auth.RoleGrantPermission, { name: "r", perm: {} }),
].map((step) => ({ ...step, ...AS_ROOT }));

export function authSteps(prng: Prng): readonly Step[] {
  const some = (): readonly Step[] => [...ENABLE_AUTH, ...userCalls(prng, 350), ...LIST_USERS];
  const disable = call(Auth.AuthDisable, {}, AS_ROOT);
  const withoutRoot = [undefined, "c"].flatMap((user) => [
    call(Auth.AuthEnable, {}, { user }),
    call(Auth.AuthDisable, {}, { user }),
  ]);
  return [
    [some(), restart("SIGTERM"), LIST_USERS, userCalls(prng, 50)],
    [some(), restart("SIGKILL"), LIST_USERS, userCalls(prng, 50)],
    [disable, userCalls(prng, 30), some(), get("/health"), get("/readyz")],
    [disable, restart("SIGTERM"), LIST_USERS, ENABLE_AUTH, UNUSUAL, withoutRoot, LIST_USERS, manyPermissions(prng)],
  ].flat(2);
}

/** Servers keep a user's ranges in a tree, which a handful of them does not rebalance. */
function manyPermissions(prng: Prng): readonly Step[] {
  const name = "many";
  const rangeFrom = (start: number) => ({ key: `p${100 + start}`, rangeEnd: `p${101 + start + prng.below(8)}` });
  const grants = Array.from({ length: 40 }, (_, i) => {
    const perm = { permType: prng.pick([0, 1, 2, 2] as const), ...rangeFrom((i * 37) % 100) };
    return call(Auth.RoleGrantPermission, { name, perm }, AS_ROOT);
  });
  const attempts = Array.from({ length: 100 }, (_, start) => {
    const range = rangeFrom(start);
    return { ...prng.pick([call(KV.Range, range), call(KV.DeleteRange, range)]), user: name };
  });
  return [
    call(Auth.RoleAdd, { name }, AS_ROOT),
    call(Auth.UserAdd, { name, password: PASSWORD }, AS_ROOT),
    call(Auth.UserGrantRole, { user: name, role: name }, AS_ROOT),
    ...grants,
    ...attempts,
  ];
}

export function userCalls(prng: Prng, count: number): readonly Step[] {
  const draw = (calls: Weighted): CallStep => prng.pick(calls.flatMap(([weight, step]) => Array(weight).fill(step)));
  return Array.from({ length: count }, (): Step | readonly Step[] => {
    const user = prng.pick(CALLERS);
    const share = prng.float();
    if (share < 0.65) return { ...draw(storeCalls(prng)), user };
    if (share < 0.98) return { ...draw(userChanges(prng)), user: prng.pick(["root", "root", user]) };
    const watches = KEYS.map((key) => ({
      requestUnion: { kind: "createRequest", value: { key, rangeEnd: prng.pick(ENDS) } } as const,
    }));
    // The read renews the user's token.
    const writes = [call(KV.Put, { key: prng.pick(KEYS) }, AS_ROOT)];
    return [call(KV.Range, { key: "k" }, { user }), ...whileOpen(Watch.Watch, watches, writes, { user })];
  }).flat();
}

function storeCalls(prng: Prng): Weighted {
  const range = () => ({ key: prng.pick(KEYS), rangeEnd: prng.pick(ENDS) });
  const id = prng.pick(LEASES);
  const put = { key: prng.pick(KEYS), value: "v", lease: prng.pick([0n, id]), prevKv: prng.below(3) === 0 };
  const deletion = { ...range(), prevKv: prng.below(3) === 0 };
  const operation = prng.pick([
    { request: { kind: "requestPut", value: put } },
    { request: { kind: "requestDeleteRange", value: deletion } },
    { request: { kind: "requestRange", value: range() } },
  ] as const);
  const txn = { compare: prng.pick([[], [range()]]), [prng.pick(["success", "failure"])]: [operation] };
  return [
    [12, call(KV.Put, put)],
    [10, call(KV.Range, { ...range(), serializable: prng.below(2) === 0 })],
    [2, call(KV.RangeStream, range())],
    [6, call(KV.DeleteRange, deletion)],
    [12, call(KV.Txn, txn)],
    [4, call(KV.Txn, { success: [{ request: { kind: "requestTxn", value: txn } }] })],
    [1, call(KV.Compact, { revision: near(-1) })],
    [4, call(Lease.LeaseGrant, { id, ttl: 600 })],
    [2, call(Lease.LeaseRevoke, { id })],
    [2, call(Lease.LeaseKeepAlive, { id })],
    [3, call(Lease.LeaseTimeToLive, { id, keys: prng.below(2) === 0 })],
    [2, call(Lease.LeaseLeases, {})],
    [1, call(Lock.Unlock, { key: put.key })],
    [1, call(Election.Leader, { name: put.key })],
    [1, call(Cluster.MemberList, {})],
    [1, call(Cluster.MemberRemove, { id: 7n })],
    [1, call(Cluster.MemberPromote, { id: 7n })],
    [1, call(Maintenance.Status, {})],
    [1, call(Maintenance.Hash, {})],
    [1, call(Maintenance.HashKV, { revision: near(1) })],
    [1, call(Maintenance.Snapshot, {})],
    [1, call(Maintenance.Defragment, {})],
    [1, call(Maintenance.Alarm, { action: prng.pick([0, 2]) })],
    [1, call(Maintenance.MoveLeader, { targetId: 7n })],
    [1, call(Maintenance.Downgrade, {})],
  ];
}

function userChanges(prng: Prng): Weighted {
  // The root user keeps its password and its role, so that the changes can go on.
  const [name, other, role] = [prng.pick(USERS), prng.pick(["a", "b"]), prng.pick(ROLES)];
  const range = prng.pick(PERMISSION_RANGES);
  const password = prng.pick([PASSWORD, PASSWORD, PASSWORD, "other"]);
  const noPassword = prng.below(6) === 0;
  return [
    [2, call(Auth.AuthStatus, {})],
    [3, call(Auth.Authenticate, { name, password: prng.pick([password, ""]) })],
    [5, call(Auth.UserAdd, { name: other, password: noPassword ? "" : PASSWORD, options: { noPassword } })],
    [1, call(Auth.UserDelete, { name: other })],
    [2, call(Auth.UserChangePassword, { name: other, password })],
    [3, call(Auth.UserGet, { name })],
    [1, call(Auth.UserList, {})],
    [6, call(Auth.UserGrantRole, { user: name, role })],
    [3, call(Auth.UserRevokeRole, { name: other, role: prng.pick([role, "root"]) })],
    [3, call(Auth.RoleAdd, { name: role })],
    [1, call(Auth.RoleDelete, { role })],
    [3, call(Auth.RoleGet, { role })],
    [1, call(Auth.RoleList, {})],
    [12, call(Auth.RoleGrantPermission, { name: role, perm: { permType: prng.pick([0, 1, 2] as const), ...range } })],
    [3, call(Auth.RoleRevokePermission, { role, ...range })],
  ];
}
