/** The `user` commands. */
import { Command } from "commander";
import {
  AuthUserAddResponse,
  AuthUserChangePasswordResponse,
  AuthUserDeleteResponse,
  AuthUserGetResponse,
  AuthUserGrantRoleResponse,
  AuthUserListResponse,
  AuthUserRevokeRoleResponse,
} from "../proto/gen/etcdserverpb.ts";
import type { AddCommand } from "./command.ts";
import type { Context } from "./context.ts";
import { badArguments } from "./errors.ts";
import { newPassword } from "./login.ts";
import { print } from "./print.ts";
import { printRole } from "./role.ts";
import { readLine } from "./stdin.ts";

interface PasswordOptions {
  /** If false, the password is the first word of standard input's first line. */
  readonly interactive: boolean;
}

interface AddOptions extends PasswordOptions {
  readonly newUserPassword?: string;
  readonly noPassword: boolean;
}

export function userGroup(add: AddCommand): Command {
  const group = new Command("user").description("User related commands");
  const command = (name: string, about: string, usage: string): Command =>
    new Command(name).description(about).argument("[arguments...]", usage);
  const withPasswordFlags = (made: Command): Command =>
    made.option(
      "--interactive",
      "prompt for the password; with --interactive=false, read it from standard input",
      true,
    );
  add(
    group,
    withPasswordFlags(command("add", "Adds a new user", "<user name or user:password>"))
      .option("--new-user-password <password>", "supply password from the command line flag")
      .option("--no-password", "create a user without password (CN based auth only)"),
    addUser,
  );
  add(group, command("delete", "Deletes a user", "<user name>"), deleteUser);
  add(
    group,
    command("get", "Gets detailed information of a user", "<user name>").option(
      "--detail",
      "show permissions of roles granted to the user",
    ),
    getUser,
  );
  add(group, command("list", "Lists all users", ""), listUsers);
  add(group, withPasswordFlags(command("passwd", "Changes password of user", "<user name>")), changePassword);
  add(group, command("grant-role", "Grants a role to a user", "<user name> <role name>"), grantRole);
  add(group, command("revoke-role", "Revokes a role from a user", "<user name> <role name>"), revokeRole);
  return group;
}

async function addUser(context: Context, args: readonly string[], options: AddOptions): Promise<void> {
  const argument = nameOf(args, "add");
  const { newUserPassword, noPassword: hasNone } = options;
  const [, user, inline] = /^([^:]*):(.*)$/s.exec(argument) ?? [];
  const name = hasNone || newUserPassword || user === undefined ? argument : user;
  if (name === "") throw badArguments("empty user name is not allowed");
  const password = hasNone ? "" : newUserPassword || (inline ?? (await passwordFor(context, name, options)));
  const response = await context.client().auth.addUser({ name, password, options: { noPassword: hasNone } });
  print(context, AuthUserAddResponse, response, () => context.line(`User ${name} created`));
}

async function deleteUser(context: Context, args: readonly string[]): Promise<void> {
  const name = nameOf(args, "delete");
  const response = await context.client().auth.deleteUser(name);
  print(context, AuthUserDeleteResponse, response, () => context.line(`User ${name} deleted`));
}

async function getUser(context: Context, args: readonly string[], options: { detail: boolean }): Promise<void> {
  const name = nameOf(args, "get");
  const { auth } = context.client();
  const response = await auth.user(name);
  if (options.detail) {
    context.line(`User: ${name}`);
    for (const role of response.roles) {
      context.line();
      printRole(context, role, await auth.role(role));
    }
    return;
  }
  print(context, AuthUserGetResponse, response, (_, { roles }) => {
    context.line(`User: ${name}`);
    context.line(["Roles:", ...roles].join(" "));
  });
}

async function listUsers(context: Context, args: readonly string[]): Promise<void> {
  if (args.length > 0) throw badArguments("user list command requires no arguments");
  print(context, AuthUserListResponse, await context.client().auth.users(), (_, { users }) => {
    context.lines(users);
  });
}

async function changePassword(context: Context, args: readonly string[], options: PasswordOptions): Promise<void> {
  const name = nameOf(args, "passwd");
  const password = await passwordFor(context, name, options);
  const response = await context.client().auth.changePassword(name, password);
  print(context, AuthUserChangePasswordResponse, response, () => context.line("Password updated"));
}

async function grantRole(context: Context, args: readonly string[]): Promise<void> {
  const [user, role] = userAndRole(args, "grant");
  const response = await context.client().auth.grantRole(user, role);
  print(context, AuthUserGrantRoleResponse, response, () => context.line(`Role ${role} is granted to user ${user}`));
}

async function revokeRole(context: Context, args: readonly string[]): Promise<void> {
  const [user, role] = userAndRole(args, "revoke-role");
  const response = await context.client().auth.revokeRole(user, role);
  print(context, AuthUserRevokeRoleResponse, response, () => context.line(`Role ${role} is revoked from user ${user}`));
}

async function passwordFor({ world }: Context, name: string, { interactive }: PasswordOptions): Promise<string> {
  if (interactive) return newPassword(name, world);
  return /\S+/.exec(await readLine(world.stdin))?.[0] ?? "";
}

function nameOf(args: readonly string[], command: string): string {
  const [name] = args;
  if (name === undefined || args.length !== 1)
    throw badArguments(`user ${command} command requires user name as its argument`);
  return name;
}

function userAndRole(args: readonly string[], command: string): readonly [string, string] {
  if (args.length !== 2) throw badArguments(`user ${command} command requires user name and role name as its argument`);
  return args as readonly string[] as readonly [string, string];
}
