/** The users that the harness logs in as when authentication is enabled. */
import { Login } from "../../client/login.ts";

/**
 * Clients share each `Login` and its token. Logging in needs a quorum, so a partitioned member can only be reached with
 * a token that was issued earlier.
 */
export interface Logins {
  /** Has full permissions. */
  readonly operator: Login;
  /** The load's clients use these in rotation. Never empty. */
  readonly clients: readonly Login[];
}

/** A fixed password, because the cluster exists only for this run. */
export const PASSWORD = "faultline";
export const ROOT = "root";

export function clientUser(index: number): string {
  return `client-${index + 1}`;
}

/** The logins that `enableAuth` creates: root, and `users` users for the load. */
export function makeLogins(users: number): Logins {
  const login = (username: string): Login => new Login({ username, password: PASSWORD });
  return { operator: login(ROOT), clients: Array.from({ length: users }, (_, i) => login(clientUser(i))) };
}
