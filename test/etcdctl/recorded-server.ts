/** Starts a real server that matches the recorded transcripts. */
import { freePorts, type ServerKind, ServerProcess } from "../support/etcd-server.ts";
import type { Owner } from "../support/owner.ts";

/**
 * A single-member cluster that advertises the recorded URLs and token, and so has the recorded IDs, but listens on free
 * ports. Resolves when it is ready.
 */
export async function startRecorded(
  owner: Owner,
  kind: ServerKind,
  flags: readonly string[] = [],
): Promise<ServerProcess> {
  const [clientPort, peerPort] = (await freePorts(owner, 2)) as [number, number];
  const server = new ServerProcess(owner, {
    kind,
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
