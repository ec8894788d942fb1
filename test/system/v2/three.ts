/** Three real members with v2 clients, which a test starts one by one. */
import assert from "node:assert/strict";
import { eventually, freePorts, ServerProcess } from "../../support/etcd-server.ts";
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

/** Writes a key once the member is connected to all others, which a cluster's first v2 write requires. */
export function firstWrite({ client }: V2Server, key: string): Promise<void> {
  return eventually(async () => {
    const { status, body } = await client.put(key, "");
    if (status !== 201) assert.match(body, /not capable/);
    return status === 201;
  }, "the first v2 write");
}

export async function isLeader({ client }: V2Server): Promise<boolean> {
  return JSON.parse((await client.get("/debug/vars")).body)["raft.status"].raftState === "StateLeader";
}
