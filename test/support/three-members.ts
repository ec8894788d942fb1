/** Starts a three-member cluster of real processes for a test. */
import type { TestContext } from "node:test";
import { freePorts, type ServerKind, ServerProcess } from "./etcd-server.ts";

/** Starts members a, b and c and waits until all are healthy. They are killed when the test ends. */
export async function startThree(
  context: TestContext,
  kind: ServerKind,
  flags: readonly string[] = [],
): Promise<readonly ServerProcess[]> {
  const names = ["a", "b", "c"];
  const ports = await freePorts(context, 6);
  const cluster = names.map((name, i) => `${name}=http://127.0.0.1:${ports[3 + i]}`).join(",");
  const servers = names.map(
    (name, i) =>
      new ServerProcess(context, {
        kind,
        name,
        cluster,
        flags,
        clientPort: ports[i] as number,
        peerPort: ports[3 + i] as number,
      }),
  );
  for (const server of servers) server.start();
  await Promise.all(servers.map((server) => server.ready()));
  return servers;
}
