import { Login } from "../../client/login.ts";

/**
 * Who the harness is to members that ask. Clients share a login, so that members whom faults have cut off are asked with one that they know:
 * to log in takes a quorum.
 */
export interface Logins {
  /** May do everything. */
  readonly operator: Login;
  /** Of the load: its clients in turn. At least one. */
  readonly clients: readonly Login[];
}

/** For members on this machine that only this run uses. */
export const PASSWORD = "faultline";
export const ROOT = "root";

export function clientUser(index: number): string {
  return `client-${index + 1}`;
}

/** Of `enableAuth`, with so many users for the load. */
export function makeLogins(users: number): Logins {
  const login = (username: string): Login => new Login({ username, password: PASSWORD });
  return { operator: login(ROOT), clients: Array.from({ length: users }, (_, i) => login(clientUser(i))) };
}
