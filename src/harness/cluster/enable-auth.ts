/** Enables authentication on a newly launched cluster. */

import type { Prng } from "../../base/prng.ts";
import { PermissionType } from "../../proto/gen/authpb.ts";
import { clientOf } from "./client.ts";
import { type Cluster, LaunchError } from "./cluster.ts";
import { clientUser, type Logins, PASSWORD, ROOT } from "./credentials.ts";
import type { MetadataLedger } from "./metadata/ledger.ts";

/** The role of the load's users. */
const CLIENTS = "clients";
const ALL_KEYS = new Uint8Array(1);

/**
 * Creates root and the load's users, who may read and write every key and nothing else, and then enables
 * authentication. Rejects with `LaunchError`.
 */
export async function enableAuth(
  { members, tls, ledger }: Pick<Cluster, "members" | "tls"> & { readonly ledger?: MetadataLedger },
  { operator, clients }: Logins,
  prng: Prng,
): Promise<void> {
  const endpoints = members.map(({ directClientEndpoint }) => directClientEndpoint);
  const client = clientOf(endpoints, { tls, prng: prng.fork(), interceptors: ledger ? [ledger.interceptor] : [] });
  const { auth } = client;
  try {
    await auth.addRole(CLIENTS);
    const perm = { permType: PermissionType.READWRITE, key: ALL_KEYS, rangeEnd: ALL_KEYS };
    await auth.grantPermission({ name: CLIENTS, perm });
    await auth.addRole(ROOT);
    const names = clients.map((_, i) => clientUser(i));
    for (const name of [ROOT, ...names]) {
      await auth.addUser({ name, password: PASSWORD });
      await auth.grantRole(name, name === ROOT ? ROOT : CLIENTS);
    }
    // Enable auth last, so that a lagging member requires a login only after it has applied all users.
    await auth.enable();
    // The probes of the launch have learned that root needs no token.
    operator.forget(null);
  } catch (error) {
    throw new LaunchError(`cannot enable authentication: ${(error as Error).message}`);
  } finally {
    client.close();
  }
}
