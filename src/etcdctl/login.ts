/** The global flags `--user`, `--password` and `--auth-jwt-token`, and password prompts. */
import { Option } from "commander";
import type { Password } from "../client/credentials.ts";
import type { World } from "./context.ts";
import { badArguments } from "./errors.ts";

export const LOGIN_OPTIONS: readonly Option[] = [
  new Option("--user <name[:password]>", "username[:password] for authentication (prompt if password is not supplied)"),
  new Option("--password <password>", "password for authentication (--user must then be only the username)"),
  new Option("--auth-jwt-token <token>", "JWT token used for authentication, instead of --user and --password"),
];

/** The credentials in `--user` and `--password`, or null without a user. Prompts if neither has the password. */
export async function credentials(
  user: string,
  password: string,
  prompt: string,
  world: World,
): Promise<Password | null> {
  if (user === "") return null;
  if (password !== "") return { username: user, password };
  const [, username = user, inline] = /^([^:]*):(.*)$/s.exec(user) ?? [];
  return { username, password: inline ?? (await world.askPassword(prompt)) };
}

/** Prompts for a new password twice, since it is not echoed. */
export async function newPassword(name: string, world: World): Promise<string> {
  const first = await world.askPassword(`Password of ${name}: `);
  if (first === "") throw badArguments("empty password");
  if (first !== (await world.askPassword(`Type password of ${name} again for confirmation: `)))
    throw badArguments("given passwords are different");
  return first;
}
