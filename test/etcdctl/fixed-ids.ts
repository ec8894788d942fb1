/** Starts a real server whose IDs are the same in every run, so that outputs can be compared. */
import { freePorts, type ServerKind, ServerProcess } from "../support/etcd-server.ts";
import type { Owner } from "../support/owner.ts";

/**
 * A single-member cluster that advertises fixed URLs and a fixed token, which determine its IDs, but listens on free
 * ports. Resolves when it is ready. `binary` is Go etcd's program (default: `etcd` on the PATH).
 */
export async function startWithFixedIds(
  owner: Owner,
  kind: ServerKind,
  flags: readonly string[] = [],
  binary = "etcd",
): Promise<ServerProcess> {
  const [clientPort, peerPort] = (await freePorts(owner, 2)) as [number, number];
  const server = new ServerProcess(owner, {
    kind,
    binary,
    clientPort,
    peerPort,
    advertiseClientUrl: "http://127.0.0.1:33790",
    advertisePeerUrl: "http://127.0.0.1:33800",
    flags: ["--initial-cluster-token=golden", ...flags],
  });
  server.start();
  await server.ready();
  return server;
}
