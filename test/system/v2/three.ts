/** Three real members with v2 clients, which a test starts one by one. */
import { freePorts, ServerProcess } from "../../support/etcd-server.ts";
import type { Owner } from "../../support/owner.ts";
import { V2Client, type V2Server } from "./client.ts";

/** Returns the members a, b and c, not yet started. */
export async function clusterOf(owner: Owner, flags: readonly string[]): Promise<[V2Server, V2Server, V2Server]> {
  const ports = await freePorts(owner, 6);
  const cluster = ["a", "b", "c"].map((name, i) => `${name}=http://127.0.0.1:${ports[3 + i]}`).join(",");
  const member = (name: string, i: number): V2Server => {
    const [clientPort, peerPort] = [ports[i] as number, ports[3 + i] as number];
    const server = new ServerProcess(owner, { name, cluster, flags, clientPort, peerPort });
    return { server, client: new V2Client(owner, server.clientUrl) };
  };
  return [member("a", 0), member("b", 1), member("c", 2)];
}

export async function isLeader({ client }: V2Server): Promise<boolean> {
  return JSON.parse((await client.get("/debug/vars")).body)["raft.status"].raftState === "StateLeader";
}
