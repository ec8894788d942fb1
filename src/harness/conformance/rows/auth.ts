/** The rows for the Auth service. Each removes its users and roles, and leaves authentication disabled. */
import { randomBytes } from "node:crypto";
import { GrpcError, StatusCode } from "../../../grpc/status.ts";
import { PermissionType } from "../../../proto/gen/authpb.ts";
import { Auth, KV } from "../../../proto/gen/rpc.ts";
import { Matcher } from "../pattern.ts";
import type { Probe } from "../probe.ts";
import { create, updateTxn } from "../requests.ts";
import { RowEnded } from "../result.ts";
import { CLUSTER_WIDE, type Row, row } from "../row.ts";
import { DENIED, etcdError, NO_USER } from "./errors.ts";

const ROOT = "root";
const PASSWORD = "conformance";
const BAD_PASSWORD = etcdError("authentication failed, invalid user ID or password");

function including(name: string): Matcher {
  return new Matcher(`a list with ${name}`, (names: string[]) => names.includes(name));
}

/** A name that an earlier, killed run cannot have left behind. */
function newName(): string {
  return `faultline-${randomBytes(4).toString("hex")}`;
}

async function addRole(t: Probe, name: string): Promise<void> {
  await t.call(Auth.RoleAdd, { name });
  t.defer(() => t.store.unary(Auth.RoleDelete, { role: name }));
}

/** Adds a user, and grants it a new role of the same name. */
async function addUser(t: Probe, name: string): Promise<void> {
  await t.call(Auth.UserAdd, { name, password: PASSWORD, options: { noPassword: false } });
  t.defer(() => t.store.unary(Auth.UserDelete, { name }));
  await addRole(t, name);
  await t.call(Auth.UserGrantRole, { user: name, role: name });
}

async function logIn(t: Probe, name: string, password = PASSWORD): Promise<{ readonly token: string }> {
  const token = new Matcher("a token", (text: string) => text !== "");
  return { token: (await t.call(Auth.Authenticate, { name, password }, { token })).token };
}

/** Enables authentication for the rest of the row, with a user who may read the row's keys. */
export async function enableAuth(
  t: Probe,
): Promise<{ readonly reader: string; readonly root: { readonly token: string } }> {
  if (t.store.isLoggedIn) throw new RowEnded("prerequisite", "authentication is already enabled");
  const reader = newName();
  for (const name of [ROOT, reader]) await addUser(t, name);
  await t.call(Auth.RoleGrantPermission, { name: reader, perm: { ...t.all, permType: PermissionType.READ } });
  t.defer(async () => {
    const { token } = await t.store.unary(Auth.Authenticate, { name: ROOT, password: PASSWORD });
    await t.store.unary(Auth.AuthDisable, {}, { token });
  });
  await t.call(Auth.AuthEnable, {});
  return { reader, root: await logIn(t, ROOT) };
}

export const AUTH_ROWS: readonly Row[] = [
  row("auth.status", "AuthStatus says whether authentication is enabled", { clusterWide: true, since: 5 }, (t) =>
    t.call(Auth.AuthStatus, {}, { enabled: t.store.isLoggedIn }),
  ),
  row("auth.roles", "Roles and their permissions can be added, listed and removed", CLUSTER_WIDE, async (t) => {
    const [role, perm] = [newName(), { ...t.all, permType: PermissionType.READWRITE }];
    await addRole(t, role);
    await t.call(Auth.RoleList, {}, { roles: including(role) });
    await t.call(Auth.RoleGrantPermission, { name: role, perm });
    await t.call(Auth.RoleGet, { role }, { perm: [perm] });
    await t.call(Auth.RoleRevokePermission, { role, ...t.all });
    await t.call(Auth.RoleGet, { role }, { perm: [] });
    await t.call(Auth.RoleDelete, { role });
    await t.rejects(Auth.RoleGet, { role }, etcdError("role name not found"));
  }),
  row("auth.users", "Users and their roles can be added, listed and removed", CLUSTER_WIDE, async (t) => {
    const name = newName();
    await addUser(t, name);
    await t.call(Auth.UserList, {}, { users: including(name) });
    await t.call(Auth.UserGet, { name }, { roles: [name] });
    await t.call(Auth.UserRevokeRole, { name, role: name });
    await t.call(Auth.UserGet, { name }, { roles: [] });
    await t.call(Auth.UserDelete, { name });
    await t.rejects(Auth.UserGet, { name }, etcdError("user name not found"));
  }),
  row("auth.login", "While authentication is enabled, a request needs a valid login", CLUSTER_WIDE, async (t) => {
    const { reader: name, root } = await enableAuth(t);
    const anonymous = await t.attempt(KV.Range, t.all);
    // With `--client-cert-auth`, etcd takes the certificate for a user, who has no rights.
    const isCertifiedUser =
      t.store.hasCertificate && anonymous instanceof GrpcError && anonymous.code === StatusCode.PERMISSION_DENIED;
    t.check(KV.Range, t.all, isCertifiedUser ? DENIED : NO_USER, anonymous);
    await t.call(Auth.UserChangePassword, { name, password: "changed" }, null, root);
    await t.rejects(Auth.Authenticate, { name, password: PASSWORD }, BAD_PASSWORD);
    await t.call(KV.Range, t.all, { kvs: [] }, await logIn(t, name, "changed"));
    await t.call(Auth.AuthDisable, {}, null, root);
    await t.call(KV.Range, t.all, { kvs: [] });
  }),
  row("auth.permissions", "A user can do only what its roles permit", CLUSTER_WIDE, async (t) => {
    const a = await create(t, "a");
    const { reader: name, root } = await enableAuth(t);
    const reader = await logIn(t, name);
    await t.call(KV.Range, { key: a.key }, { kvs: [a] }, reader);
    await t.rejects(KV.Txn, updateTxn(a.key, a.modRevision, "2"), DENIED, reader);
    await t.rejects(KV.Range, { key: t.all.rangeEnd }, DENIED, reader);
    await t.call(Auth.UserRevokeRole, { name, role: name }, null, root);
    const revoked = await logIn(t, name);
    await t.rejects(KV.Range, { key: a.key }, DENIED, revoked);
    await t.rejects(KV.Range, { key: a.key, serializable: true }, DENIED, revoked);
  }),
];
