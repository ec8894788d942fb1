/** The global flags `--user`, `--password` and `--auth-jwt-token`, and password prompts. */
import { Option } from "commander";
import type { Credentials, SignedToken } from "../client/credentials.ts";
import type { World } from "./context.ts";
import { badArguments } from "./errors.ts";

export const LOGIN_OPTIONS: readonly Option[] = [
  new Option("--user <name[:password]>", "username[:password] for authentication (prompt if password is not supplied)"),
  new Option("--password <password>", "password for authentication (--user must then be only the username)"),
  new Option("--auth-jwt-token <token>", "JWT token used for authentication, instead of --user and --password"),
];

/** A null password means that the user must be prompted for it. */
type LoginFlags = SignedToken | { readonly username: string; readonly password: string | null };

/** The credentials in the flags, or null if there are none. `read` returns a flag's value. */
export function loginFlags(read: (option: Option) => unknown): LoginFlags | null {
  const [user, password, token] = LOGIN_OPTIONS.map(read) as (string | undefined)[];
  if (token) return { token };
  if (!user) return null;
  if (password) return { username: user, password };
  const [, username = user, inline = null] = /^([^:]*):(.*)$/s.exec(user) ?? [];
  return { username, password: inline };
}

/** Prompts for the password if the flags did not give one. */
export async function promptIfNeeded(login: LoginFlags | null, world: World): Promise<Credentials | null> {
  if (login === null || "token" in login) return login;
  return { username: login.username, password: login.password ?? (await world.askPassword("Password: ")) };
}

/** Prompts for a new password twice, since it is not echoed. */
export async function newPassword(name: string, world: World): Promise<string> {
  const first = await world.askPassword(`Password of ${name}: `);
  if (first === "") throw badArguments("empty password");
  if (first !== (await world.askPassword(`Type password of ${name} again for confirmation: `)))
    throw badArguments("given passwords are different");
  return first;
}
