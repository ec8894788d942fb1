/** The `auth` commands: enable, disable and status. */
import { Command } from "commander";
import { GrpcError } from "../grpc/status.ts";
import { AuthStatusResponse } from "../proto/gen/etcdserverpb.ts";
import type { AddCommand } from "./command.ts";
import type { Context } from "./context.ts";
import { print } from "./print.ts";

const NO_ROOT_ROLE = "etcdserver: root user does not have root role";

export function authGroup(add: AddCommand): Command {
  const group = new Command("auth").description("Enable or disable authentication");
  const command = (name: string, about: string): Command => new Command(name).description(about);
  add(group, command("enable", "Enables authentication"), enable);
  add(group, command("disable", "Disables authentication"), disable);
  add(group, command("status", "Returns authentication status"), status);
  return group;
}

async function enable(context: Context): Promise<void> {
  const { auth } = context.client();
  try {
    await auth.enable();
  } catch (error) {
    if (!(error instanceof GrpcError) || error.message !== NO_ROOT_ROLE) throw error;
    // Like Go's etcdctl, create the root role, grant it to the root user and try again.
    if (!(await auth.roles()).roles.includes("root")) await auth.addRole("root");
    await auth.grantRole("root", "root");
    await auth.enable();
  }
  context.line("Authentication Enabled");
}

async function disable(context: Context): Promise<void> {
  await context.client().auth.disable();
  context.line("Authentication Disabled");
}

async function status(context: Context): Promise<void> {
  print(context, AuthStatusResponse, await context.client().auth.status(), (_, { enabled, authRevision }) => {
    context.line(`Authentication Status: ${enabled}`);
    context.line(`AuthRevision: ${authRevision}`);
  });
}
