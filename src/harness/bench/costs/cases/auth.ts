/** The cases of the Auth service. */
import { PermissionType } from "../../../../proto/gen/authpb.ts";
import type { ResponseHeader } from "../../../../proto/gen/etcdserverpb.ts";
import { Auth } from "../../../../proto/gen/rpc.ts";
import { PASSWORD } from "../../../cluster/credentials.ts";
import type { AdminRequest } from "../../../model/costs.ts";
import type { Connection } from "../connection.ts";
import { check, keyAt, revisionOf, WrongResponse } from "../requests.ts";
import { USER } from "../store.ts";
import { type Round, reading, type Send, type Work } from "./work.ts";

/** The most changes in a round. More would move the number of users and roles too far from the plan's. */
const CHANGES_MAX = 40;

/** A change of users or roles. `name` is that of a new user, role or key. */
type Change = (connection: Connection, name: string) => Promise<{ readonly header: ResponseHeader | null }>;

const addUser: Change = (connection, name) => connection.call(Auth.UserAdd, { name, options: { noPassword: true } });
const deleteUser: Change = (connection, name) => connection.call(Auth.UserDelete, { name });
const addRole: Change = (connection, name) => connection.call(Auth.RoleAdd, { name });
const deleteRole: Change = (connection, role) => connection.call(Auth.RoleDelete, { role });
const grantRole: Change = (connection, user) => connection.call(Auth.UserGrantRole, { user, role: USER });
const revokeRole: Change = (connection, name) => connection.call(Auth.UserRevokeRole, { name, role: USER });
const grantPermission: Change = (connection, key) =>
  connection.call(Auth.RoleGrantPermission, { name: USER, perm: { permType: PermissionType.READ, key } });
const revokePermission: Change = (connection, key) => connection.call(Auth.RoleRevokePermission, { role: USER, key });
const changePassword: Change = (connection) =>
  connection.call(Auth.UserChangePassword, { name: USER, password: PASSWORD });

/** A case that measures one change. The changes in `before` prepare for it, and those in `after` undo it. */
function change(measured: Change, { before = [], after = [] }: Partial<Record<"before" | "after", Change[]>>): Work {
  const prepare = async ({ connection, count, prefix, afterwards }: Round): Promise<Send> => {
    // Each change outdates the tokens of the requests in flight, so they are sent one at a time.
    const apply = async (changes: readonly Change[]): Promise<void> => {
      for (const one of changes)
        for (let index = 0; index < count; index++) await one(connection, keyAt(prefix, index));
    };
    await apply(before);
    afterwards(() => apply(after));
    return async (index) => revisionOf(await measured(connection, keyAt(prefix, index)));
  };
  return { requires: [], countMax: CHANGES_MAX, prepare };
}

function query(send: (round: Round) => Promise<void>): Work {
  return { requires: [], prepare: (round) => () => send(round) };
}

export async function logIn({ connection }: Round): Promise<void> {
  const { token } = await connection.call(Auth.Authenticate, { name: USER, password: PASSWORD });
  if (token === "") throw new WrongResponse("the token was empty");
}

/** Checks the length of a list of users or roles: the plan's, plus root. */
function checkNames(names: readonly string[], { store }: Round): void {
  check("the number of names", names.length, store.settings.users + 1);
}

export const AUTH_WORK: Readonly<Record<AdminRequest, Work>> = {
  login: query(logIn),
  ...reading({
    "auth-status": {
      ...query(async ({ connection }) => check("enabled", (await connection.call(Auth.AuthStatus, {})).enabled, true)),
      requires: ["auth.status"],
      since: "3.5.0",
    },
    "get-user": query(async ({ connection }) => {
      const { roles } = await connection.call(Auth.UserGet, { name: USER });
      check("roles", roles.join(), USER);
    }),
    "get-role": query(async ({ connection }) => {
      const { perm } = await connection.call(Auth.RoleGet, { role: USER });
      check("the number of permissions", perm.length, 1);
    }),
    "list-users": query(async (round) => checkNames((await round.connection.call(Auth.UserList, {})).users, round)),
    "list-roles": query(async (round) => checkNames((await round.connection.call(Auth.RoleList, {})).roles, round)),
  }),
  "add-user": change(addUser, { after: [deleteUser] }),
  "delete-user": change(deleteUser, { before: [addUser] }),
  "change-password": change(changePassword, {}),
  "add-role": change(addRole, { after: [deleteRole] }),
  "delete-role": change(deleteRole, { before: [addRole] }),
  "grant-role": change(grantRole, { before: [addUser], after: [deleteUser] }),
  "revoke-role": change(revokeRole, { before: [addUser, grantRole], after: [deleteUser] }),
  "grant-permission": change(grantPermission, { after: [revokePermission] }),
  "revoke-permission": change(revokePermission, { before: [grantPermission] }),
};
