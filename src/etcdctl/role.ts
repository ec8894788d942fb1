/** The `role` commands. */

import { Command } from "commander";
import { prefixEnd } from "../base/bytes.ts";
import { PermissionType } from "../proto/gen/authpb.ts";
import {
  AuthRoleAddResponse,
  AuthRoleDeleteResponse,
  AuthRoleGetResponse,
  AuthRoleGrantPermissionResponse,
  AuthRoleListResponse,
  AuthRoleRevokePermissionResponse,
} from "../proto/gen/etcdserverpb.ts";
import type { AddCommand } from "./command.ts";
import type { Context } from "./context.ts";
import { badArguments } from "./errors.ts";
import { fieldLines } from "./fields.ts";
import { print } from "./print.ts";
import { bytesOf } from "./text.ts";

interface RangeOptions {
  readonly prefix: boolean;
  readonly fromKey: boolean;
}

const TYPES: Readonly<Record<string, PermissionType>> = {
  read: PermissionType.READ,
  write: PermissionType.WRITE,
  readwrite: PermissionType.READWRITE,
};

export function roleGroup(add: AddCommand): Command {
  const group = new Command("role").description("Role related commands");
  const command = (name: string, about: string, usage: string): Command =>
    new Command(name).description(about).argument("[arguments...]", usage);
  const ranged = (made: Command, what: string): Command =>
    made
      .option("--prefix", `${what} a prefix permission`)
      .option("--from-key", `${what} a permission of keys that are greater than or equal to the given key`);
  add(group, command("add", "Adds a new role", "<role name>"), addRole);
  add(group, command("delete", "Deletes a role", "<role name>"), deleteRole);
  add(group, command("get", "Gets detailed information of a role", "<role name>"), getRole);
  add(group, command("list", "Lists all roles", ""), listRoles);
  const grant = command("grant-permission", "Grants a key to a role", "<role name> <permission type> <key> [endkey]");
  add(group, ranged(grant, "grant"), grantPermission);
  const revoke = command("revoke-permission", "Revokes a key from a role", "<role name> <key> [endkey]");
  add(group, ranged(revoke, "revoke"), revokePermission);
  return group;
}

async function addRole(context: Context, args: readonly string[]): Promise<void> {
  const name = roleOf(args, "add");
  const response = await context.client().auth.addRole(name);
  print(context, AuthRoleAddResponse, response, () => context.line(`Role ${name} created`));
}

async function deleteRole(context: Context, args: readonly string[]): Promise<void> {
  const name = roleOf(args, "delete");
  const response = await context.client().auth.deleteRole(name);
  print(context, AuthRoleDeleteResponse, response, () => context.line(`Role ${name} deleted`));
}

async function getRole(context: Context, args: readonly string[]): Promise<void> {
  const name = roleOf(args, "get");
  printRole(context, name, await context.client().auth.role(name));
}

async function listRoles(context: Context, args: readonly string[]): Promise<void> {
  if (args.length > 0) throw badArguments("role list command requires no arguments");
  print(context, AuthRoleListResponse, await context.client().auth.roles(), (_, { roles }) => {
    context.lines(roles);
  });
}

async function grantPermission(context: Context, args: readonly string[], options: RangeOptions): Promise<void> {
  const [name, type, ...keys] = args;
  if (name === undefined || type === undefined || keys.length === 0)
    throw badArguments("role grant command requires role name, permission type, and key [endkey] as its argument");
  const permType = TYPES[type.toLowerCase()];
  if (permType === undefined) throw badArguments(`invalid permission type: ${type}`);
  const response = await context.client().auth.grantPermission({ name, perm: { permType, ...rangeOf(keys, options) } });
  print(context, AuthRoleGrantPermissionResponse, response, () => context.line(`Role ${name} updated`));
}

async function revokePermission(context: Context, args: readonly string[], options: RangeOptions): Promise<void> {
  const [role, ...keys] = args;
  if (role === undefined || keys.length === 0)
    throw badArguments("role revoke-permission command requires role name and key [endkey] as its argument");
  const range = rangeOf(keys, options);
  const response = await context.client().auth.revokePermission({ role, ...range });
  const what = range.rangeEnd.length === 0 ? ["key ", range.key] : ["range ", ...rangeText(range)];
  print(context, AuthRoleRevokePermissionResponse, response, () =>
    context.line("Permission of ", ...what, ` is revoked from role ${role}`),
  );
}

function roleOf(args: readonly string[], command: string): string {
  const [name] = args;
  if (name === undefined || args.length !== 1)
    throw badArguments(`role ${command} command requires role name as its argument`);
  return name;
}

interface KeyRange {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
}

/** The key range of a permission. The empty key stands for the lowest possible key. */
function rangeOf([key = "", end]: readonly string[], { prefix, fromKey }: RangeOptions): KeyRange {
  if (prefix && fromKey) throw badArguments("--from-key and --prefix flags are mutually exclusive");
  if (end !== undefined && (prefix || fromKey))
    throw badArguments(`unexpected endkey argument with --${prefix ? "prefix" : "from-key"} flag`);
  const first = key === "" ? new Uint8Array(1) : bytesOf(key);
  if (fromKey || (prefix && key === "")) return { key: first, rangeEnd: new Uint8Array(1) };
  return { key: first, rangeEnd: prefix ? prefixEnd(first) : bytesOf(end ?? "") };
}

export function printRole(context: Context, name: string, response: AuthRoleGetResponse): void {
  if (context.flags.format === "fields") {
    // etcdctl has two spaces in this one line.
    context.lines(
      fieldLines(AuthRoleGetResponse, response, context.flags).map((line) => line.replace(/^"PermType" :/, "$& ")),
    );
    return;
  }
  // The root role may access all keys without being granted any.
  const isImplicit = name === "root" && response.perm.length === 0;
  const everything = { permType: PermissionType.READWRITE, key: new Uint8Array(0), rangeEnd: new Uint8Array(1) };
  print(context, AuthRoleGetResponse, response, () => {
    context.line(`Role ${name}`);
    for (const [title, type] of [
      ["KV Read:", PermissionType.READ],
      ["KV Write:", PermissionType.WRITE],
    ] as const) {
      context.line(title);
      for (const { permType, ...range } of isImplicit ? [everything] : response.perm)
        if (permType === type || permType === PermissionType.READWRITE)
          context.line(
            "\t",
            ...(range.rangeEnd.length === 0 ? [range.key] : [...rangeText(range), ...prefixText(range)]),
          );
    }
  });
}

function rangeText({ key, rangeEnd }: KeyRange): readonly (string | Uint8Array)[] {
  return isOpen(rangeEnd) ? ["[", key, ", <open ended>"] : ["[", key, ", ", rangeEnd, ")"];
}

function prefixText({ key, rangeEnd }: KeyRange): readonly (string | Uint8Array)[] {
  return key.length > 0 && Buffer.compare(prefixEnd(key), rangeEnd) === 0 ? [" (prefix ", key, ")"] : [];
}

function isOpen(rangeEnd: Uint8Array): boolean {
  return rangeEnd.length === 1 && rangeEnd[0] === 0;
}
